// Asks the hooks that authenticate, in their order, until one decides. Any thread.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "broker/auth/provider.h"

namespace tern::hook {

class Service;

class LoginProvider final : public auth::Provider {
 public:
  explicit LoginProvider(std::vector<Service*> services);

  [[nodiscard]] std::string_view name() const noexcept override;
  // Everybody, except a client without credentials on a listener that allows anonymous clients.
  [[nodiscard]] bool Takes(const auth::Credentials& credentials) const override;
  // Abstains if every hook answers "next".
  void Ask(const std::shared_ptr<const auth::Credentials>& credentials, auth::Reply reply) override;

 private:
  // Shared with the calls in progress, which may outlive the provider.
  std::shared_ptr<const std::vector<Service*>> services_;
};

}  // namespace tern::hook
