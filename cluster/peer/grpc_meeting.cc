#include <grpcpp/create_channel.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <map>
#include <mutex>
#include <utility>

#include "cluster/peer/grpc_credentials.h"
#include "cluster/peer/grpc_listener.h"
#include "cluster/peer/grpc_setup.h"
#include "cluster/peer/meeting.h"

namespace tern::peer {
namespace {

// A larger message is no card.
constexpr int kBytesMax = 64 * 1024;
constexpr int kHandshakeMsMax = 5000;
constexpr auto kMeetingSendTimeout = std::chrono::seconds(20);
// How long the other host may leave a connection attempt or a request unacknowledged.
constexpr int kHostTimeoutMs = 2000;
constexpr int kOneHourMs = 3'600'000;

Meeting::Bytes ToMeetingBytes(const grpc::ByteBuffer& buffer) {
  Meeting::Bytes bytes;
  std::vector<grpc::Slice> slices;
  if (!buffer.Valid() || !buffer.Dump(&slices).ok()) return bytes;
  for (const grpc::Slice& slice : slices) bytes.insert(bytes.end(), slice.begin(), slice.end());
  return bytes;
}

grpc::ByteBuffer ToBuffer(const Meeting::Bytes& bytes) {
  const grpc::Slice slice(bytes.data(), bytes.size());
  return {&slice, 1};
}

const char* MethodOf(Meeting::Subject subject) {
  if (subject == Meeting::Subject::kFound) return kMeetMethod;
  return subject == Meeting::Subject::kJoin ? kJoinMethod : kOpenMethod;
}

Meeting::Outcome OutcomeOf(const grpc::Status& status) {
  using Outcome = Meeting::Outcome;
  if (status.ok()) return Outcome::kAnswered;
  if (status.error_code() == grpc::DEADLINE_EXCEEDED) return Outcome::kNobody;
  // Somebody is there and knows no such question.
  if (status.error_code() != grpc::UNAVAILABLE) return Outcome::kOver;
  // gRPC has one code for all that keeps a connection from coming about.
  for (const char* words : {"handshake failed", "verification check failed", "Socket closed"}) {
    if (status.error_message().find(words) != std::string::npos) return Outcome::kNoHandshake;
  }
  return Outcome::kNobody;
}

// One question and its answer; ends itself.
class Visit : public grpc::ServerGenericBidiReactor {
 public:
  Visit(const Meeting::Answer& answer, bool known) : answer_(answer) {
    if (known) {
      StartRead(&question_);
    } else {
      Finish(grpc::Status(grpc::UNIMPLEMENTED, ""));
    }
  }
  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status(grpc::INVALID_ARGUMENT, ""));
    answered_ = ToBuffer(answer_(ToMeetingBytes(question_)));
    StartWriteAndFinish(&answered_, grpc::WriteOptions(), grpc::Status::OK);
  }
  void OnDone() override { delete this; }

 private:
  const Meeting::Answer& answer_;
  grpc::ByteBuffer question_;
  grpc::ByteBuffer answered_;
};

class GrpcMeeting : public Meeting, private grpc::CallbackGenericService {
 public:
  explicit GrpcMeeting(Answer answer) : answer_(std::move(answer)) { SetUpGrpc(); }
  ~GrpcMeeting() override {
    listener_.Close();
    if (server_) server_->Shutdown(GetDeadline(std::chrono::seconds(1)));
  }

  Status Load(const TlsFiles& tls) { return Credentials::Load(tls, credentials_); }
  Status Listen(const std::string& address) {
    grpc::ServerBuilder builder;
    Status bound = listener_.Bind(address, kMeetingSendTimeout, credentials_.Server(), builder);
    if (!bound.ok()) return bound;
    builder.RegisterCallbackGenericService(this);
    builder.SetMaxReceiveMessageSize(kBytesMax);
    builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeMsMax);
    server_ = builder.BuildAndStart();
    if (!server_) return {Status::Kind::kIo, "cannot listen on " + address + " for other nodes"};
    listener_.Start();
    return {};
  }

  Reply Ask(const Place& place, Subject subject, const Bytes& question,
            std::chrono::milliseconds patience) override {
    Connection connection = TakeConnection(place);
    grpc::GenericStub stub(connection.channel);
    grpc::ClientContext context;
    context.set_deadline(GetDeadline(patience));
    grpc::CompletionQueue queue;
    const auto call =
        stub.PrepareUnaryCall(&context, MethodOf(subject), ToBuffer(question), &queue);
    grpc::ByteBuffer answered;
    grpc::Status status;
    call->StartCall();
    call->Finish(&answered, &status, this);
    void* tag = nullptr;
    bool ok = false;
    queue.Next(&tag, &ok);
    queue.Shutdown();
    const Outcome outcome = OutcomeOf(status);
    Reply reply{outcome, ToMeetingBytes(answered), status.error_message()};
    if (subject == Subject::kFound && outcome == Outcome::kOver && connection.is_bootstrapping) {
      // Its server is closing. Only a new connection shows whether the node has a cluster now.
      reply.outcome = Outcome::kNobody;
    } else if (status.error_code() != grpc::UNAVAILABLE) {
      if (subject == Subject::kFound && status.ok()) connection.is_bootstrapping = true;
      KeepConnection(place, std::move(connection));
    }
    return reply;
  }

 private:
  struct Connection {
    std::shared_ptr<grpc::Channel> channel;
    bool is_bootstrapping = false;  // the other end is a Meeting
    std::chrono::steady_clock::time_point last_used = {};
  };

  Connection TakeConnection(const Place& place) {
    {
      const std::scoped_lock lock(mutex_);
      const auto oldest = std::chrono::steady_clock::now() - kIdleMax;
      std::erase_if(connections_,
                    [oldest](const auto& entry) { return entry.second.last_used < oldest; });
      if (auto kept = connections_.extract({place.address, place.host}))
        return std::move(kept.mapped());
    }
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    // No pings are wanted, but gRPC sets TCP_USER_TIMEOUT only with keepalive.
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kOneHourMs);
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kHostTimeoutMs);
    arguments.SetSslTargetNameOverride(place.host);
    return {grpc::CreateCustomChannel(place.address, credentials_.Client(), arguments)};
  }

  void KeepConnection(const Place& place, Connection connection) {
    connection.last_used = std::chrono::steady_clock::now();
    const std::scoped_lock lock(mutex_);
    connections_[{place.address, place.host}] = std::move(connection);
  }

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override {
    return new Visit(answer_, context->method() == kMeetMethod);
  }

  const Answer answer_;
  Credentials credentials_;
  std::unique_ptr<grpc::Server> server_;
  GrpcListener listener_;
  std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, Connection> connections_;  // by address and host
};

}  // namespace

Status Meeting::Open(const std::string& listen, const TlsFiles& tls, Answer answer,
                     std::unique_ptr<Meeting>& meeting) {
  auto opened = std::make_unique<GrpcMeeting>(std::move(answer));
  Status status = opened->Load(tls);
  if (status.ok()) status = opened->Listen(listen);
  if (status.ok()) meeting = std::move(opened);
  return status;
}

Status Meeting::OpenToAsk(const TlsFiles& tls, std::unique_ptr<Meeting>& meeting) {
  auto opened = std::make_unique<GrpcMeeting>(nullptr);
  Status status = opened->Load(tls);
  if (status.ok()) meeting = std::move(opened);
  return status;
}

}  // namespace tern::peer
