// Checks the passwords of run-time users.
#pragma once

#include "broker/auth/accounts.h"
#include "broker/auth/provider.h"
#include "broker/auth/worker_pool.h"

namespace tern::auth {

class AccountProvider final : public Provider {
 public:
  // `last`: no later provider checks passwords. This one then rejects unknown users in the time
  // that a wrong password takes, unless the listener admits anonymous clients.
  AccountProvider(Executor& pool, bool last) : pool_(pool), last_(last) {}

  [[nodiscard]] std::string_view name() const noexcept override { return kAccountProvider; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override;
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;

 private:
  Executor& pool_;
  const bool last_;
};

}  // namespace tern::auth
