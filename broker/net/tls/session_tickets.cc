#include "broker/net/tls/session_tickets.h"

#include <endian.h>
#include <openssl/core_names.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>
#include <optional>
#include <set>
#include <sstream>

#include "broker/net/tls/certificate.h"
#include "broker/net/tls/pem.h"

namespace tern::tls {
namespace {

constexpr std::int64_t kTicketKeySeconds = 86'400;
// The most that TLS 1.3 allows. A ticket is as old as the connection that has just ended.
constexpr std::int64_t kTicketDays = 7;
constexpr std::size_t kMinTicketSecretDigits = 64;
constexpr std::size_t kMaxTicketSecrets = 8;

using DerivedKey = std::array<unsigned char, 64>;

std::optional<DerivedKey> DeriveKey(std::span<const char> secret, const void* label,
                                    std::size_t label_size) {
  DerivedKey key;
  if (HMAC(EVP_sha512(), secret.data(), static_cast<int>(secret.size()),
           static_cast<const unsigned char*>(label), label_size, key.data(), nullptr) == nullptr) {
    return std::nullopt;
  }
  return key;
}

// `name` identifies the root key and the day. Nearly every handshake needs the key of the last one.
std::optional<DerivedKey> DeriveDayKey(std::span<const char> root, const unsigned char* name) {
  constexpr std::size_t kPartBytes = 8;
  thread_local std::array<unsigned char, 2 * kPartBytes> last_name;
  thread_local std::optional<DerivedKey> last_key;
  if (!last_key || std::memcmp(last_name.data(), name, last_name.size()) != 0) {
    std::memcpy(last_name.data(), name, last_name.size());
    last_key = DeriveKey(root, name + kPartBytes, kPartBytes);
  }
  return last_key;
}

// Sorted, because nodes list a CA directory in different orders.
template <typename Pointer, typename Encode>
bool AppendSortedDer(std::span<const Pointer> objects, Encode encode, std::string& out) {
  std::set<std::string> sorted;
  for (const Pointer& object : objects) {
    unsigned char* der = nullptr;
    const int size = encode(object.get(), &der);
    if (size <= 0) return false;
    sorted.emplace(der, der + size);
    OPENSSL_free(der);
  }
  for (const std::string& der : sorted) out += der;
  return true;
}

// Everything that a full handshake enforces and a resumed one skips.
std::optional<std::string> EncodeTicketPolicy(const Options& options,
                                              const SessionTickets::Files& files) {
  std::string policy = "ternmq session tickets 1";
  policy += options.require_client_cert ? 'r' : 'o';
  policy += options.ciphers + '\0' + options.ciphersuites + '\0' + options.groups + '\0';
  if (!AppendSortedDer(files.client_cas, &i2d_X509, policy) ||
      !AppendSortedDer(files.crls, &i2d_X509_CRL, policy)) {
    return std::nullopt;
  }
  return policy;
}

std::int64_t ReadTicketNumber(const void* bytes) {
  std::uint64_t number = 0;
  std::memcpy(&number, bytes, sizeof(number));
  return static_cast<std::int64_t>(be64toh(number));
}

// By itself, OpenSSL resumes a session under any server name.
int BindSessionToServerName(SSL* ssl, int* alert, void*) {
  const unsigned char* name = nullptr;
  std::size_t size = 0;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> id{};
  const bool named = SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_server_name, &name, &size) == 1;
  if ((named && SHA256(name, size, id.data()) == nullptr) ||
      SSL_set_session_id_context(ssl, id.data(), SHA256_DIGEST_LENGTH) != 1) {
    *alert = SSL_AD_INTERNAL_ERROR;
    return SSL_CLIENT_HELLO_ERROR;
  }
  return SSL_CLIENT_HELLO_SUCCESS;
}

}  // namespace

std::int64_t FindNextCrlChange(std::span<const CrlPtr> crls, std::int64_t now) {
  std::int64_t next = std::numeric_limits<std::int64_t>::max();
  for (const CrlPtr& crl : crls) {
    for (const ASN1_TIME* time :
         {X509_CRL_get0_lastUpdate(crl.get()), X509_CRL_get0_nextUpdate(crl.get())}) {
      std::tm parts{};
      if (time == nullptr || ASN1_TIME_to_tm(time, &parts) != 1) continue;
      if (const std::int64_t at = ::timegm(&parts); at > now) next = std::min(next, at);
    }
  }
  return next;
}

std::unique_ptr<const SessionTickets> SessionTickets::Load(const Options& options,
                                                           const Files& files,
                                                           std::string& problem) {
  std::unique_ptr<SessionTickets> tickets(new SessionTickets());
  tickets->clock_ = options.ticket_clock;
  tickets->next_crl_change_ = FindNextCrlChange(files.crls, options.ticket_clock());
  tickets->cipher_.reset(EVP_CIPHER_fetch(nullptr, "AES-256-CBC", nullptr));
  const std::optional<std::string> policy = EncodeTicketPolicy(options, files);
  if (policy && tickets->cipher_ != nullptr &&
      (options.ticket_secret_file.empty()
           ? tickets->CreateDefaultKeys(files.keys, *policy)
           : tickets->LoadSecrets(options.ticket_secret_file, *policy, problem))) {
    return tickets;
  }
  if (problem.empty()) problem = "cannot derive session ticket keys: " + TakeError();
  return nullptr;
}

bool SessionTickets::AddRootKey(std::string_view secret, std::string_view policy,
                                std::vector<RootKey>& keys) {
  const std::optional<DerivedKey> key = DeriveKey(secret, policy.data(), policy.size());
  if (key) keys.push_back(std::bit_cast<RootKey>(*key));
  return key.has_value();
}

bool SessionTickets::LoadSecrets(const std::string& path, std::string_view policy,
                                 std::string& problem) {
  const std::optional<std::string> text = ReadFile(path, problem);
  if (!text) return false;
  std::istringstream words(*text);
  for (std::string secret; tls13_keys_.size() <= kMaxTicketSecrets && words >> secret;) {
    if (secret.size() < kMinTicketSecretDigits ||
        secret.find_first_not_of("0123456789abcdefABCDEF") != std::string::npos) {
      problem = path + ": secret " + std::to_string(tls13_keys_.size() + 1) +
                " must be at least 64 hexadecimal digits; create one with: openssl rand -hex 32";
      return false;
    }
    if (!AddRootKey(secret, policy, tls13_keys_)) return false;
  }
  if (tls13_keys_.empty() || tls13_keys_.size() > kMaxTicketSecrets) {
    problem = path + " must contain 1 to " + std::to_string(kMaxTicketSecrets) + " secrets";
    return false;
  }
  tls12_keys_ = tls13_keys_;
  return true;
}

// A TLS 1.2 ticket holds the key to its connections, so the private keys must not open it.
bool SessionTickets::CreateDefaultKeys(std::span<const KeyPtr> private_keys,
                                       std::string_view policy) {
  DerivedKey random;
  if (RAND_priv_bytes(random.data(), sizeof(random)) != 1) return false;
  tls12_keys_.push_back(std::bit_cast<RootKey>(random));
  std::string secret;
  return AppendSortedDer(private_keys, &i2d_PrivateKey, secret) &&
         AddRootKey(secret, policy, tls13_keys_);
}

void SessionTickets::Install(SSL_CTX* context) const {
  auto* self = const_cast<SessionTickets*>(this);
  SSL_CTX_set_app_data(context, self);
  // Forward secrecy needs a key exchange in every resumption, whatever openssl.cnf says.
  SSL_CTX_clear_options(context, SSL_OP_ALLOW_NO_DHE_KEX);
  SSL_CTX_set_num_tickets(context, 1);
  SSL_CTX_set_timeout(context, kTicketDays * kTicketKeySeconds);
  SSL_CTX_set_client_hello_cb(context, &BindSessionToServerName, nullptr);
  SSL_CTX_set_tlsext_ticket_key_evp_cb(context, &SelectKey);
  SSL_CTX_set_session_ticket_cb(context, &RecordDeadline, &CheckSession, self);
}

// `name` is the root key's id and the day, 8 bytes each. Returns 0 for an unknown key.
int SessionTickets::SelectKey(SSL* ssl, unsigned char* name, unsigned char* iv,
                              EVP_CIPHER_CTX* cipher, EVP_MAC_CTX* mac, int encrypt) {
  const auto& self =
      *static_cast<const SessionTickets*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const auto& roots = SSL_version(ssl) >= TLS1_3_VERSION ? self.tls13_keys_ : self.tls12_keys_;
  const std::int64_t today = self.clock_() / kTicketKeySeconds;
  auto root = roots.begin();
  unsigned char* day_bytes = name + sizeof(RootKey::id);
  if (encrypt != 0) {
    const std::uint64_t day = htobe64(static_cast<std::uint64_t>(today));
    std::memcpy(name, root->id.data(), root->id.size());
    std::memcpy(day_bytes, &day, sizeof(day));
    if (RAND_bytes(iv, EVP_CIPHER_get_iv_length(self.cipher_.get())) != 1) return -1;
  } else {
    root = std::ranges::find_if(roots, [name](const RootKey& one) {
      return std::memcmp(name, one.id.data(), one.id.size()) == 0;
    });
    const std::int64_t day = ReadTicketNumber(day_bytes);
    // Another node's clock may have passed midnight already.
    if (root == roots.end() || day < today - kTicketDays || day > today + 1) return 0;
  }
  const std::optional<DerivedKey> key = DeriveDayKey(root->key, name);
  if (!key) return -1;
  char digest[] = "SHA256";
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
      OSSL_PARAM_construct_end()};
  const std::size_t half = key->size() / 2;
  const bool ready =
      EVP_CipherInit_ex2(cipher, self.cipher_.get(), key->data(), iv, encrypt, nullptr) == 1 &&
      EVP_MAC_init(mac, key->data() + half, half, parameters) == 1;
  return ready ? 1 : -1;
}

int SessionTickets::RecordDeadline(SSL* ssl, void* self) {
  // A renewed ticket inherits the deadline of the full handshake.
  if (SSL_session_reused(ssl) == 1) return 1;
  const auto& tickets = *static_cast<const SessionTickets*>(self);
  std::int64_t deadline = tickets.clock_() + kTicketDays * kTicketKeySeconds;
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(ssl);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    deadline = std::min({deadline, NotAfter(sk_X509_value(chain, i)), tickets.next_crl_change_});
  }
  const std::uint64_t bytes = htobe64(static_cast<std::uint64_t>(deadline));
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &bytes, sizeof(bytes));
}

SSL_TICKET_RETURN SessionTickets::CheckSession(SSL* ssl, SSL_SESSION* session, const unsigned char*,
                                               std::size_t, SSL_TICKET_STATUS status, void* self) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  void* deadline = nullptr;
  std::size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(session, &deadline, &size);
  const std::int64_t now = static_cast<const SessionTickets*>(self)->clock_();
  const bool expired = size != sizeof(now) || now >= ReadTicketNumber(deadline);
  // The server's private key must not be enough to present a client certificate to hooks.
  const bool forged =
      SSL_SESSION_get0_peer(session) != nullptr && SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE;
  if (expired || forged) return SSL_TICKET_RETURN_IGNORE_RENEW;
  // TLS 1.3 clients use a ticket once.
  return SSL_version(ssl) >= TLS1_3_VERSION ? SSL_TICKET_RETURN_USE_RENEW : SSL_TICKET_RETURN_USE;
}

}  // namespace tern::tls
