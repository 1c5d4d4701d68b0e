#include "broker/auth/authority.h"

#include <openssl/rand.h>

#include <algorithm>
#include <utility>

#include "broker/auth/account_provider.h"
#include "broker/auth/file_providers.h"
#include "broker/auth/jwt_provider.h"
#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::auth {

namespace {

constexpr std::size_t kHashThreads = 2;

Bytes RandomSecret() {
  Bytes secret(32);
  TERN_CHECK(RAND_bytes(secret.data(), static_cast<int>(secret.size())) == 1,
             "the system has random numbers");
  return secret;
}

}  // namespace

Authority::Authority(const config::Auth& settings, std::shared_ptr<const AccessSet> access,
                     Executor* executor, std::unique_ptr<Provider> hooks)
    : settings_(settings),
      access_(std::move(access)),
      executor_(executor),
      scram_secret_(RandomSecret()) {
  TERN_CHECK(access_ != nullptr, "an authority has files to go by");
  const bool passwords = !settings_.password_file.empty();
  const bool any_passwords = passwords || !access_->listener_passwords.empty();
  const bool http = !settings_.http.url.empty();
  const bool hooked = hooks != nullptr;
  if (hooked) chain_.push_back(std::move(hooks));
  chain_.push_back(std::make_unique<CertificateProvider>());
  if (settings_.jwt.enabled()) {
    chain_.push_back(std::make_unique<JwtProvider>(settings_.jwt, GetExecutor()));
  }
  if (any_passwords) chain_.push_back(std::make_unique<PasswordProvider>(GetExecutor(), !http));
  if (http) {
    auto provider = std::make_unique<HttpProvider>(settings_.http);
    http_ = provider.get();
    chain_.push_back(std::move(provider));
  }
  const bool names = hooked || passwords || http || settings_.jwt.enabled() ||
                     !settings_.dynamic_security_file.empty();
  chain_.push_back(std::make_unique<AnonymousProvider>(!names));
}

Authority::~Authority() {
  Stop();
}

std::shared_ptr<const AccessSet> Authority::Reload(std::span<const config::Listener> listeners,
                                                   std::vector<std::string>& problems) {
  LoadedAccess loaded = LoadAccess(settings_, listeners, access_.get());
  for (const std::string& warning : loaded.warnings) log::Warn(warning);
  for (const std::string& problem : loaded.problems) log::Error(problem);
  problems.insert(problems.end(), loaded.problems.begin(), loaded.problems.end());
  if (loaded.set == nullptr) {
    counters_.failed_reloads.Add();
    log::Error("failed to reload credentials and ACLs; keeping the previous ones");
    return nullptr;
  }
  counters_.reloads.Add();
  if (http_ != nullptr) http_->ForgetAnswers();
  access_ = loaded.set;
  return access_;
}

void Authority::UseAccounts(const AccountSource& accounts) {
  accounts_ = &accounts;
  const auto next = std::ranges::find_if(chain_, [](const auto& provider) {
    const std::string_view name = provider->name();
    return name == "password_file" || name == "http" || name == "anonymous";
  });
  const bool last = settings_.password_file.empty() && http_ == nullptr;
  chain_.insert(next, std::make_unique<AccountProvider>(GetExecutor(), last));
}

Executor& Authority::GetExecutor() {
  if (executor_ == nullptr) {
    pool_ = std::make_unique<WorkerPool>(kHashThreads, kHashQueueMax);
    executor_ = pool_.get();
  }
  return *executor_;
}

std::size_t Authority::hash_queue() const noexcept {
  return pool_ != nullptr ? pool_->depth() : 0;
}

void Authority::Stop() {
  if (pool_ != nullptr) pool_->Stop();
  if (http_ != nullptr) http_->Stop();
}

}  // namespace tern::auth
