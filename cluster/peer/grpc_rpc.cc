// The streams of a channel over gRPC. They go through the generic API: messages are bytes, and no
// generated code stands between a frame and the wire.
#include <grpc/grpc.h>
#include <grpcpp/alarm.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <charconv>
#include <cstring>
#include <optional>
#include <set>

#include "cluster/peer/grpc_credentials.h"
#include "cluster/peer/grpc_listener.h"
#include "cluster/peer/grpc_setup.h"
#include "cluster/peer/handshake_pacer.h"
#include "cluster/peer/rpc.h"
#include "cluster/peer/socket_cork.h"
#include "storage/base/check.h"

namespace tern::peer {
namespace {

// A connection carries the streams of one class; a few more may still be ending.
constexpr int kStreamsPerConnectionMax = 64;
// With TLS, a process gets this many times as long to answer a ping: replacing its connections
// would starve it further. A broken network is noticed as soon as without TLS, because the
// listener's sockets time out when the other host's kernel acknowledges nothing.
constexpr int kTlsPingTimeoutFactor = 5;

int Milliseconds(std::chrono::milliseconds value) {
  return static_cast<int>(value.count());
}

SharedBytes ToBytes(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  if (!buffer.Valid() || !buffer.Dump(&slices).ok()) return {};
  const std::size_t size = buffer.Length();
  auto bytes = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  std::size_t at = 0;
  for (const grpc::Slice& slice : slices) {
    std::memcpy(bytes.get() + at, slice.begin(), slice.size());
    at += slice.size();
  }
  return SharedBytes::Adopt(std::move(bytes), size);
}

// Bytes that gRPC holds, and lets go of on any thread. gRPC orders that by itself; the flag says so
// to the thread sanitizer, which does not look into it.
class Holder {
 public:
  explicit Holder(SharedBytes bytes) : bytes_(std::move(bytes)) {
    made_.store(true, std::memory_order_release);
  }
  static void Drop(void* holder) {
    auto* const self = static_cast<Holder*>(holder);
    if (self->made_.load(std::memory_order_acquire)) delete self;
  }

 private:
  SharedBytes bytes_;
  std::atomic<bool> made_{false};
};

// A slice that keeps its bytes alive for as long as gRPC does.
grpc::Slice ToSlice(SharedBytes bytes) {
  const auto view = bytes.bytes();
  if (view.empty()) return {};
  return {const_cast<std::uint8_t*>(view.data()), view.size(), Holder::Drop,
          new Holder(std::move(bytes))};
}

grpc::ByteBuffer ToBuffer(std::vector<SharedBytes> pieces) {
  std::vector<grpc::Slice> slices;
  slices.reserve(pieces.size());
  for (SharedBytes& piece : pieces) slices.push_back(ToSlice(std::move(piece)));
  return {slices.data(), slices.size()};
}

// A task on its way to the peer thread; ends itself.
class PostedTask : public Event {
 public:
  explicit PostedTask(std::function<void()> task) : task_(std::move(task)) {}
  void Send(grpc::CompletionQueue* queue) {
    // The present time would be rounded up, and wait for the timer thread.
    alarm_.Set(queue, gpr_time_0(GPR_CLOCK_MONOTONIC), this);
  }
  void Run(bool) override {
    const std::unique_ptr<PostedTask> self(this);
    task_();
  }

 private:
  std::function<void()> task_;
  grpc::Alarm alarm_;
};

// The events of the peer thread.
class EventQueue {
 public:
  void Set(std::unique_ptr<grpc::ServerCompletionQueue> queue) { queue_ = std::move(queue); }
  [[nodiscard]] grpc::ServerCompletionQueue* get() const { return queue_.get(); }
  // Read on the peer thread, and by others only while nobody sets it.
  [[nodiscard]] bool quit() const { return quit_.load(std::memory_order_acquire); }
  void Quit() {
    quit_.store(true, std::memory_order_release);
    if (queue_) queue_->Shutdown();
  }

  void Poll() {
    if (!queue_) return;
    void* tag = nullptr;
    bool ok = false;
    while (AwaitEvent(tag, ok)) {
      // Tasks come from other threads; see Holder.
      static_cast<void>(posted_.load(std::memory_order_acquire));
      static_cast<Event*>(tag)->Run(ok);
    }
  }

  // Peer thread.
  void ScheduleRelease(std::shared_ptr<SocketCork> cork) {
    if (corks_.empty()) release_at_ = GetDeadline(SocketCork::kHoldMax);
    corks_.insert(std::move(cork));
  }

  // Any thread.
  void Post(std::function<void()> task) {
    auto* const posted = new PostedTask(std::move(task));
    posted_.fetch_add(1, std::memory_order_release);
    posted->Send(queue_.get());
  }

  // Whether the operation that `start` begins has ended well when it returns; then `done` does not
  // run. gRPC would wake the peer thread for each, which costs as much as a small write. Any
  // thread.
  template <typename Start>
  [[nodiscard]] bool EndsAtOnce(const Event& done, Start start) {
    grpc_completion_queue* const queue = queue_->cq();
    // Keeps the first event of this thread from the queue.
    grpc_completion_queue_thread_local_cache_init(queue);
    start();
    void* tag = nullptr;
    int succeeded = 0;
    if (grpc_completion_queue_thread_local_cache_flush(queue, &tag, &succeeded) == 0) return false;
    bool ok = succeeded != 0;
    if (!static_cast<grpc::internal::CompletionQueueTag*>(tag)->FinalizeResult(&tag, &ok)) {
      return false;
    }
    auto* const event = static_cast<Event*>(tag);
    if (event == &done && ok) return true;
    // Another operation's, or bad news.
    Post([event, ok] { event->Run(ok); });
    return false;
  }

 private:
  // An alarm for the corks would wake gRPC's timer threads as well.
  bool AwaitEvent(void*& tag, bool& ok) {
    if (!corks_.empty() && gpr_time_cmp(gpr_now(GPR_CLOCK_MONOTONIC), release_at_) < 0 &&
        queue_->AsyncNext(&tag, &ok, release_at_) == grpc::CompletionQueue::GOT_EVENT) {
      return true;
    }
    for (const auto& cork : corks_) cork->Release(/*continues=*/true);
    corks_.clear();
    return queue_->Next(&tag, &ok);
  }

  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::set<std::shared_ptr<SocketCork>> corks_;
  gpr_timespec release_at_{};
  std::atomic<bool> quit_{false};
  std::atomic<std::uint64_t> posted_{0};
};

// What both ends of a stream have in common.
template <typename Stream>
class GrpcCall : public Call {
 public:
  explicit GrpcCall(EventQueue& events) : events_(events) {}

  bool Write(std::vector<SharedBytes> pieces, Event& done) override {
    if (events_.quit()) return false;
    return events_.EndsAtOnce(done, [&] { stream_->Write(ToBuffer(std::move(pieces)), &done); });
  }
  void Read(Event& done) override {
    if (events_.quit()) return;
    stream_->Read(&read_, &done);
  }
  SharedBytes TakeMessage() override {
    SharedBytes bytes = ToBytes(read_);
    read_.Clear();
    return bytes;
  }

 protected:
  EventQueue& events_;
  std::unique_ptr<Stream> stream_;
  grpc::ByteBuffer read_;
};

class OutgoingCall : public GrpcCall<grpc::GenericClientAsyncReaderWriter> {
 public:
  OutgoingCall(EventQueue& events, const std::shared_ptr<grpc::Channel>& channel, Event& started,
               std::function<void()> on_end)
      : GrpcCall(events), channel_(channel), on_end_(std::move(on_end)) {
    stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, kOpenMethod, events.get());
    stream_->StartCall(&started);
  }
  // The stream lies in the memory of the call, which the context holds.
  ~OutgoingCall() override {
    stream_.reset();
    on_end_();
  }
  void Cancel() override { context_.TryCancel(); }
  void Finish(Event& done) override {
    if (events_.quit()) return;
    stream_->Finish(&status_, &done);
  }
  std::string Error() const override {
    if (status_.ok()) return "the peer closed the stream";
    if (status_.error_code() == grpc::CANCELLED) return "the stream timed out or was closed";
    std::string why = status_.error_message();
    if (why.find("certificate verify failed") != std::string::npos) {
      why +=
          "; check cluster.tls.ca, the certificate's validity dates and the clocks of both nodes";
    }
    return why;
  }

 private:
  std::shared_ptr<grpc::Channel> channel_;
  std::function<void()> on_end_;
  grpc::ClientContext context_;
  grpc::Status status_;
};

class IncomingCall : public GrpcCall<grpc::GenericServerAsyncReaderWriter> {
 public:
  IncomingCall(EventQueue& events, grpc::AsyncGenericService& service, GrpcListener& listener,
               Event& arrived)
      : GrpcCall(events), cork_(std::make_shared<SocketCork>([this, &listener] {
          return listener.DuplicateSocket(GetRemotePort());
        })) {
    stream_ = std::make_unique<grpc::GenericServerAsyncReaderWriter>(&context_);
    service.RequestCall(&context_, stream_.get(), events.get(), events.get(), &arrived);
  }
  bool Write(std::vector<SharedBytes> pieces, Event& done) override {
    cork_->Release();
    return GrpcCall::Write(std::move(pieces), done);
  }
  SharedBytes TakeMessage() override {
    SharedBytes bytes = GrpcCall::TakeMessage();
    if (cork_->RecordMessage(bytes.size(), SocketCork::Clock::now()))
      events_.ScheduleRelease(cork_);
    return bytes;
  }
  void Cancel() override {
    cork_->Release();
    context_.TryCancel();
  }
  void Finish(Event& done) override {
    if (events_.quit()) return;
    const bool ours = GetPurpose() != Purpose::kOther;
    stream_->Finish(ours ? grpc::Status::OK : grpc::Status(grpc::UNIMPLEMENTED, ""), &done);
  }
  std::string Error() const override { return {}; }
  [[nodiscard]] Purpose GetPurpose() const {
    if (context_.method() == kOpenMethod) return Purpose::kLane;
    return context_.method() == kJoinMethod ? Purpose::kQuestion : Purpose::kOther;
  }

 private:
  [[nodiscard]] int GetRemotePort() const {
    const std::string uri = context_.peer();
    int port = 0;
    std::from_chars(uri.data() + (uri.rfind(':') + 1), uri.data() + uri.size(), port);
    return port;
  }

  grpc::GenericServerContext context_;
  const std::shared_ptr<SocketCork> cork_;
};

class GrpcTimer : public Timer {
 public:
  explicit GrpcTimer(const EventQueue& events) : events_(events) {}
  void After(std::chrono::milliseconds delay, Event& done) override {
    if (events_.quit()) return;
    alarm_.emplace();
    alarm_->Set(events_.get(), GetDeadline(delay), &done);
  }
  void Cancel() override {
    if (alarm_) alarm_->Cancel();
  }

 private:
  const EventQueue& events_;
  std::optional<grpc::Alarm> alarm_;
};

// A gRPC channel that has failed to connect keeps trying by itself, past the caller's backoff and
// the pacer. So a line keeps its channel only while it is connected or a stream waits for it.
class GrpcLine : public Line, public std::enable_shared_from_this<GrpcLine> {
 public:
  using MakeChannel = std::function<std::shared_ptr<grpc::Channel>()>;

  // `pacer` is null without TLS.
  GrpcLine(EventQueue& events, HandshakePacer* pacer, MakeChannel make_channel)
      : events_(events), pacer_(pacer), make_channel_(std::move(make_channel)) {}

  void AwaitTurn(LaneClass kind, std::function<void()> open) override {
    if (pacer_ == nullptr || IsConnected()) return open();
    pacer_->QueueDial(kind, std::move(open));
  }
  std::unique_ptr<Call> Open(Event& started) override {
    // A new channel also resolves the name again: a node may come back with another address.
    const grpc_connectivity_state state = GetState();
    if (state != GRPC_CHANNEL_READY && state != GRPC_CHANNEL_CONNECTING) channel_ = make_channel_();
    return std::make_unique<OutgoingCall>(events_, channel_, started, [self = shared_from_this()] {
      if (!self->IsConnected()) self->channel_.reset();
    });
  }

 private:
  [[nodiscard]] grpc_connectivity_state GetState() const {
    return channel_ ? channel_->GetState(/*try_to_connect=*/false) : GRPC_CHANNEL_IDLE;
  }
  [[nodiscard]] bool IsConnected() const { return GetState() == GRPC_CHANNEL_READY; }

  EventQueue& events_;
  HandshakePacer* const pacer_;
  const MakeChannel make_channel_;
  std::shared_ptr<grpc::Channel> channel_;
};

class GrpcRpc : public Rpc {
 public:
  explicit GrpcRpc(const ChannelOptions& options) : options_(options) {}
  ~GrpcRpc() override {
    listener_.Close();
    if (!events_.quit()) {
      if (server_) server_->Shutdown(gpr_now(GPR_CLOCK_MONOTONIC));
      Quit();
    }
    Poll();
  }

  Status Listen() {
    if (Status status = Credentials::Load(options_.tls, credentials_); !status.ok()) return status;
    grpc::ServerBuilder builder;
    builder.RegisterAsyncGenericService(&service_);
    builder.SetMaxReceiveMessageSize(MessageBytesMax());
    builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsPerConnectionMax);
    // Else whoever says nothing keeps a descriptor for two minutes.
    builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                               Milliseconds(options_.handshake_max));
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 100);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
    // The dialler's ping comes first, and tells both ends that the connection is alive.
    const auto ping_after =
        options_.silence_ask + (options_.silence_end - options_.silence_ask) / 10;
    SetCommonArguments(
        ping_after, [&](const char* name, int value) { builder.AddChannelArgument(name, value); });
    events_.Set(builder.AddCompletionQueue());
    Status bound = listener_.Bind(options_.listen, options_.silence_end - ping_after,
                                  credentials_.Server(), builder);
    if (bound.ok()) server_ = builder.BuildAndStart();
    if (!server_) {
      events_.Quit();
      if (!bound.ok()) return bound;
      return {Status::Kind::kIo, "cannot listen on " + options_.listen + " for other nodes"};
    }
    GrpcListener::Pacer pace = [this](std::function<void()> proceed) {
      Post([this, proceed = std::move(proceed)] { pacer_.QueueAccept(proceed); });
    };
    listener_.Start(HasTls() ? std::move(pace) : nullptr);
    return {};
  }

  int port() const override { return listener_.port(); }
  HandshakeTotals GetHandshakeTotals() const override { return pacer_.GetTotals(); }

  void Poll() override { events_.Poll(); }
  void Post(std::function<void()> task) override { events_.Post(std::move(task)); }

  std::unique_ptr<Call> Listen(Event& arrived) override {
    if (events_.quit()) return nullptr;
    return std::make_unique<IncomingCall>(events_, service_, listener_, arrived);
  }

  Purpose PurposeOf(const Call& call) const override {
    return static_cast<const IncomingCall&>(call).GetPurpose();
  }

  std::shared_ptr<Line> NewLine(const std::string& address) override {
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(MessageBytesMax());
    // Lines share no connection: what one of them carries never waits behind another.
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    // In effect, the connect timeout.
    arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, Milliseconds(options_.dial_max));
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    SetCommonArguments(options_.silence_ask,
                       [&](const char* name, int value) { arguments.SetInt(name, value); });
    return std::make_shared<GrpcLine>(
        events_, HasTls() ? &pacer_ : nullptr, [this, address, arguments] {
          return grpc::CreateCustomChannel(address, credentials_.Client(), arguments);
        });
  }

  std::unique_ptr<Timer> NewTimer() override { return std::make_unique<GrpcTimer>(events_); }

  void ClosePort() override {
    listener_.Close();
    server_->Shutdown(gpr_now(GPR_CLOCK_MONOTONIC));
  }

  void Quit() final {
    pacer_.Stop();
    events_.Quit();
  }

 private:
  [[nodiscard]] bool HasTls() const { return !options_.tls.ca_file.empty(); }
  [[nodiscard]] int MessageBytesMax() const {
    // A batch is closed by the frame that fills it.
    return static_cast<int>(options_.limits.batch_bytes + options_.limits.frame_bytes + 1024);
  }
  template <typename Set>
  void SetCommonArguments(std::chrono::milliseconds ping_after, Set set) const {
    set(GRPC_ARG_ENABLE_CHANNELZ, 0);
    set(GRPC_ARG_KEEPALIVE_TIME_MS, Milliseconds(ping_after));
    const auto timeout =
        (options_.silence_end - options_.silence_ask) * (HasTls() ? kTlsPingTimeoutFactor : 1);
    set(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, Milliseconds(options_.silence_ask + timeout - ping_after));
    set(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  }

  const ChannelOptions options_;
  EventQueue events_;
  HandshakePacer pacer_{std::make_unique<GrpcTimer>(events_)};
  Credentials credentials_;
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::Server> server_;
  GrpcListener listener_;
};

}  // namespace

Status Rpc::Open(const ChannelOptions& options, std::unique_ptr<Rpc>& rpc) {
  SetUpGrpc();
  auto opened = std::make_unique<GrpcRpc>(options);
  Status status = opened->Listen();
  if (status.ok()) rpc = std::move(opened);
  return status;
}

}  // namespace tern::peer
