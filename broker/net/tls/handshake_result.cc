#include "broker/net/tls/handshake_result.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

namespace tern::tls {

std::string_view ToString(HandshakeResult result) noexcept {
  switch (result) {
    case HandshakeResult::kOk:
      return "ok";
    case HandshakeResult::kVersion:
      return "version";
    case HandshakeResult::kCipher:
      return "cipher";
    case HandshakeResult::kNotTls:
      return "not_tls";
    case HandshakeResult::kNoCertificate:
      return "no_certificate";
    case HandshakeResult::kBadCertificate:
      return "bad_certificate";
    case HandshakeResult::kUserName:
      return "user_name";
    case HandshakeResult::kPsk:
      return "psk";
    case HandshakeResult::kRefusedByPeer:
      return "refused_by_peer";
    case HandshakeResult::kClosed:
      return "closed";
    case HandshakeResult::kOther:
      return "other";
  }
  return "other";
}

HandshakeResult Classify(unsigned long error) noexcept {
  if (ERR_GET_LIB(error) != ERR_LIB_SSL) return HandshakeResult::kOther;
  const int reason = ERR_GET_REASON(error);
  // Alerts of the peer are reported as 1000 and the alert's number.
  if (reason >= SSL_AD_REASON_OFFSET) return HandshakeResult::kRefusedByPeer;
  switch (reason) {
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_NO_PROTOCOLS_AVAILABLE:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_VERSION_TOO_HIGH:
    case SSL_R_INAPPROPRIATE_FALLBACK:
      return HandshakeResult::kVersion;
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_SUITABLE_KEY_SHARE:
    case SSL_R_NO_SUITABLE_GROUPS:
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
    case SSL_R_NO_SHARED_SIGNATURE_ALGORITHMS:
      return HandshakeResult::kCipher;
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_UNEXPECTED_MESSAGE:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_BAD_RECORD_TYPE:
      return HandshakeResult::kNotTls;
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return HandshakeResult::kNoCertificate;
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return HandshakeResult::kBadCertificate;
    case SSL_R_PSK_IDENTITY_NOT_FOUND:
    case SSL_R_BINDER_DOES_NOT_VERIFY:
    case SSL_R_BAD_PSK_IDENTITY:
    case SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC:
    case SSL_R_DIGEST_CHECK_FAILED:
      return HandshakeResult::kPsk;
    default:
      return HandshakeResult::kOther;
  }
}

std::string Explain(HandshakeResult result, unsigned long error, long verify_result) {
  switch (result) {
    case HandshakeResult::kClosed:
      return "tls: the client closed the connection during the handshake";
    case HandshakeResult::kUserName:
      return "tls: the client's certificate does not have exactly one usable name";
    case HandshakeResult::kBadCertificate:
      if (verify_result == X509_V_OK) break;
      return std::string("tls: client certificate: ") +
             X509_verify_cert_error_string(verify_result);
    default:
      break;
  }
  const char* reason = ERR_reason_error_string(error);
  const std::string text = reason == nullptr ? "handshake failed" : reason;
  return "tls: " +
         (result == HandshakeResult::kRefusedByPeer ? "alert from the client: " + text : text);
}

}  // namespace tern::tls
