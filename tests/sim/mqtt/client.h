// One MQTT client as the specification wants it: what it keeps over connections and sends again.
//
// Client knows both sides of QoS 1 and 2 and tells the story everything at the moment it happens;
// when to connect, publish or leave its subclasses decide in Act() (cast.h). Durable clients keep
// their packet identifiers and take their flows up again [MQTT-4.4.0-1]. A client without a session
// sends QoS 1 messages that were not acknowledged once more as new ones, in their order, and gives
// up those of QoS 2, which it could only send twice.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "broker/mqtt/packets.h"
#include "tests/sim/mqtt/story.h"
#include "tests/sim/mqtt/wire.h"
#include "tests/sim/rng.h"

namespace tern::sim::mqtt {

// A message's payload, and the reverse.
[[nodiscard]] std::string PayloadOf(const Message& message);
[[nodiscard]] std::optional<Message> MessageOf(std::string_view topic,
                                               std::span<const std::uint8_t> payload);

// What clients see of the world they live in.
class Stage {
 public:
  virtual ~Stage() = default;
  // A socket to the broker for this client; -1 while there is none.
  virtual int Open(const std::string& client) = 0;
  [[nodiscard]] virtual Micros now() const = 0;
  // The end is near: nobody begins anything, everybody finishes.
  [[nodiscard]] virtual bool draining() const = 0;
  // How long a client waits for an answer before it tries another connection.
  [[nodiscard]] virtual Micros patience() const { return UINT64_MAX; }
  // How long a broker may stand still and go on: who waits for less has not waited in vain.
  [[nodiscard]] virtual Micros stall_max() const { return 0; }

  Story story;
  std::uint32_t connections = 0;
  Micros last_news = 0;  // when a client was last given or acknowledged something
  // What a reader of a retained topic may expect, as its writers know it.
  struct Shown {
    bool set = false;
    std::uint64_t busy = 0;
  };
  std::map<std::string, Shown> retained;
};

class Client {
 public:
  Client(Stage& stage, Rng rng, std::string name, bool durable);
  virtual ~Client() = default;
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Before its first turn. It then uses topic aliases too, in both directions.
  void JoinTenant(std::string_view tenant);
  // Reads, answers, and does the next thing.
  void Turn();
  // Nothing of its own is unfinished.
  [[nodiscard]] virtual bool Idle() const;
  // Whoever was at the other end of these connections is gone: what had arrived is read, then they
  // have ended.
  void Cut(const std::function<bool(const Wire&)>& is_lost);
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_connected() const { return state_ == State::kUp; }
  [[nodiscard]] std::size_t CountEphemeralFilters() const {
    return durable_ ? 0 : subscribed_.size();
  }
  [[nodiscard]] std::string Waiting() const;

 protected:
  enum class State : std::uint8_t { kAway, kConnecting, kUp, kLeaving };
  struct WillToGive {
    Message message;
    std::uint32_t delay_s = 0;
    bool retain = false;
  };
  struct Outgoing {
    std::uint16_t packet_id = 0;
    Message message;
    bool retain = false;
    bool empty = false;
    bool received = false;  // its PUBREC has come
  };

  virtual void Act() = 0;
  virtual void Take(Wire& wire, const tern::mqtt::Frame& frame);
  virtual void OnUp() {}
  virtual void OnGot() {}
  virtual void OnFinished(const Outgoing& out) { (void)out; }
  virtual void OnAbandoned(const Outgoing& out) { (void)out; }
  // Whether this PUBLISH gets more user properties than the broker takes.
  [[nodiscard]] virtual bool ProvokesRefusal(bool dup) {
    (void)dup;
    return false;
  }
  virtual void OnOldAck(Wire& wire, const tern::mqtt::Ack& ack);

  bool Connect(std::optional<WillToGive> will = {});
  Message Publish(const std::string& topic, int qos, bool retain = false, bool empty = false);
  void Subscribe(const std::string& filter, int qos);
  void Unsubscribe(const std::string& filter);
  void Leave();  // DISCONNECT
  void Drop();   // without a word
  // A second connection beside the one that it has, which becomes old.
  bool Replace();
  Event& SendPublish(Wire& wire, const Outgoing& out, bool dup);
  [[nodiscard]] bool Settled() const;
  [[nodiscard]] std::string GetId() const { return std::string(GetClientId(name_)); }
  [[nodiscard]] Stage::Shown& GetRetained(const std::string& topic) {
    return stage_.retained[MakeClientName(GetTenant(name_), topic)];
  }
  Event& Tell(Kind kind, const Wire& wire, std::optional<Message> message = {});

  Stage& stage_;
  Rng rng_;
  std::string name_;
  bool durable_;
  bool clean_;
  tern::mqtt::Version version_ = tern::mqtt::Version::k5;
  std::uint32_t expiry_s_ = 3600;
  State state_ = State::kAway;
  std::size_t window_ = 8;
  std::uint16_t receive_maximum_ = UINT16_MAX;
  Micros connect_sent_at_ = 0;
  Micros ack_delay_ = 0;
  std::uint16_t packet_ids_ = 40;       // few, so that they are used again soon
  std::map<std::string, int> filters_;  // wanted
  std::set<std::string> subscribed_;
  std::list<Outgoing> flow_;
  std::list<std::unique_ptr<Wire>> old_;
  std::unique_ptr<Wire> wire_;

 private:
  struct Answer {
    Micros due = 0;
    tern::mqtt::PacketType type = tern::mqtt::PacketType::kPuback;
    std::uint16_t packet_id = 0;
  };
  struct Asked {
    std::uint16_t packet_id = 0;
    bool subscribe = false;
    std::string filter;
  };

  void Read(Wire& wire);
  void TakeConnack(const tern::mqtt::Frame& frame);
  void TakeDisconnect(Wire& wire, const tern::mqtt::Frame& frame);
  void TakeUp(bool present);
  void TakePublish(Wire& wire, const tern::mqtt::Frame& frame);
  void TakeAck(Wire& wire, const tern::mqtt::Frame& frame);
  void TakeSubscribed(const tern::mqtt::Frame& frame);
  void AnswerDue();
  void LosePatience();
  void SendAck(Wire& wire, tern::mqtt::PacketType type, std::uint16_t packet_id);
  void SendConnect(const std::optional<WillToGive>& will);
  void Ask(bool subscribe, const std::string& filter);
  void Fault(const Wire& wire, const std::string& what);
  void Ended(Wire& wire, bool by_broker);
  [[nodiscard]] std::uint16_t NextPacketId();

  Micros retry_at_ = 0;
  Micros waits_since_ = 0;
  std::list<Asked> asked_;
  std::deque<Answer> answers_;
  std::set<std::uint16_t> inbound_;  // QoS 2 between PUBLISH and PUBREL
  std::map<std::pair<std::string, int>, std::uint32_t> numbers_;
  std::uint16_t packet_id_ = 0;
  std::uint16_t topic_aliases_ = 0;
};

}  // namespace tern::sim::mqtt
