#include "broker/store/loop/event_link.h"

#include <utility>

#include "broker/store/loop/batches.h"

namespace tern::replica {
namespace {

// So many events of a turn the shard thread writes to the clients itself, if their reactors sleep.
constexpr std::size_t kBriefEvents = 12;

bool Continues(const event::Published& run, const event::Published& next) {
  return next.ticket == run.ticket + run.count && next.matched == run.matched;
}

bool Continues(const event::Qos2Released& run, const event::Qos2Released& next) {
  return next.packet_id == run.packet_id + run.count && next.reason == run.reason;
}

bool Continues(const event::Release& run, const event::Release& next) {
  return next.sequence == run.sequence + run.count;
}

template <typename Body>
bool ExtendRun(Event& last, const Event& event) {
  auto* const run = std::get_if<Body>(&last.body);
  const auto* const next = std::get_if<Body>(&event.body);
  if (next == nullptr || run == nullptr || !Continues(*run, *next)) return false;
  run->count += next->count;
  return true;
}

}  // namespace

void EventLink::AddReactor(net::Loop& loop, session::StoreEvents& events) {
  if (peers_.empty()) first_ = loop.id();
  peers_.push_back({&loop, &events, {}});
}

void EventLink::Flush() {
  if (unposted_ == 0) return;
  const bool is_brief = std::exchange(unposted_, 0) <= kBriefEvents;
  for (Peer& peer : peers_) {
    if (peer.batch.empty()) continue;
    peer.original = peer.copy = {};
    auto task = MakeTask([events = peer.events, batch = TakeBatch(peer.batch)]() mutable {
      VisitBatch(batch, [events](Event& event) { DispatchEvent(event, *events); });
    });
    if (is_brief) {
      peer.loop->PostBrief(std::move(task));
    } else {
      peer.loop->Post(std::move(task));
    }
  }
}

void EventLink::WakeReactors() {
  for (Peer& peer : peers_) peer.loop->PostCall([] {});
}

void EventLink::Submit(Event&& event) {
  ++unposted_;
  Peer& peer = PeerOf(event.connection);
  std::vector<Event>& batch = peer.batch;
  if (auto* const sent = std::get_if<event::Delivery>(&event.body)) {
    PrefetchAppend(batch);
    peer.Unshare(sent->delivery.message);
    batch.emplace_back(event.connection, std::move(*sent));
    return;
  }
  if (!batch.empty() && batch.back().connection == event.connection &&
      (ExtendRun<event::Published>(batch.back(), event) ||
       ExtendRun<event::Release>(batch.back(), event) ||
       ExtendRun<event::Qos2Released>(batch.back(), event))) {
    return;
  }
  auto* const page = std::get_if<event::RetainedPage>(&event.body);
  if (page != nullptr) page->UnshareMessages();
  if (page != nullptr || std::holds_alternative<event::StreamReply>(event.body))
    unposted_ += kBriefEvents;
  batch.push_back(std::move(event));
}

void EventLink::Peer::Unshare(session::MessageRef& message) {
  if (message.is_unique()) return;
  if (original.get() != message.get()) {
    copy = message.Clone();
    original = std::move(message);
  }
  message = copy;
}

}  // namespace tern::replica
