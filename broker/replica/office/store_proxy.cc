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
  Forward(request::Resumed{self_});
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
      Forward(request::Resume{handle, connection.client_id, connection.durable, connection.window,
                              connection.sent_up_to, connection.unfinished, connection.user});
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

Operation StoreProxy::Encode(const LeaderRequest& request) {
  EncodeRequest(writer_, request);
  return writer_.TakeOperation();
}

void StoreProxy::Send(const LeaderRequest& value, net::ConnectionHandle connection) {
  Operation request = Encode(value);
  BodySender* const stage = FindStage(connection, request);
  if (stage == nullptr) return Pass(request, false);
  stage->Hold(BodySender::GetKey(connection), std::move(request),
              [this](const Operation& released) { Pass(released, false); });
}

void StoreProxy::Pass(const Operation& request, bool is_end) {
  if (way_ != nullptr && ends_.Pass(request, is_end)) way_->Send(request);
}

void StoreProxy::SendOwed(const LeaderRequest& value, net::ConnectionHandle connection,
                          Answer answer, std::uint64_t number, bool numbered) {
  Operation request = Encode(value);
  BodySender* const stage = FindStage(connection, request);
  if (stage == nullptr) return KeepAndPass(std::move(request), connection, answer, number);
  stage->Hold(BodySender::GetKey(connection), std::move(request),
              [this, connection, answer, number, numbered](Operation released) {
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

}  // namespace tern::replica
