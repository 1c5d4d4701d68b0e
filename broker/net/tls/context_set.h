// Everything that handshakes of one listener need, loaded from files as one set: certificates and
// keys, authorities, revocation lists, pre-shared keys, policies.
//
// A set never changes. New files make a new set, and only when all of them are right together; so a
// key that does not belong to its certificate, or authorities that cannot be read, never leave a
// listener with less checking than it is configured for. Connections hold the set that they were
// opened with. Any thread may use it; OpenSSL's contexts are made for that.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"
#include "broker/net/tls/options.h"
#include "broker/net/tls/psk_keys.h"
#include "broker/net/tls/validity.h"

namespace tern::tls {

class SessionTickets;

class ContextSet {
 public:
  // Null when there are problems. Blocking file I/O.
  [[nodiscard]] static std::shared_ptr<const ContextSet> Load(const Options& options,
                                                              Complaints& complaints);

  ContextSet(const ContextSet&) = delete;
  ContextSet& operator=(const ContextSet&) = delete;
  ~ContextSet();

  // What connections begin with.
  [[nodiscard]] SSL_CTX* first() const noexcept { return contexts_.front().context.get(); }
  // The one whose certificate is for that name; the first when none is.
  [[nodiscard]] SSL_CTX* ForName(std::string_view server_name) const;
  [[nodiscard]] const PskKeys& psk_keys() const noexcept { return psk_keys_; }
  [[nodiscard]] bool psk_user_name() const noexcept { return psk_user_name_; }
  // When the first of the broker's certificates ends, in seconds since 1970; 0 without any.
  [[nodiscard]] std::int64_t not_after() const noexcept { return not_after_; }
  [[nodiscard]] const ValiditiesBySetting& validities() const noexcept { return validities_; }

  // After a full handshake: lets a TLS 1.2 client that got no ticket resume by its session ID.
  void CacheSession(const SSL* ssl) const;
  // Whether these CRLs revoke the client of a connection, which an older set may have admitted.
  [[nodiscard]] bool IsRevoked(const SSL* ssl) const;

 private:
  struct Context {
    ContextPtr context;
    std::vector<X509Ptr> leaves;  // Several when they differ in the kind of key only.
  };
  class Loader;

  ContextSet();

  std::vector<Context> contexts_;
  std::unique_ptr<const SessionTickets> tickets_;  // Null if the listener issues none.
  std::vector<X509Ptr> authorities_;
  std::vector<CrlPtr> crls_;
  PskKeys psk_keys_;
  bool psk_user_name_ = true;
  std::int64_t not_after_ = 0;
  ValiditiesBySetting validities_;
};

}  // namespace tern::tls
