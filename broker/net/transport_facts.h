// What the layers below MQTT learnt of the other end while they shook hands: for whoever
// authenticates, limits or logs. A plain connection has none.
//
// Life: filled by Pipe::Describe() on the handshaker, owned by the Connection afterwards and never
// changed. Every text was checked by its layer: no NUL, no control characters.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/address.h"
#include "broker/net/door.h"

namespace tern::net {

// A certificate that the client showed and that was verified.
struct ClientCertificate {
  std::string common_name;  // Of the subject; empty when there is none or more than one.
  std::string subject;      // As in RFC 2253; empty when it is too long for a name.
  std::vector<std::string> dns_names;
  std::vector<std::string> emails;
  std::vector<std::string> uris;
  std::string fingerprint;  // SHA-256, 64 hexadecimal digits in lower case.

  // The value of an attribute such as "OU", escaped as in `subject`. Empty unless the subject has
  // exactly one of that type.
  [[nodiscard]] std::string_view FindSubjectAttribute(std::string_view type) const noexcept;
};

struct TransportFacts {
  // The real client where a PROXY header named it; otherwise what the socket says.
  PeerAddress peer;
  // Not kWelcome: the connection was let in only so that its CONNECT can be refused with this.
  Entry entry = Entry::kWelcome;

  std::string_view tls_version;  // "TLSv1.3"; empty without TLS. Static text.
  std::string_view tls_cipher;   // "TLS_AES_256_GCM_SHA384". Static text.
  std::string server_name;       // What the client asked for (SNI); empty when it did not.
  // Null: the client showed no certificate.
  std::unique_ptr<const ClientCertificate> certificate;
  std::string psk_identity;  // Empty without a pre-shared key.
  // The user name that the listener takes from certificate or PSK identity; empty when it takes
  // none. A client with one needs no password.
  std::string user_name;

  std::string websocket_origin;  // Empty without WebSocket, or when the client sent none.
};

}  // namespace tern::net
