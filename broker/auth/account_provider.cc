#include "broker/auth/account_provider.h"

#include <utility>

#include "broker/auth/password_file.h"

namespace tern::auth {
namespace {

Verdict RejectAccountLogin(std::string_view why) {
  return {mqtt::Reason::kBadUserNameOrPassword, why, "users", nullptr};
}

const User* FindUserWithPassword(const Credentials& credentials) {
  const User* const user = credentials.accounts->users.Find(*credentials.user_name);
  return user != nullptr && !user->password_hash.empty() ? user : nullptr;
}

Verdict CheckAccountPassword(const Credentials& credentials) {
  const User* const user = FindUserWithPassword(credentials);
  // For an unknown user another user's hash is computed, which takes as long.
  const User& model = user != nullptr ? *user : credentials.accounts->users.front();
  PasswordHash hash;
  const bool parsed = ParsePasswordHash(model.password_hash, hash).empty();
  const bool matches = CheckPassword(parsed ? hash : NobodysHash(), *credentials.password);
  if (user == nullptr) return RejectAccountLogin("unknown user");
  if (!matches) return RejectAccountLogin("wrong password");
  auto identity = std::make_shared<Identity>();
  identity->user_name = user->name;
  identity->client_id = credentials.client_id;
  identity->verified = true;
  identity->provider = kAccountProvider;
  identity->credential_mark = user->password_mark;
  return {mqtt::Reason::kSuccess, {}, "", std::move(identity)};
}

}  // namespace

bool AccountProvider::Takes(const Credentials& credentials) const {
  if (credentials.accounts == nullptr || credentials.accounts->users.empty()) return false;
  // A listener's own password file is the complete list of its passwords.
  if (!credentials.has_user_name() || credentials.listener.files.passwords != kCommonFile)
    return false;
  return (last_ && !credentials.listener.allow_anonymous) ||
         FindUserWithPassword(credentials) != nullptr;
}

void AccountProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  if (!credentials->password) return reply(RejectAccountLogin("a password is required"));
  if (!pool_.Submit([credentials, reply] { reply(CheckAccountPassword(*credentials)); })) {
    reply({mqtt::Reason::kServerBusy, "the password verification queue is full", "users", nullptr});
  }
}

}  // namespace tern::auth
