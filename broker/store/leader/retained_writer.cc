#include "broker/store/leader/retained_writer.h"

#include <chrono>
#include <string>
#include <utility>

#include "storage/base/log.h"

namespace tern::replica {

namespace {

using mqtt::Reason;
using session::DropReason;

// How long, and how many, values of QoS 0 wait to be logged.
constexpr std::int64_t kUnloggedMs = 1000;
constexpr std::size_t kUnloggedMax = 4096;
// And how many bytes, in all shards: their entry will be a second copy of them.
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

void RetainedWriter::Set(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                         session::Ticket ticket, const Source& source) {
  if (ticket.number != 0) context_.node.shared.NoteVersionedWrite();
  Reason reason = Reason::kSuccess;
  // What an outbox sends may come again, when readers have seen something newer.
  const bool of_outbox = source.number != 0 && LifeOf(source.id) == Incarnation(0);
  if (message.qos == mqtt::QoS::k0 && !of_outbox) {
    if (context_.retained.unlogged() == 0) unlogged_since_ms_ = context_.now_ms;
    reason = AdmitTenant(message, false)
                 ? context_.retained.Show(message, shared_payload, context_.now_ms)
                 : Reason::kQuotaExceeded;
    if (IsStatistic(message)) [[unlikely]] {
      static_cast<void>(context_.retained.TakeUnlogged(message.topic));  // It stays in memory only.
    } else {
      unlogged_bytes_ += message.payload.size();
    }
    Count();
    if (ticket.number != 0 && !mqtt::IsError(reason)) return AnswerUnlogged(message.topic, ticket);
  } else if (const auto fitting = FitIntoLimits(message, of_outbox)) {
    RetainProposal proposal;
    proposal.ticket = ticket;
    Propose(*fitting, shared_payload, source, std::move(proposal));
    return;
  } else {
    reason = Reason::kQuotaExceeded;
    // No client is told that another shard's outbox item was refused.
    if (of_outbox) CountUnretained(message.topic);
  }
  if (ticket.number != 0) {
    context_.events.OnRetainedSet(ticket, reason);
  } else if (mqtt::IsError(reason)) {
    context_.counters.Drop(DropReason::kQuota);
  }
}

void RetainedWriter::AnswerUnlogged(std::string_view topic, const session::Ticket& ticket) {
  if (const std::uint64_t order = context_.retained.FindAwaited(topic); order != 0) {
    behind_entries_.emplace(order, ticket);
    return context_.recent_writes.NoteWrite(topic, {}, context_.now_ms);
  }
  RetainedClock& clock = context_.retained_clock;
  clock.NoteWrite(context_.now_ms);
  answers_.push_back({ticket, clock.StampUnlogged(context_.state->retained_sequence().last())});
  context_.recent_writes.NoteWrite(topic, answers_.back().version, context_.now_ms);
}

void RetainedWriter::AnswerApplied(const RetainProposal& proposal, const Applied& applied) {
  RetainedClock& clock = context_.retained_clock;
  const session::RetainedVersion version = clock.GetLoggedVersion(applied.retained_sequence);
  if (version.known() && !proposal.shown) clock.NoteWrite(context_.now_ms);
  context_.waiters.SetVersion(proposal.waiter, version);
  const auto [first, last] = behind_entries_.equal_range(proposal.order);
  for (auto each = first; each != last; ++each) {
    clock.NoteWrite(context_.now_ms);
    answers_.push_back(
        {each->second, clock.StampUnlogged(context_.state->retained_sequence().last())});
  }
  behind_entries_.erase(first, last);
  if (proposal.ticket.number == 0) return;
  if (version.known()) return context_.events.OnRetainedStored(proposal.ticket, version);
  context_.events.OnRetainedSet(proposal.ticket, Reason::kSuccess);
}

void RetainedWriter::SetFor(std::uint32_t waiter, const Source& source,
                            const mqtt::MessageView& message, const SharedBytes& shared_payload) {
  context_.node.shared.NoteVersionedWrite();
  const auto fitting = FitIntoLimits(message, /*is_from_outbox=*/true);
  if (!fitting) return CountUnretained(message.topic);
  RetainProposal proposal;
  proposal.waiter = waiter;
  context_.waiters.Await(waiter);
  Propose(*fitting, shared_payload, source, std::move(proposal));
}

void RetainedWriter::CountUnretained(std::string_view topic) {
  if (session::IsPresenceTopic(topic)) return;
  const bool is_tenant_full = context_.node.full_tenants.Contains(topic);
  context_.counters.Drop(is_tenant_full ? DropReason::kTenantFull : DropReason::kQuota);
}

bool RetainedWriter::AdmitTenant(const mqtt::MessageView& message, bool is_from_outbox) {
  tenancy::Ledger& ledger = context_.node.shared.ledger;
  if (!ledger.has_tenants() || message.payload.empty()) return true;
  // Wills and presence events were never asked for room. They may still replace an outdated value.
  const bool is_will = is_from_outbox && message.qos != mqtt::QoS::k2;
  if (is_will && context_.retained.Has(message.topic)) {
    if (tenancy::WeighWill(message) == 0) return true;
  } else if (is_will && context_.node.full_tenants.Contains(message.topic)) {
    return false;
  }
  if (!context_.retained.ExceedsShare(message.topic, RetainedStore::CostOf(message))) return true;
  ledger.RecordExceededShare(tenancy::SplitTopic(message.topic).tenant,
                             tenancy::Resource::kRetainedStore,
                             static_cast<std::uint64_t>(context_.now_ms));
  return false;
}

std::optional<mqtt::MessageView> RetainedWriter::FitIntoLimits(const mqtt::MessageView& message,
                                                               bool is_from_outbox) {
  if (message.payload.empty()) return message;
  if (!AdmitTenant(message, is_from_outbox)) {
    if (session::IsPresenceTopic(message.topic))
      context_.store_counters.presence_not_retained.Add();
    return std::nullopt;
  }
  if (session::IsPresenceTopic(message.topic)) return FitPresenceEvent(message);
  if (context_.retained.MakeRoom(message, context_.now_ms)) return message;
  if (const auto admitted = full_lines_.Admit(std::chrono::milliseconds(context_.now_ms))) {
    log::Warn(
        "the retained store is full; delete retained messages, or raise mqtt.retain_max_messages "
        "and mqtt.retain_max_bytes",
        {{"topic", message.topic}, {"suppressed", admitted->suppressed}});
  }
  return std::nullopt;
}

std::optional<mqtt::MessageView> RetainedWriter::FitPresenceEvent(const mqtt::MessageView& event) {
  RetainedView& retained = context_.retained;
  const bool replaces = retained.Has(event.topic);
  if ((replaces || retained.HasRoomForPresence()) && retained.MakeRoom(event, context_.now_ms)) {
    return event;
  }
  context_.store_counters.presence_not_retained.Add();
  if (const auto admitted = presence_lines_.Admit(std::chrono::milliseconds(context_.now_ms))) {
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

void RetainedWriter::Propose(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                             const Source& source, RetainProposal proposal) {
  // In the order in which they came.
  if (context_.retained.TakeUnlogged(message.topic)) LogShown(message.topic);
  proposal.topic = message.topic;
  proposal.order = context_.retained.Proposed(message);
  context_.retained.MarkAwaited(message.topic, proposal.order);
  ProposeEntry({message, source}, shared_payload, std::move(proposal), Proposals::Urgency::kNow);
}

void RetainedWriter::ProposeEntry(RetainEntry entry, const SharedBytes& shared_payload,
                                  RetainProposal proposal, Proposals::Urgency urgency) {
  if (body_writer_.IsLarge(entry.message.payload.size())) {
    entry.body = body_writer_.Add(SharePayload(entry.message, shared_payload), true);
    entry.message.payload = {};
  }
  entry.versioned = true;
  const OrderKey key = MakeOrderKey(OrderBy::kRetainedTopic, entry.message.topic);
  body_writer_.Propose(entry, entry.body, {&key, 1}, std::move(proposal), urgency);
}

void RetainedWriter::LogShown(std::string_view topic) {
  const session::MessageRef value = context_.retained.Find(topic, context_.now_ms);
  mqtt::MessageView message;
  if (value) message = value->view();
  message.topic = topic;
  message.retain = true;
  RetainProposal proposal;
  proposal.topic = topic;
  proposal.shown = true;
  proposal.order = context_.retained.Proposed(message);
  ProposeEntry({message, {}}, value ? value->shared_payload() : SharedBytes(), std::move(proposal),
               Proposals::Urgency::kLazy);
}

void RetainedWriter::OnApplied(const RetainProposal& proposal, const Applied& applied) {
  const bool newest = context_.retained.Applied(proposal.topic, proposal.order);
  const bool taken = applied.outcome == Applied::Outcome::kDone;
  if (taken && !proposal.shown) {
    context_.recent_writes.NoteWrite(
        proposal.topic, context_.retained_clock.GetLoggedVersion(applied.retained_sequence),
        context_.now_ms);
  }
  if (newest && taken) {
    if (applied.retained == nullptr) {
      context_.retained.Put(proposal.topic, {}, 0);
    } else if (proposal.shown) {
      context_.retained.Share(applied.retained->message);
    } else {
      context_.retained.Put(proposal.topic, applied.retained->message,
                            clock_.MessageLoopTime(applied.retained->expires_at_ms));
    }
    Count();
  }
  AnswerApplied(proposal, applied);
}

void RetainedWriter::Flush() {
  if (context_.retained.unlogged() == 0) {
    if (has_deferred_) ReportDeferred();
    return;
  }
  const bool is_full =
      context_.retained.unlogged() >= kUnloggedMax ||
      unlogged_bytes_ >= kUnloggedBytesMax / context_.node.map.CountRetainedShards();
  const bool due = context_.now_ms >= GetNextDeadline() || (is_full && !has_deferred_);
  if (!due && !context_.node.is_stopping && !context_.is_draining) return;
  unlogged_bytes_ = 0;
  unlogged_since_ms_ = context_.now_ms;
  for (std::string& topic : context_.retained.TakeUnlogged()) {
    const bool lacks_space = context_.node.is_disk_full || body_writer_.ExceedsDiskShare(SIZE_MAX);
    if ((!context_.node.is_stopping || lacks_space) && MustDefer(topic)) {
      context_.retained.MarkUnlogged(std::move(topic));
    } else {
      LogShown(topic);
    }
  }
  ReportDeferred();
}

bool RetainedWriter::MustDefer(std::string_view topic) const {
  const bool is_log_full = proposals_.is_backlogged() || context_.node.is_disk_full;
  if (!is_log_full && !body_writer_.IsBacklogged(SIZE_MAX)) return false;
  // A deletion takes no room in the view, so nothing would bound it there.
  const session::MessageRef value = context_.retained.Find(topic, context_.now_ms);
  return value && (is_log_full || body_writer_.IsBacklogged(value->view().payload.size()));
}

void RetainedWriter::ReportDeferred() {
  const std::size_t topics = context_.retained.unlogged();
  has_deferred_ = topics > 0;
  context_.store_counters.retained_deferred.Set(static_cast<std::int64_t>(topics));
  if (!has_deferred_ || context_.node.is_disk_full) return;  // A full disk has its own log line.
  if (const auto admitted = deferred_lines_.Admit(std::chrono::milliseconds(context_.now_ms))) {
    log::Warn(
        "retained QoS 0 messages arrive faster than they can be stored; the latest per topic is "
        "served from memory, and lost if this node fails. Publish less often, or use QoS 1",
        {{"topics", topics}, {"suppressed", admitted->suppressed}});
  }
}

std::int64_t RetainedWriter::GetNextDeadline() const {
  if (context_.retained.unlogged() == 0) return INT64_MAX;
  return unlogged_since_ms_ + (has_deferred_ ? kDeferredRetryMs : kUnloggedMs);
}

void RetainedWriter::Count() {
  context_.retained.UpdateBudget();
  context_.store_counters.presence_retained.Set(
      static_cast<std::int64_t>(context_.retained.presence_messages()));
  context_.store_counters.retained.Set(static_cast<std::int64_t>(context_.retained.messages()));
  context_.store_counters.retained_bytes.Set(static_cast<std::int64_t>(context_.retained.bytes()));
}

}  // namespace tern::replica
