#include "broker/replica/leader/retaining.h"

#include <chrono>
#include <string>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::replica {

namespace {

using mqtt::Reason;
using session::DropReason;

// How long, and how many, values of QoS 0 wait to be logged.
constexpr std::int64_t kUnloggedMs = 1000;
constexpr std::size_t kUnloggedMax = 4096;
// And how many bytes: until they are logged, their entry will be a second copy of them.
constexpr std::size_t kUnloggedBytesMax = std::size_t{1} << 20;
// Values that wait for a backlogged log are tried again this often.
constexpr std::int64_t kDeferredRetryMs = 200;

// A single node's own statistics change all the time, and it publishes them again after a restart.
// The state topics of bridges are stored like any other.
bool IsStatistic(const mqtt::MessageView& message) {
  return message.expiry_s != mqtt::kNoExpiry && message.topic.starts_with("$SYS/broker/") &&
         !message.topic.starts_with("$SYS/broker/connection/");
}

}  // namespace

ShardLeader& Retaining::ShardOfTopic(std::string_view topic) const {
  const ShardLayout layout = worker_.layout();
  const std::uint32_t shard = layout.ShardOfRetained(topic);
  TERN_CHECK(layout.SetOfShard(shard) == worker_.section,
             "a retained write reaches its topic's set");
  return *shards_[layout.IndexInSet(shard)];
}

void Retaining::Set(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                    session::Ticket ticket, const Source& source) {
  if (ticket.number != 0) MarkWritten();
  Reason reason = Reason::kSuccess;
  // What an outbox sends may come again, when readers have seen something newer.
  const bool of_outbox = source.number != 0 && LifeOf(source.id) == Incarnation(0);
  if (message.qos == mqtt::QoS::k0 && !of_outbox) {
    if (worker_.retained.unlogged() == 0) unlogged_since_ms_ = worker_.now_ms;
    reason = worker_.retained.Show(message, shared_payload, worker_.now_ms);
    if (IsStatistic(message)) [[unlikely]] {
      static_cast<void>(worker_.retained.TakeUnlogged(message.topic));  // It stays in memory only.
    } else {
      unlogged_bytes_ += message.payload.size();
    }
    Count();
    if (ticket.number != 0 && !mqtt::IsError(reason)) {
      return AnswerUnlogged(message.topic, ticket);
    }
  } else if (const auto fitting = FitIntoLimits(message)) {
    RetainProposal proposal;
    proposal.ticket = ticket;
    Propose(*fitting, shared_payload, source, std::move(proposal));
    return;
  } else {
    reason = Reason::kQuotaExceeded;
    // No client is told that another set's outbox item was refused.
    if (of_outbox && !message.topic.starts_with(session::kPresenceTopicPrefix)) {
      worker_.counters.Drop(DropReason::kQuota);
    }
  }
  if (ticket.number != 0) {
    worker_.events.OnRetainedSet(ticket, reason);
  } else if (mqtt::IsError(reason)) {
    worker_.counters.Drop(DropReason::kQuota);
  }
}

void Retaining::AnswerUnlogged(std::string_view topic, const session::Ticket& ticket) {
  if (const std::uint64_t order = worker_.retained.FindAwaited(topic); order != 0) {
    behind_entries_.emplace(order, ticket);
    return;
  }
  ShardLeader& shard = ShardOfTopic(topic);
  RetainedClock& clock = shard.retained_clock();
  clock.NoteWrite(worker_.now_ms);
  answers_.push_back({ticket, clock.StampUnlogged(shard.shard().retained_sequence().last())});
}

void Retaining::AnswerApplied(const RetainProposal& proposal, const Applied& applied) {
  ShardLeader& shard = ShardOfTopic(proposal.topic);
  RetainedClock& clock = shard.retained_clock();
  const session::RetainedVersion version = clock.GetLoggedVersion(applied.retained_sequence);
  if (version.known() && !proposal.shown) clock.NoteWrite(worker_.now_ms);
  worker_.waiters.SetVersion(proposal.waiter, version);
  const auto [first, last] = behind_entries_.equal_range(proposal.order);
  for (auto each = first; each != last; ++each) {
    clock.NoteWrite(worker_.now_ms);
    answers_.push_back(
        {each->second, clock.StampUnlogged(shard.shard().retained_sequence().last())});
  }
  behind_entries_.erase(first, last);
  if (proposal.ticket.number == 0) return;
  if (version.known()) return worker_.events.OnRetainedStored(proposal.ticket, version);
  worker_.events.OnRetainedSet(proposal.ticket, Reason::kSuccess);
}

void Retaining::SetFor(std::uint32_t waiter, const Source& source, const mqtt::MessageView& message,
                       const SharedBytes& shared_payload) {
  MarkWritten();
  const auto fitting = FitIntoLimits(message);
  if (!fitting) {
    if (!message.topic.starts_with(session::kPresenceTopicPrefix))
      worker_.counters.Drop(DropReason::kQuota);
    return;
  }
  RetainProposal proposal;
  proposal.waiter = waiter;
  worker_.waiters.Await(waiter);
  Propose(*fitting, shared_payload, source, std::move(proposal));
}

std::optional<mqtt::MessageView> Retaining::FitIntoLimits(const mqtt::MessageView& message) {
  if (message.payload.empty()) return message;
  if (message.topic.starts_with(session::kPresenceTopicPrefix)) return FitPresenceEvent(message);
  if (worker_.retained.MakeRoom(message, worker_.now_ms)) return message;
  return std::nullopt;
}

std::optional<mqtt::MessageView> Retaining::FitPresenceEvent(const mqtt::MessageView& event) {
  RetainedView& retained = worker_.retained;
  const bool replaces = retained.Has(event.topic);
  if ((replaces || retained.HasRoomForPresence()) && retained.MakeRoom(event, worker_.now_ms)) {
    return event;
  }
  worker_.store_counters.presence_not_retained.Add();
  if (const auto admitted = presence_lines_.Admit(std::chrono::milliseconds(worker_.now_ms))) {
    log::Warn(
        "presence event not retained: the retained store is full, or presence takes half of it; "
        "narrow presence.clients, or raise mqtt.retain_max_messages and mqtt.retain_max_bytes",
        {{"topic", event.topic}, {"suppressed", admitted->suppressed}});
  }
  if (!replaces) return std::nullopt;
  // No value is better than an outdated one.
  mqtt::MessageView deletion = event;
  deletion.payload = {};
  return deletion;
}

void Retaining::Propose(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                        const Source& source, RetainProposal proposal) {
  // In the order in which they came.
  if (worker_.retained.TakeUnlogged(message.topic)) LogShown(message.topic);
  proposal.topic = message.topic;
  proposal.order = worker_.retained.Proposed(message);
  worker_.retained.MarkAwaited(message.topic, proposal.order);
  ProposeEntry({message, source}, shared_payload, std::move(proposal), Proposals::Urgency::kNow);
}

void Retaining::ProposeEntry(RetainEntry entry, const SharedBytes& shared_payload,
                             RetainProposal proposal, Proposals::Urgency urgency) {
  BodyWriter& body_writer = ShardOfTopic(entry.message.topic).body_writer();
  if (body_writer.IsLarge(entry.message.payload.size())) {
    entry.body = body_writer.Add(SharePayload(entry.message, shared_payload), true);
    entry.message.payload = {};
  }
  entry.versioned = true;
  const OrderKey key = MakeOrderKey(OrderBy::kRetainedTopic, entry.message.topic);
  body_writer.Propose(entry, entry.body, {&key, 1}, std::move(proposal), urgency);
}

void Retaining::LogShown(std::string_view topic) {
  const session::MessageRef value = worker_.retained.Find(topic, worker_.now_ms);
  mqtt::MessageView message;
  if (value) message = value->view();
  message.topic = topic;
  message.retain = true;
  RetainProposal proposal;
  proposal.topic = topic;
  proposal.shown = true;
  proposal.order = worker_.retained.Proposed(message);
  ProposeEntry({message, {}}, value ? value->shared_payload() : SharedBytes(), std::move(proposal),
               Proposals::Urgency::kLazy);
}

void Retaining::OnApplied(const RetainProposal& proposal, const Applied& applied,
                          const ShardLeader& shard) {
  const bool newest = worker_.retained.Applied(proposal.topic, proposal.order);
  const bool taken = applied.outcome == Applied::Outcome::kDone;
  if (newest && taken) {
    const auto& values = shard.shard().retained().values();
    const auto found = values.find(proposal.topic);
    if (found == values.end()) {
      worker_.retained.Put(proposal.topic, {}, 0);
    } else if (proposal.shown) {
      worker_.retained.Share(found->second.message);
    } else {
      worker_.retained.Put(proposal.topic, found->second.message,
                           shard.MessageLoopTime(found->second.expires_at_ms));
    }
    Count();
  }
  AnswerApplied(proposal, applied);
}

void Retaining::Flush() {
  if (worker_.retained.unlogged() == 0) {
    if (has_deferred_) ReportDeferred();
    return;
  }
  const bool is_full =
      worker_.retained.unlogged() >= kUnloggedMax || unlogged_bytes_ >= kUnloggedBytesMax;
  const bool due = worker_.now_ms >= NextDeadline() || (is_full && !has_deferred_);
  if (!due && !log_all_) return;
  unlogged_bytes_ = 0;
  unlogged_since_ms_ = worker_.now_ms;
  for (std::string& topic : worker_.retained.TakeUnlogged()) {
    if (!log_all_ && MustDefer(topic)) {
      worker_.retained.MarkUnlogged(std::move(topic));
    } else {
      LogShown(topic);
    }
  }
  ReportDeferred();
}

bool Retaining::MustDefer(std::string_view topic) const {
  ShardLeader& shard = ShardOfTopic(topic);
  const bool is_log_full = shard.proposals().is_backlogged();
  if (!is_log_full && !shard.body_writer().IsBacklogged(SIZE_MAX)) return false;
  // A deletion takes no room in the view, so nothing would bound it there.
  const session::MessageRef value = worker_.retained.Find(topic, worker_.now_ms);
  return value && (is_log_full || shard.body_writer().IsBacklogged(value->view().payload.size()));
}

void Retaining::ReportDeferred() {
  const std::size_t topics = worker_.retained.unlogged();
  has_deferred_ = topics > 0;
  worker_.store_counters.retained_deferred.Set(static_cast<std::int64_t>(topics));
  if (!has_deferred_) return;
  if (const auto admitted = deferred_lines_.Admit(std::chrono::milliseconds(worker_.now_ms))) {
    log::Warn(
        "retained QoS 0 messages arrive faster than they can be stored; the latest per topic is "
        "served from memory, and lost if this node fails. Publish less often, or use QoS 1",
        {{"topics", topics}, {"suppressed", admitted->suppressed}});
  }
}

std::optional<std::int64_t> Retaining::NextDeadline() const {
  if (worker_.retained.unlogged() == 0) return std::nullopt;
  return unlogged_since_ms_ + (has_deferred_ ? kDeferredRetryMs : kUnloggedMs);
}

void Retaining::Count() {
  worker_.retained.UpdateBudget();
  worker_.store_counters.presence_retained.Set(
      static_cast<std::int64_t>(worker_.retained.presence_messages()));
  worker_.store_counters.retained.Set(static_cast<std::int64_t>(worker_.retained.messages()));
  worker_.store_counters.retained_bytes.Set(static_cast<std::int64_t>(worker_.retained.bytes()));
}

}  // namespace tern::replica
