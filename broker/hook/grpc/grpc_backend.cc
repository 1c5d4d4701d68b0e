// One thread polls a completion queue; it also encodes, decodes and runs the callbacks. The generic
// stub carries bytes, so no service code is generated.
#include "broker/hook/grpc/grpc_backend.h"

#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <pthread.h>

#include <algorithm>
#include <climits>
#include <list>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "broker/hook/grpc/requests.h"
#include "broker/hook/grpc/responses.h"
#include "cluster/peer/grpc_setup.h"

namespace tern::hook {
namespace {

using GrpcClock = std::chrono::steady_clock;

constexpr unsigned kCertificatePollSeconds = 1;
constexpr std::int64_t kResponseBytesBase = 32 << 20;
constexpr auto kReconnectPause = std::chrono::milliseconds(250);
constexpr auto kCancelWait = std::chrono::seconds(1);  // a cancelled call ends sooner, or is stuck

std::string MakeTarget(std::string_view address) {
  constexpr std::string_view kUnix = "unix:";
  if (!address.starts_with(kUnix)) return std::string("dns:///").append(address);
  // A target is a URI, in which '?', '#' and '%' have a meaning.
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string target(kUnix);
  for (const char c : address.substr(kUnix.size())) {
    const auto byte = static_cast<unsigned char>(c);
    target.append({'%', kHex[byte >> 4U], kHex[byte & 0xFU]});
  }
  return target;
}

std::shared_ptr<grpc::ChannelCredentials> MakeCredentials(const config::HookTls& tls) {
  if (!tls.enabled) return grpc::InsecureChannelCredentials();
  if (tls.ca.empty() && tls.cert.empty()) return grpc::SslCredentials({});
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(
      std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
          tls.key, tls.cert, tls.ca, kCertificatePollSeconds));
  if (!tls.ca.empty()) options.watch_root_certs();
  if (!tls.cert.empty()) options.watch_identity_key_cert_pairs();
  return grpc::experimental::TlsCredentials(options);
}

std::shared_ptr<grpc::Channel> MakeChannel(const config::Hook& hook,
                                           std::uint32_t max_packet_size) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(static_cast<int>(
      std::min<std::int64_t>(kResponseBytesBase + 2 * std::int64_t{max_packet_size}, INT_MAX)));
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  const auto pause_ms = static_cast<int>(kReconnectPause.count());
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, pause_ms);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 2 * pause_ms);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 5'000);  // in effect, the connect timeout
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 1'000);
  // Servers close connections that ping more often than every five minutes. The timeout also
  // becomes TCP_USER_TIMEOUT, which ends a connection to a vanished host soon after the next
  // request.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 360'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10'000);
  if (!hook.tls.server_name.empty()) arguments.SetSslTargetNameOverride(hook.tls.server_name);
  return grpc::CreateCustomChannel(MakeTarget(hook.grpc), MakeCredentials(hook.tls), arguments);
}

gpr_timespec ToTimespec(GrpcClock::time_point time) {
  const std::chrono::nanoseconds left = time - GrpcClock::now();
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(left.count(), GPR_TIMESPAN));
}

grpc::ByteBuffer ToByteBuffer(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

// One call of the Backend interface.
struct GrpcRequest {
  const char* method = nullptr;  // null: the Observe stream
  GrpcClock::time_point deadline;
  std::function<std::string()> encode;
  std::function<void(const OrFailure<std::string_view>&)> finish;  // with the response's bytes
};

// A gRPC call, and the request that waits for its next response. It lives until gRPC has completed
// all its operations, which can be long after the deadline: a write to a service that has stopped
// reading does not complete when the call is cancelled.
class GrpcCall {
 public:
  enum class Step : std::uint8_t { kStart, kWrite, kRead, kFinish };
  struct Tag {
    GrpcCall* call;
    Step step;
  };

  GrpcCall(grpc::GenericStub& stub, grpc::CompletionQueue& queue, GrpcRequest request)
      : request_(std::move(request)) {
    if (request_.method == nullptr) {
      stream_ = stub.PrepareCall(&context_, "/ternmq.hook.v1.Hook/Observe", &queue);
      writing_ = true;
      stream_->StartCall(Begin(start_));
      return;
    }
    context_.set_deadline(ToTimespec(request_.deadline));
    unary_ = stub.PrepareUnaryCall(&context_, request_.method, ToByteBuffer(TakeBytes()), &queue);
    unary_->StartCall();
    unary_->Finish(&response_, &status_, Begin(finish_));
  }
  GrpcCall(const GrpcCall&) = delete;
  GrpcCall& operator=(const GrpcCall&) = delete;

  [[nodiscard]] bool ended() const { return operations_ == 0; }
  [[nodiscard]] bool unreachable() const { return status_.error_code() == grpc::UNAVAILABLE; }
  [[nodiscard]] bool accepts_events() const { return stream_ != nullptr && !closing_; }
  [[nodiscard]] GrpcClock::time_point deadline() const {
    return request_.finish ? request_.deadline : GrpcClock::time_point::max();
  }

  [[nodiscard]] bool IsStuck(GrpcClock::time_point now) const { return now > stuck_at_; }

  void SendEvents(GrpcRequest request) {
    request_ = std::move(request);
    WriteIfIdle();
  }

  void Expire(GrpcClock::time_point now) {
    stuck_at_ = now + kCancelWait;
    Cancel();
    Complete(DescribeGrpcStatus(grpc::DEADLINE_EXCEEDED, ""));
  }

  // No operation starts after this.
  void Abandon() {
    request_ = {};
    finishing_ = true;
    Cancel();
  }

  void OnCompletion(Step step, bool ok, grpc::Channel& channel) {
    --operations_;
    if (step == Step::kFinish) {
      if (unary_ != nullptr && status_.ok() && response_.Valid()) return CompleteWithResponse();
      Failure failure = DescribeGrpcStatus(status_.error_code(), status_.error_message());
      // gRPC has one status for a failed connection and for a service that says it is unavailable.
      if (unreachable() && channel.GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
        failure.kind = Failure::Kind::kServiceUnavailable;
      }
      return Complete(failure);
    }
    if (step != Step::kRead) writing_ = false;
    if (!ok) closing_ = true;
    if (closing_) {
      if (ended() && !std::exchange(finishing_, true)) stream_->Finish(&status_, Begin(finish_));
      return;
    }
    // A response that arrives before the request was sent answers nothing.
    if (step == Step::kRead && !request_.encode) CompleteWithResponse();
    // A read is always pending, so that the end of an idle stream is noticed.
    if (step != Step::kWrite) stream_->Read(&response_, Begin(read_));
    WriteIfIdle();
  }

 private:
  Tag* Begin(Tag& tag) {
    ++operations_;
    return &tag;
  }

  std::string TakeBytes() { return std::exchange(request_.encode, nullptr)(); }

  void WriteIfIdle() {
    if (writing_ || !request_.encode) return;
    writing_ = true;
    stream_->Write(ToByteBuffer(TakeBytes()), Begin(write_));
  }

  void Cancel() {
    closing_ = true;
    context_.TryCancel();
  }

  void CompleteWithResponse() {
    grpc::Slice slice;
    if (!response_.DumpToSingleSlice(&slice).ok()) {
      return Complete(Failure{Failure::Kind::kInvalidResponse, "the response cannot be read"});
    }
    Complete(std::string_view(reinterpret_cast<const char*>(slice.begin()), slice.size()));
  }

  void Complete(const OrFailure<std::string_view>& result) {
    const GrpcRequest request = std::exchange(request_, {});
    if (request.finish) request.finish(result);
  }

  GrpcRequest request_;  // `encode` is cleared when it is sent, `finish` when it is answered
  grpc::ClientContext context_;  // owns the memory of the two below
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> unary_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
  Tag start_{this, Step::kStart};
  Tag write_{this, Step::kWrite};
  Tag read_{this, Step::kRead};
  Tag finish_{this, Step::kFinish};
  GrpcClock::time_point stuck_at_ = GrpcClock::time_point::max();
  int operations_ = 0;
  bool writing_ = false;  // starting the stream counts as a write
  bool closing_ = false;
  bool finishing_ = false;
};

// Everything that gRPC may still refer to while an operation is pending.
struct GrpcConnection {
  explicit GrpcConnection(std::shared_ptr<grpc::Channel> to)
      : channel(std::move(to)), stub(channel) {}

  grpc::CompletionQueue queue;
  grpc::Alarm wake;
  std::shared_ptr<grpc::Channel> channel;
  grpc::GenericStub stub;
  std::list<GrpcCall> calls;
};

class GrpcBackend final : public Backend {
 public:
  GrpcBackend(std::shared_ptr<grpc::Channel> channel, std::string node)
      : node_(std::move(node)),
        connection_(std::make_unique<GrpcConnection>(std::move(channel))),
        thread_([this] { Run(); }) {}

  ~GrpcBackend() override {
    {
      const std::scoped_lock lock(mutex_);
      Wake();
      stopping_ = true;
    }
    thread_.join();
    if (connection_->calls.empty()) return;
    // A write is stuck, and destroying its memory or the queue would be an error.
    // NOLINTNEXTLINE(bugprone-unhandled-exception-at-new): without memory the process ends anyway.
    static auto* const abandoned = new std::vector<std::unique_ptr<GrpcConnection>>;
    static std::mutex abandoned_mutex;
    const std::scoped_lock lock(abandoned_mutex);
    abandoned->push_back(std::move(connection_));
  }

  // NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): std::function frees its target.
  void Authenticate(std::shared_ptr<const Login> login, Timeout timeout,
                    std::function<void(OrFailure<LoginResult>)> done) override {
    Post({"/ternmq.hook.v1.Hook/Authenticate", GrpcClock::now() + timeout,
          [login = std::move(login)] { return EncodeAuthenticateRequest(*login); },
          MakeFinisher(&DecodeAuthenticateResponse, std::move(done))});
  }

  void Authorize(Batch<AccessRequest> requests, Timeout timeout,
                 BatchDone<AccessResult> done) override {
    Post({"/ternmq.hook.v1.Hook/Authorize", GrpcClock::now() + timeout,
          [requests] { return EncodeAuthorizeRequest(*requests); },
          MakeBatchFinisher(&DecodeAuthorizeResponse, requests, std::move(done))});
  }

  void Intercept(Batch<Publish> publishes, Timeout timeout,
                 BatchDone<PublishResult> done) override {
    Post({"/ternmq.hook.v1.Hook/Intercept", GrpcClock::now() + timeout,
          [publishes] { return EncodeInterceptRequest(*publishes); },
          MakeBatchFinisher(&DecodeInterceptResponse, publishes, std::move(done))});
  }

  void Observe(Batch<Event> events, Timeout timeout,
               std::function<void(OrFailure<Received>)> done) override {
    Post({nullptr, GrpcClock::now() + timeout,
          [this, events = std::move(events)] { return EncodeObserveRequest(node_, *events); },
          MakeFinisher(&DecodeObserveResponse, std::move(done))});
  }
  // NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

 private:
  using Finisher = decltype(GrpcRequest::finish);

  template <typename Decode, typename Result>
  static Finisher MakeFinisher(Decode decode, std::function<void(OrFailure<Result>)> done) {
    return [decode, done = std::move(done)](const OrFailure<std::string_view>& response) {
      const auto* bytes = std::get_if<std::string_view>(&response);
      done(bytes != nullptr ? decode(*bytes) : OrFailure<Result>(std::get<Failure>(response)));
    };
  }

  template <typename Decode, typename Request, typename Result>
  static Finisher MakeBatchFinisher(Decode decode, const Batch<Request>& batch,
                                    BatchDone<Result> done) {
    return [decode, batch, done = std::move(done)](const OrFailure<std::string_view>& response) {
      const auto* bytes = std::get_if<std::string_view>(&response);
      done(bytes != nullptr
               ? decode(*bytes, *batch)
               : std::vector<OrFailure<Result>>(batch->size(), std::get<Failure>(response)));
    };
  }

  void Post(GrpcRequest request) {
    const std::scoped_lock lock(mutex_);
    inbox_.push_back(std::move(request));
    Wake();
  }

  // Requires mutex_.
  void Wake() {
    if (stopping_ || std::exchange(woken_, true)) return;
    // With a deadline in the past the alarm bypasses gRPC's timer thread.
    connection_->wake.Set(&connection_->queue, gpr_time_0(GPR_CLOCK_MONOTONIC), this);
  }

  void Run() {
    pthread_setname_np(pthread_self(), "hook-grpc");
    std::list<GrpcCall>& calls = connection_->calls;
    for (;;) {
      // Deadlines are enforced here, not left to gRPC; see GrpcCall.
      const GrpcClock::time_point now = GrpcClock::now();
      GrpcClock::time_point next = now + std::chrono::hours(1);
      for (GrpcCall& call : calls) {
        if (call.deadline() <= now) call.Expire(now);
        next = std::min(next, call.deadline());
      }
      if (PollOnce(next) && !StartRequests()) break;
    }
    for (GrpcCall& call : calls) call.Abandon();
    const GrpcClock::time_point end = GrpcClock::now() + kCancelWait;
    while (!calls.empty() && GrpcClock::now() < end) PollOnce(end);
    if (!calls.empty()) return;
    connection_->queue.Shutdown();
    void* tag = nullptr;
    for (bool ok = false; connection_->queue.Next(&tag, &ok);) {
    }
  }

  // Handles at most one completion. Returns whether it was the alarm.
  bool PollOnce(GrpcClock::time_point until) {
    void* tag = nullptr;
    bool ok = false;
    const auto status = connection_->queue.AsyncNext(&tag, &ok, ToTimespec(until));
    if (status != grpc::CompletionQueue::GOT_EVENT) return false;
    if (tag == this) return true;
    const auto [call, step] = *static_cast<GrpcCall::Tag*>(tag);
    call->OnCompletion(step, ok, *connection_->channel);
    if (!call->ended()) return false;
    if (call->unreachable()) ReconnectSoon();
    connection_->calls.remove_if([](const GrpcCall& any) { return any.ended(); });
    return false;
  }

  // No argument limits the backoff after a failed name lookup, which grows to two minutes.
  void ReconnectSoon() {
    const GrpcClock::time_point now = GrpcClock::now();
    if (now < next_reconnect_) return;
    next_reconnect_ = now + kReconnectPause;
    grpc::experimental::ChannelResetConnectionBackoff(connection_->channel.get());
  }

  // Returns false when the thread is to end.
  bool StartRequests() {
    std::vector<GrpcRequest> requests;
    {
      const std::scoped_lock lock(mutex_);
      if (stopping_) return false;
      woken_ = false;
      requests.swap(inbox_);
    }
    std::list<GrpcCall>& calls = connection_->calls;
    // Calls behind a stuck write would be stuck too, and hold their memory without a bound.
    const bool stuck = std::ranges::any_of(
        calls, [now = GrpcClock::now()](const GrpcCall& call) { return call.IsStuck(now); });
    for (GrpcRequest& request : requests) {
      if (stuck) {
        request.finish(Failure{Failure::Kind::kUnreachable, "the service has stopped reading"});
        continue;
      }
      const auto stream = request.method == nullptr
                              ? std::ranges::find_if(calls, &GrpcCall::accepts_events)
                              : calls.end();
      if (stream != calls.end()) {
        stream->SendEvents(std::move(request));
      } else {
        calls.emplace_back(connection_->stub, connection_->queue, std::move(request));
      }
    }
    return true;
  }

  const std::string node_;
  std::unique_ptr<GrpcConnection> connection_;
  GrpcClock::time_point next_reconnect_;

  std::mutex mutex_;  // guards the next three
  std::vector<GrpcRequest> inbox_;
  bool woken_ = false;
  bool stopping_ = false;

  std::thread thread_;
};

}  // namespace

std::unique_ptr<Backend> MakeGrpcBackend(const config::Hook& hook, std::string node,
                                         std::uint32_t max_packet_size) {
  peer::SetUpGrpc();
  return std::make_unique<GrpcBackend>(MakeChannel(hook, max_packet_size), std::move(node));
}

}  // namespace tern::hook
