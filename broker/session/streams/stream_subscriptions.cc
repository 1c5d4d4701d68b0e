#include "broker/session/streams/stream_subscriptions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/session/client_rights.h"
#include "broker/session/streams/stream_access.h"

namespace tern::session {
namespace {

// Successive handles differ only in a few high bits, and must differ in the low bits of the result.
std::uint32_t MixBits(std::uint64_t value) {
  for (int round = 0; round < 3; ++round) value = (value ^ value >> 32U) * 0x9E3779B97F4A7C15U;
  return static_cast<std::uint32_t>(value >> 40U);
}

}  // namespace

std::uint64_t ReadWallTimeUs() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(now / std::chrono::microseconds(1));
}

// A client may acknowledge a delivery of its previous connection, so each begins elsewhere among
// the packet identifiers.
StreamSubscriptions::StreamSubscriptions(Client& client)
    : client_(client),
      packet_ids_(client.is_durable ? kConnectionNumbered : kQueueNumbered),
      packet_count_(MixBits(client.handle().raw() + client.sessions.now_ms())) {}

void StreamSubscriptions::Add(const StreamSubscription& subscription, std::string_view start) {
  StreamSubscription& kept =
      subscriptions_.try_emplace(subscription.text, subscription).first->second;
  kept.options = subscription.options;
  Update(kept, start);
}

void StreamSubscriptions::Remove(std::string_view text) {
  const auto found = subscriptions_.find(text);
  if (found == subscriptions_.end()) return;
  if (const auto active = FindFeed(found->second); active != feeds_.end()) Detach(active);
  subscriptions_.erase(found);
}

void StreamSubscriptions::Refresh() {
  for (auto& [text, subscription] : subscriptions_) Update(subscription, "earliest");
  client_.sessions.Arm(pump_timer_, client_.sessions.now_ms());
}

void StreamSubscriptions::Update(StreamSubscription& subscription, std::string_view start) {
  Sessions& sessions = client_.sessions;
  const std::shared_ptr<const streams::Catalog> catalog = sessions.publisher().GetCatalog();
  const streams::Target target = streams::ResolveSubscription(*catalog, subscription.text);
  streams::Id id = 0;
  if (target.stream != nullptr &&
      !CheckStreamTarget(client_, target, subscription.text, subscription.options.qos)) {
    id = target.queue != nullptr ? target.queue->id : target.stream->id;
  }
  auto active = FindFeed(subscription);
  if (active != feeds_.end() && active->second.feed.id() != id) {
    Detach(std::exchange(active, feeds_.end()));
  }
  if (id == 0) return;
  if (active == feeds_.end()) {
    const std::uint64_t now_us = ReadWallTimeUs();
    const bool is_saved = !subscription.position.empty();
    streams::ReaderPosition position;
    if (!is_saved) {
      position.partitions = streams::ParseStart(target.start.empty() ? start : target.start,
                                                target.stream->partitions, now_us);
    }
    if (position.partitions.empty()) {
      position = streams::DecodePosition(subscription.position, *target.stream);
    }
    StreamFeed feed(
        {sessions.store(), sessions.backpressure().page_budget(), client_.handle(), ++last_number_,
         catalog->shards(), std::string(client_.client_id()), packet_count_},
        target, position, now_us);
    active = feeds_.emplace_hint(
        feeds_.end(), last_number_,
        Active{std::move(feed), &subscription, mqtt::IsShared(subscription.text), is_saved});
  }
  if (target.queue == nullptr) return;
  active->second.feed.SetScope(MakeScope(client_, target.filter));
  active->second.feed.window().Configure(*target.queue);
}

StreamSubscriptions::Feeds::iterator StreamSubscriptions::FindFeed(
    const StreamSubscription& subscription) {
  return std::ranges::find_if(
      feeds_, [&](const auto& each) { return each.second.subscription == &subscription; });
}

std::size_t StreamSubscriptions::CountOtherFeeds(std::string_view text) const {
  return static_cast<std::size_t>(std::ranges::count_if(feeds_, [text](const auto& each) {
    return each.second.subscription == nullptr || each.second.subscription->text != text;
  }));
}

void StreamSubscriptions::Detach(Feeds::iterator active) {
  SavePositions(active->first, active->second);
  active->second.subscription = nullptr;
  // A worker that unsubscribes may still finish its jobs.
  if (active->second.feed.is_member() && active->second.in_flight != 0) return;
  active->second.feed.Close();
  feeds_.erase(active);
}

void StreamSubscriptions::End(bool is_failure) {
  if (is_failure && !feeds_.empty()) ReportLostJobs();
  job_timer_.Cancel();
  for (auto& [number, active] : feeds_) {
    SavePositions(number, active);
    active.feed.Close();
  }
  feeds_.clear();
  subscriptions_.clear();
}

void StreamSubscriptions::TakeReply(const std::shared_ptr<const streams::Reply>& reply) {
  if (const auto active = feeds_.find(StreamFeed::GetNumber(reply->id)); active != feeds_.end()) {
    return active->second.feed.TakeReply(reply, client_.sessions.now_ms());
  }
  for (auto& [number, active] : feeds_) {
    if (active.save_call != reply->id) continue;
    active.save_call = 0;
    active.is_saved = true;
  }
}

// ---- Positions --------------------------------------------------------------------------------

bool StreamSubscriptions::HasStarted() const {
  return std::ranges::all_of(feeds_, [](const auto& each) {
    return each.second.feed.is_member() || each.second.is_saved;
  });
}

void StreamSubscriptions::SavePositions(std::uint32_t number, Active& active) {
  if (active.feed.is_member()) return;
  std::optional<streams::ReaderPosition> position = active.feed.GetPosition();
  if (!position) return;
  for (const auto& [packet_id, sent] : in_flight_) {
    if (sent.feed != number || sent.offset >= position->partitions[sent.partition].offset) continue;
    position->partitions[sent.partition] = {.offset = sent.offset, .time_us = sent.time_us};
  }
  std::vector<std::uint64_t> numbers = active.feed.Encode(*position);
  if (std::exchange(active.subscription->position, numbers) == numbers) return;
  if (!client_.is_durable) {
    active.is_saved = true;
    return;
  }
  active.save_call = ++last_number_;
  client_.sessions.store().CallStream(
      client_.handle(),
      {active.save_call, 0,
       streams::call::SavePositions{active.subscription->text, std::move(numbers)}});
}

void StreamSubscriptions::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (&timer == &job_timer_) return CheckJobTimeouts(now_ms);
  if (&timer == &pump_timer_) return client_.PumpStreams();
  for (auto& [number, active] : feeds_) {
    if (active.save_call == 0) SavePositions(number, active);
  }
}

}  // namespace tern::session
