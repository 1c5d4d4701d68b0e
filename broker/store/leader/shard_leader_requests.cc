// The requests that a ShardLeader takes, and the responses to its own.
#include <variant>

#include "broker/store/leader/shard_leader.h"

#include "broker/store/protocol/visit.h"

namespace tern::replica {

void ShardLeader::Step(const Request& request) {
  if (context_.is_draining) [[unlikely]] {
    const auto* const publish = std::get_if<request::Publish>(&request);
    if (publish != nullptr && publish->ticket.number == 0)
      context_.counters.Drop(session::DropReason::kLeaderChanged);
  } else if (context_.leads) {
    Visit([this](const auto& kind) { Handle(kind); }, request);
  }
}

Source ShardLeader::GetSource(const session::Ticket& ticket, const RequestNumber& number) const {
  if (number.number == 0) return {};
  const SourceId id = number.source != SourceId(0)
                          ? number.source
                          : SourceOf(context_.node.nodes.Of(ticket.connection));
  return {id, number.number, number.oldest};
}

void ShardLeader::Handle(const request::Publish& request) {
  publishes_.Publish(request, GetSource(request.ticket, request.number));
}

void ShardLeader::Handle(const request::SetRetained& request) {
  const mqtt::MessageView& message = request.message->view();
  TERN_CHECK(context_.node.map.ShardOfRetained(message.topic) == context_.shard,
             "a retained write reaches its topic's shard");
  retained_writer_.Set(message, request.message->shared_payload(), request.ticket,
                       GetSource(request.ticket, request.number));
}

void ShardLeader::Handle(const request::ReceiveQos2& request) {
  const LedSession* const session = gate_.FindSession(request.origin.connection);
  if (session == nullptr) return;
  TakeQos2Entry entry{session->id, request.packet_id, request.message->view()};
  if (body_writer_.IsLarge(entry.message.payload.size())) {
    entry.body = body_writer_.Add(SharePayload(entry.message, request.message->shared_payload()));
    entry.message.payload = {};
  }
  const OrderKey key(OrderBy::kQos2Session, session->id.raw());
  body_writer_.Propose(entry, entry.body, {&key, 1},
                       TakeQos2Proposal{request.ticket, request.origin,
                                        entry.body == 0 ? request.message : session::MessageRef()});
}

void ShardLeader::Handle(const request::ReleaseQos2& request) {
  const LedSession* const session = gate_.FindSession(request.connection);
  if (session == nullptr) return;
  // It must not overtake a repeat of its message, which would then count as a new one (G2).
  const OrderKey key(OrderBy::kQos2Session, session->id.raw());
  body_writer_.Propose(ReleaseQos2Entry{session->id, request.packet_id, request.count}, 0,
                       {&key, 1}, ReleaseQos2Proposal{request.connection, request.packet_id});
}

void ShardLeader::Handle(const request::Finished& request) {
  LedSession* const session = gate_.FindSession(request.connection);
  for (std::uint32_t i = 0; session != nullptr && i < request.count; ++i) {
    dispatcher_.Finished(*session, request.sequence + i);
  }
}

void ShardLeader::Handle(const request::Received& request) {
  LedSession* const session = gate_.FindSession(request.connection);
  for (std::uint32_t i = 0; session != nullptr && i < request.count; ++i) {
    dispatcher_.Received(*session, request.sequence + i);
  }
}

void ShardLeader::Handle(const request::ReadPicks& request) {
  context_.events.Submit(
      {request.ticket.connection,
       event::Picks{request.ticket.number, ListTakenPicks(*context_.state, request.asker)}});
}

void ShardLeader::Receive(const Event& response) {
  if (!context_.leads) return;
  if (const auto* const published = std::get_if<event::Published>(&response.body)) {
    outbox_publisher_.Complete(published->ticket);
  } else if (const auto* const appended = std::get_if<event::Appended>(&response.body)) {
    outbox_publisher_.Complete(appended->ticket);
  } else if (const auto* const written = std::get_if<event::RetainedSet>(&response.body)) {
    outbox_publisher_.Complete(written->ticket);
  } else if (const auto* const stored = std::get_if<event::RetainedStored>(&response.body)) {
    outbox_publisher_.Complete(stored->ticket, stored->version);
  } else if (const auto* const page = std::get_if<event::RetainedPage>(&response.body)) {
    dispatcher_.TakePage(page->scan, page->messages, page->next);
  } else if (const auto* const picks = std::get_if<event::Picks>(&response.body);
             picks != nullptr && upgrade_) {
    upgrade_->TakeResponse(static_cast<std::uint32_t>(picks->ticket - 1), picks->picks);
    MaybeFinishUpgrade();
  }
}

void ShardLeader::TakePage(const tern::Status& status, const MessagePage& page) {
  if (page.covered.stream != nullptr) return streams_.TakePage(status, page);
  if (!pager_.TakePage(status, page)) return;
  const SessionId id = page.covered.session;
  if (LedSession* const session = owners_.Find(id)) dispatcher_.OnFetched(*session, page.covered);
  outbox_.OnFetched(id);
}

}  // namespace tern::replica
