// One configured bridge on one node: competes for the session, and while it holds it, keeps a
// connection to the remote broker. README.md explains the steps. Used on its reactor only.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/bridge/endpoint.h"
#include "broker/bridge/environment.h"
#include "broker/bridge/handshake.h"
#include "broker/bridge/link.h"
#include "broker/bridge/local_session.h"
#include "broker/bridge/redial.h"
#include "broker/bridge/session_plan.h"
#include "broker/bridge/status.h"
#include "broker/bridge/topic_map.h"
#include "broker/net/dial/dialer.h"

namespace tern::bridge {

class Bridge final : public std::enable_shared_from_this<Bridge>,
                     private session::BridgeObserver,
                     private Endpoint::Delegate,
                     private Link::Delegate,
                     private net::TimerOwner {
 public:
  Bridge(config::Bridge definition, session::Sessions& sessions, const Environment& environment,
         std::shared_ptr<Monitor> monitor);
  ~Bridge() = default;
  Bridge(const Bridge&) = delete;
  Bridge& operator=(const Bridge&) = delete;

  void Start();

 private:
  enum class Step : std::uint8_t {
    kStandby,    // asks for the session now and then
    kParking,    // has it, and claims it again without a window
    kPreparing,  // stores its subscriptions
    kWaiting,    // for the next attempt
    kDialling,
    kMarking,  // stores the resync marker before CONNECT
    kAwaitingConnack,
    kActivating,   // claims the session with the remote broker's window
    kSubscribing,  // messages flow; subscriptions are being made on both sides
    kConnected,
  };

  // session::BridgeObserver
  void OnClaimed(const session::ClaimAnswer& answer) override;
  void OnSubscribed(std::span<const mqtt::Reason> codes) override;
  void OnRetainedPage(std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override {
    if (link_) link_->OnRetainedPage(messages, next);
  }
  void OnClientClosed(std::string_view why) override;
  // Endpoint::Delegate
  void OnPacket(Endpoint& endpoint, const mqtt::Frame& frame) override;
  void OnOversizedPublish(Endpoint& endpoint, const mqtt::Publish& header) override;
  void OnDrained(Endpoint& endpoint) override;
  void OnLost(Endpoint& endpoint, std::string why) override;
  // Link::Delegate
  void OnRemoteSubscribed(std::string refusal) override;
  void OnRefusalEnded() override;
  void ScanRetained(std::string_view filter, std::string_view cursor) override {
    local_.ScanRetained(filter, cursor);
  }
  void OnLinkTimeout(std::string why) override { FailRemote(std::move(why)); }

  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  // The local session (bridge.cc)
  [[nodiscard]] const char* ExplainBlockedUser() const;
  // Of the `out` rules, as the store knows them.
  [[nodiscard]] std::vector<Filter> ListQualifiedFilters() const;
  [[nodiscard]] mqtt::MessageView MakeLocalState(bool is_connected) const;
  void Compete();
  void Claim(Step step);
  void NoteRunner(std::uint64_t definition_hash);
  void Prepare(const session::ClaimAnswer& answer);
  void FinishPreparing();
  void FailLocal(std::string_view why);
  void EnterStandby();
  void SetStep(Step step);

  // The remote connection (bridge_remote.cc)
  void ScheduleDial();
  void Dial(std::size_t address);
  void OnDialled(net::DialResult result);
  void SendConnect();
  [[nodiscard]] std::chrono::seconds GetConnackTimeout() const;
  void OnConnackTimeout();
  void OnConnack(const mqtt::Frame& frame);
  void Activate(const session::ClaimAnswer& answer);
  void FinishSetup();
  void ScheduleProbe();
  void FailRemote(std::string why, Redial::Cause cause = Redial::Cause::kOther);
  void ReportFailure(std::string why);
  void DropRemote();

  const config::Bridge definition_;
  const std::string session_id_;
  const std::string state_topic_;  // qualified
  const std::uint64_t definition_hash_;
  const TopicMap topics_;
  session::Sessions& sessions_;
  net::Reactor& reactor_;
  const Environment& environment_;
  const std::shared_ptr<Monitor> monitor_;
  const std::shared_ptr<const auth::Identity> identity_;
  LocalSession local_;
  Endpoint remote_;
  Redial redial_;
  RelayHistory history_;
  std::optional<Link> link_;

  Step step_ = Step::kStandby;
  Status status_;
  SessionPlan plan_;
  bool marked_ = false;             // the session has the resync marker
  bool changes_tenant_ = false;     // until the other tenant's session is discarded
  bool announced_ = false;          // that this node is the runner
  bool connack_timed_out_ = false;  // since the last connection
  std::string refusal_;             // of a subscription on either side
  std::uint64_t next_dial_ms_ = 0;
  std::uint64_t last_dial_ = 0;  // results of earlier dials are discarded
  net::DialResult dialled_;      // until CONNECT is sent
  RemoteTerms terms_;
  net::Timer step_timer_{*this};
};

}  // namespace tern::bridge
