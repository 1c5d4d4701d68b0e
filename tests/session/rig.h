// A broker without threads and without a clock: reactors, sessions and shard loops, turned
// by hand in one thread, with time that only the test moves. Clients are the other ends of socket
// pairs, so everything from the bytes on the wire to the store is the real thing.
//
//   Rig rig;
//   Peer& sub = rig.Connect({.client_id = "s"});     // CONNECT and CONNACK
//   sub.Subscribe("a/#", QoS::k1);
//   rig.Pass(std::chrono::seconds(5));
#pragma once

#include <bitset>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/authority.h"
#include "broker/config/settings.h"
#include "broker/mqtt/packets.h"
#include "broker/net/reactor.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/route/outbox.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/loop/store_link.h"

namespace tern::session {

class Rig;

// A PUBLISH that a peer received; a copy, unlike the decoder's views.
struct Received {
  std::string topic;
  std::string payload;
  mqtt::QoS qos = mqtt::QoS::k0;
  mqtt::PacketId packet_id = 0;
  bool dup = false;
  bool retain = false;
  std::optional<std::uint32_t> expiry_s;
  std::uint16_t topic_alias = 0;
  std::vector<std::uint32_t> subscription_ids;
  std::vector<std::pair<std::string, std::string>> user_properties;
};

// One client's end of a connection. All calls turn the rig until nothing moves any more.
class Peer {
 public:
  Peer(Rig& rig, int fd, mqtt::Version version) : rig_(rig), fd_(fd), version_(version) {}
  ~Peer() { Close(); }
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  template <typename Packet>
  void Send(const Packet& packet);
  void SendBytes(std::string_view bytes);
  // The broker gets no turn, so the bytes stay in its socket.
  void SendUnread(std::string_view bytes) const;

  // What the broker sent and nobody has taken yet, packet by packet.
  [[nodiscard]] std::optional<mqtt::PacketType> NextType();
  [[nodiscard]] std::vector<Received> TakePublishes();  // answers nothing
  [[nodiscard]] std::optional<mqtt::Connack> TakeConnack();
  [[nodiscard]] std::vector<std::uint8_t> TakeSuback();
  [[nodiscard]] std::vector<std::uint8_t> TakeUnsuback();
  [[nodiscard]] std::optional<mqtt::Ack> TakeAck();
  [[nodiscard]] std::optional<mqtt::Reason> TakeDisconnect();

  void Subscribe(std::string_view filter, mqtt::QoS qos, std::uint32_t identifier = 0);
  void Publish(std::string_view topic, std::string_view payload, mqtt::QoS qos = mqtt::QoS::k0,
               bool retain = false);
  // PUBACK, or the whole exchange of QoS 2, for everything in `received`.
  void Acknowledge(const std::vector<Received>& received);
  void Ack(mqtt::PacketType type, mqtt::PacketId packet_id,
           mqtt::Reason reason = mqtt::Reason::kSuccess);

  // Does not read any more; what is sent to this peer piles up in the broker.
  void StopReading() { reading_ = false; }
  void GoOnReading();
  // For a slow reader, after StopReading().
  void ReadAtMost(std::size_t bytes);
  // Breaks the connection off without a DISCONNECT.
  void Close();
  // The broker has closed the connection (and everything it sent is read).
  [[nodiscard]] bool closed();

  void ReadAvailable();

 private:
  [[nodiscard]] bool TakeFrame(mqtt::PacketType type, std::vector<std::uint8_t>& bytes);

  Rig& rig_;
  int fd_;
  mqtt::Version version_;
  std::vector<std::uint8_t> input_;
  std::vector<std::uint8_t> taken_;  // the last packet, for the views in what Take...() returned
  mqtt::PacketId next_packet_id_ = 1;
  bool reading_ = true;
  bool closed_ = false;
};

class Rig {
 public:
  struct Options {
    config::Mqtt settings;
    std::uint32_t reactors = 1;
    bool allow_anonymous = true;
    std::uint64_t handoff_bytes_max = Outbox::kBytesMax;
    config::Auth auth = {};
    auth::AccessSet access = {};
    const net::Licence* licence = nullptr;
    hook::Hooks* hooks = nullptr;
    admission::PressureGauge* pressure = nullptr;
    std::uint64_t publish_bytes_max = UINT64_MAX;
    std::size_t workers = 1;  // shard loops
    const auth::AccountSource* accounts = nullptr;
    std::uint32_t shards = 4;
    bool reads_retained_floors = true;  // false: an ephemeral SUBACK never waits for the store
    std::function<void(Sessions::Environment&)> configure = nullptr;
    std::uint64_t (*read_wall_us)() = nullptr;  // of the store
  };

  Rig() : Rig(Options{}) {}
  explicit Rig(const Options& options);
  ~Rig();

  // A connection on reactor `reactor` that has sent nothing yet.
  Peer& Open(mqtt::Version version = mqtt::Version::k5, std::uint32_t reactor = 0);
  // The same, after CONNECT; the CONNACK is checked to be a success and taken.
  Peer& Connect(const mqtt::Connect& connect, std::uint32_t reactor = 0);
  Peer& Connect(std::string_view client_id, mqtt::Version version = mqtt::Version::k5,
                bool clean_start = true, std::uint32_t expiry_s = 0, std::uint32_t reactor = 0);
  // Later connections come through a listener with these options.
  void UseListener(const ListenerOptions& options);
  [[nodiscard]] bool session_present() const { return session_present_; }

  // Turns all loops until nothing moves.
  void Settle();
  // A reactor that is behind: it takes no turn until GoOn().
  void Hold(std::uint32_t reactor) { held_ = reactor; }
  // The same for the store.
  void HoldStore() { held_loops_.set(); }
  // Or only for the loop of one shard.
  void HoldShard(std::uint32_t shard) { held_loops_.set(store_->OfShard(shard).loop().id()); }
  // A held reactor stays so.
  void ReleaseStore() {
    held_loops_.reset();
    Settle();
  }
  // A held store stays so.
  void ReleaseReactor() {
    held_.reset();
    Settle();
  }
  void GoOn() {
    held_.reset();
    held_loops_.reset();
    Settle();
  }
  // Time goes by, second by second, so that timers fire in their order.
  void Pass(std::chrono::milliseconds time);
  // Time goes by and no loop turns, as in a stopped process.
  static void Stall(std::chrono::milliseconds time);
  [[nodiscard]] static std::uint64_t ReadClock() noexcept;

  [[nodiscard]] std::uint64_t Dropped(DropReason reason) const;
  [[nodiscard]] const Counters& counters(std::uint32_t reactor = 0) const {
    return sessions_[reactor]->counters();
  }
  [[nodiscard]] const net::ReactorCounters& net_counters(std::uint32_t reactor = 0) const {
    return reactors_[reactor]->counters();
  }
  [[nodiscard]] replica::ShardLoops& store() { return *store_; }
  [[nodiscard]] Sessions& sessions(std::uint32_t reactor = 0) { return *sessions_[reactor]; }
  [[nodiscard]] admission::DiskGauge& disk() { return disk_; }
  // As a reload does it.
  void UseAccess(const auth::AccessSet& access);
  // Reads the files of Options::auth again.
  void Reload();
  // Applies what Options::accounts has now.
  void EnforceAccounts();
  void UseRates(const PublishRates& rates);

 private:
  config::Mqtt settings_;
  admission::DiskGauge disk_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  auth::AtOnce at_once_;
  auth::Authority authority_;
  std::unique_ptr<replica::ShardLoops> store_;
  std::vector<std::unique_ptr<net::Reactor>> reactors_;
  std::vector<std::unique_ptr<replica::StoreLink>> links_;
  std::vector<std::unique_ptr<Sessions>> sessions_;
  std::vector<std::unique_ptr<Peer>> peers_;
  std::optional<std::uint32_t> held_;
  std::uint16_t listener_ = 0;
  std::bitset<life::ShardRange::kLoopsMax> held_loops_;
  bool session_present_ = false;
};

}  // namespace tern::session
