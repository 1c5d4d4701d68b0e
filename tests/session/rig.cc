#include "tests/session/rig.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "broker/hook/hooks.h"
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/encoder.h"
#include "broker/mqtt/frame.h"
#include "broker/net/tcp_pipe.h"
#include "tests/store/instant_hosting.h"

namespace tern::session {

namespace {

// One test program, one thread: one time.
std::uint64_t virtual_now_ns = 1'000'000'000;

std::uint64_t VirtualClock() noexcept {
  return virtual_now_ns;
}

net::LoopOptions VirtualTime() {
  net::LoopOptions options;
  options.clock_ns = &VirtualClock;
  return options;
}

class Link final : public replica::StoreLink {
 public:
  Link(net::Loop& reactor, replica::ShardLoops& store, const Rig::Options& options)
      : StoreLink(reactor, store, options.pressure), reads_floors_(options.reads_retained_floors) {}

  [[nodiscard]] bool NeedsRetainedFloor() const override {
    return reads_floors_ && StoreLink::NeedsRetainedFloor();
  }

 private:
  const bool reads_floors_;
};

}  // namespace

template <typename Packet>
void Peer::Send(const Packet& packet) {
  std::vector<std::uint8_t> bytes;
  ASSERT_TRUE(mqtt::Append(&bytes, packet, version_));
  SendBytes({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

template void Peer::Send(const mqtt::Connect&);
template void Peer::Send(const mqtt::Publish&);
template void Peer::Send(const mqtt::Ack&);
template void Peer::Send(const mqtt::Subscribe&);
template void Peer::Send(const mqtt::Unsubscribe&);
template void Peer::Send(const mqtt::Pingreq&);
template void Peer::Send(const mqtt::Disconnect&);
template void Peer::Send(const mqtt::Auth&);

void Peer::SendBytes(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n > 0) bytes.remove_prefix(static_cast<std::size_t>(n));
    if (n < 0 && errno != EAGAIN) return;  // The broker has closed; the test will see it.
    rig_.Settle();
  }
}

void Peer::SendUnread(std::string_view bytes) const {
  EXPECT_EQ(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT),
            std::ssize(bytes));
}

void Peer::ReadAvailable() {
  std::array<std::uint8_t, 65536> bytes;
  while (reading_ && fd_ >= 0 && !closed_) {
    const ssize_t n = ::recv(fd_, bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (n > 0) {
      input_.insert(input_.end(), bytes.begin(), bytes.begin() + n);
    } else if (n == 0 || errno != EAGAIN) {
      closed_ = true;
    } else {
      return;
    }
  }
}

std::optional<mqtt::PacketType> Peer::NextType() {
  mqtt::Frame frame;
  const auto complete = [&] {
    return mqtt::NextFrame(input_, mqtt::kMaxPacketSize, &frame) == mqtt::FrameStatus::kComplete;
  };
  if (complete()) return frame.type();
  rig_.Settle();
  if (complete()) return frame.type();
  return std::nullopt;
}

bool Peer::TakeFrame(mqtt::PacketType type, std::vector<std::uint8_t>& bytes) {
  if (NextType() != type) return false;
  mqtt::Frame frame;
  EXPECT_EQ(mqtt::NextFrame(input_, mqtt::kMaxPacketSize, &frame), mqtt::FrameStatus::kComplete);
  const auto end = input_.begin() + static_cast<std::ptrdiff_t>(frame.size);
  bytes.assign(input_.begin(), end);
  input_.erase(input_.begin(), end);
  return true;
}

namespace {

mqtt::Frame FrameOf(const std::vector<std::uint8_t>& bytes) {
  mqtt::Frame frame;
  EXPECT_EQ(mqtt::NextFrame(bytes, mqtt::kMaxPacketSize, &frame), mqtt::FrameStatus::kComplete);
  return frame;
}

std::string Text(std::span<const std::uint8_t> bytes) {
  return {bytes.begin(), bytes.end()};
}

}  // namespace

std::vector<Received> Peer::TakePublishes() {
  std::vector<Received> all;
  std::vector<std::uint8_t> bytes;
  while (TakeFrame(mqtt::PacketType::kPublish, bytes)) {
    const auto publish = mqtt::DecodePublish(FrameOf(bytes), version_, mqtt::Sender::kServer);
    EXPECT_TRUE(publish.ok()) << publish.error().rule;
    if (!publish.ok()) break;
    Received received;
    received.topic = publish->topic;
    received.payload = Text(publish->payload);
    received.qos = publish->qos;
    received.packet_id = publish->packet_id;
    received.dup = publish->dup;
    received.retain = publish->retain;
    received.expiry_s = publish->properties.message_expiry_s;
    received.topic_alias = publish->topic_alias;
    for (const std::uint32_t id : publish->subscription_ids) {
      received.subscription_ids.push_back(id);
    }
    std::sort(received.subscription_ids.begin(), received.subscription_ids.end());
    for (const mqtt::UserProperty& property : publish->properties.user_properties) {
      received.user_properties.emplace_back(property.key, property.value);
    }
    all.push_back(std::move(received));
  }
  return all;
}

std::optional<mqtt::Connack> Peer::TakeConnack() {
  if (!TakeFrame(mqtt::PacketType::kConnack, taken_)) return std::nullopt;
  const auto connack = mqtt::DecodeConnack(FrameOf(taken_), version_);
  EXPECT_TRUE(connack.ok());
  return *connack;
}

std::vector<std::uint8_t> Peer::TakeSuback() {
  if (!TakeFrame(mqtt::PacketType::kSuback, taken_)) return {};
  const auto suback = mqtt::DecodeSuback(FrameOf(taken_), version_);
  EXPECT_TRUE(suback.ok());
  return {suback->codes.begin(), suback->codes.end()};
}

std::vector<std::uint8_t> Peer::TakeUnsuback() {
  if (!TakeFrame(mqtt::PacketType::kUnsuback, taken_)) return {};
  const auto unsuback = mqtt::DecodeUnsuback(FrameOf(taken_), version_);
  EXPECT_TRUE(unsuback.ok());
  return {unsuback->codes.begin(), unsuback->codes.end()};
}

std::optional<mqtt::Ack> Peer::TakeAck() {
  const auto type = NextType();
  if (!type || *type < mqtt::PacketType::kPuback || *type > mqtt::PacketType::kPubcomp) {
    return std::nullopt;
  }
  if (!TakeFrame(*type, taken_)) return std::nullopt;
  const auto ack = mqtt::DecodeAck(FrameOf(taken_), version_);
  EXPECT_TRUE(ack.ok());
  return *ack;
}

std::optional<mqtt::Reason> Peer::TakeDisconnect() {
  if (!TakeFrame(mqtt::PacketType::kDisconnect, taken_)) return std::nullopt;
  const auto disconnect = mqtt::DecodeDisconnect(FrameOf(taken_), version_, mqtt::Sender::kServer);
  EXPECT_TRUE(disconnect.ok());
  return disconnect->reason;
}

void Peer::Subscribe(std::string_view filter, mqtt::QoS qos, std::uint32_t identifier) {
  const mqtt::Subscription wanted{filter, qos, false, false, 0};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = next_packet_id_++;
  subscribe.subscription_id = identifier;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  Send(subscribe);
  const auto codes = TakeSuback();
  ASSERT_EQ(codes.size(), 1u);
  ASSERT_EQ(codes[0], static_cast<std::uint8_t>(qos));
}

void Peer::Publish(std::string_view topic, std::string_view payload, mqtt::QoS qos, bool retain) {
  mqtt::Publish publish;
  publish.topic = topic;
  publish.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  publish.qos = qos;
  publish.retain = retain;
  if (qos != mqtt::QoS::k0) publish.packet_id = next_packet_id_++;
  Send(publish);
}

void Peer::Acknowledge(const std::vector<Received>& received) {
  for (const Received& publish : received) {
    if (publish.qos == mqtt::QoS::k1) Ack(mqtt::PacketType::kPuback, publish.packet_id);
    if (publish.qos != mqtt::QoS::k2) continue;
    Ack(mqtt::PacketType::kPubrec, publish.packet_id);
    const auto release = TakeAck();
    ASSERT_TRUE(release.has_value());
    ASSERT_EQ(release->type, mqtt::PacketType::kPubrel);
    Ack(mqtt::PacketType::kPubcomp, publish.packet_id);
  }
}

void Peer::Ack(mqtt::PacketType type, mqtt::PacketId packet_id, mqtt::Reason reason) {
  mqtt::Ack ack;
  ack.type = type;
  ack.packet_id = packet_id;
  ack.reason = reason;
  Send(ack);
}

void Peer::GoOnReading() {
  reading_ = true;
  rig_.Settle();
}

void Peer::ReadAtMost(std::size_t bytes) {
  const std::size_t before = input_.size();
  input_.resize(before + bytes);
  const ssize_t n = ::recv(fd_, input_.data() + before, bytes, MSG_DONTWAIT);
  input_.resize(before + static_cast<std::size_t>(std::max<ssize_t>(n, 0)));
  rig_.Settle();
}

void Peer::Close() {
  if (fd_ < 0) return;
  ::close(fd_);
  fd_ = -1;
  closed_ = true;
}

bool Peer::closed() {
  rig_.Settle();
  return closed_;
}

Rig::Rig(const Options& options)
    : settings_(options.settings),
      index_(epochs_),
      authority_(options.auth, std::make_shared<const auth::AccessSet>(options.access), &at_once_,
                 options.hooks != nullptr ? options.hooks->MakeLoginProvider() : nullptr) {
  if (options.accounts != nullptr) authority_.UseAccounts(*options.accounts);
  store_ = std::make_unique<replica::ShardLoops>(
      replica::ShardLoops::Environment{
          .epochs = epochs_,
          .index = index_,
          .settings = settings_,
          .shards = options.shards,
          .loops = static_cast<std::uint32_t>(options.workers),
          .store = {.leader = {.seed = 1, .read_wall_us = options.read_wall_us}},
          .loop = VirtualTime()},
      [&options](net::Loop& loop, group::Transport*) {
        return std::make_unique<replica::InstantHosting>(options.shards, &loop);
      });
  store_->Guard([this](net::Loop& loop) { return authority_.GateOn(loop); });
  std::vector<Sessions*> all;
  for (std::uint32_t id = 0; id < options.reactors; ++id) {
    net::ReactorOptions reactor;
    reactor.loop = VirtualTime();
    reactor.licence = options.licence;
    reactor.limits.output_high_water = settings_.output_high_water;
    reactor.limits.output_low_water = settings_.output_high_water / 4;
    reactor.limits.output_bytes_max = settings_.max_output_bytes;
    reactors_.push_back(std::make_unique<net::Reactor>(id, reactor));
    links_.push_back(std::make_unique<Link>(*reactors_.back(), *store_, options));
    Sessions::Environment environment{*reactors_.back(),
                                      settings_,
                                      epochs_,
                                      index_,
                                      authority_.GateOn(*reactors_.back()),
                                      id + 1,
                                      auth::ListenerPolicy{options.allow_anonymous},
                                      options.auth.deny_3_1_1 == config::Denied::kClose,
                                      options.handoff_bytes_max,
                                      nullptr,
                                      nullptr,
                                      {},
                                      &disk_};
    environment.hooks = options.hooks;
    environment.pressure = options.pressure;
    environment.publish_bytes_max = options.publish_bytes_max;
    if (options.configure) options.configure(environment);
    sessions_.push_back(std::make_unique<Sessions>(environment));
    all.push_back(sessions_.back().get());
  }
  for (std::uint32_t id = 0; id < options.reactors; ++id) {
    sessions_[id]->Wire(*links_[id], all);
    store_->AddReactor(*sessions_[id]);
  }
  store_->Open();
  Settle();
}

Rig::~Rig() {
  GoOn();
  for (const auto& peer : peers_) peer->Close();
  Settle();
  // Connections that linger hold their reactor's chunks; their time is over as well.
  Pass(std::chrono::seconds(10));
}

void Rig::UseListener(const ListenerOptions& options) {
  for (const auto& sessions : sessions_) listener_ = sessions->AddListener(options);
}

Peer& Rig::Open(mqtt::Version version, std::uint32_t reactor) {
  struct Factory final : net::HandlerFactory {
    net::Handler* MakeHandler(net::Connection& connection) override {
      return sessions->MakeClient(connection, listener);
    }
    Sessions* sessions = nullptr;
    std::uint16_t listener = 0;
  } factory;
  factory.sessions = sessions_[reactor].get();
  factory.listener = listener_;
  std::array<int, 2> ends{};
  EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
  peers_.push_back(std::make_unique<Peer>(*this, ends[0], version));
  EXPECT_NE(reactors_[reactor]->Adopt(std::make_unique<net::TcpPipe>(ends[1]), net::PeerAddress(),
                                      factory),
            nullptr);
  return *peers_.back();
}

Peer& Rig::Connect(const mqtt::Connect& connect, std::uint32_t reactor) {
  Peer& peer = Open(connect.version, reactor);
  peer.Send(connect);
  const auto connack = peer.TakeConnack();
  EXPECT_TRUE(connack.has_value());
  if (connack) {
    EXPECT_EQ(connack->reason, mqtt::Reason::kSuccess) << mqtt::Name(connack->reason);
    session_present_ = connack->session_present;
  }
  return peer;
}

Peer& Rig::Connect(std::string_view client_id, mqtt::Version version, bool clean_start,
                   std::uint32_t expiry_s, std::uint32_t reactor) {
  mqtt::Connect connect;
  connect.version = version;
  connect.client_id = client_id;
  connect.clean_start = clean_start;
  connect.properties.session_expiry_s = expiry_s;
  return Connect(connect, reactor);
}

void Rig::UseAccess(const auth::AccessSet& access) {
  const auto set = std::make_shared<const auth::AccessSet>(access);
  for (const auto& sessions : sessions_) sessions->access().UseFiles(set);
  store_->UseAccess(set);
  Settle();
}

void Rig::Reload() {
  std::vector<std::string> problems;
  if (const auto access = authority_.Reload({}, problems)) UseAccess(*access);
}

void Rig::EnforceAccounts() {
  store_->RefreshAccounts();
  for (const auto& sessions : sessions_) sessions->access().EnforceAccounts([] {});
  Settle();
}

void Rig::UseRates(const PublishRates& rates) {
  for (const auto& sessions : sessions_) sessions->backpressure().UseRates(rates);
  Settle();
}

void Rig::Settle() {
  // A message takes a few turns from loop to loop; when so many in a row have nothing to do, there
  // is nothing on the way.
  constexpr int kQuietRounds = 4;
  for (int quiet = 0; quiet < kQuietRounds; ++quiet) {
    const auto tasks = [&] {
      std::uint64_t sum = 0;
      for (const auto& each : store_->all()) sum += each->loop().loop_counters().tasks.Value();
      for (const auto& reactor : reactors_) {
        sum += reactor->loop_counters().tasks.Value() + reactor->counters().bytes_in.Value() +
               reactor->counters().bytes_out.Value();
      }
      return sum;
    };
    const std::uint64_t before = tasks();
    for (const auto& reactor : reactors_) {
      if (reactor->id() != held_) reactor->RunTurn(0);
    }
    for (const auto& each : store_->all()) {
      if (!held_loops_[each->loop().id()]) each->loop().RunTurn(0);
    }
    for (const auto& peer : peers_) peer->ReadAvailable();
    if (tasks() != before) quiet = -1;
  }
}

void Rig::Pass(std::chrono::milliseconds time) {
  constexpr std::chrono::milliseconds kStep(500);
  while (time.count() > 0) {
    const auto step = std::min(time, kStep);
    virtual_now_ns += static_cast<std::uint64_t>(step.count()) * 1'000'000;
    time -= step;
    Settle();
  }
}

void Rig::Stall(std::chrono::milliseconds time) {
  virtual_now_ns += static_cast<std::uint64_t>(time.count()) * 1'000'000;
}

std::uint64_t Rig::ReadClock() noexcept {
  return VirtualClock();
}

std::uint64_t Rig::Dropped(DropReason reason) const {
  const auto at = static_cast<std::size_t>(reason);
  std::uint64_t sum = 0;
  for (const auto& each : store_->all()) sum += each->counters().dropped[at].Value();
  for (const auto& sessions : sessions_) sum += sessions->counters().dropped[at].Value();
  return sum;
}

}  // namespace tern::session
