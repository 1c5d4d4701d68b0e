// A bridge's hold on its local session, and the events that drive it.
#include "broker/bridge/bridge.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/bridge/definition_hash.h"
#include "broker/config/bridge_rules.h"
#include "broker/mqtt/decoder.h"
#include "broker/session/reserved_ids.h"
#include "broker/tenancy/names.h"
#include "storage/base/log.h"

namespace tern::bridge {

namespace {

// Adds to the time of a takeover. A refused claim costs two small messages and no log entry.
constexpr std::uint64_t kCompeteMs = 250;

std::shared_ptr<const auth::Identity> MakeIdentity(const config::Bridge& definition,
                                                   const std::string& session_id,
                                                   const TopicMap& topics) {
  auto identity = std::make_shared<auth::Identity>();
  identity->client_id = tenancy::QualifyName(definition.tenant, session_id);
  identity->provider = auth::kBridgeProvider;
  identity->user_name = definition.local_user;
  identity->verified = !definition.local_user.empty();
  if (identity->verified) return identity;
  auto rules = std::make_shared<auth::RuleList>();
  rules->Add({auth::Access::kReadWrite, "#"});
  for (const Filter& filter : topics.LocalFilters()) {
    const std::string_view text = config::StripShareName(filter.text);
    if (text.starts_with('$')) rules->Add({auth::Access::kRead, std::string(text)});
  }
  for (const config::BridgeTopic& rule : definition.topics) {
    const std::string filter = config::MakeIncomingMapping(rule).target_filter;
    if (rule.receives() && filter.starts_with('$')) rules->Add({auth::Access::kWrite, filter});
    const auto streamed = config::MakeStreamMapping(rule);
    if (streamed && streamed->target_filter.starts_with('$')) {
      rules->Add({auth::Access::kWrite, streamed->target_filter});
    }
  }
  identity->rules = std::move(rules);
  return identity;
}

}  // namespace

Bridge::Bridge(config::Bridge definition, session::Sessions& sessions,
               const Environment& environment, std::shared_ptr<Monitor> monitor)
    : definition_(std::move(definition)),
      session_id_(std::string(session::kBridgeSessionPrefix) + definition_.name),
      state_topic_(tenancy::QualifyTopic(definition_.tenant, definition_.state.topic)),
      definition_hash_(HashDefinition(definition_)),
      topics_(definition_.topics),
      sessions_(sessions),
      reactor_(sessions.reactor()),
      environment_(environment),
      monitor_(std::move(monitor)),
      identity_(MakeIdentity(definition_, session_id_, topics_)),
      local_(sessions, environment, *this, *this),
      remote_(reactor_, *this, sessions.settings().max_packet_size),
      redial_(definition_, environment.seed ^ definition_hash_) {
  status_.failures = monitor_->status().failures;
}

void Bridge::Start() {
  sessions_.access().RefreshAccounts();
  Compete();
}

const char* Bridge::ExplainBlockedUser() const {
  const auth::Gate& gate = sessions_.gate();
  return auth::ExplainBlockedBridge(*gate.access(), gate.accounts(), *identity_);
}

std::vector<Filter> Bridge::ListQualifiedFilters() const {
  std::vector<Filter> filters = topics_.LocalFilters();
  for (Filter& filter : filters) {
    filter.text = tenancy::QualifySubscription(definition_.tenant, filter.text);
  }
  return filters;
}

mqtt::MessageView Bridge::MakeLocalState(bool is_connected) const {
  mqtt::MessageView message = MakeStateMessage(definition_, is_connected);
  message.topic = state_topic_;
  return message;
}

void Bridge::Compete() {
  const std::string_view of_node = environment_.why_blocked();
  const char* const of_user = of_node.empty() ? ExplainBlockedUser() : nullptr;
  if (of_node.empty() && of_user == nullptr) {
    if (status_.phase == Phase::kBlocked) status_.last_error.clear();
    return Claim(Step::kStandby);
  }
  local_.Close();
  reactor_.ArmAfter(step_timer_, kCompeteMs);
  // Without a lease the node may not have the user yet.
  if (of_user != nullptr && reactor_.frozen()) return;
  const std::string_view blocked = of_user != nullptr ? of_user : of_node;
  if (status_.phase == Phase::kBlocked && status_.last_error == blocked) return;
  if (of_user != nullptr) {
    log::Warn(
        "bridge is blocked and keeps its queue",
        {{"bridge", definition_.name}, {"local_user", definition_.local_user}, {"why", blocked}});
  } else {
    log::Info("bridge does not run on this node", {{"bridge", definition_.name}, {"why", blocked}});
  }
  status_.phase = Phase::kBlocked;
  status_.last_error = blocked;
  monitor_->SetStatus(status_);
}

void Bridge::Claim(Step step) {
  SetStep(step);
  session::BridgeLogin login{identity_, {definition_.queue, definition_hash_}};
  // Only the owner discards the queue, and only when it has no remote connection.
  login.claim.queue.keep_offline =
      step != Step::kParking || (definition_.queue.keep_offline && !changes_tenant_);
  login.receive_maximum = definition_.remote.max_inflight;
  if (step == Step::kActivating) {
    login.send_window = terms_.window;
    login.will = session::MessageRef(MakeLocalState(false));
  }
  if (!local_.Claim(login)) FailLocal("the node is out of file descriptors or connections");
}

void Bridge::OnClaimed(const session::ClaimAnswer& answer) {
  local_.OnClaimed(answer);
  if (answer.runner_definition) {
    NoteRunner(*answer.runner_definition);
    return EnterStandby();
  }
  if (step_ == Step::kActivating) return Activate(answer);
  if (step_ != Step::kStandby) return Prepare(answer);
  NoteRunner(definition_hash_);
  announced_ = false;
  changes_tenant_ = HasOtherTenant(session_id_, definition_.tenant, answer.filters);
  if (changes_tenant_) {
    log::Warn("bridge discards its queue, because its tenant changed",
              {{"bridge", definition_.name}});
  }
  if (changes_tenant_ || !definition_.queue.keep_offline) {
    plan_ = PlanSession(session_id_, {}, topics_.RemoteFilters(), answer.filters);
    return Claim(Step::kParking);
  }
  Prepare(answer);
}

void Bridge::NoteRunner(std::uint64_t definition_hash) {
  if (definition_hash == 0) return;
  monitor_->running_definition = definition_hash;
  const bool differs = definition_hash != definition_hash_;
  if (differs && monitor_->definition_differs.Value() == 0) {
    log::Warn(
        "the node that runs this bridge has another definition of it; give all nodes the same "
        "bridges and reload them",
        {{"bridge", definition_.name}});
  }
  monitor_->definition_differs.Set(differs ? 1 : 0);
}

void Bridge::Prepare(const session::ClaimAnswer& answer) {
  std::vector<Filter> local;
  if (definition_.queue.keep_offline) local = ListQualifiedFilters();
  if (!definition_.tenant.empty()) {
    local.insert(local.begin(), {MakeTenantMarker(session_id_, definition_.tenant)});
  }
  if (std::exchange(changes_tenant_, false) || !definition_.queue.keep_offline) {
    plan_ = PlanCleanSession(session_id_, topics_.RemoteFilters(), plan_.obsolete_remote);
    plan_.subscribe.insert(plan_.subscribe.end(), local.begin(), local.end());
  } else {
    plan_ = PlanSession(session_id_, local, topics_.RemoteFilters(), answer.filters);
  }
  marked_ = plan_.resync;
  local_.Unsubscribe(plan_.unsubscribe);
  if (plan_.subscribe.empty()) return FinishPreparing();
  SetStep(Step::kPreparing);
  local_.Subscribe(plan_.subscribe);
}

// The state "0" comes after the subscriptions, so whoever sees it knows that messages are queued.
void Bridge::FinishPreparing() {
  if (!std::exchange(announced_, true)) {
    log::Info("bridge runs on this node", {{"bridge", definition_.name}});
    local_.PublishRetained(MakeLocalState(false));
  }
  ScheduleDial();
}

void Bridge::OnSubscribed(std::span<const mqtt::Reason> codes) {
  if (std::ranges::any_of(codes, mqtt::IsError)) {
    next_dial_ms_ =
        reactor_.now_ms() + static_cast<std::uint64_t>(definition_.reconnect.max.count());
    return FailLocal("it has more subscriptions than mqtt.max_subscriptions allows");
  }
  if (step_ == Step::kPreparing) return FinishPreparing();
  if (step_ == Step::kMarking) return SendConnect();
  FinishSetup();
}

void Bridge::OnClientClosed(std::string_view why) {
  if (ExplainBlockedUser() == nullptr) return FailLocal(why);
  local_.Close();
  EnterStandby();
  Compete();
}

// The session may belong to another node by now, so not another byte goes to the remote broker.
void Bridge::FailLocal(std::string_view why) {
  if (step_ >= Step::kActivating) {
    next_dial_ms_ = reactor_.now_ms() + redial_.RecordLost(reactor_.now_ms());
  }
  if (step_ != Step::kStandby && !reactor_.stopping()) {
    ReportFailure("the local session ended: " + std::string(why) +
                  (link_ ? link_->DescribeIncoming() : ""));
  }
  local_.Close();
  EnterStandby();
}

void Bridge::EnterStandby() {
  remote_.Abort();
  DropRemote();
  SetStep(Step::kStandby);
  reactor_.ArmAfter(step_timer_, kCompeteMs);
}

void Bridge::SetStep(Step step) {
  step_ = step;
  step_timer_.Cancel();
  Phase phase = Phase::kConnecting;
  if (step == Step::kStandby) phase = Phase::kStandby;
  if (step > Step::kStandby && step < Step::kDialling) phase = Phase::kDisconnected;
  if (step == Step::kConnected) phase = Phase::kConnected;
  if (status_.since_unix_ms == 0 ||
      (phase == Phase::kConnected) != (status_.phase == Phase::kConnected)) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    status_.since_unix_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  }
  status_.phase = phase;
  status_.protocol = phase == Phase::kConnected ? mqtt::Name(terms_.version) : "";
  monitor_->SetStatus(status_);
}

void Bridge::OnPacket(Endpoint& endpoint, const mqtt::Frame& frame) {
  const bool remote = &endpoint == &remote_;
  if (!remote && frame.type() == mqtt::PacketType::kDisconnect) {
    const auto bye = mqtt::DecodeDisconnect(frame, mqtt::Version::k5, mqtt::Sender::kServer);
    return FailLocal(bye ? bye->properties.reason_string.value_or("") : bye.error().rule);
  }
  if (link_) {
    Failure failure = remote ? link_->OnRemotePacket(frame) : link_->OnLocalPacket(frame);
    if (failure) FailRemote(std::move(*failure));
  } else if (remote) {
    OnConnack(frame);
  }
}

void Bridge::OnOversizedPublish(Endpoint& /*endpoint*/, const mqtt::Publish& header) {
  Failure failure =
      link_ ? link_->OnOversizedPublish(header) : "the remote broker sent PUBLISH before CONNACK";
  if (failure) FailRemote(std::move(*failure));
}

void Bridge::OnDrained(Endpoint& endpoint) {
  if (link_) link_->OnDrained(endpoint);
}

void Bridge::OnLost(Endpoint& endpoint, std::string why) {
  if (&endpoint != &remote_ || reactor_.stopping()) return FailLocal("its connection closed");
  if (step_ == Step::kAwaitingConnack) {
    return FailRemote("no CONNACK: " + why, Redial::Cause::kClosedSilently);
  }
  FailRemote(link_ ? link_->OnRemoteLost(why) : why);
}

void Bridge::OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) {
  if (reactor_.stopping()) return;
  // A node that has just got its lease back must not dial with outdated users. May change step_.
  sessions_.access().RefreshAccounts();
  switch (step_) {
    case Step::kStandby:
      return Compete();
    case Step::kWaiting:
      SetStep(Step::kDialling);
      return Dial(redial_.address());
    case Step::kAwaitingConnack:
      return OnConnackTimeout();
    case Step::kConnected:
      return Dial(0);
    default:
      return;
  }
}

}  // namespace tern::bridge
