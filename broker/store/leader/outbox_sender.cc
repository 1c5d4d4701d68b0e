#include "broker/store/leader/outbox_sender.h"

#include <algorithm>
#include <memory>
#include <set>

#include "broker/store/leader/outbox_publisher.h"
#include "broker/store/state/will_owner.h"
#include "storage/base/check.h"
#include "storage/base/fields.h"
#include "storage/base/log.h"

namespace tern::replica {

namespace {

// Items whose retained values are being logged at the same time.
constexpr std::size_t kRetainedAtOnce = 256;
// Likewise for picks.
constexpr std::size_t kPickedAtOnce = 256;

bool Retains(const ShardOutbox::Item& item) {
  return item.group.empty() && item.message->view().retain;
}

// A restore passes an event to the outbox as a will without an owner.
bool IsPresenceEvent(const ShardOutbox::Item& item) {
  return item.is_presence() || (item.is_will() && item.owner.empty() &&
                                session::IsPresenceTopic(item.message->view().topic));
}

}  // namespace

void OutboxSender::AnswerWhenSent(std::uint64_t number, const session::Ticket& ticket,
                                  const session::Origin& origin) {
  for (; last_number_ < number; ++last_number_) sending_.emplace_back(last_number_ + 1);
  const auto trimming = std::ranges::find(trimming_, number, &Sending::number);
  Sending* const sending = trimming == trimming_.end() ? Find(number) : &*trimming;
  if (sending != nullptr && (sending->step != Step::kDone || sending->retains)) {
    sending->ticket = ticket;
    sending->origin = origin;
    return;
  }
  context_.events.OnPublished(ticket, true);
}

OutboxSender::Sending* OutboxSender::Find(std::uint64_t number) {
  if (sending_.empty() || number < sending_.front().number || number > last_number_) return nullptr;
  return &sending_[number - sending_.front().number];
}

Source OutboxSender::SourceOf(std::uint64_t number) const {
  // What is trimmed is so on the next leader, too.
  const auto& items = context_.state->outbox().items();
  return {id_, number, items.front().number};
}

const ShardOutbox::Item& OutboxSender::ItemOf(std::uint64_t number) const {
  const auto& items = context_.state->outbox().items();
  TERN_CHECK(!items.empty() && number >= items.front().number, "what is sent is not trimmed");
  return items[number - items.front().number];
}

void OutboxSender::Restore() {
  last_number_ = context_.state->outbox().trimmed_up_to();
  trimmed_up_to_ = last_number_;
}

void OutboxSender::Abandon() {
  sending_.clear();
  trimming_.clear();
  next_ = 0;
  fetching_ = {};
}

void OutboxSender::Flush() {
  for (; last_number_ < context_.state->outbox().last_number(); ++last_number_) {
    sending_.emplace_back(last_number_ + 1);
  }
  while (next_ < sending_.size() && Advance(sending_[next_])) ++next_;
  Trim();
}

void OutboxSender::Trim() {
  while (!trimming_.empty() &&
         trimming_.front().number <= context_.state->outbox().trimmed_up_to()) {
    const session::Ticket ticket = trimming_.front().ticket;
    trimming_.pop_front();
    if (ticket.number != 0) context_.events.OnPublished(ticket, true);
  }
  auto urgency = Proposals::Urgency::kLazy;
  std::uint64_t done = trimmed_up_to_;
  while (!sending_.empty() && sending_.front().step == Step::kDone) {
    done = sending_.front().number;
    if (sending_.front().retains) {
      trimming_.push_back(sending_.front());
      urgency = Proposals::Urgency::kNow;
    } else if (context_.claims_in_log > 0 ||
               context_.store_counters.claims_behind_wills.Value() > 0) {
      // A claim may wait for this trim. A later one takes it along.
      if (ItemOf(done).is_will()) urgency = Proposals::Urgency::kNow;
    }
    sending_.pop_front();
    --next_;
  }
  if (done == trimmed_up_to_) return;
  trimmed_up_to_ = done;
  proposals_.Add(TrimOutboxEntry{done}, OtherProposal{}, urgency);
}

bool OutboxSender::Advance(Sending& sending) {
  if (sending.step == Step::kNew) {
    if (!context_.conditions.knows_routes || context_.is_upgrading) return false;
    if (sending.picks_in_log) return false;
    const ShardOutbox::Item& item = ItemOf(sending.number);
    if (item.body != 0 && sending.body == nullptr) {
      sending.body = pager_.FetchBody(item.body);
      if (sending.body == nullptr) return false;
    }
    if (item.away()) {
      Fetch(sending.number);
      return false;
    }
    Begin(sending, item);
    if (sending.step == Step::kRetaining) RetainAhead();
    if (sending.step == Step::kPicking) PickAhead();
  } else if (sending.step == Step::kRetained) {
    Publish(sending, ItemOf(sending.number));
  }
  // Later items wait while a retained value or a pick is being logged.
  return sending.step != Step::kRetaining && sending.step != Step::kPicking;
}

void OutboxSender::Fetch(std::uint64_t number) {
  if (fetching_ != SessionId()) return;
  const PageWanted wanted = *context_.state->OutboxNeedsPage(number);
  fetching_ = wanted.session;
  pager_.Fetch(wanted);
}

void OutboxSender::OnFetched(SessionId session) {
  if (fetching_ == session) fetching_ = {};
}

session::MessageRef OutboxSender::GetMessage(const Sending& sending,
                                             const ShardOutbox::Item& item) {
  return item.body == 0 ? item.message : AttachPayload(item.message->view(), *sending.body);
}

void OutboxSender::Begin(Sending& sending, const ShardOutbox::Item& item) {
  if (item.expires_at_ms <= context_.message_ms) {
    context_.counters.Drop(session::DropReason::kExpired);
    Finish(sending);
    return;
  }
  sending.retains = Retains(item);
  if (item.is_will() && !IsPresenceEvent(item)) {
    if (!MayPublish(item)) {
      context_.counters.Drop(session::DropReason::kNotAuthorized);
      context_.history.RecordDrop(item.client_id, session::Direction::kFromClient,
                                  session::DropReason::kNotAuthorized, item.message->view().topic,
                                  static_cast<std::uint64_t>(context_.now_ms));
      Finish(sending);
      return;
    }
    context_.store_counters.wills_published.Add();
  }
  if (IsPresenceEvent(item)) context_.store_counters.presence_events.Add();
  if (!sending.retains || !context_.settings.retain_available) {
    Publish(sending, item);
    return;
  }
  sending.step = Step::kRetaining;
  const session::MessageRef message = GetMessage(sending, item);
  mqtt::MessageView value = message->view();
  // The topic's shard takes an item of QoS 2 for an accepted publish, which no quota may drop.
  if (item.is_will() && context_.node.full_tenants.Contains(value.topic)) {
    value.qos = std::min(value.qos, mqtt::QoS::k1);
  }
  publisher_.RetainFor(context_.waiters.Begin({}, this, sending.number), SourceOf(sending.number),
                       value, message->shared_payload());
}

// The clients of a dead node wait for their wills (PendingWills): not a commit for each of them.
void OutboxSender::RetainAhead() {
  const std::size_t end = std::min(sending_.size(), next_ + kRetainedAtOnce);
  if (end == next_ + 1) return;
  std::set<std::string_view> topics;
  for (std::size_t place = next_; place < end; ++place) {
    Sending& sending = sending_[place];
    const ShardOutbox::Item& item = ItemOf(sending.number);
    if (item.away() || !topics.insert(item.message->view().topic).second) return;
    if (sending.step == Step::kNew && item.body != 0) return;  // Advance() fetches it.
    if (sending.step == Step::kNew && Retains(item)) Begin(sending, item);
  }
}

// The picks of the following items share the commit that the next one waits for.
void OutboxSender::PickAhead() {
  const std::size_t end = std::min(sending_.size(), next_ + kPickedAtOnce);
  for (std::size_t place = next_ + 1; place < end; ++place) {
    Sending& sending = sending_[place];
    const ShardOutbox::Item& item = ItemOf(sending.number);
    if (sending.step != Step::kNew || sending.picked || sending.picks_in_log) continue;
    if (item.away() || !item.group.empty() || Retains(item)) continue;
    const session::Publication publication(item.message->view(), {}, GetOrigin(sending, item),
                                           context_.node.frames);
    const auto picks =
        publisher_.PickFor(SourceOf(sending.number), publication, {}, item.picks, false);
    sending.picked = picks.empty();
    if (!picks.empty()) LogPicks(sending, picks);
  }
}

session::Origin OutboxSender::GetOrigin(const Sending& sending,
                                        const ShardOutbox::Item& item) const {
  session::Origin origin = sending.origin;
  origin.version = sending.version;
  const auto connection = net::ConnectionHandle::FromRaw(item.connection.raw());
  if (!origin.connection && item.incarnation == context_.node.nodes.Of(connection)) {
    origin.connection = connection;
  }
  return origin;
}

void OutboxSender::Publish(Sending& sending, const ShardOutbox::Item& item) {
  const session::Origin origin = GetOrigin(sending, item);
  const session::MessageRef message = GetMessage(sending, item);
  mqtt::MessageView live = message->view();
  live.publisher = {};                                         // for the retained value only
  if (IsPresenceEvent(item)) live.expiry_s = mqtt::kNoExpiry;  // likewise
  // Nothing else bounds what a client that reconnects without end puts into queues.
  if (context_.node.full_tenants.IsOverdrawn(live.topic) &&
      (item.is_will() || item.is_presence())) {
    live.qos = mqtt::QoS::k0;
  }
  if (item.expires_at_ms != kNeverMs) {
    // It may have expired while its pick was logged.
    const std::uint64_t left_ms =
        std::max(item.expires_at_ms, context_.message_ms + 1) - context_.message_ms;
    live.expiry_s =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(live.expiry_s, (left_ms + 999) / 1000));
  }
  session::Publication publication(live, message->shared_payload(), origin, context_.node.frames);
  if (live.expiry_s == message->view().expiry_s && live.qos == message->view().qos &&
      message->view().publisher.empty()) {
    publication.UseStored(message);
  }
  const Source source = SourceOf(sending.number);
  const auto picks =
      publisher_.PickFor(source, publication, item.group, item.picks, sending.picked);
  if (!picks.empty()) {
    sending.step = Step::kPicking;
    return LogPicks(sending, picks);
  }
  sending.step = Step::kPublishing;
  sending.body.reset();
  publisher_.PublishFor(context_.waiters.Begin({}, this, sending.number), source, publication,
                        item.client_id, item.group, item.picks);
}

void OutboxSender::LogPicks(Sending& sending, std::span<const ShardOutbox::Item::Pick> picks) {
  sending.picks_in_log = true;
  PickEntry entry;
  entry.number = sending.number;
  for (const ShardOutbox::Item::Pick& pick : picks) {
    entry.items.push_back({pick.group, pick.section, pick.node});
  }
  proposals_.Add(entry, PickProposal{sending.number});
}

void OutboxSender::OnPicked(std::uint64_t number) {
  Sending* sending = Find(number);
  TERN_CHECK(sending != nullptr && sending->picks_in_log, "an item waits for its picks");
  sending->picks_in_log = false;
  sending->picked = true;
  if (sending->step == Step::kPicking) Publish(*sending, ItemOf(number));
}

void OutboxSender::OnArrived(std::uint64_t number, const session::RetainedVersion& version) {
  Sending* sending = Find(number);
  TERN_CHECK(sending != nullptr, "an item is tracked until it has arrived");
  sending->version = version;
  if (sending->step != Step::kRetaining) {
    Finish(*sending);
  } else if (sending == &sending_[next_]) {
    Publish(*sending, ItemOf(number));
  } else {
    sending->step = Step::kRetained;
  }
}

void OutboxSender::Finish(Sending& sending) {
  sending.step = Step::kDone;
  if (sending.retains || sending.ticket.number == 0) return;
  context_.events.OnPublished(sending.ticket, true);
}

bool OutboxSender::MayPublish(const ShardOutbox::Item& item) const {
  if (context_.node.gate == nullptr || item.owner.empty()) return true;
  std::shared_ptr<const auth::Identity> owner;
  const Status status = DecodeOwner(AsBytes(item.owner), item.client_id, owner);
  if (!status.ok()) {
    log::Error("failed to publish a will message",
               {{"client", item.client_id}, {"error", status.sentence()}});
    return false;
  }
  return context_.node.gate->StillKnows(*owner) &&
         context_.node.gate->Authorize(*owner, auth::Action::kPublish, item.message->view().topic);
}

}  // namespace tern::replica
