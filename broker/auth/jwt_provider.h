// Clients whose password is a token.
#pragma once

#include <atomic>
#include <cstdint>

#include "broker/auth/provider.h"
#include "broker/auth/worker_pool.h"
#include "broker/config/settings.h"

namespace tern::auth {

class JwtProvider final : public Provider {
 public:
  // `clock_s` gives Unix time; null: the system's. Tests put their own time here.
  JwtProvider(const config::AuthJwt& settings, Executor& pool, std::int64_t (*clock_s)() = nullptr);

  [[nodiscard]] std::string_view name() const noexcept override { return "jwt"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override;
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;

 private:
  [[nodiscard]] Verdict Check(const Credentials& credentials) const;

  const config::AuthJwt settings_;
  Executor& pool_;
  std::int64_t (*const clock_s_)();
  mutable std::atomic<bool> warned_of_audience_{false};
};

}  // namespace tern::auth
