#include "broker/net/tls/context_set.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <limits>
#include <string>
#include <utility>

#include "broker/net/tls/certificate.h"
#include "broker/net/tls/context_defaults.h"
#include "broker/net/tls/pem.h"
#include "broker/net/tls/session_tickets.h"
#include "broker/net/tls/tls_pipe.h"

namespace tern::tls {
namespace {

// TLS 1.2 with forward secrecy and authenticated encryption.
constexpr std::string_view kCiphers = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr unsigned char kSessionIdContext[] = "ternmq";
constexpr long kCachedSessionsMax = 10'000;
constexpr std::int64_t kCachedSessionSeconds = 86'400;

int NumberOf(Version version) {
  return version == Version::k12 ? TLS1_2_VERSION : TLS1_3_VERSION;
}

// The names in the order of the certificate: what makes two certificates alternatives.
std::vector<std::string> NamesOf(const X509* leaf) {
  const std::unique_ptr<net::ClientCertificate> names = ReadNames(leaf);
  if (names == nullptr) return {};
  std::vector<std::string> all = names->dns_names;
  if (all.empty()) all.push_back(names->common_name);
  return all;
}

int ChooseName(SSL* ssl, int*, void* set) {
  const char* name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
  if (name == nullptr || !IsServerName(name)) return SSL_TLSEXT_ERR_NOACK;
  SSL_CTX* context = static_cast<const ContextSet*>(set)->ForName(name);
  if (context == SSL_get_SSL_CTX(ssl)) return SSL_TLSEXT_ERR_OK;
  return SSL_set_SSL_CTX(ssl, context) == nullptr ? SSL_TLSEXT_ERR_ALERT_FATAL : SSL_TLSEXT_ERR_OK;
}

// A verification callback that rejects a root CA which its own CRL lists. OpenSSL 3.0 does that by
// itself, but 3.5 does not look the root up.
int RejectRevokedRoot(int is_valid, X509_STORE_CTX* step) {
  const int top = sk_X509_num(X509_STORE_CTX_get0_chain(step)) - 1;
  if (is_valid == 0 || X509_STORE_CTX_get_error_depth(step) != top) return is_valid;
  X509* const root = X509_STORE_CTX_get_current_cert(step);
  STACK_OF(X509_CRL)* const crls = X509_STORE_CTX_get1_crls(step, X509_get_subject_name(root));
  for (int i = 0; i < sk_X509_CRL_num(crls); ++i) {
    X509_CRL* const crl = sk_X509_CRL_value(crls, i);
    X509_REVOKED* entry = nullptr;
    // The signature tells CAs of one name apart.
    if (X509_CRL_get0_by_cert(crl, &entry, root) == 1 &&
        X509_CRL_verify(crl, X509_get0_pubkey(root)) == 1) {
      X509_STORE_CTX_set_error(step, X509_V_ERR_CERT_REVOKED);
      is_valid = 0;
    }
  }
  sk_X509_CRL_pop_free(crls, X509_CRL_free);
  return is_valid;
}

// The TLS 1.3 suites among `ciphers` whose hash is or is not SHA-256, each followed by a colon.
std::string ListSuites(const STACK_OF(SSL_CIPHER) * ciphers, bool sha256) {
  std::string suites;
  for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); ++i) {
    const SSL_CIPHER* cipher = sk_SSL_CIPHER_value(ciphers, i);
    if (SSL_CIPHER_get_kx_nid(cipher) != NID_kx_any) continue;
    if ((EVP_MD_get_type(SSL_CIPHER_get_handshake_digest(cipher)) == NID_sha256) != sha256)
      continue;
    suites.append(SSL_CIPHER_get_name(cipher)).push_back(':');
  }
  return suites;
}

// In TLS 1.3 a key of psk_file works with SHA-256 suites only (RFC 8446, section 4.2.11), and
// OpenSSL chooses the suite before it looks at the key. So they go first if a client offers one.
int PreferPskSuites(SSL* ssl, int* alert, void*) {
  const unsigned char* extension = nullptr;
  std::size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_psk, &extension, &size) != 1) {
    return SSL_CLIENT_HELLO_SUCCESS;
  }
  const std::string suites =
      ListSuites(SSL_get_ciphers(ssl), true) + ListSuites(SSL_get_ciphers(ssl), false);
  if (SSL_set_ciphersuites(ssl, suites.c_str()) == 1) return SSL_CLIENT_HELLO_SUCCESS;
  *alert = SSL_AD_INTERNAL_ERROR;
  return SSL_CLIENT_HELLO_ERROR;
}

}  // namespace

// Makes one set. Stops at the first problem, except that warnings are collected.
class ContextSet::Loader {
 public:
  Loader(const Options& options, ContextSet& set, Complaints& complaints)
      : options_(options), set_(set), complaints_(complaints) {}

  bool Run() {
    WarnOfSkippedBlocks("chain_ca", options_.chain_ca);
    WarnOfSkippedBlocks("client_ca", options_.client_ca);
    WarnOfSkippedBlocks("crl", options_.crl);
    for (const std::string& path : options_.certs) WarnOfSkippedBlocks("cert", path);
    for (const std::string& path : options_.keys) WarnOfSkippedBlocks("key", path);
    if (!LoadPskKeys() || !LoadChainCa() || !LoadClientCa() || !LoadRevocationLists()) return false;
    for (std::size_t i = 0; i < options_.certs.size(); ++i) {
      if (!LoadPair(i)) return false;
    }
    set_.validities_["tls.client_ca"] = ListValidities(authorities_);
    set_.validities_["tls.crl"] = ListValidities(crls_, authorities_);
    if (!IsPublicTrustStore(intermediates_)) {
      set_.validities_["tls.chain_ca"] = ListValidities(intermediates_);
    }
    // Pre-shared keys alone need no certificate.
    if (set_.contexts_.empty() && !AddContext()) return false;
    return LoadTickets();
  }

 private:
  bool Problem(std::string key, std::string sentence) {
    complaints_.problems.push_back({std::move(key), std::move(sentence)});
    ERR_clear_error();
    return false;
  }
  void Warn(std::string key, std::string sentence) {
    complaints_.warnings.push_back({std::move(key), std::move(sentence)});
  }
  void WarnOfSkippedBlocks(const char* key, const std::string& path) {
    for (std::string& warning : ListSkippedBlocks(path)) Warn(key, std::move(warning));
  }

  bool LoadPskKeys() {
    if (options_.psk_file.empty()) return true;
    set_.psk_user_name_ = options_.psk_user_name;
    std::string problem;
    const std::optional<std::string> text = ReadFile(options_.psk_file, problem);
    if (!text) return Problem("psk_file", problem);
    if (!set_.psk_keys_.Parse(*text, problem)) {
      return Problem("psk_file", options_.psk_file + ": " + problem);
    }
    WarnOfReaders("psk_file", options_.psk_file);
    if (set_.psk_keys_.size() == 0) Warn("psk_file", options_.psk_file + " contains no key");
    for (const std::string& warning : set_.psk_keys_.warnings()) {
      Warn("psk_file", options_.psk_file + ": " + warning);
    }
    if (set_.psk_keys_.has_short_key()) {
      Warn("psk_file", options_.psk_file + " has keys shorter than 16 bytes, which can be guessed");
    }
    return true;
  }

  // A directory without certificates only leaves the chain as it is.
  bool LoadChainCa() {
    if (options_.chain_ca.empty()) return true;
    std::string problem;
    intermediates_ = ReadCaCertificates(options_.chain_ca, problem);
    if (!intermediates_.empty()) return true;
    if (std::error_code ignored; !std::filesystem::is_directory(options_.chain_ca, ignored)) {
      return Problem("chain_ca", problem);
    }
    Warn("chain_ca", problem);
    return true;
  }

  bool LoadClientCa() {
    if (options_.client_ca.empty()) return true;
    std::string problem;
    authorities_ = ReadCaCertificates(options_.client_ca, problem);
    if (authorities_.empty()) return Problem("client_ca", problem);
    for (const X509Ptr& authority : authorities_)
      WarnOfTime("client_ca", options_.client_ca, authority.get());
    return true;
  }

  bool LoadRevocationLists() {
    if (options_.crl.empty()) return true;
    std::string problem;
    crls_ = ReadRevocationLists(options_.crl, problem);
    if (crls_.empty()) return Problem("crl", problem);
    for (const CrlPtr& crl : crls_) {
      const ASN1_TIME* next = X509_CRL_get0_nextUpdate(crl.get());
      if (next != nullptr && X509_cmp_current_time(next) < 0) {
        Warn("crl",
             options_.crl +
                 " has expired: client certificates from its CA are rejected; renew the CRL");
      }
    }
    return true;
  }

  bool LoadPair(std::size_t i) {
    const std::string& cert_file = options_.certs[i];
    const std::string& key_file = options_.keys[i];
    std::string problem;
    std::vector<X509Ptr> chain = ReadCertificates(cert_file, problem);
    if (chain.empty()) return Problem("cert", problem);
    const KeyPtr& key = keys_.emplace_back(ReadKey(key_file, problem));
    if (key == nullptr) return Problem("key", problem);
    X509Ptr leaf = std::move(chain.front());
    chain.erase(chain.begin());
    if (X509_check_private_key(leaf.get(), key.get()) != 1) {
      return Problem("key", key_file + " does not match the certificate " + cert_file);
    }
    if (chain.empty()) chain = FindIntermediates(leaf.get());
    Context* context = Alternative(leaf.get(), key.get());
    if (context == nullptr) context = AddContext();
    if (context == nullptr) return false;
    if (!UsePair(*context, leaf.get(), key.get(), chain)) {
      return Problem("cert", cert_file + " cannot be used: " + TakeError());
    }
    WarnOfReaders("key", key_file);
    WarnOfTime("cert", cert_file, leaf.get());
    const std::int64_t not_after = NotAfter(leaf.get());
    if (set_.not_after_ == 0 || not_after < set_.not_after_) set_.not_after_ = not_after;
    std::vector<Validity>& validities = set_.validities_["tls.cert"];
    validities.push_back(ReadValidity(leaf.get()));
    for (Validity& issuer : ListValidities(chain)) validities.push_back(std::move(issuer));
    context->leaves.push_back(std::move(leaf));
    return true;
  }

  // The issuers of `certificate` in chain_ca or client_ca, without the root. Mosquitto sends those
  // of its cafile, so many deployments keep their chain there.
  std::vector<X509Ptr> FindIntermediates(X509* certificate) const {
    std::vector<X509Ptr> chain;
    const std::vector<X509Ptr>& cas = options_.chain_ca.empty() ? authorities_ : intermediates_;
    while (chain.size() < cas.size()) {  // CAs may have signed one another
      const auto issuer = std::ranges::find_if(cas, [&](const X509Ptr& authority) {
        return X509_check_issued(authority.get(), certificate) == X509_V_OK &&
               X509_cmp_current_time(X509_get0_notAfter(authority.get())) > 0 &&
               X509_verify(certificate, X509_get0_pubkey(authority.get())) == 1;
      });
      if (issuer == cas.end() || X509_self_signed(issuer->get(), 0) == 1) break;
      certificate = issuer->get();
      X509_up_ref(certificate);
      chain.emplace_back(certificate);
    }
    ERR_clear_error();
    return chain;
  }

  // A context for the same names whose certificates have other kinds of keys: OpenSSL chooses
  // between them by what the client understands.
  Context* Alternative(const X509* leaf, const EVP_PKEY* key) {
    for (Context& context : set_.contexts_) {
      const bool same_names = NamesOf(context.leaves.front().get()) == NamesOf(leaf);
      const bool other_key = std::ranges::none_of(context.leaves, [&](const X509Ptr& other) {
        return EVP_PKEY_get_base_id(X509_get0_pubkey(other.get())) == EVP_PKEY_get_base_id(key);
      });
      if (same_names && other_key) return &context;
    }
    return nullptr;
  }

  static bool UsePair(Context& context, X509* leaf, EVP_PKEY* key,
                      const std::vector<X509Ptr>& chain) {
    STACK_OF(X509)* others = sk_X509_new_null();
    for (const X509Ptr& one : chain) sk_X509_push(others, one.get());
    // Counts references of its own.
    const bool used = SSL_CTX_use_cert_and_key(context.context.get(), leaf, key, others, 0) == 1;
    sk_X509_free(others);
    return used;
  }

  // Null with a problem.
  Context* AddContext() {
    ContextPtr made(SSL_CTX_new(TLS_server_method()));
    SSL_CTX* context = made.get();
    if (context == nullptr) {
      Problem("cert", "cannot create a TLS context: " + TakeError());
      return nullptr;
    }
    ConfigureForPipe(context);
    SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_min_proto_version(context, NumberOf(options_.min_version));
    SSL_CTX_set_max_proto_version(context, NumberOf(options_.max_version));
    SSL_CTX_set_tlsext_servername_callback(context, &ChooseName);
    SSL_CTX_set_tlsext_servername_arg(context, &set_);
    if (!SetCiphers(context) || !SetVerification(context)) return nullptr;
    SetPsk(context);
    SSL_CTX_set_session_id_context(context, kSessionIdContext, sizeof(kSessionIdContext) - 1);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    set_.contexts_.push_back({std::move(made), {}});
    return &set_.contexts_.back();
  }

  bool SetCiphers(SSL_CTX* context) {
    std::string ciphers = options_.ciphers;
    if (ciphers.empty()) {
      if (!options_.certs.empty()) ciphers = kCiphers;
      if (!options_.psk_file.empty()) {
        if (!ciphers.empty()) ciphers += ':';
        ciphers += kPskCiphers;
      }
    }
    if (SSL_CTX_set_cipher_list(context, ciphers.c_str()) != 1) {
      return Problem("ciphers", "\"" + ciphers + "\" matches no cipher that OpenSSL supports");
    }
    if (!options_.ciphersuites.empty() &&
        SSL_CTX_set_ciphersuites(context, options_.ciphersuites.c_str()) != 1) {
      return Problem("ciphersuites", "\"" + options_.ciphersuites +
                                         "\" is not a valid list of TLS 1.3 cipher suites");
    }
    if (!options_.groups.empty() &&
        SSL_CTX_set1_groups_list(context, options_.groups.c_str()) != 1) {
      return Problem("groups",
                     "\"" + options_.groups +
                         "\" is not a valid list of key exchange groups, such as X25519:P-256");
    }
    return true;
  }

  bool SetVerification(SSL_CTX* context) {
    if (authorities_.empty()) return true;
    X509_STORE* store = SSL_CTX_get_cert_store(context);
    for (const X509Ptr& authority : authorities_) {
      if (X509_STORE_add_cert(store, authority.get()) != 1 ||
          SSL_CTX_add_client_CA(context, authority.get()) != 1) {
        return Problem("client_ca", options_.client_ca + " cannot be used: " + TakeError());
      }
    }
    for (const CrlPtr& crl : crls_) {
      if (X509_STORE_add_crl(store, crl.get()) != 1) {
        return Problem("crl", options_.crl + " cannot be used: " + TakeError());
      }
    }
    if (!crls_.empty()) {
      X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
      X509_STORE_set_verify_cb(store, &RejectRevokedRoot);
    }
    const int required = options_.require_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | required, nullptr);
    return true;
  }

  void SetPsk(SSL_CTX* context) {
    if (options_.psk_file.empty()) return;
    SSL_CTX_set_psk_server_callback(context, &TlsPipe::FindPsk);
    SSL_CTX_set_client_hello_cb(context, &PreferPskSuites, nullptr);
    if (set_.contexts_.empty() && options_.max_version == Version::k13 &&
        ListSuites(SSL_CTX_get_ciphers(context), true).empty()) {
      Warn("ciphersuites",
           "has no SHA-256 suite, so pre-shared keys do not work with TLS 1.3; add "
           "TLS_AES_128_GCM_SHA256");
    }
    if (!options_.psk_hint.empty()) {
      SSL_CTX_use_psk_identity_hint(context, options_.psk_hint.c_str());
    }
  }

  // Whoever can make a ticket can claim any client certificate, so the server's private key must
  // not be enough for that. With pre-shared keys, TlsPipe takes a reused session as proof of a key.
  bool LoadTickets() {
    const std::string& secret_file = options_.ticket_secret_file;
    if (!options_.psk_file.empty() && !secret_file.empty()) {
      return Problem("ticket_secret_file",
                     "cannot be combined with tls.psk_file, which turns session tickets off");
    }
    if (!options_.psk_file.empty() || (!authorities_.empty() && secret_file.empty())) {
      for (const Context& one : set_.contexts_) {
        SSL_CTX_set_options(one.context.get(), SSL_OP_NO_TICKET);
        SSL_CTX_set_num_tickets(one.context.get(), 0);
      }
      return true;
    }
    std::string problem;
    set_.tickets_ = SessionTickets::Load(options_, {keys_, authorities_, crls_}, problem);
    if (set_.tickets_ == nullptr) return Problem("ticket_secret_file", problem);
    WarnOfReaders("ticket_secret_file", secret_file);
    for (const Context& one : set_.contexts_) {
      set_.tickets_->Install(one.context.get());
      SSL_CTX_set_session_cache_mode(one.context.get(),
                                     SSL_SESS_CACHE_SERVER | SSL_SESS_CACHE_NO_INTERNAL_STORE);
    }
    // OpenSSL uses the cache of the context that a connection began with.
    SSL_CTX_sess_set_cache_size(set_.first(), kCachedSessionsMax);
    return true;
  }

  void WarnOfTime(const char* key, const std::string& file, const X509* certificate) {
    const int validity = ValidityNow(certificate);
    if (validity > 0) Warn(key, file + " has expired");
    if (validity < 0) Warn(key, file + " is not valid yet");
  }

  void WarnOfReaders(const char* key, const std::string& file) {
    struct stat found {};
    if (::stat(file.c_str(), &found) == 0 && (found.st_mode & S_IROTH) != 0) {
      Warn(key, file + " is world-readable; restrict its permissions");
    }
  }

  const Options& options_;
  ContextSet& set_;
  Complaints& complaints_;
  std::vector<KeyPtr> keys_;
  std::vector<X509Ptr> intermediates_;
  std::vector<X509Ptr>& authorities_ = set_.authorities_;
  std::vector<CrlPtr>& crls_ = set_.crls_;
};

ContextSet::ContextSet() = default;

// Connections keep the context alive, but none needs its cache.
ContextSet::~ContextSet() {
  if (contexts_.empty()) return;
#if OPENSSL_VERSION_PREREQ(3, 4)
  SSL_CTX_flush_sessions_ex(first(), 0);
#else
  SSL_CTX_flush_sessions(first(), 0);
#endif
}

void ContextSet::CacheSession(const SSL* ssl) const {
  SSL_SESSION* const session = SSL_get_session(ssl);
  unsigned id_bytes = 0;
  SSL_SESSION_get_id(session, &id_bytes);
  if (SSL_version(ssl) >= TLS1_3_VERSION || id_bytes == 0 || tickets_ == nullptr) {
    return;
  }
  // A resumed certificate is not verified again.
  const std::int64_t now = std::time(nullptr);
  std::int64_t deadline = std::min(now + kCachedSessionSeconds, FindNextCrlChange(crls_, now));
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(ssl);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    deadline = std::min(deadline, NotAfter(sk_X509_value(chain, i)));
  }
  if (deadline <= now) return;
  SSL_SESSION_set_timeout(session, deadline - now);
  SSL_CTX_add_session(first(), session);
}

bool ContextSet::IsRevoked(const SSL* ssl) const {
  X509* const leaf = ssl == nullptr ? nullptr : SSL_get0_peer_certificate(ssl);
  if (leaf == nullptr || crls_.empty()) return false;
  const auto is_listed = [this](X509* certificate) {
    return std::ranges::any_of(crls_, [certificate](const CrlPtr& crl) {
      X509_REVOKED* entry = nullptr;
      return X509_CRL_get0_by_cert(crl.get(), &entry, certificate) == 1;
    });
  };
  STACK_OF(X509)* const sent = SSL_get_peer_cert_chain(ssl);
  const STACK_OF(X509)* const verified = SSL_get0_verified_chain(ssl);  // null if resumed
  const STACK_OF(X509)* const chain = verified != nullptr ? verified : sent;
  bool is_suspect = is_listed(leaf);
  for (int i = 0; i < sk_X509_num(chain); ++i) is_suspect |= is_listed(sk_X509_value(chain, i));
  if (verified == nullptr)
    is_suspect |=
        std::ranges::any_of(authorities_, is_listed, [](const X509Ptr& ca) { return ca.get(); });
  if (!is_suspect) return false;
  // Verification costs far more, but tells CAs of one name apart. A leaf that is not listed
  // fails only for a revoked CA, because a ticket lacks the intermediates.
  const std::unique_ptr<X509_STORE_CTX, FreeWith<&X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  if (check == nullptr ||
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(first()), leaf, sent) != 1) {
    return true;
  }
  if (!is_listed(leaf)) {
    X509_STORE_CTX_set_verify_cb(check.get(), [](int is_valid, X509_STORE_CTX* step) {
      if (RejectRevokedRoot(is_valid, step) != 0) return 1;
      return X509_STORE_CTX_get_error(step) == X509_V_ERR_CERT_REVOKED ? 0 : 1;
    });
  }
  const bool is_revoked = X509_verify_cert(check.get()) != 1;
  ERR_clear_error();
  return is_revoked;
}

std::shared_ptr<const ContextSet> ContextSet::Load(const Options& options, Complaints& complaints) {
  std::shared_ptr<ContextSet> set(new ContextSet());
  if (!Loader(options, *set, complaints).Run()) return nullptr;
  return set;
}

SSL_CTX* ContextSet::ForName(std::string_view server_name) const {
  for (const Context& context : contexts_) {
    for (const X509Ptr& leaf : context.leaves) {
      const int match =
          X509_check_host(leaf.get(), server_name.data(), server_name.size(), 0, nullptr);
      if (match == 1) return context.context.get();
    }
  }
  return first();
}

}  // namespace tern::tls
