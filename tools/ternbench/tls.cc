#include "tools/ternbench/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cerrno>
#include <stdexcept>

namespace tern::bench {
namespace {

std::string TakeError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "connection lost" : reason;
}

void Check(bool good, const std::string& what) {
  if (!good) throw std::runtime_error(what + ": " + TakeError());
}

}  // namespace

void TlsContext::Free::operator()(void* context) const noexcept {
  SSL_CTX_free(static_cast<SSL_CTX*>(context));
}

void TlsContext::FreeSession::operator()(void* session) const noexcept {
  SSL_SESSION_free(static_cast<SSL_SESSION*>(session));
}

TlsContext::TlsContext(const TlsSettings& settings)
    : context_(SSL_CTX_new(TLS_client_method())),
      resume_(settings.resume),
      server_name_(settings.server_name) {
  SSL_CTX* context = static_cast<SSL_CTX*>(context_.get());
  Check(context != nullptr, "TLS");
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  if (settings.version == 12) SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
  if (settings.version == 13) SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  if (!settings.groups.empty()) {
    Check(SSL_CTX_set1_groups_list(context, settings.groups.c_str()) == 1,
          "--tls-groups " + settings.groups);
  }
  if (!settings.ca.empty()) {
    Check(SSL_CTX_load_verify_file(context, settings.ca.c_str()) == 1, "--ca " + settings.ca);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  }
  if (settings.cert.empty()) return;
  Check(SSL_CTX_use_certificate_chain_file(context, settings.cert.c_str()) == 1,
        "--cert " + settings.cert);
  Check(SSL_CTX_use_PrivateKey_file(context, settings.key.c_str(), SSL_FILETYPE_PEM) == 1,
        "--key " + settings.key);
}

TlsContext::~TlsContext() = default;

void TlsStream::Free::operator()(void* stream) const noexcept {
  SSL_free(static_cast<SSL*>(stream));
}

TlsStream::TlsStream(const TlsContext& context, int fd)
    : context_(context), stream_(SSL_new(static_cast<SSL_CTX*>(context.context_.get()))) {
  SSL* ssl = static_cast<SSL*>(stream_.get());
  SSL_set_fd(ssl, fd);
  if (!context.server_name_.empty()) SSL_set_tlsext_host_name(ssl, context.server_name_.c_str());
  SSL_set_connect_state(ssl);
  if (context.sessions_.empty()) return;
  SSL_set_session(ssl, static_cast<SSL_SESSION*>(context.sessions_.back().get()));
  context.sessions_.pop_back();
  offered_ticket_ = true;
}

TlsStream::~TlsStream() = default;

void TlsStream::SaveSession() {
  SSL* ssl = static_cast<SSL*>(stream_.get());
  if (!context_.resume_ || SSL_is_init_finished(ssl) != 1) return;
  SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN);  // Otherwise SSL_free() invalidates the session.
  context_.sessions_.emplace_back(SSL_get1_session(ssl));
}

TlsStream::Step TlsStream::Handshake() {
  SSL* ssl = static_cast<SSL*>(stream_.get());
  ERR_clear_error();
  const int returned = SSL_do_handshake(ssl);
  if (returned == 1 && offered_ticket_ && SSL_session_reused(ssl) != 1) {
    why_ = "the broker did not resume the session (--tls-resume)";
    return Step::kFailed;
  }
  if (returned == 1) return Step::kDone;
  switch (SSL_get_error(ssl, returned)) {
    case SSL_ERROR_WANT_READ:
      return Step::kWantRead;
    case SSL_ERROR_WANT_WRITE:
      return Step::kWantWrite;
    default:
      why_ = TakeError();
      return Step::kFailed;
  }
}

ssize_t TlsStream::Failed(int returned) {
  switch (SSL_get_error(static_cast<SSL*>(stream_.get()), returned)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_ZERO_RETURN:
      return 0;
    case SSL_ERROR_SYSCALL:
      if (errno == 0 || errno == EAGAIN) errno = ECONNRESET;
      return -1;
    default:
      ERR_clear_error();
      errno = EPROTO;
      return -1;
  }
}

ssize_t TlsStream::Send(const std::uint8_t* bytes, std::size_t size) {
  SSL* ssl = static_cast<SSL*>(stream_.get());
  std::size_t sent = 0;
  while (sent < size) {
    ERR_clear_error();
    std::size_t n = 0;
    const int returned = SSL_write_ex(ssl, bytes + sent, size - sent, &n);
    if (returned != 1) {
      if (sent > 0) break;
      return Failed(returned);
    }
    sent += n;
  }
  return static_cast<ssize_t>(sent);
}

ssize_t TlsStream::Receive(std::uint8_t* into, std::size_t size) {
  SSL* ssl = static_cast<SSL*>(stream_.get());
  std::size_t received = 0;
  has_more_ = false;
  while (received < size) {
    ERR_clear_error();
    std::size_t n = 0;
    const int returned = SSL_read_ex(ssl, into + received, size - received, &n);
    if (returned != 1) {
      if (received > 0) return static_cast<ssize_t>(received);
      return Failed(returned);
    }
    received += n;
  }
  has_more_ = true;
  return static_cast<ssize_t>(received);
}

}  // namespace tern::bench
