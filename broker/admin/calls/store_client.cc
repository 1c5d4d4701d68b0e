#include "broker/admin/calls/store_client.h"

#include <algorithm>
#include <utility>

#include "broker/session/route/publication.h"

namespace tern::admin {
namespace {

using mqtt::Reason;

// Of the two requests that publishing may make.
constexpr std::uint64_t kRetaining = 1;
constexpr std::uint64_t kPublishing = 2;

}  // namespace

StoreClient::StoreClient(const Environment& environment)
    : number_(environment.reactors.back()->reactor().id() + 1),
      worker_(environment.store),
      loop_(0, "admin", environment.loop),
      store_(loop_, environment.store),
      publisher_(
          routing::Destination::Reactor(number_), environment.index,
          static_cast<routing::SharedStrategy>(environment.settings.shared_subscriptions.strategy),
          environment.seed, outbox_, counters_),
      reader_(environment.epochs.Register()) {
  for (const auto& sessions : environment.reactors) {
    outbox_.AddReactor(sessions->reactor(), sessions->fanout());
  }
  environment.store.AddAsker(loop_, *this, outbox_);
  publisher_.Wire(*this, store_);
  publisher_.TraceWith(tracer_);
  loop_.AddTurnHook(*this);
}

bool StoreClient::OnTurn(std::uint64_t now_ms) {
  (void)now_ms;
  outbox_.Flush();
  reader_.Quiet();
  return false;
}

// ---- Requests ---------------------------------------------------------------------------------

StoreClient::Request* StoreClient::Begin(net::ConnectionHandle& handle) {
  if (requests_.size() >= kRequestsMax) return nullptr;
  std::uint32_t slot = slots_;
  if (free_slots_.empty()) {
    ++slots_;
  } else {
    slot = free_slots_.back();
    free_slots_.pop_back();
  }
  if (++generation_ == 0) ++generation_;
  handle = net::ConnectionHandle(number_, slot, generation_);
  return &requests_[handle];
}

StoreClient::Request* StoreClient::Find(net::ConnectionHandle handle) {
  const auto found = requests_.find(handle);
  return found == requests_.end() ? nullptr : &found->second;
}

void StoreClient::Finish(net::ConnectionHandle handle) {
  free_slots_.push_back(handle.slot());
  requests_.erase(handle);
}

// ---- Sessions ---------------------------------------------------------------------------------

bool StoreClient::EndSession(std::string_view client_id, std::string_view user_name,
                             std::function<void(bool)> done) {
  session::ClaimRequest claim;
  Request* request = Begin(claim.connection);
  if (request == nullptr) return false;
  request->ended = std::move(done);
  claim.client_id = SharedText(client_id);
  claim.user_name = user_name;
  claim.clean_start = true;
  claim.window = 1;
  store_.Claim(std::move(claim));
  return true;
}

void StoreClient::OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) {
  (void)answer;
  Request* request = Find(connection);
  if (request == nullptr) return;
  request->claimed = true;
  if (request->import == nullptr) return End(connection, {});
  if (!request->import->queued.empty() || !request->import->received.empty()) {
    return Enqueue(connection, *request);
  }
  Subscribe(connection, *request);
}

// The client is back. What was claimed to be ended has ended already.
void StoreClient::OnTakenOver(net::ConnectionHandle connection) {
  Request* request = Find(connection);
  if (request == nullptr || (request->claimed && request->import == nullptr)) return;
  request->import_outcome = Imported::kRefused;
  request->import.reset();
  End(connection, {});
}

void StoreClient::End(net::ConnectionHandle handle, const session::EndRequest& end) {
  // Only once: a second End could be answered before the first is committed.
  if (std::exchange(requests_.at(handle).end.connection, handle)) return;
  session::EndRequest request = end;
  request.connection = handle;
  store_.End(request);
}

void StoreClient::OnEnded(net::ConnectionHandle connection) {
  const Request* request = Find(connection);
  if (request == nullptr) return;
  if (request->imported) {
    request->imported(request->import_outcome);
  } else {
    request->ended(request->claimed);
  }
  Finish(connection);
}

bool StoreClient::ImportSession(Import import, std::function<void(Imported)> done) {
  session::ClaimRequest claim = std::move(import.claim);
  Request* request = Begin(claim.connection);
  if (request == nullptr) return false;
  request->imported = std::move(done);
  request->import = std::make_unique<Import>(std::move(import));
  request->client_id = claim.client_id.view();
  request->end.publish_will = claim.will.has_value();
  claim.window = 1;
  store_.Claim(std::move(claim));
  return true;
}

void StoreClient::Enqueue(net::ConnectionHandle handle, Request& request) {
  replica::ShardLoop& home = worker_.OfClient(request.client_id);
  home.loop().PostCall([this, &home, handle, client_id = request.client_id,
                        queued = std::move(request.import->queued),
                        received = std::move(request.import->received)]() mutable {
    auto import = home.store().EditShardOf(client_id).ImportFor(handle);
    std::optional<std::uint64_t> sent_up_to;
    if (import) {
      for (const std::uint16_t packet_id : received) import->TakeQos2(packet_id);
      for (Import::Queued& each : queued) {
        if (each.message) {
          import->Queue(each.message->view(), each.qos, each.retain, std::move(each.identifiers),
                        each.packet_id, each.payload, each.group);
        } else {
          import->QueueReceived(each.packet_id);
        }
      }
      sent_up_to = import->sent_up_to();
    }
    loop_.PostCall([this, handle, sent_up_to] { OnEnqueued(handle, sent_up_to); });
  });
}

void StoreClient::OnEnqueued(net::ConnectionHandle handle,
                             std::optional<std::uint64_t> sent_up_to) {
  Request* request = Find(handle);
  // Taken over meanwhile: its end is on its way.
  if (request == nullptr || request->import == nullptr) return;
  if (!sent_up_to) {
    request->import_outcome = Imported::kNotHere;
    return FinishImport(handle, *request);
  }
  request->end.sent_up_to = *sent_up_to;
  Subscribe(handle, *request);
}

// After what was queued: nobody else sends anything to the session before.
void StoreClient::Subscribe(net::ConnectionHandle handle, Request& request) {
  if (request.import->subscriptions.empty()) return FinishImport(handle, request);
  store_.Subscribe(handle, std::move(request.import->subscriptions));
}

void StoreClient::OnSubscribed(net::ConnectionHandle connection,
                               std::span<const mqtt::Reason> codes) {
  Request* request = Find(connection);
  if (request == nullptr || request->import == nullptr) return;
  if (std::ranges::any_of(codes, mqtt::IsError)) request->import_outcome = Imported::kRefused;
  for (std::uint64_t id = 0; streams::call::SavePositions & position : request->import->positions) {
    store_.CallStream(connection, {++id, 0, std::move(position)});
  }
  FinishImport(connection, *request);
}

void StoreClient::FinishImport(net::ConnectionHandle handle, Request& request) {
  request.import.reset();
  End(handle, request.end);
}

// ---- Messages ---------------------------------------------------------------------------------

bool StoreClient::ScanRetained(std::string_view filter, std::string_view cursor,
                               std::uint32_t count, std::function<void(const RetainedPage&)> done) {
  net::ConnectionHandle handle;
  Request* request = Begin(handle);
  if (request == nullptr) return false;
  request->scanned = std::move(done);
  store_.ScanRetained(handle, 0, filter, cursor, count, {});
  return true;
}

void StoreClient::OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                                 std::span<const session::MessageRef> messages,
                                 const std::optional<std::string>& next) {
  (void)scan;
  const Request* request = Find(connection);
  if (request == nullptr) return;
  request->scanned({messages, next});
  Finish(connection);
}

bool StoreClient::SetRetained(const session::MessageRef& message,
                              std::function<void(Reason)> done) {
  session::Ticket ticket{{}, kRetaining};
  Request* request = Begin(ticket.connection);
  if (request == nullptr) return false;
  request->retained = std::move(done);
  store_.SetRetained(message->view(), message->shared_payload(), ticket);
  return true;
}

bool StoreClient::Publish(session::MessageRef message, std::function<void(Published)> done) {
  session::Ticket ticket{{}, kRetaining};
  Request* request = Begin(ticket.connection);
  if (request == nullptr) return false;
  request->published = std::move(done);
  request->message = std::move(message);
  const mqtt::MessageView& view = request->message->view();
  if (tracer_.on()) tracer_.Tell(session::TraceStep::kReceived, {}, view, {});
  if (const auto refusal = publisher_.CheckStreams(view.topic, view.qos)) {
    counters_.Drop(*refusal);
    if (tracer_.on()) {
      tracer_.Tell(session::TraceStep::kDropped, {}, view, {.reason = ToString(*refusal)});
    }
    request->outcome.refusal = refusal;
    FinishIfPublished(ticket.connection, *request);
    return true;
  }
  if (view.retain) {
    // Matched when the value is stored: a subscriber that comes now finds one or the other (G7).
    store_.SetRetained(view, request->message->shared_payload(), ticket);
    return true;
  }
  Match(ticket.connection, *request);
  return true;
}

void StoreClient::OnRetainedSet(session::Ticket ticket, Reason reason) {
  Request* request = Find(ticket.connection);
  if (request == nullptr) return;
  if (request->retained) {
    request->retained(reason);
    return Finish(ticket.connection);
  }
  // QoS 0 is delivered even if it is not retained.
  const bool refused = mqtt::IsError(reason) && request->message->view().qos != mqtt::QoS::k0;
  if (!refused) return Match(ticket.connection, *request);
  request->outcome.reason = reason;
  FinishIfPublished(ticket.connection, *request);
}

void StoreClient::OnRetainedStored(session::Ticket ticket,
                                   const session::RetainedVersion& version) {
  if (Request* request = Find(ticket.connection)) request->origin.version = version;
  OnRetainedSet(ticket, Reason::kSuccess);
}

void StoreClient::Match(net::ConnectionHandle handle, Request& request) {
  const mqtt::MessageView& view = request.message->view();
  session::Publication publication(view, request.message->shared_payload(), request.origin,
                                   frames_);
  const session::Publisher::Outcome outcome =
      publisher_.Publish(publication, {handle, kPublishing});
  request.outcome.matched = outcome.matched;
  request.awaited = outcome.awaited;
  FinishIfPublished(handle, request);
}

void StoreClient::OnPublished(session::Ticket ticket, bool matched) {
  Request* request = Find(ticket.connection);
  if (request == nullptr) return;
  request->outcome.matched |= matched;
  --request->awaited;
  FinishIfPublished(ticket.connection, *request);
}

void StoreClient::FinishIfPublished(net::ConnectionHandle handle, const Request& request) {
  if (request.awaited > 0) return;
  request.published(request.outcome);
  Finish(handle);
}

// ---- Streams ----------------------------------------------------------------------------------

net::ConnectionHandle StoreClient::BeginStreamCalls(std::vector<streams::Call> calls,
                                                    StreamReplyHandler on_reply) {
  net::ConnectionHandle handle;
  Request* request = Begin(handle);
  if (request == nullptr) return {};
  request->on_stream_reply = std::move(on_reply);
  for (std::uint64_t id = 0; streams::Call & call : calls) {
    call.id = ++id;
    request->open_calls[id] = call.shard;
    store_.CallStream(handle, std::move(call));
  }
  return handle;
}

void StoreClient::OnStreamReply(net::ConnectionHandle connection,
                                const std::shared_ptr<const streams::Reply>& reply) {
  Request* request = Find(connection);
  if (request == nullptr || request->open_calls.erase(reply->id) == 0) return;
  request->on_stream_reply(reply);
}

void StoreClient::EndStreamCalls(net::ConnectionHandle handle) {
  const Request* request = Find(handle);
  if (request == nullptr) return;
  for (const auto& [id, shard] : request->open_calls) {
    store_.CallStream(handle, {id, shard, streams::call::Cancel()});
  }
  Finish(handle);
}

}  // namespace tern::admin
