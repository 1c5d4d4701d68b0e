#include "broker/store/forward/shard_proxy.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "broker/store/protocol/shard_map.h"
#include "broker/store/protocol/visit.h"

namespace tern::replica {
namespace {

// Unacknowledged bytes at which the next slice waits, so that the leader's turns stay short too.
constexpr std::size_t kResumeBacklogMax = std::size_t{256} << 10;

// Null unless the request takes effect once only by its number.
RequestNumber* FindNumber(Request& request) {
  if (auto* const publish = std::get_if<request::Publish>(&request)) return &publish->number;
  if (auto* const append = std::get_if<request::Append>(&request)) return &append->number;
  auto* const write = std::get_if<request::SetRetained>(&request);
  return write != nullptr && write->may_repeat ? &write->number : nullptr;
}

bool IsUnrepeatableWrite(const Request& request) {
  const auto* const write = std::get_if<request::SetRetained>(&request);
  return write != nullptr && !write->may_repeat;
}

}  // namespace

// Takes note of a request, and returns the response that it waits for.
struct ShardProxy::RequestObserver {
  static Awaited Await(const session::Ticket& ticket, Response response) {
    return {ticket.connection, ticket.number == 0 ? Response::kNone : response, ticket.number};
  }

  Awaited operator()(const request::End& r) const { return {r.end.connection, Response::kEnded}; }
  Awaited operator()(const request::Subscribe& r) const {
    return {r.connection, Response::kSubscribed};
  }
  Awaited operator()(const request::Unsubscribe& r) const {
    return {r.connection, Response::kUnsubscribed};
  }
  Awaited operator()(const request::ReceiveQos2& r) const {
    return Await(r.ticket, Response::kPublished);
  }
  Awaited operator()(const request::ReleaseQos2& r) const {
    return {r.connection, Response::kReleased, r.packet_id};
  }
  Awaited operator()(const request::ScanRetained& r) const {
    return {r.connection, Response::kPage, r.scan};
  }
  Awaited operator()(const request::ReadRetainedFloor& r) const {
    return Await(r.ticket, Response::kFloor);
  }
  Awaited operator()(const request::ReadPicks& r) const {
    return Await(r.ticket, Response::kPicks);
  }
  // Only the proxy itself sends these.
  Awaited operator()(const request::Resume& /*r*/) const { return {}; }
  Awaited operator()(const request::Resumed& /*r*/) const { return {}; }

  Awaited operator()(const request::Claim& r) const {
    const session::ClaimRequest& claim = *r.claim;
    Connection& connection = proxy.connections_[claim.connection] = {};
    proxy.last_connection_ = nullptr;
    connection.client_id = claim.client_id;
    connection.window = claim.window;
    connection.has_presence = claim.presence.has_value();
    if (claim.protects_sessions) connection.EditDetails().user = HashUserName(claim.user_name);
    return {claim.connection, Response::kClaimed};
  }

  Awaited operator()(const request::Publish& r) const {
    if (r.ticket.number != 0) return Await(r.ticket, Response::kPublished);
    if (proxy.leader_ == nullptr) {
      proxy.counters_.Drop(session::DropReason::kLeaderChanged);
      return {.connection = {}, .is_dropped = true};
    }
    const bool is_dropped =
        r.message->view().qos == mqtt::QoS::k0 && proxy.IsBacklogFull(r.message->shared_payload());
    if (is_dropped) proxy.counters_.Drop(session::DropReason::kHandoffFull);
    return {.connection = r.origin.connection, .is_dropped = is_dropped};
  }

  Awaited operator()(const request::Append& r) const {
    const bool is_dropped =
        r.ticket.number == 0 &&
        (proxy.leader_ == nullptr || proxy.IsBacklogFull(r.message->shared_payload()));
    if (!is_dropped) return Await(r.ticket, Response::kAppended);
    proxy.counters_.Drop(session::DropReason::kHandoffFull);
    return {.connection = {}, .is_dropped = true};
  }

  // It is passed on here, because it must not be staged: a new leader gets only the open calls.
  Awaited operator()(const request::StreamCall& r) const {
    proxy.stream_calls_.Add(r, /*is_sent=*/proxy.leader_ != nullptr);
    proxy.Pass(r);
    return {.connection = {}, .is_dropped = true};
  }

  Awaited operator()(const request::SetRetained& r) const {
    if (r.may_repeat) return Await(r.ticket, Response::kRetained);
    // Its publisher does not wait for long, so nothing else bounds it. A deletion has no payload.
    const bool is_full =
        !r.message->view().payload.empty() && proxy.IsBacklogFull(r.message->shared_payload());
    if (is_full) proxy.counters_.Drop(session::DropReason::kHandoffFull);
    if (!is_full && proxy.leader_ != nullptr) return Await(r.ticket, Response::kRetained);
    proxy.RefuseRetainedWrite(r.ticket);
    return {.connection = {}, .is_dropped = true};
  }

  Awaited operator()(const request::Finished& r) const {
    return Acknowledge(r.connection, r.sequence, r.count, true);
  }
  Awaited operator()(const request::Received& r) const {
    return Acknowledge(r.connection, r.sequence, r.count, false);
  }

  // A new leader learns of it from the connection's Resume.
  [[nodiscard]] Awaited Acknowledge(net::ConnectionHandle handle, std::uint64_t first,
                                    std::uint32_t count, bool is_finished) const {
    Connection* const from = proxy.Find(handle);
    if (from == nullptr) return {.connection = {}, .is_dropped = true};
    auto& unfinished = from->EditDetails().unfinished;
    for (std::uint64_t sequence = first; sequence - first < count; ++sequence) {
      const auto at = from->details->LowerBound(sequence);
      if (at == unfinished.end() || at->sequence != sequence) continue;
      at->received = true;
      if (is_finished) unfinished.Erase(at);
    }
    return {.connection = handle, .is_dropped = from->awaits_resume()};
  }

  ShardProxy& proxy;
};

void ShardProxy::Submit(Request&& request) {
  if (auto* const ending = std::get_if<request::End>(&request)) {
    // The reason is sent only after a claim with presence (FORMAT.md).
    const Connection* const from = Find(ending->end.connection);
    if (from == nullptr || !from->has_presence)
      ending->end.reason = session::DisconnectReason::kUnknown;
  }
  const Awaited awaited = Visit(RequestObserver{*this}, std::as_const(request));
  if (awaited.is_dropped) return;
  if (leader_ == nullptr || !leader_->MustStage(awaited.connection, request)) {
    return Send(std::move(request), awaited);
  }
  leader_->Stage(awaited.connection, std::move(request),
                 [this, awaited](Request&& released) { Send(std::move(released), awaited); });
}

void ShardProxy::Send(Request&& request, const Awaited& awaited) {
  if (awaited.response == Response::kNone) return Pass(request);
  if (const auto* const release = std::get_if<request::ReleaseQos2>(&request))
    return SendRelease(*release);
  // A repeated request replaces the first one. A publish is never repeated.
  if (awaited.response != Response::kPublished && awaited.response != Response::kAppended) {
    Complete(awaited);
  }
  if (RequestNumber* const number = FindNumber(request); number != nullptr && number->number == 0) {
    *number = {pending_.next_number(), pending_.oldest_number()};
  }
  Track(std::move(request), awaited, EditPending(awaited.connection).others.Append());
}

// A repeated PUBREL is not kept. After the first PUBCOMP the client may reuse the identifier, and a
// new leader would then release the wrong message (G2).
void ShardProxy::SendRelease(const request::ReleaseQos2& release) {
  PendingRefs& refs = EditPending(release.connection);
  const std::uint64_t last = release.packet_id + release.count - 1U;
  const auto overlaps = [&](const PendingRef& each) {
    return each.number <= last && release.packet_id < each.number + each.count;
  };
  if (release.packet_id <= refs.release_max && std::ranges::any_of(refs.releases, overlaps)) {
    if (release.count == 1) {
      if (Connection* const from = Find(release.connection))
        ++from->EditDetails().repeated_releases;
      return Pass(release);
    }
    for (std::uint32_t i = 0; i < release.count; ++i) SendRelease(release.GetSingle(i));
    return;
  }
  refs.release_max = std::max(refs.releases.empty() ? 0 : refs.release_max, last);
  PendingRef& ref = refs.releases.Append();
  ref.count = release.count;
  Track(release, {release.connection, Response::kReleased, release.packet_id}, ref);
}

[[gnu::always_inline]] inline void ShardProxy::Track(Request&& request, const Awaited& awaited,
                                                     PendingRef& ref) {
  ref.order = pending_.next_number();
  ref.number = awaited.number;
  ref.response = awaited.response;
  unanswered_.Add(1);
  Pass(pending_.Add(std::move(request), awaited).request);
}

void ShardProxy::Pass(const Request& request) {
  if (leader_ != nullptr && ends_.Pass(request)) leader_->Send(request);
}

bool ShardProxy::Complete(const Awaited& awaited) {
  PendingRefs* const refs = FindPending(awaited.connection);
  if (refs == nullptr) return false;
  PendingRefs::Queue& requests = refs->others;
  const auto at = std::ranges::find_if(requests, [&awaited](const PendingRef& each) {
    return each.number == awaited.number && each.response == awaited.response;
  });
  if (at == requests.end()) return false;
  Forget(at->order);
  requests.Erase(at);
  EraseIfEmpty(awaited.connection, *refs);
  return true;
}

// A leader answers the identifiers of a request in order. Its response to a repeat may have
// completed the first ones.
bool ShardProxy::CompleteRelease(net::ConnectionHandle connection,
                                 const event::Qos2Released& released) {
  PendingRefs* const refs = FindPending(connection);
  if (refs == nullptr) return false;
  const std::uint64_t end = released.packet_id + released.count;
  const auto at = std::ranges::find_if(refs->releases, [&](const PendingRef& each) {
    return released.packet_id <= each.number && each.number < end;
  });
  if (at == refs->releases.end()) return false;
  if (end < at->number + at->count) {
    at->count = static_cast<std::uint16_t>(at->number + at->count - end);
    at->number = end;
    std::get<request::ReleaseQos2>(pending_.Edit(at->order).request) = {
        connection, static_cast<std::uint16_t>(at->number), at->count};
    return true;
  }
  Forget(at->order);
  refs->releases.Erase(at);
  EraseIfEmpty(connection, *refs);
  return true;
}

ShardProxy::PendingRefs& ShardProxy::EditPending(net::ConnectionHandle connection) {
  if (PendingRefs* const refs = FindPending(connection)) return *refs;
  last_pending_ = &*by_connection_.try_emplace(connection).first;
  return last_pending_->second;
}

void ShardProxy::EraseIfEmpty(net::ConnectionHandle connection, const PendingRefs& refs) {
  if (!refs.others.empty() || !refs.releases.empty()) return;
  by_connection_.erase(connection);
  last_pending_ = nullptr;
}

void ShardProxy::Forget(std::uint64_t order) {
  unanswered_.Add(-1);
  pending_.Erase(order);
}

void ShardProxy::ShrinkToFit() {
  if (by_connection_.empty()) by_connection_.rehash(0);
}

bool ShardProxy::IsBacklogFull(const SharedBytes& payload) const {
  return leader_ != nullptr && ends_.bytes() + leader_->GetBacklog(payload) > backlog_max_;
}

void ShardProxy::RefuseRetainedWrite(const session::Ticket& ticket) {
  if (ticket.number == 0) return;
  events_.push_back(
      {ticket.connection, event::RetainedSet{ticket.number, mqtt::Reason::kServerUnavailable}});
}

// ---- Leader changes ---------------------------------------------------------------------------

void ShardProxy::SetLeader(Transport* leader) {
  if (Transport* const previous = std::exchange(leader_, nullptr)) {
    GiveUpMessagesOfEnded();
    // That leader has seen none of the staged requests. They join those that wait.
    previous->ReleaseStaged();
    GiveUpUnrepeatableWrites();
  }
  leader_ = leader;
  ends_.Reset();
  if (leader_ == nullptr) return;
  unresumed_.clear();
  for (auto& [handle, connection] : connections_) {
    connection.is_resumed = false;
    if (connection.details != nullptr) connection.details->repeated_releases = 0;
    if (connection.is_granted) unresumed_.push_back(handle);
  }
  std::ranges::reverse(unresumed_);  // They are taken from the back.
  ends_.Pause();
  for (request::StreamCall& call : stream_calls_.TakeRepeats()) Pass(std::move(call));
  for (const std::uint64_t order : pending_.ListNumbers()) Pass(pending_.Get(order).request);
  // Last, because a request also tells that its connection is there.
  Pass(request::Resumed{self_});
  SendResumeSlice();
}

// A leader that was sent an end may have let the client's next connection in, and lost the last
// messages of this one. Repeated, they would come behind those of the next (G4).
void ShardProxy::GiveUpMessagesOfEnded() {
  for (const std::uint64_t order : pending_.ListNumbers()) {
    const Pending* const end = pending_.Find(order);
    if (end != nullptr && end->awaited.response == Response::kEnded)
      GiveUpMessages(end->awaited.connection);
  }
}

void ShardProxy::GiveUpMessages(net::ConnectionHandle connection) {
  std::vector<Awaited> given_up;
  for (const PendingRef& each : by_connection_.at(connection).others) {
    const Pending& pending = pending_.Get(each.order);
    if (FindMessage(pending.request) != nullptr && !IsUnrepeatableWrite(pending.request))
      given_up.push_back(pending.awaited);
  }
  for (const Awaited& awaited : given_up) Complete(awaited);
  counters_.Drop(session::DropReason::kLeaderChanged, given_up.size());
}

void ShardProxy::GiveUpUnrepeatableWrites() {
  for (const std::uint64_t order : pending_.ListNumbers()) {
    const Pending& pending = pending_.Get(order);
    if (!IsUnrepeatableWrite(pending.request)) continue;
    const Awaited awaited = pending.awaited;
    RefuseRetainedWrite({awaited.connection, awaited.number});
    Complete(awaited);
  }
}

bool ShardProxy::CanContinueResume() const {
  return ends_.is_paused() && leader_->GetBacklog({}) < kResumeBacklogMax;
}

void ShardProxy::ContinueResume() {
  if (CanContinueResume()) SendResumeSlice();
}

void ShardProxy::SendResumeSlice() {
  Slice slice(slice_items_);
  for (; !unresumed_.empty(); unresumed_.pop_back()) {
    if (slice.spent()) return;
    slice.Spend(1);
    Connection* const connection = Find(unresumed_.back());
    if (connection == nullptr || !connection->awaits_resume()) continue;
    connection->is_resumed = true;
    Details none;
    Details& details = connection->details != nullptr ? *connection->details : none;
    leader_->Send(request::Resume{unresumed_.back(),
                                  connection->client_id,
                                  connection->is_durable,
                                  connection->window,
                                  details.sent_up_to,
                                  {details.unfinished.begin(), details.unfinished.end()},
                                  details.user});
  }
  unresumed_.shrink_to_fit();
  ends_.Release(slice, [this](const Request& request) { leader_->Send(request); });
}

void ShardProxy::Clear() {
  stream_calls_.Clear();
  connections_.clear();
  unresumed_.clear();
  pending_.Clear();
  by_connection_.clear();
  last_connection_ = nullptr;
  last_pending_ = nullptr;
  ends_.Reset();
  unanswered_.Set(0);
}

// ---- Lookups ----------------------------------------------------------------------------------

ShardProxy::Connection* ShardProxy::Find(net::ConnectionHandle connection) {
  return FindCached(connections_, last_connection_, connection);
}

ShardProxy::PendingRefs* ShardProxy::FindPending(net::ConnectionHandle connection) {
  return FindCached(by_connection_, last_pending_, connection);
}

net::ConnectionHandle ShardProxy::ConnectionOf(std::string_view client_id) const {
  const auto found = std::ranges::find_if(connections_, [client_id](const auto& entry) {
    return entry.second.is_granted && entry.second.client_id.view() == client_id;
  });
  return found == connections_.end() ? net::ConnectionHandle() : found->first;
}

SharedBytes ShardProxy::FindUnansweredPayload(std::size_t size) const {
  const Pending* const found = pending_.FindIf([size](const Pending& pending) {
    const session::MessageRef* const message = FindMessage(pending.request);
    return message != nullptr && (*message)->shared_payload().size() == size;
  });
  return found == nullptr ? SharedBytes() : (*FindMessage(found->request))->shared_payload();
}

}  // namespace tern::replica
