// One accepted connection to the remote broker, joined to the local session: dispatches packets to
// the two relays, subscribes remotely, keeps the connection alive, and applies backpressure.
// link_setup.cc has the steps up to the replay, and link_sending.cc the outgoing messages.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/bridge/failure.h"
#include "broker/bridge/in_relay.h"
#include "broker/bridge/out_relay.h"
#include "broker/bridge/relay_context.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/deliver/inflight.h"

namespace tern::bridge {

class Link final : private net::TimerOwner {
 public:
  class Delegate {
   public:
    // The remote broker has answered every subscription change, and the retained values may be
    // replayed. `refusal` is empty if it made all subscriptions as requested.
    virtual void OnRemoteSubscribed(std::string refusal) = 0;
    // The remote broker has accepted a stream or queue that it had refused, and refuses nothing
    // else.
    virtual void OnRefusalEnded() = 0;
    // Asks the local store for a page, which goes to OnRetainedPage().
    virtual void ScanRetained(std::string_view filter, std::string_view cursor) = 0;
    // May destroy the link.
    virtual void OnLinkTimeout(std::string why) = 0;

   protected:
    ~Delegate() = default;
  };

  struct Setup {
    std::vector<Filter> subscribe;
    std::vector<std::string> unsubscribe;
    std::span<const std::uint16_t> unreleased;  // see InRelay
    // The remote broker may have begun its session at a CONNECT whose CONNACK nobody handled.
    bool session_may_be_new = false;
  };

  Link(const config::Bridge& definition, RelayContext context, Setup setup, Delegate& delegate);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link();

  void Start();
  // Publishes the state "1" at the remote broker.
  void PublishState();

  [[nodiscard]] Failure OnLocalPacket(const mqtt::Frame& frame);
  [[nodiscard]] Failure OnRemotePacket(const mqtt::Frame& frame);
  [[nodiscard]] Failure OnOversizedPublish(const mqtt::Publish& header);
  void OnDrained(Endpoint& endpoint);
  void OnRetainedPage(std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next);
  // The remote connection has ended. Returns `why`, and the message that may have caused it.
  [[nodiscard]] std::string OnRemoteLost(const std::string& why);
  [[nodiscard]] std::string DescribeIncoming() const { return in_.DescribeOldest(); }

 private:
  // The bridge's own packets use identifiers above those of the queue.
  static constexpr mqtt::PacketId kStatePacketId = session::kConnectionNumbered.first;
  static constexpr mqtt::PacketId kProbePacketId = UINT16_MAX;

  enum class Step : std::uint8_t {
    kAwaitingRepeats,
    kReleasing,
    kDraining,  // two-way only: the queued changes reach the remote broker
    kSubscribing,
    kMerging,  // two-way only: the remote broker's retained values arrive
    kDone,
  };

  // The only message in flight.
  struct SingleMessage {
    PoisonDetector::Fingerprint fingerprint;
    mqtt::PacketId id = 0;  // 0: QoS 0, which a PINGRESP confirms
    std::uint64_t sent_ms = 0;
    bool is_test = false;  // the remote broker has just answered a probe
  };

  // A suspect that waits for its probe, and then for the answer.
  struct HeldMessage {
    std::uint8_t first = 0;
    std::vector<std::uint8_t> body;
    bool probed = false;
    bool awaits_puback = false;
  };

  [[nodiscard]] Failure DispatchLocal(const mqtt::Frame& frame);
  [[nodiscard]] Failure DispatchRemote(const mqtt::Frame& frame);
  [[nodiscard]] Failure OnRemoteAck(const mqtt::Frame& frame);
  void OnStateAck(const mqtt::Ack& ack);
  void OnPingresp();
  void OnSubscriptionAnswer(mqtt::PacketId id, std::span<const std::uint8_t> codes);
  // `resumed`: the remote broker has shown that it has our old session.
  void ResolveInherited(bool resumed);
  void AdvanceSetup();
  void ScanRetained(std::string_view cursor);
  void SendSubscriptions();
  void SendSubscription(mqtt::PacketId id, Filter filter);
  void OnSetupTimer();
  void OnSetupTick();
  void FinishSetup();
  void SendState(mqtt::PacketId id, mqtt::QoS qos);
  void SendPing();
  // Sends PINGREQ if a replayed or two-way value awaits its confirmation and none is under way.
  void ConfirmValues();
  [[nodiscard]] bool awaits_pingresp() const { return unanswered_pings_ != 0; }
  [[nodiscard]] bool awaits_replays() const { return replays_confirmed_ != replays_sent_; }

  void SendMessage(const mqtt::Publish& publish, bool is_test);
  void OnSuspect(const mqtt::Frame& frame, const mqtt::Publish& publish);
  void SendProbe();
  void MaybeTestSuspect();
  void SendHeldMessage(bool is_test);
  void OnProbeTimeout();
  void FinishSingleMessage();
  void BlameSingleMessage(Evidence evidence, const std::string& error);

  void ChargeRate();
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void CheckKeepAlive();
  void SchedulePing();

  const config::Bridge& definition_;
  RelayContext context_;
  net::Reactor& reactor_;
  Delegate& delegate_;
  const bool two_way_;  // some topics are retained in both directions
  OutRelay out_;
  InRelay in_;
  std::vector<Filter> subscribe_;
  std::vector<std::string> unsubscribe_;
  // SUBSCRIBE waits until the FetchFilter has the local retained values of these filters.
  std::vector<std::string> unscanned_;
  const bool session_may_be_new_;
  Step step_ = Step::kAwaitingRepeats;
  std::uint32_t ticks_ = 0;     // of this step
  bool window_filled_ = false;  // since the last tick
  std::map<mqtt::PacketId, Filter> unanswered_filters_;
  std::string refusal_;
  // Streams and queues that the remote broker has refused. They may be created later.
  std::map<mqtt::PacketId, Filter> retried_filters_;
  bool has_lasting_refusal_ = false;
  bool connected_ = false;     // as the state topic has it
  bool acknowledged_ = false;  // any message
  // The remote broker has refused a message for now, or owes the answer to the first one or to one
  // that was sent singly.
  bool stuck_ = false;
  std::optional<SingleMessage> single_;
  std::optional<HeldMessage> held_;
  // Replayed values of QoS 0: sent, sent before the last PINGREQ, and known to have arrived.
  std::uint32_t replays_sent_ = 0;
  std::uint32_t replays_pinged_ = 0;
  std::uint32_t replays_confirmed_ = 0;
  std::uint32_t replays_with_ack_ = 0;  // sent, until a later message shows that all have arrived
  std::uint32_t unanswered_pings_ = 0;
  std::uint32_t silent_intervals_ = 0;  // of the keep alive, in a row
  std::uint64_t ping_ms_ = 0;           // when the last PINGREQ was sent; 0: never
  std::uint64_t rate_debt_ns_ = 0;      // the time at which the messages sent so far are paid for
  net::Timer setup_timer_{*this};
  net::Timer ping_timer_{*this};
  net::Timer rate_timer_{*this};
  net::Timer probe_timer_{*this};
  net::Timer blockage_timer_{*this};
};

}  // namespace tern::bridge
