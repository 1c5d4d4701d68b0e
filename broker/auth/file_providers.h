// The providers that need nobody else: anonymous clients, client certificates, the password file.
#pragma once

#include "broker/auth/provider.h"
#include "broker/auth/worker_pool.h"

namespace tern::auth {

// Clients without a user name, where the listener lets them in. `shown_names`: nobody in the chain
// knows user names, so a client that shows one is let in as well, as Mosquitto does it, unless its
// listener has a password file; the name is not verified.
class AnonymousProvider final : public Provider {
 public:
  explicit AnonymousProvider(bool shown_names) : shown_names_(shown_names) {}
  [[nodiscard]] std::string_view name() const noexcept override { return "anonymous"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override;
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;

 private:
  const bool shown_names_;
};

// Clients whose certificate or pre-shared key names them; TLS has checked it.
class CertificateProvider final : public Provider {
 public:
  [[nodiscard]] std::string_view name() const noexcept override { return "certificate"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override;
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;
};

// Users of the password file. `last`: nobody after it knows user names, so it also takes those that
// are not in the file, and refuses them in the time that a wrong password takes.
class PasswordProvider final : public Provider {
 public:
  PasswordProvider(Executor& pool, bool last) : pool_(pool), last_(last) {}
  [[nodiscard]] std::string_view name() const noexcept override { return "password_file"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override;
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;

 private:
  Executor& pool_;
  const bool last_;
};

}  // namespace tern::auth
