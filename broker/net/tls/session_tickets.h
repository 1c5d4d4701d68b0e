// Stateless session tickets that other nodes, and later processes, accept without any replication.
//
// Each day's key is derived from a secret and from the listener's policy, so a ticket is only valid
// under the CAs, CRLs and ciphers that admitted its client. ../README.md explains which secret is
// used when. Immutable, so any thread may use it.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"
#include "broker/net/tls/options.h"

namespace tern::tls {

// The first time after `now` at which a CRL expires or takes effect.
[[nodiscard]] std::int64_t FindNextCrlChange(std::span<const CrlPtr> crls, std::int64_t now);

class SessionTickets {
 public:
  // The parsed files of the listener.
  struct Files {
    std::span<const KeyPtr> keys;
    std::span<const X509Ptr> client_cas;
    std::span<const CrlPtr> crls;
  };

  // Returns null and sets `problem` on failure. Blocking file I/O.
  [[nodiscard]] static std::unique_ptr<const SessionTickets> Load(const Options& options,
                                                                  const Files& files,
                                                                  std::string& problem);

  // Turns tickets on. This object must outlive the handshakes of `context`.
  void Install(SSL_CTX* context) const;

 private:
  struct RootKey {
    std::array<char, 8> id;  // Public: a part of each ticket.
    std::array<char, 56> key;
  };

  SessionTickets() = default;

  static bool AddRootKey(std::string_view secret, std::string_view policy,
                         std::vector<RootKey>& keys);
  bool LoadSecrets(const std::string& path, std::string_view policy, std::string& problem);
  bool CreateDefaultKeys(std::span<const KeyPtr> private_keys, std::string_view policy);

  // OpenSSL's callbacks.
  static int SelectKey(SSL* ssl, unsigned char* name, unsigned char* iv, EVP_CIPHER_CTX* cipher,
                       EVP_MAC_CTX* mac, int encrypt);
  static int RecordDeadline(SSL* ssl, void* self);
  static SSL_TICKET_RETURN CheckSession(SSL* ssl, SSL_SESSION* session, const unsigned char* name,
                                        std::size_t name_size, SSL_TICKET_STATUS status,
                                        void* self);

  // The first key encrypts, and all decrypt.
  std::vector<RootKey> tls12_keys_;
  std::vector<RootKey> tls13_keys_;
  std::unique_ptr<EVP_CIPHER, FreeWith<&EVP_CIPHER_free>> cipher_;
  std::int64_t next_crl_change_ = 0;
  std::time_t (*clock_)() = nullptr;
};

}  // namespace tern::tls
