// A bridge's connection to the remote broker, from the dial to its end.

#include <algorithm>
#include <utility>

#include "broker/bridge/bridge.h"
#include "storage/base/log.h"

namespace tern::bridge {

namespace {

constexpr std::chrono::seconds kConnackTimeout(10);

std::string_view AdviseOn(mqtt::Reason refusal) {
  switch (refusal) {
    case mqtt::Reason::kBadUserNameOrPassword:
    case mqtt::Reason::kNotAuthorized:
      return "; check user_name and password_file, or set state.remote to false if the remote "
             "broker forbids a will on the state topic";
    case mqtt::Reason::kUnsupportedProtocolVersion:
      return "; it accepts none of MQTT 5.0, 3.1.1 and 3.1";
    case mqtt::Reason::kClientIdentifierNotValid:
      return "; check client_id";
    case mqtt::Reason::kTopicNameInvalid:
      return "; change state.topic, or set state.remote to false";
    default:
      return "";
  }
}

Redial::Cause ClassifyRefusal(mqtt::Reason refusal) {
  switch (refusal) {
    case mqtt::Reason::kUnsupportedProtocolVersion:
      return Redial::Cause::kVersionRefused;
    case mqtt::Reason::kRetainNotSupported:
      return Redial::Cause::kRetainRefused;
    case mqtt::Reason::kQosNotSupported:
      return Redial::Cause::kQosRefused;
    default:
      return Redial::Cause::kOther;
  }
}

// Logs what the bridge has given up to be accepted.
void WarnOfFallback(const config::Bridge& definition, const Redial& redial) {
  const Dialect dialect = redial.dialect();
  const auto warn = [&](std::string_view effect) {
    log::Warn("bridge adapted to the remote broker", {{"bridge", definition.name},
                                                      {"protocol", mqtt::Name(dialect.version)},
                                                      {"effect", effect}});
  };
  if (definition.version == config::BridgeVersion::k5 && dialect.version != mqtt::Version::k5) {
    warn("it refuses MQTT 5.0, so properties are not forwarded");
  }
  if (redial.echoes()) {
    warn(
        "it supports neither MQTT 5.0 nor the bridge bit, so it sends back what the in and out "
        "rules both match; give them filters that do not overlap");
  }
  if (!dialect.retain) warn("it refuses retained messages, so the RETAIN flag is cleared");
  if (dialect.max_qos == mqtt::QoS::k0) warn("it refuses QoS 1, so all messages have QoS 0");
}

}  // namespace

void Bridge::ScheduleDial() {
  SetStep(Step::kWaiting);
  reactor_.timers().Arm(step_timer_, std::max(next_dial_ms_, reactor_.now_ms()));
}

void Bridge::Dial(std::size_t address) {
  auto done = [&reactor = reactor_, weak = weak_from_this(),
               dial = ++last_dial_](net::DialResult result) {
    reactor.PostCall([weak, dial, result = std::move(result)]() mutable {
      const std::shared_ptr<Bridge> bridge = weak.lock();
      if (bridge != nullptr && bridge->last_dial_ == dial) bridge->OnDialled(std::move(result));
    });
  };
  environment_.dialer.Dial(definition_, address, std::move(done));
}

void Bridge::OnDialled(net::DialResult result) {
  if (step_ == Step::kConnected) {
    if (result.pipe == nullptr) return ScheduleProbe();
    log::Info("bridge returns to its first address", {{"bridge", definition_.name}});
    redial_.ReturnToFirst();
    DropRemote();
    return Claim(Step::kParking);
  }
  const std::string& url = definition_.addresses[redial_.address()].url;
  status_.address = url.substr(0, url.find('?'));  // a query may hold a token
  if (result.pipe == nullptr) return FailRemote(std::move(result.error));
  dialled_ = std::move(result);
  if (std::exchange(marked_, true)) return SendConnect();
  // If this node fails before it has handled the CONNACK, the next cannot know what it said.
  SetStep(Step::kMarking);
  const Filter marker{MakeResyncMarker(session_id_)};
  local_.Subscribe({&marker, 1});
}

void Bridge::SendConnect() {
  net::DialResult dialled = std::exchange(dialled_, {});
  if (!remote_.Attach(std::move(dialled.pipe), dialled.peer)) {
    return FailRemote("the node takes no more connections");
  }
  const Dialect dialect = redial_.dialect();
  remote_.Send(MakeConnect(definition_, dialect, dialled.password), dialect.version);
  SetStep(Step::kAwaitingConnack);
  reactor_.ArmDeadline(
      step_timer_,
      reactor_.now_ms() + static_cast<std::uint64_t>(GetConnackTimeout().count()) * 1000);
}

// Short at first, so that the next address is tried soon. A slow broker then gets the keep alive.
std::chrono::seconds Bridge::GetConnackTimeout() const {
  return connack_timed_out_ ? std::max(kConnackTimeout, definition_.keepalive) : kConnackTimeout;
}

void Bridge::OnConnackTimeout() {
  const std::string seconds = std::to_string(GetConnackTimeout().count());
  connack_timed_out_ = true;
  FailRemote("the remote broker did not answer CONNECT within " + seconds + " s");
}

void Bridge::OnConnack(const mqtt::Frame& frame) {
  if (frame.type() != mqtt::PacketType::kConnack) {
    return FailRemote(DescribeMalformed({{}, "the first packet is no CONNACK"}));
  }
  const auto connack = DecodeRemoteConnack(frame, redial_.dialect().version);
  if (!connack) return FailRemote(DescribeMalformed(connack.error()));
  if (mqtt::IsError(connack->reason)) {
    SetStep(Step::kDialling);  // no session has begun
    return FailRemote("the remote broker refused the connection: " +
                          DescribeReason(connack->reason, connack->properties.reason_string) +
                          DescribeRedirect(connack->properties.server_reference) +
                          std::string(AdviseOn(connack->reason)),
                      ClassifyRefusal(connack->reason));
  }
  if (redial_.needs_confirmation()) return FailRemote({}, Redial::Cause::kUnconfirmed);
  if (redial_.dialect().version == mqtt::Version::k31) plan_.resync = true;
  WarnOfFallback(definition_, redial_);
  connack_timed_out_ = false;
  terms_ = NegotiateTerms(definition_, redial_.dialect(), *connack);
  if (terms_.version == mqtt::Version::k5 &&
      connack->properties.subscription_identifiers_available) {
    // It differs from that of the previous connection, which another node may have made.
    constexpr std::uint64_t kIdsMax = 2'097'151;  // three bytes
    terms_.subscription_id = static_cast<std::uint32_t>(1 + reactor_.now_ms() % kIdsMax);
  }
  redial_.RecordConnected(reactor_.now_ms());
  monitor_->connects.Add();
  remote_.connection().PauseReading(net::PauseCause::kAnswer);
  Claim(Step::kActivating);
}

void Bridge::Activate(const session::ClaimAnswer& answer) {
  SetStep(Step::kSubscribing);
  const bool v5 = terms_.version == mqtt::Version::k5;
  Link::Setup setup{topics_.RemoteFilters(), plan_.obsolete_remote, answer.unreleased,
                    plan_.resync};

  const std::string mark =
      definition_.loop_guard && v5 ? environment_.cluster_id + "/" + definition_.name : "";
  Link::Delegate& delegate = *this;
  link_.emplace(definition_,
                RelayContext{sessions_, topics_, local_.endpoint(), remote_, *monitor_, terms_,
                             LoopGuard(mark), history_, definition_.tenant},
                std::move(setup), delegate);
  remote_.connection().ResumeReading(net::PauseCause::kAnswer);
  link_->Start();
}

void Bridge::OnRemoteSubscribed(std::string refusal) {
  refusal_ = std::move(refusal);
  // A remote broker that retains nothing would only get old messages again.
  const bool replays = terms_.retain || plan_.resync || !terms_.session_present;
  const std::vector<Filter> filters = ListQualifiedFilters();
  if (!replays || filters.empty()) return FinishSetup();
  local_.Replay(filters);
}

void Bridge::OnRefusalEnded() {
  if (status_.last_error == std::exchange(refusal_, {})) status_.last_error.clear();
  monitor_->SetStatus(status_);
  log::Info("bridge subscribed", {{"bridge", definition_.name}});
}

void Bridge::FinishSetup() {
  std::vector<std::string> markers;
  for (const std::string& filter : std::exchange(plan_.obsolete_remote, {})) {
    markers.push_back(MakeRemoteMarker(session_id_, filter));
  }
  markers.push_back(MakeResyncMarker(session_id_));
  local_.Unsubscribe(std::move(markers));
  local_.PublishRetained(MakeLocalState(true));
  link_->PublishState();
  status_.last_error = refusal_;
  SetStep(Step::kConnected);
  log::Info("bridge connected", {{"bridge", definition_.name},
                                 {"address", status_.address},
                                 {"protocol", status_.protocol},
                                 {"session_present", terms_.session_present}});
  if (!refusal_.empty()) {
    log::Warn("bridge subscription failed", {{"bridge", definition_.name}, {"error", refusal_}});
  }
  ScheduleProbe();
}

void Bridge::ScheduleProbe() {
  if (const auto interval_ms = redial_.GetProbeIntervalMs()) {
    reactor_.ArmAfter(step_timer_, *interval_ms);
  }
}

void Bridge::FailRemote(std::string why, Redial::Cause cause) {
  const std::uint64_t now_ms = reactor_.now_ms();
  if (step_ == Step::kActivating) {
    // The claim with the window is under way, and cannot be replaced before its answer.
    ReportFailure(std::move(why));
    next_dial_ms_ = now_ms + redial_.RecordLost(now_ms);
    local_.Close();
    return EnterStandby();
  }
  DropRemote();
  if (step_ > Step::kActivating) {
    ReportFailure(std::move(why));
    next_dial_ms_ = now_ms + redial_.RecordLost(now_ms);
    return Claim(Step::kParking);
  }
  if (step_ == Step::kAwaitingConnack) plan_.resync = true;
  if (cause == Redial::Cause::kOther && redial_.dialect().version == mqtt::Version::k31) {
    why += " (with MQTT 3.1, because the remote broker did not accept a newer version)";
  }
  if (!redial_.WillFallBack(cause)) ReportFailure(std::move(why));
  next_dial_ms_ = now_ms + redial_.RecordFailed(cause);
  ScheduleDial();
}

void Bridge::ReportFailure(std::string why) {
  ++status_.failures;
  status_.last_error = std::move(why);
  log::Warn(
      "bridge connection failed",
      {{"bridge", definition_.name}, {"address", status_.address}, {"error", status_.last_error}});
}

// Without DISCONNECT, so the remote broker publishes the state "0".
void Bridge::DropRemote() {
  ++last_dial_;
  dialled_ = {};
  link_.reset();
  remote_.Close();
}

}  // namespace tern::bridge
