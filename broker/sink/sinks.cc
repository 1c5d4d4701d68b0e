#include "broker/sink/sinks.h"

#include <curl/curl.h>

#include <algorithm>
#include <utility>

#include "broker/store/loop/shard_loops.h"

namespace tern::sink {
namespace {

constexpr std::uint64_t kCallIdsPerThread = std::uint64_t{1} << 44U;

}  // namespace

Sinks::Sinks(replica::ShardLoops& store, std::uint64_t buffer_bytes)
    : store_(store), buffer_bytes_(buffer_bytes), led_(store.map().capacity) {
  store.first().loop().AddTurnHook(*this);
  store.first().store().node().on_sink_reply =
      [this](const std::shared_ptr<const streams::Reply>& reply) {
        const auto thread = served_.find(reply->id - reply->id % kCallIdsPerThread);
        if (thread != served_.end()) thread->second->TakeReply(reply);
      };
}

void Sinks::Configure(std::span<const config::Sink> sinks) {
  Threads threads;
  for (const auto& [first_id, thread] : configured_) {
    if (std::ranges::count(sinks, thread->settings()) != 0) {
      threads[first_id] = thread;
    } else {
      thread->Stop();
    }
  }
  const auto call = [&store = store_](streams::Call&& made) {
    replica::ShardLoop& home = store.OfShard(made.shard);
    home.loop().PostCall([&to = home.store(), made = std::move(made)]() mutable {
      to.router().CallStream(replica::SinksOf(to.node().nodes.self()), std::move(made));
    });
  };
  for (const config::Sink& settings : sinks) {
    const auto runs = [&settings](const auto& each) { return each.second->settings() == settings; };
    if (std::ranges::any_of(threads, runs)) continue;
    // Before libcurl 7.84 the first call is not thread-safe.
    [[maybe_unused]] static const CURLcode kCurlInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
    last_first_id_ += kCallIdsPerThread;
    threads[last_first_id_] = std::make_shared<SinkThread>(settings, call, last_first_id_);
  }
  if (threads == configured_) return;
  for (const auto& [first_id, thread] : threads) {
    // A sink holds up to twice its buffer.
    thread->SetBufferBytes(
        std::min<std::uint64_t>(buffer_bytes_ / 2 / threads.size(), WriterShared::kBufferBytesMax));
  }
  store_.first().loop().PostCall([this, threads] {
    served_ = threads;
    catalog_.reset();
  });
  const std::lock_guard lock(mutex_);
  configured_.swap(threads);
}

std::vector<std::shared_ptr<SinkThread>> Sinks::List() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::shared_ptr<SinkThread>> threads;
  threads.reserve(configured_.size());
  for (const auto& [first_id, thread] : configured_) threads.push_back(thread);
  return threads;
}

bool Sinks::OnTurn(std::uint64_t /*now_ms*/) {
  if (served_.empty()) return false;
  replica::Store& store = store_.first().store();
  bool has_changed = store.shared().catalog_source.Refresh(catalog_);
  const bool has_lease = store.shard_environment().membership.HasLease();
  for (std::uint32_t shard = 0; shard < led_.size(); ++shard) {
    const bool leads = has_lease && store_.OfShard(shard).store().shard(shard).is_local();
    has_changed = has_changed || led_[shard] != leads;
    led_[shard] = leads;
  }
  if (!has_changed) return false;
  for (const auto& [first_id, thread] : served_) thread->Assign(catalog_, led_);
  return false;
}

}  // namespace tern::sink
