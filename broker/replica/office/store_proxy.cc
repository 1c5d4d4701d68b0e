#include "broker/replica/office/store_proxy.h"

#include <algorithm>
#include <utility>

namespace tern::replica {
namespace {

// Unacknowledged bytes at which the next slice waits, so that the leader's turns stay short too.
constexpr std::size_t kResumeBacklogMax = std::size_t{256} << 10;

}  // namespace

// ---- Leaders ----------------------------------------------------------------------------------

void StoreProxy::SetWay(Way* way) {
  if (Way* const old = std::exchange(way_, nullptr)) {
    GiveUpMessagesOfEnded();
    // The old leader has seen none of the staged requests. They join those that wait.
    if (BodySender* const sender = old->body_sender()) sender->Close();
    GiveUpUnrepeated();
  }
  way_ = way;
  ends_.Reset();
  if (way_ != nullptr) BeginResume();
}

// The leader that was told of an end may have let the client's next connection in, and lost the
// last messages of this one. Asked again, they would come behind those of the next (G4).
void StoreProxy::GiveUpMessagesOfEnded() {
  const auto give_up = [this](const Owed& owed) {
    if (owed.answer != Answer::kPublished && owed.answer != Answer::kRetainedSet) return false;
    waiting_.erase(owed.order);
    unanswered_.Add(-1);
    counters_.Drop(session::DropReason::kLeaderChanged);
    return true;
  };
  std::vector<net::ConnectionHandle> ended;
  for (const auto& [order, kept] : waiting_) {
    if (kept.answer == Answer::kEnded) ended.push_back(kept.connection);
  }
  for (const net::ConnectionHandle handle : ended) {
    if (Connection* const connection = Find(handle)) std::erase_if(connection->owed, give_up);
  }
}

void StoreProxy::GiveUpUnrepeated() {
  for (const auto& [connection, number] : std::exchange(unrepeated_, {})) {
    unanswered_.Add(-1);
    clients_.OnRetainedSet({net::ConnectionHandle::FromRaw(connection), number},
                           mqtt::Reason::kServerUnavailable);
  }
}

void StoreProxy::BeginResume() {
  ++leader_epoch_;
  resume_bucket_ = 0;
  ends_.Pause();
  for (const auto& [order, kept] : waiting_) Pass(kept.request, kept.answer == Answer::kEnded);
  // Last: what a connection waits for tells, too, that it is there.
  writer_.Resumed(self_);
  Pass(writer_.TakeOperation(), false);
  SendResumeSlice();
}

bool StoreProxy::CanContinueResume() const {
  return ends_.paused() && way_->GetBacklog({}) < kResumeBacklogMax;
}

void StoreProxy::ContinueResume() {
  if (CanContinueResume()) SendResumeSlice();
}

void StoreProxy::SendResumeSlice() {
  Slice slice(slice_items_);
  // New claims may have caused a rehash. Connections that are resumed already are skipped.
  const std::size_t buckets = connections_.bucket_count();
  if (std::exchange(resume_buckets_, buckets) != buckets) resume_bucket_ = 0;
  for (; resume_bucket_ < buckets; ++resume_bucket_) {
    if (slice.spent()) return;
    for (auto each = connections_.begin(resume_bucket_); each != connections_.end(resume_bucket_);
         ++each) {
      auto& [handle, connection] = *each;
      slice.Spend(1);
      if (!AwaitsResume(connection)) continue;
      connection.leader_epoch = leader_epoch_;
      writer_.Resume({handle, connection.client_id, connection.durable, connection.window,
                      connection.sent_up_to, connection.unfinished});
      way_->Send(writer_.TakeOperation());
    }
  }
  ends_.Release(slice, [this](const Operation& request) { way_->Send(request); });
}

void StoreProxy::Forget() {
  connections_.clear();
  waiting_.clear();
  unrepeated_.clear();
  ends_.Reset();
  unanswered_.Set(0);
}

StoreProxy::Connection* StoreProxy::Find(net::ConnectionHandle connection) {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? nullptr : &found->second;
}

net::ConnectionHandle StoreProxy::ConnectionOf(std::string_view client_id) const {
  const auto found = std::ranges::find_if(connections_, [client_id](const auto& entry) {
    return entry.second.granted && entry.second.client_id.view() == client_id;
  });
  return found == connections_.end() ? net::ConnectionHandle() : found->first;
}

SharedBytes StoreProxy::FindUnansweredPayload(std::size_t size) const {
  for (const auto& [order, waiting] : waiting_) {
    for (const SharedBytes& body : waiting.request.bodies) {
      if (body.size() == size) return body;
    }
  }
  return {};
}

BodySender* StoreProxy::FindStage(net::ConnectionHandle connection, const Operation& request) {
  BodySender* const sender = way_ == nullptr ? nullptr : way_->body_sender();
  const bool waits = sender != nullptr && sender->MustHold(BodySender::GetKey(connection), request);
  return waits ? sender : nullptr;
}

void StoreProxy::Send(net::ConnectionHandle connection) {
  Operation request = writer_.TakeOperation();
  BodySender* const stage = FindStage(connection, request);
  if (stage == nullptr) return Pass(request, false);
  stage->Hold(BodySender::GetKey(connection), std::move(request),
              [this](const Operation& released) { Pass(released, false); });
}

void StoreProxy::Pass(const Operation& request, bool is_end) {
  if (way_ != nullptr && ends_.Pass(request, is_end)) way_->Send(request);
}

void StoreProxy::SendOwed(net::ConnectionHandle connection, Answer answer, std::uint64_t number,
                          bool numbered) {
  Operation request = writer_.TakeOperation();
  BodySender* const stage = FindStage(connection, request);
  if (stage == nullptr) return KeepAndPass(std::move(request), connection, answer, number);
  ++staged_;
  stage->Hold(BodySender::GetKey(connection), std::move(request),
              [this, connection, answer, number, numbered](Operation released) {
                --staged_;
                if (numbered) RenumberRequest(released.bytes, NextNumber({connection, number}));
                KeepAndPass(std::move(released), connection, answer, number);
              });
}

void StoreProxy::KeepAndPass(Operation request, net::ConnectionHandle connection, Answer answer,
                             std::uint64_t number) {
  // The same again (a PUBREL that is repeated) takes the place of the first. Tickets are unique.
  if (answer != Answer::kPublished) Answered(connection, answer, number);
  // The admin API asks without having claimed anything.
  connections_[connection].owed.push_back({answer, number, ++last_order_});
  const auto kept = waiting_.emplace_hint(waiting_.end(), last_order_,
                                          Waiting{std::move(request), answer, connection});
  unanswered_.Add(1);
  Pass(kept->second.request, answer == Answer::kEnded);
}

bool StoreProxy::Answered(net::ConnectionHandle connection, Answer answer, std::uint64_t number) {
  Connection* const from = Find(connection);
  if (from == nullptr) return false;
  const auto owed = std::ranges::find_if(
      from->owed, [&](const Owed& each) { return each.answer == answer && each.number == number; });
  if (owed == from->owed.end()) return false;
  // Responses mostly come in order.
  waiting_.erase(waiting_.begin()->first == owed->order ? waiting_.begin()
                                                        : waiting_.find(owed->order));
  from->owed.erase(owed);
  unanswered_.Add(-1);
  if (from->owed.empty() && from->client_id.empty() && !from->published) {
    connections_.erase(connection);
  }
  return true;
}

// ---- Requests ---------------------------------------------------------------------------------

void StoreProxy::Submit(const StoreRequest& request, Sender sender) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    if (sender == Sender::kOtherSet) Remember(publish->origin.connection);
    PublishUnmatched(publish->message->view(), publish->origin, {}, publish->ticket, {},
                     publish->message->shared_payload());
  } else if (const auto* const finished = std::get_if<request::Finished>(&request)) {
    Finished(finished->connection, finished->sequence);
  } else if (const auto* const received = std::get_if<request::Received>(&request)) {
    Received(received->connection, received->sequence);
  } else if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request)) {
    ReceiveQos2(qos2->origin, qos2->packet_id, qos2->message->view(), qos2->ticket,
                qos2->message->shared_payload());
  } else if (const auto* const release = std::get_if<request::ReleaseQos2>(&request)) {
    ReleaseQos2(release->connection, release->packet_id);
  } else {
    const auto& [message, ticket] = std::get<request::SetRetained>(request);
    if (message->view().qos != mqtt::QoS::k0 || sender == Sender::kNoSession) {
      return SetRetained(message->view(), ticket, {}, message->shared_payload());
    }
    // The connection's end must follow a write that is not answered, too: the client's will and
    // its next connection may write the same topic (G4, G7).
    if (sender == Sender::kOtherSet) Remember(ticket.connection);
    SetRetainedOnce(message->view(), ticket, message->shared_payload());
  }
}

void StoreProxy::Claim(session::ClaimRequest request) {
  Connection& connection = connections_[request.connection];
  connection = {};
  connection.client_id = request.client_id;
  connection.window = request.window;
  if (!allows_presence_) request.presence.reset();
  connection.has_presence = request.presence.has_value();
  const net::ConnectionHandle handle = request.connection;
  writer_.Claim(std::move(request));
  SendOwed(handle, Answer::kClaimed, 0);
}

void StoreProxy::End(const session::EndRequest& request) {
  session::EndRequest sent = request;
  // Older leaders cannot read a reason.
  const Connection* const from = Find(request.connection);
  if (from == nullptr || !from->has_presence) sent.reason = session::DisconnectReason::kUnknown;
  writer_.End(sent);
  SendOwed(request.connection, Answer::kEnded, 0);
}

void StoreProxy::Subscribe(net::ConnectionHandle connection,
                           std::vector<session::Subscription> subscriptions) {
  writer_.Subscribe(connection, std::move(subscriptions));
  SendOwed(connection, Answer::kSubscribed, 0);
}

void StoreProxy::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  writer_.Unsubscribe(connection, std::move(filters));
  SendOwed(connection, Answer::kUnsubscribed, 0);
}

RequestNumber StoreProxy::NextNumber(const session::Ticket& ticket) const {
  if (!numbers_ || ticket.number == 0) return {};
  const std::uint64_t next = last_order_ + 1;
  return {next, waiting_.empty() ? next : waiting_.begin()->first};
}

void StoreProxy::PublishUnmatched(const mqtt::MessageView& message, const session::Origin& origin,
                                  const Unmatched& unmatched, session::Ticket ticket,
                                  RequestNumber number, const SharedBytes& shared_payload) {
  const bool may_drop = ticket.number == 0 && message.qos == mqtt::QoS::k0;
  if (may_drop && way_ != nullptr &&
      ends_.bytes() + way_->GetBacklog(shared_payload) > backlog_max_) {
    return counters_.Drop(session::DropReason::kHandoffFull);
  }
  const bool numbered = number.number == 0 && numbers_;
  if (number.number == 0) number = NextNumber(ticket);
  writer_.PublishUnmatched(message, shared_payload, origin, unmatched, ticket, number);
  if (ticket.number == 0) return Send(origin.connection);
  SendOwed(ticket.connection, Answer::kPublished, ticket.number, numbered);
}

void StoreProxy::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                             const mqtt::MessageView& message, session::Ticket ticket,
                             const SharedBytes& shared_payload) {
  writer_.ReceiveQos2(origin, packet_id, message, shared_payload, ticket);
  SendOwed(ticket.connection, Answer::kPublished, ticket.number);
}

void StoreProxy::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  writer_.ReleaseQos2(connection, packet_id);
  SendOwed(connection, Answer::kReleased, packet_id);
}

void StoreProxy::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  Connection* const from = Find(connection);
  if (from == nullptr) return;
  const auto done =
      std::ranges::find(from->unfinished, sequence, &ResumeRequest::Unfinished::sequence);
  if (done != from->unfinished.end()) from->unfinished.erase(done);
  if (AwaitsResume(*from)) return;
  writer_.Finished(connection, sequence);
  Send(connection);
}

void StoreProxy::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  Connection* const from = Find(connection);
  if (from == nullptr) return;
  for (auto& each : from->unfinished) each.received |= each.sequence == sequence;
  if (AwaitsResume(*from)) return;
  writer_.Received(connection, sequence);
  Send(connection);
}

void StoreProxy::SetRetained(const mqtt::MessageView& message, session::Ticket ticket,
                             RequestNumber number, const SharedBytes& shared_payload) {
  if (ticket.number == 0) return SetRetainedOnce(message, ticket, shared_payload);
  writer_.Retain(message, shared_payload, ticket, number.number == 0 ? NextNumber(ticket) : number);
  SendOwed(ticket.connection, Answer::kRetainedSet, ticket.number, number.number == 0 && numbers_);
}

void StoreProxy::SetRetainedOnce(const mqtt::MessageView& message, session::Ticket ticket,
                                 const SharedBytes& shared_payload) {
  // Its publisher does not wait for long, so nothing else bounds it. A deletion has no payload.
  const bool is_full = !message.payload.empty() && way_ != nullptr &&
                       ends_.bytes() + way_->GetBacklog(shared_payload) > backlog_max_;
  if (is_full) counters_.Drop(session::DropReason::kHandoffFull);
  if (is_full || way_ == nullptr) {
    if (ticket.number != 0) clients_.OnRetainedSet(ticket, mqtt::Reason::kServerUnavailable);
    return;
  }
  if (ticket.number != 0 && unrepeated_.emplace(ticket.connection.raw(), ticket.number).second) {
    unanswered_.Add(1);
  }
  writer_.Retain(message, shared_payload, ticket, {});
  Send(ticket.connection);
}

void StoreProxy::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                              std::string_view filter, std::string_view cursor,
                              std::uint32_t count) {
  writer_.ScanRetained(connection, scan, filter, cursor, count);
  SendOwed(connection, Answer::kPage, scan);
}

void StoreProxy::ReadRetainedFloor(session::Ticket ticket) {
  writer_.ReadRetainedFloor(ticket, {});
  SendOwed(ticket.connection, Answer::kFloor, ticket.number);
}

}  // namespace tern::replica
