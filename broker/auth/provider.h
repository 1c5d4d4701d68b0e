// One way of finding out who a client is.
//
// The Gate asks its providers in their order which of them takes the credentials; the first that
// does decides, whatever it says: a provider that is down or refuses is never passed over. Only
// hooks may abstain (Verdict::abstains). Objects are shared by all loops and must be safe to call
// from each of them.
#pragma once

#include <memory>
#include <string_view>

#include "broker/auth/identity.h"

namespace tern::auth {

class Provider {
 public:
  virtual ~Provider() = default;

  // For metrics and logs: "password_file".
  [[nodiscard]] virtual std::string_view name() const noexcept = 0;
  // Are these credentials of the kind that this provider decides about? Cheap.
  [[nodiscard]] virtual bool Takes(const Credentials& credentials) const = 0;
  // Calls `reply` exactly once, before it returns or later, on any thread. Must not block: work
  // that takes long goes elsewhere. A back-end that cannot answer is kServerUnavailable, a full
  // queue kServerBusy.
  virtual void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) = 0;
};

}  // namespace tern::auth
