#include "broker/auth/gate.h"

#include <algorithm>
#include <utility>

#include "broker/auth/account_source.h"
#include "broker/auth/publisher.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/reserved_topics.h"
#include "storage/base/check.h"

namespace tern::auth {

namespace {

using mqtt::Reason;

Result ResultOf(Reason reason) {
  if (reason == Reason::kSuccess) return Result::kAccepted;
  if (reason == Reason::kServerUnavailable) return Result::kUnavailable;
  if (reason == Reason::kServerBusy) return Result::kBusy;
  return Result::kRefused;
}

// What a client is told that no provider takes.
Verdict Unknown(const Credentials& credentials) {
  if (credentials.has_user_name() || credentials.password) {
    return {Reason::kBadUserNameOrPassword, "no authentication provider handles these credentials",
            "auth", nullptr};
  }
  return {Reason::kNotAuthorized, "anonymous access is disabled", "auth.allow_anonymous", nullptr};
}

}  // namespace

std::string_view ToString(Result result) noexcept {
  switch (result) {
    case Result::kAccepted:
      return "accepted";
    case Result::kRefused:
      return "refused";
    case Result::kUnavailable:
      return "unavailable";
    case Result::kBusy:
      return "busy";
  }
  return "unknown";
}

Gate::Gate(const Environment& environment)
    : loop_(environment.loop),
      chain_(environment.chain),
      access_(environment.access),
      account_source_(environment.accounts),
      scram_secret_(environment.scram_secret),
      cache_(environment.cache_entries),
      counters_(environment.chain.size()),
      check_retain_source_(environment.check_retain_source),
      restricted_(!access_->open()) {
  RefreshAccounts();
}

void Gate::Authenticate(Credentials credentials, Reply reply) {
  credentials.accounts = accounts_;
  credentials.access = access_;
  AskProviders(0, std::make_shared<const Credentials>(std::move(credentials)), std::move(reply));
}

void Gate::AskProviders(std::size_t first, const std::shared_ptr<const Credentials>& credentials,
                        Reply reply) {
  std::size_t taker = first;
  while (taker < chain_.size() && !chain_[taker]->Takes(*credentials)) ++taker;
  if (taker == chain_.size()) {
    Verdict verdict = Unknown(*credentials);
    Count(counters_.nobody, verdict.reason);
    reply(std::move(verdict));
    return;
  }
  const std::uint64_t asked_ns = loop_.now_ns();
  auto finish = [this, taker, asked_ns, credentials, reply = std::move(reply)](Verdict verdict) {
    if (verdict.abstains) return AskProviders(taker + 1, credentials, reply);
    TERN_CHECK(verdict.reason != Reason::kSuccess || verdict.identity != nullptr,
               "whoever is let in is somebody");
    Count(counters_.answers[taker], verdict.reason);
    const std::uint64_t now_ns = loop_.now_ns();
    counters_.seconds.Observe(static_cast<double>(now_ns - asked_ns) * 1e-9);
    reply(std::move(verdict));
  };
  chain_[taker]->Ask(credentials, [&loop = loop_, finish = std::move(finish)](Verdict verdict) {
    if (loop.OnHomeThread()) return finish(std::move(verdict));
    loop.PostCall([finish, verdict = std::move(verdict)]() mutable { finish(std::move(verdict)); });
  });
}

std::unique_ptr<Exchange> Gate::Begin(std::string_view method, Credentials credentials) {
  if (method != kScramMethod || !access_->scram) return nullptr;
  credentials.access = access_;
  return std::make_unique<Exchange>(std::move(credentials), scram_secret_);
}

std::unique_ptr<Subject> Gate::Enter(std::shared_ptr<const Identity> identity) {
  std::uint64_t expires_at_ms = UINT64_MAX;
  if (identity->valid_for_s > 0) {
    expires_at_ms = loop_.now_ms() + static_cast<std::uint64_t>(identity->valid_for_s) * 1000;
  }
  return std::unique_ptr<Subject>(new Subject(std::move(identity), ++subjects_, expires_at_ms));
}

void Gate::Count(std::array<Counter, kResults>& answers, Reason reason) {
  answers[static_cast<std::size_t>(ResultOf(reason))].Add();
}

bool Gate::Authorize(const Subject& subject, Action action, std::string_view topic) {
  if (!Watches(&subject) && !(has_tenants_ && tenancy::HasPrefix(topic))) {
    if (action != Action::kPublish ||
        (!mqtt::IsReservedTopic(topic) && !bridge_states_.Contains(topic))) [[likely]]
      return true;
    if (Authorize(*subject.identity_, action, topic)) return true;
    counters_.denied_publishes.Add();
    return false;
  }
  bool allowed;
  if (const auto cached = cache_.Find(subject.number_, action, topic)) {
    counters_.cache_hits.Add();
    allowed = *cached;
  } else {
    counters_.cache_misses.Add();
    allowed = Authorize(*subject.identity_, action, topic);
    cache_.Put(subject.number_, action, topic, allowed);
  }
  if (!allowed) {
    (action == Action::kPublish     ? counters_.denied_publishes
     : action == Action::kSubscribe ? counters_.denied_subscriptions
                                    : counters_.denied_deliveries)
        .Add();
  }
  return allowed;
}

bool Gate::Authorize(const Identity& identity, Action action, std::string_view topic) const {
  if (action == Action::kPublish &&
      (bridge_states_.Contains(topic) ||
       !IsWritableTenantTopic(accounts(), topic, identity.client_id))) {
    return false;
  }
  return Allowed(*access_, identity, action, topic, accounts());
}

bool Gate::IsStateTopic(std::string_view topic, std::string_view client_id) const noexcept {
  const Names names = ResolveTenant(accounts(), {{}, client_id});
  return IsOwnStateTopic(FindLocalTopic(names, topic).value_or(""), names.client_id) ||
         bridge_states_.Contains(topic);
}

bool Gate::HasRules(const Identity& identity) const noexcept {
  return identity.rules != nullptr || access_->HasAclFile(identity) ||
         FindRestrictedUser(accounts(), identity.names()) != nullptr;
}

bool Gate::DecidesByName() const noexcept {
  return access_->listener_acls.empty() && std::ranges::all_of(chain_, [](const auto& provider) {
           const std::string_view name = provider->name();
           return name == "anonymous" || name == "certificate" || name == "password_file" ||
                  name == kAccountProvider;
         });
}

std::string_view Gate::PublisherOf(const Subject& subject) {
  const Identity& identity = subject.identity();
  if (!check_retain_source_ || identity.rules != nullptr || !HasRules(identity)) return {};
  const bool runtime_user =
      FindUser(accounts(), ResolveTenant(accounts(), identity.names())) != nullptr;
  WritePublisher(identity, runtime_user, publisher_);
  return publisher_;
}

bool Gate::MayHavePublished(std::string_view publisher, std::string_view topic) {
  if (!check_retain_source_ || publisher.empty()) return true;
  const Names names = ResolveTenant(accounts(), ReadPublisher(publisher));
  const std::optional<std::string_view> local = FindLocalTopic(names, topic);
  const bool deleted =
      accounts_ != nullptr && WasRuntimeUser(publisher) && FindUser(accounts(), names) == nullptr;
  if (!deleted && local &&
      AskStoredRules(*access_, accounts(), ReadPublisherAcl(publisher), Action::kPublish, *local,
                     names) != Opinion::kDenied) {
    return true;
  }
  counters_.denied_retained.Add();
  return false;
}

void Gate::Use(std::shared_ptr<const AccessSet> access) {
  access_ = std::move(access);
  restricted_ = !access_->open() || had_restricted_users_;
  cache_.Clear();
}

bool Gate::RefreshAccounts() {
  if (account_source_ == nullptr || account_source_->IsCurrent(accounts_.get())) return false;
  accounts_ = account_source_->Get();
  has_tenants_ = accounts_->reserves_tenant_prefix;
  had_restricted_users_ = had_restricted_users_ || accounts_->restricted_users > 0;
  Use(access_);
  return true;
}

bool Gate::StillKnows(const Identity& identity) const {
  if (accounts_ != nullptr) {
    if (const std::optional<bool> valid = CheckLogin(*accounts_, identity)) return *valid;
  }
  const auto marked = [&](const auto& file) {
    if (!file) return false;
    const auto found = file->users.find(identity.user_name);
    return found != file->users.end() && Mark(found->second) == identity.credential_mark;
  };
  if (identity.provider == "password_file") return access_->HasPasswordEntry(identity);
  if (identity.provider == "scram") return marked(access_->scram);
  return true;
}

}  // namespace tern::auth
