#include "broker/auth/file_providers.h"

#include <utility>

#include "broker/auth/access_set.h"
#include "broker/auth/accounts.h"

namespace tern::auth {

namespace {

using mqtt::Reason;

const PasswordFile* FindPasswordFile(const Credentials& credentials) {
  return credentials.access->FindPasswords(credentials.listener.files.passwords);
}

Verdict LetIn(std::string_view provider, std::string user_name, const Credentials& credentials,
              bool verified) {
  auto identity = std::make_shared<Identity>();
  identity->user_name = std::move(user_name);
  identity->client_id = credentials.client_id;
  identity->verified = verified;
  identity->provider = provider;
  return {Reason::kSuccess, {}, "", std::move(identity)};
}

}  // namespace

bool AnonymousProvider::Takes(const Credentials& credentials) const {
  if (!credentials.listener.allow_anonymous) return false;
  return !credentials.has_user_name() ||
         (shown_names_ && credentials.listener.files.passwords == kCommonFile);
}

void AnonymousProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  // The device of a deleted tenant must not come back as a global client.
  if (credentials->has_user_name() && credentials->password && credentials->tenant.empty() &&
      !credentials->listener.is_global && credentials->accounts != nullptr &&
      credentials->accounts->reserves_tenant_prefix) {
    return reply({Reason::kBadUserNameOrPassword,
                  "unknown user; since the first tenant, it is admitted anonymously only on a "
                  "listener that names a tenant or $global",
                  "listeners[].tenant", nullptr});
  }
  reply(LetIn(name(), credentials->user_name.value_or(""), *credentials, false));
}

bool CertificateProvider::Takes(const Credentials& credentials) const {
  return !credentials.transport_user.empty();
}

void CertificateProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  reply(LetIn(name(), credentials->transport_user, *credentials, true));
}

bool PasswordProvider::Takes(const Credentials& credentials) const {
  const PasswordFile* file = FindPasswordFile(credentials);
  if (file == nullptr) return false;
  if (credentials.has_user_name()) return last_ || file->users.contains(*credentials.user_name);
  return last_ && credentials.password.has_value() && !credentials.listener.allow_anonymous;
}

void PasswordProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  const char* const rule = credentials->listener.files.passwords == kCommonFile
                               ? "auth.password_file"
                               : "listeners[].password_file";
  if (!credentials->user_name || !credentials->password) {
    return reply(
        {Reason::kBadUserNameOrPassword, "user name and password are required", rule, nullptr});
  }
  auto check = [credentials, reply, rule, provider = name()] {
    const PasswordFile& file = *FindPasswordFile(*credentials);
    const auto& users = file.users;
    const auto user = users.find(*credentials->user_name);
    const bool known = user != users.end();
    const auto& decoy = file.decoy;
    const PasswordHash& hash = known ? user->second : decoy ? *decoy : NobodysHash();
    if (!CheckPassword(hash, *credentials->password) || !known) {
      return reply({Reason::kBadUserNameOrPassword, known ? "wrong password" : "unknown user", rule,
                    nullptr});
    }
    Verdict verdict = LetIn(provider, *credentials->user_name, *credentials, true);
    auto identity = std::make_shared<Identity>(*verdict.identity);
    identity->credential_mark = Mark(hash);
    verdict.identity = std::move(identity);
    reply(std::move(verdict));
  };
  if (!pool_.Submit(std::move(check))) {
    reply({Reason::kServerBusy, "the password verification queue is full", rule, nullptr});
  }
}

}  // namespace tern::auth
