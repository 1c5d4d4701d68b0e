// Two properties of access control, on a broker with random rules from every source.
//
// After each step the test records what succeeds: publishes, subscriptions, deliveries, retained
// messages and delayed wills, for clients that stay connected and for new ones, and what a bridge's
// local_user may do.
//
// 1. Nothing succeeds that failed before the step. A step removes a granting rule, a role without
//    `deny` rules or a password file's entry; disables or deletes a user; empties, damages or
//    deletes a file and reloads; or makes a hook fail. Tokens expire meanwhile.
// 2. Nothing succeeds that a `deny` rule of any source matches.
//
// Grants by intent are no steps: removing a `deny` rule or a ban, `--unrestricted`, and changing
// the configuration. All passwords are the same, so the test does not notice that a password file's
// entry applies again when an unrestricted run-time user is deleted.

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <unistd.h>

#include <atomic>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <set>
#include <tuple>

#include "broker/accounts/deletion.h"
#include "broker/auth/account_source.h"
#include "broker/auth/base64.h"
#include "broker/auth/password_text.h"
#include "tests/accounts/random_policy.h"
#include "tests/accounts/test_accounts.h"
#include "tests/session/hook_rig.h"
#include "tests/support/interpose.h"
#include "tests/support/seed.h"

namespace tern::accounts {
namespace {

using auth::Action;
using session::Peer;
using session::Received;

constexpr int kBrokers = 30;
constexpr int kSteps = 7;
constexpr int kStepSeconds = 10;
constexpr std::string_view kSecret = "a secret of at least thirty-two bytes";
constexpr std::string_view kObserver = "observer";
constexpr std::string_view kBridgeUser = "u0";

// Actor, what it did, topic.
using Success = std::tuple<std::size_t, std::string, std::string>;

std::string EncodeUrl(std::span<const std::uint8_t> bytes) {
  std::string text = auth::EncodeBase64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

// The virtual time that has passed. Connections see it added to the wall clock; logins do not.
std::atomic<int> elapsed_virtual_s = 0;

std::string MakeToken(const Actor& actor) {
  const bool is_valid = actor.token_lifetime_s > elapsed_virtual_s;
  const std::time_t expiry = std::time(nullptr) + (is_valid ? actor.token_lifetime_s : -3600);
  std::string claims = R"({"sub":")" + actor.user + R"(","exp":)" + std::to_string(expiry);
  if (actor.rules) {
    std::string list;
    for (const auth::AccessRule& rule : *actor.rules) {
      list.append(list.empty() ? "\"" : ",\"").append(FormatRule(rule)).append("\"");
    }
    claims += R"(,"acl":[)" + list + "]";
  }
  const std::string text =
      EncodeUrl(mqtt::AsBytes(R"({"alg":"HS256"})")) + "." + EncodeUrl(mqtt::AsBytes(claims + "}"));
  std::array<std::uint8_t, 32> mac{};
  HMAC(EVP_sha256(), kSecret.data(), static_cast<int>(kSecret.size()), mqtt::AsBytes(text).data(),
       text.size(), mac.data(), nullptr);
  return text + "." + EncodeUrl(mac);
}

class RandomBroker {
 public:
  explicit RandomBroker(std::uint64_t seed) : dice_(seed), policy_(dice_), initial_(policy_) {
    std::filesystem::create_directories(folder_);
    session::Rig::Options options;
    options.auth.password_file = folder_ / "passwd";
    options.auth.jwt.key_file = folder_ / "key";
    if (policy_.has_acl) options.auth.acl_file = folder_ / "acl";
    WriteFiles();
    options.access = *auth::LoadAccess(options.auth, {}).set;
    CreateAccounts();
    options.accounts = &source_;
    config::Hook hook;
    hook.name = "hook";
    hook.authenticate = true;
    if (dice_.OneIn(2)) hook.authorize = {{"a/#"}, true};
    std::vector<hook::Definition> definitions;
    definitions.push_back({hook, std::make_unique<session::FakeBackend>(service_)});
    hooks_.emplace(std::move(definitions), settings_, &session::Rig::ReadClock);
    options.hooks = &*hooks_;
    rig_.emplace(options);
    ConnectClients();
  }
  ~RandomBroker() {
    elapsed_virtual_s = 0;
    std::filesystem::remove_all(folder_);
  }
  RandomBroker(const RandomBroker&) = delete;
  RandomBroker& operator=(const RandomBroker&) = delete;

  [[nodiscard]] const Policy& initial_policy() const { return initial_; }

  // Returns what it did.
  std::string TakeSomethingAway() {
    if (std::exchange(enforcement_pending_, false)) rig_->EnforceAccounts();
    const std::string name = dice_.Pick(kUserNames);
    switch (dice_.Below(12)) {
      case 0:
      case 1:
        return RemoveUserGrant(name);
      case 2:
        return RemoveRole(name, dice_.OneIn(2) ? "r0" : "r1");
      case 3:
        Commit(UserEdit{.mode = Mode::kUpdate, .name = name, .disabled = true});
        return "disable " + name;
      case 4:
      case 5:
      case 6:
        Commit(UserEdit{Mode::kDelete, name});
        return "delete " + name;
      case 7:
      case 8:
        return RemoveFromFile(name);
      case 9:
      case 10:
        return DamageFile();
      default:
        (dice_.OneIn(2) ? login_failure_ : access_failure_) =
            static_cast<hook::Failure::Kind>(dice_.Below(4));
        return "the hook fails";
    }
  }

  std::set<Success> Observe() {
    successes_.clear();
    elapsed_virtual_s += kStepSeconds;
    rig_->Pass(std::chrono::seconds(kStepSeconds));
    RecordObserved("will");
    std::vector<Peer*> fresh;
    fresh.reserve(policy_.actors.size());
    for (std::size_t actor = 0; actor < policy_.actors.size(); ++actor) {
      fresh.push_back(&Connect(actor));
    }
    TryEverything(connected_, "");
    TryEverything(fresh, " after login");
    for (Peer* peer : fresh) peer->Close();
    Subscribe(*observer_, {"#"});
    RecordObserved("retained");
    TryBridge();
    return successes_;
  }

 private:
  void WriteFiles() const {
    std::ofstream(folder_ / "acl") << policy_.FormatAcl();
    std::ofstream(folder_ / "key") << kSecret;
    std::ofstream passwords(folder_ / "passwd");
    for (const std::string& user : policy_.listed_users) passwords << user << ':' << hash_ << '\n';
  }

  void CreateAccounts() {
    std::vector<Edit> edits;
    edits.reserve(policy_.roles.size());
    for (const auto& [name, rules] : policy_.roles) {
      edits.emplace_back(RoleEdit{.name = name, .rules = {.add = rules}});
    }
    for (auto& [name, user] : policy_.users) {
      if (policy_.passwords_only || dice_.OneIn(2)) user.password_hash = hash_;
      edits.emplace_back(user);
    }
    EXPECT_EQ(accounts_.Apply(edits), Result::Code::kOk);
    source_.Publish(accounts_.state);
  }

  // Each actor leaves a retained message, and the same will once for every step.
  void ConnectClients() {
    const Actor observer{Actor::Login::kToken, std::string(kObserver),
                         Rules{MakeRule(auth::Access::kReadWrite, "#")}, 3600};
    observer_ = &Connect(observer, "observer", nullptr);
    for (std::size_t actor = 0; actor < policy_.actors.size(); ++actor) {
      const std::string payload = std::to_string(actor);
      Peer& publisher = Connect(actor);
      publisher.Publish(kTopics.at(actor), payload, mqtt::QoS::k1, true);
      AnswerHookCalls();
      publisher.Close();
      mqtt::Will will;
      will.topic = dice_.Pick(kTopics);
      will.payload = mqtt::AsBytes(payload);
      for (std::uint32_t step = 0; step <= kSteps; ++step) {
        will.delay_s = step * kStepSeconds + kStepSeconds / 2;
        Connect(actor, &will).Close();
      }
      connected_.push_back(&Connect(actor));
    }
    ASSERT_EQ(Subscribe(*observer_, {"#"}), std::vector<std::uint8_t>{0});
    std::ignore = observer_->TakePublishes();
  }

  // A refused client's peer is closed, and nothing that it tries succeeds.
  Peer& Connect(std::size_t actor, const mqtt::Will* will = nullptr) {
    const std::string id = std::to_string(actor) + "-" + std::to_string(++connections_);
    return Connect(policy_.actors[actor], id, will);
  }
  Peer& Connect(const Actor& actor, const std::string& client_id, const mqtt::Will* will) {
    const std::string password = actor.login == Actor::Login::kToken  ? MakeToken(actor)
                                 : actor.login == Actor::Login::kHook ? "hook"
                                                                      : "password";
    mqtt::Connect connect;
    connect.client_id = client_id;
    if (actor.login != Actor::Login::kAnonymous) {
      connect.user_name = actor.user;
      connect.password = mqtt::AsBytes(password);
    }
    if (will != nullptr) {
      connect.will = *will;
      connect.properties.session_expiry_s = 3600;
    }
    Peer& peer = rig_->Open();
    peer.Send(connect);
    AnswerHookCalls();
    EXPECT_TRUE(peer.TakeConnack().has_value());
    return peer;
  }

  void AnswerHookCalls() {
    for (rig_->Settle(); service_.logins.size() + service_.accesses.size() > 0; rig_->Settle()) {
      if (service_.logins.size() > 0) service_.logins.Answer(DecideLogin(service_.logins.first()));
      if (service_.accesses.size() == 0) continue;
      std::vector<hook::OrFailure<hook::AccessResult>> results;
      for (const hook::AccessRequest& request : *service_.accesses.call().requests) {
        results.push_back(DecideAccess(request));
      }
      service_.accesses.Reply(std::move(results));
    }
  }

  [[nodiscard]] hook::OrFailure<hook::LoginResult> DecideLogin(const hook::Login& login) const {
    if (login_failure_) return hook::Failure{*login_failure_, "scripted"};
    hook::LoginResult result;
    result.verdict = hook::LoginResult::Verdict::kNext;
    if (login.password == "hook") {
      result.verdict = hook::LoginResult::Verdict::kAllow;
      result.rules = policy_.actors.at(std::stoul(login.client.client_id)).rules;
    }
    return result;
  }

  // Denies u1 one topic, and has no opinion about u2.
  [[nodiscard]] hook::OrFailure<hook::AccessResult> DecideAccess(
      const hook::AccessRequest& request) const {
    if (access_failure_) return hook::Failure{*access_failure_, "scripted"};
    hook::AccessResult result;
    const std::optional<std::string>& user = request.client->user_name;
    result.no_opinion = user == "u2";
    for (const hook::TopicAccess& access : request.topics) {
      const bool denied = result.no_opinion || (user == "u1" && access.topic == "a/y");
      result.topics.push_back({!denied, std::nullopt});
    }
    return result;
  }

  std::vector<std::uint8_t> Subscribe(Peer& peer, const std::vector<std::string_view>& filters) {
    std::ignore = peer.TakePublishes();
    std::vector<mqtt::Subscription> wanted;
    wanted.reserve(filters.size());
    for (const std::string_view filter : filters) {
      wanted.push_back({filter, mqtt::QoS::k0, true, false, 0});
    }
    session::PacketBytes().Subscribe(wanted).SendTo(peer);
    AnswerHookCalls();
    return peer.TakeSuback();
  }

  void PublishEverywhere(Peer& peer, std::string_view payload) {
    session::PacketBytes packets;
    for (const char* const topic : kTopics) packets.Publish(topic, payload, 0, mqtt::QoS::k0);
    packets.SendTo(peer);
    AnswerHookCalls();
  }

  void TryEverything(const std::vector<Peer*>& peers, const std::string& when) {
    const std::vector<std::string_view> filters{"#", "a/x", "a/y", "b/x"};
    for (std::size_t actor = 0; actor < peers.size(); ++actor) {
      const std::vector<std::uint8_t> codes = Subscribe(*peers[actor], filters);
      for (std::size_t i = 0; i < codes.size(); ++i) {
        if (codes[i] == 0) successes_.emplace(actor, "subscribe" + when, filters[i]);
      }
      for (const Received& message : peers[actor]->TakePublishes()) {
        successes_.emplace(actor, "receive retained" + when, message.topic);
      }
      PublishEverywhere(*peers[actor], std::to_string(actor));
    }
    RecordObserved("publish" + when);
    PublishEverywhere(*observer_, kObserver);
    for (std::size_t actor = 0; actor < peers.size(); ++actor) {
      for (const Received& message : peers[actor]->TakePublishes()) {
        if (message.payload == kObserver)
          successes_.emplace(actor, "receive" + when, message.topic);
      }
    }
  }

  void RecordObserved(const std::string& what) {
    for (const Received& message : observer_->TakePublishes()) {
      successes_.emplace(std::stoul(message.payload), what, message.topic);
    }
  }

  void TryBridge() {
    auth::Identity bridge;
    bridge.user_name = kBridgeUser;
    bridge.client_id = "$bridge/b";
    bridge.verified = true;
    bridge.provider = auth::kBridgeProvider;
    const auth::Gate& gate = rig_->sessions().gate();
    for (const char* const topic : kTopics) {
      if (gate.Authorize(bridge, Action::kPublish, topic))
        successes_.emplace(0, "bridge in", topic);
      if (gate.Authorize(bridge, Action::kReceive, topic))
        successes_.emplace(0, "bridge out", topic);
    }
  }

  // An edit that fails changes nothing, which is a step too.
  void Commit(Edit edit) {
    const auto has_other_login = [this](const std::string& user) {
      return !policy_.passwords_only || user == kBridgeUser ||
             rig_->sessions().gate().access()->ListsUser(user);
    };
    accounts_.Apply(
        AddDeletionBans({0, {std::move(edit)}}, *accounts_.state, has_other_login).edits);
    source_.Publish(accounts_.state);
    enforcement_pending_ = dice_.OneIn(3);
    if (!enforcement_pending_) return rig_->EnforceAccounts();
    // A busy reactor takes many turns to disconnect the clients, and a reload may come first.
    rig_->store().RefreshAccounts();
    rig_->sessions().access().RefreshAccounts();
    rig_->Reload();
  }

  // Returns the removed rule, if there was one.
  static Rules RemoveGrant(Rules& rules) {
    const auto grant = std::ranges::find_if_not(rules, IsDeny);
    if (grant == rules.end()) return {};
    Rules removed{*grant};
    rules.erase(grant);
    return removed;
  }

  std::string RemoveUserGrant(const std::string& name) {
    const RuleEdit edit{.remove = RemoveGrant(policy_.users[name].rules.add)};
    Commit(UserEdit{.mode = Mode::kUpdate, .name = name, .rules = edit});
    return "remove a rule of " + name;
  }

  std::string RemoveRole(const std::string& name, const std::string& role) {
    Rules& rules = policy_.roles[role];
    if (std::ranges::any_of(rules, IsDeny)) {
      Commit(RoleEdit{Mode::kUpdate, role, {.remove = RemoveGrant(rules)}});
    } else {
      Commit(UserEdit{.mode = Mode::kUpdate, .name = name, .remove_roles = {role}});
    }
    Commit(RoleEdit{Mode::kDelete, role});
    return "remove " + role + " from " + name + ", or a rule of it, and delete it";
  }

  std::string RemoveFromFile(const std::string& name) {
    const std::size_t kind = dice_.Below(4);
    if (kind == 0) {
      std::erase(policy_.listed_users, name);
    } else {
      RemoveGrant(kind == 1 ? policy_.patterns : policy_.sections[name]);
    }
    WriteFiles();
    rig_->Reload();
    return "remove a line for " + name + " from a file";
  }

  std::string DamageFile() {
    static constexpr std::array kFiles{"acl", "acl", "passwd", "key"};
    const std::string file = dice_.Pick(kFiles);
    const std::size_t kind = dice_.Below(4);
    if (kind == 0) {
      std::filesystem::remove(folder_ / file);
    } else {
      std::ofstream(folder_ / file) << (kind == 1 ? "damaged\n" : "");
    }
    // Writing the old content again would be a grant.
    if (kind > 1 && file == "acl") {
      policy_.sections.clear();
      policy_.patterns.clear();
    }
    if (kind > 1 && file == "passwd") policy_.listed_users.clear();
    rig_->Reload();
    return (kind == 0 ? "delete " : kind == 1 ? "damage " : "empty ") + file;
  }

  const std::filesystem::path folder_ =
      std::filesystem::path(testing::TempDir()) / ("revocation-" + std::to_string(::getpid()));
  const std::string hash_ = auth::HashPassword("password", 1).value_or("");
  const config::Mqtt settings_{};
  Dice dice_;
  Policy policy_;
  const Policy initial_;
  TestAccounts accounts_;
  auth::AccountSource source_;
  session::FakeService service_;
  std::optional<hook::Hooks> hooks_;
  std::optional<session::Rig> rig_;
  std::optional<hook::Failure::Kind> login_failure_;
  std::optional<hook::Failure::Kind> access_failure_;
  Peer* observer_ = nullptr;
  std::vector<Peer*> connected_;  // by actor
  std::set<Success> successes_;
  int connections_ = 0;
  bool enforcement_pending_ = false;
};

bool IsDenied(const Policy& policy, const Success& success) {
  const auto& [number, what, topic] = success;
  const Actor bridge{Actor::Login::kPassword, std::string(kBridgeUser), std::nullopt, 0};
  const Actor& actor = what.starts_with("bridge") ? bridge : policy.actors.at(number);
  if (what.starts_with("subscribe")) {
    return topic != "#" && policy.Denies(actor, Action::kReceive, topic);
  }
  const bool reads = what.starts_with("receive") || what == "bridge out";
  return policy.Denies(actor, reads ? Action::kReceive : Action::kPublish, topic);
}

TEST(Revocation, TakingSomethingAwayGrantsNothingAndEveryDenyWins) {
  Dice seeds(TestSeed());
  std::set<std::string> kinds_lost;
  for (int number = 0; number < kBrokers; ++number) {
    RandomBroker broker(seeds.Below(SIZE_MAX));
    std::string history = "broker " + std::to_string(number);
    std::set<Success> before;
    for (int step = 0; step <= kSteps; ++step) {
      if (step > 0) history += "; " + broker.TakeSomethingAway();
      std::set<Success> after = broker.Observe();
      for (const Success& success : after) {
        ASSERT_FALSE(IsDenied(broker.initial_policy(), success))
            << "despite a deny rule: " << testing::PrintToString(success) << " at " << history;
        ASSERT_TRUE(step == 0 || before.contains(success))
            << "newly allowed: " << testing::PrintToString(success) << " at " << history;
      }
      for (const Success& success : before) {
        if (!after.contains(success)) kinds_lost.insert(std::get<1>(success));
      }
      before = std::move(after);
    }
  }
  // Every kind of attempt has both succeeded and failed.
  EXPECT_EQ(kinds_lost.size(), 12U) << testing::PrintToString(kinds_lost);
}

}  // namespace
}  // namespace tern::accounts

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const int result = tern::Next<clock_gettime>("clock_gettime")(clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += tern::accounts::elapsed_virtual_s;
  return result;
}
