#include "broker/store/forward/remote_leader.h"

#include <utility>

#include "broker/store/forward/event_codec.h"
#include "broker/store/forward/request_codec.h"

namespace tern::replica {
namespace {

// Requests that are sent keep their order, whichever connections they have.
constexpr BodySender::Key kAllRequests = UINT64_MAX;

}  // namespace

RemoteLeader::RemoteLeader(ShardStreams& streams, std::string node, std::uint64_t term)
    : streams_(streams), node_(std::move(node)), term_(term), event_bodies_(streams.bodies) {
  writer_.DetachAbove(streams.bodies.limits.chunk_bytes);
  streams_.Listen(node_, streams_.events, term_);
  Reconnect();
}

void RemoteLeader::Reconnect() {
  requests_.reset();
  requests_ = std::make_unique<RequestStream>(streams_, node_, term_);
  // After a step down, the connections as they were first resumed would get their deliveries twice
  // (G2).
  requests_->stream.ForbidFullRepeat();
}

bool RemoteLeader::ReadRecord(const stream::Record& record, EventSink& events) {
  event_bodies_.BeginRecord(record.number.raw());
  return ReadEvents(record.bytes.bytes(), events, &event_bodies_);
}

bool RemoteLeader::Flush(std::uint64_t now_ms) {
  requests_->sender.Flush(now_ms);
  return GetBacklog({}) >= streams_.bodies.limits.chunk_bytes;
}

// A large payload has been sent ahead, unless the request is repeated for a new leader.
void RemoteLeader::Send(const Request& request) {
  EncodeRequest(writer_, request);
  if (writer_.has_bodies() || requests_->sender.IsHeld(kAllRequests)) {
    return requests_->sender.Send(kAllRequests, writer_.TakeOperation());
  }
  writer_.MoveTo(requests_->stream.out());
  requests_->stream.Operation();
}

bool RemoteLeader::MustStage(net::ConnectionHandle connection, const Request& request) {
  const session::MessageRef* const message = FindMessage(request);
  const bool is_large =
      message != nullptr && (*message)->view().payload.size() > streams_.bodies.limits.chunk_bytes;
  return is_large || requests_->sender.IsHeld(BodySender::GetKey(connection));
}

void RemoteLeader::Stage(net::ConnectionHandle connection, Request&& request, Release release) {
  EncodeRequest(writer_, request);
  auto on_sent = [staged = std::move(request),
                  release = std::move(release)](const Operation& operation) mutable {
    // The sender knows the payload by this buffer.
    if (!operation.bodies.empty()) {
      session::MessageRef& message = *FindMessage(staged);
      mqtt::MessageView view = message->view();
      view.payload = operation.bodies.front().bytes();
      message = session::MessageRef(view, operation.bodies.front());
    }
    release(std::move(staged));
  };
  requests_->sender.Hold(BodySender::GetKey(connection), writer_.TakeOperation(),
                         std::move(on_sent));
}

}  // namespace tern::replica
