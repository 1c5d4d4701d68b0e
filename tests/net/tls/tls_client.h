// The client's end of a TLS connection in tests: OpenSSL over memory, so that the test decides when
// which bytes travel, and a frame that carries them to a TlsPipe and back over a socket pair.
// Everything runs on the test's own thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/pipe.h"
#include "broker/net/tls/context_set.h"
#include "broker/net/tls/options.h"
#include "broker/net/tls/tls_pipe.h"
#include "broker/net/transport_facts.h"
#include "tests/net/sockets.h"
#include "tests/net/tls/certificates.h"

namespace tern::tls {

struct ClientOptions {
  int version = TLS1_3_VERSION;            // The only one it speaks.
  const Credential* credential = nullptr;  // What it shows when it is asked.
  std::string server_name = {};
  std::string psk_identity = {};
  std::string psk = {};           // Raw bytes.
  std::string ciphers = {};       // Of TLS 1.2.
  std::string ciphersuites = {};  // Of TLS 1.3.
};

class TlsClient {
 public:
  explicit TlsClient(const ClientOptions& options);

  // Goes on with the handshake as far as it can.
  void Handshake();
  [[nodiscard]] bool done() const { return SSL_is_init_finished(ssl_.get()) == 1; }
  // What it wants to send, taken.
  [[nodiscard]] std::string TakeOutput();
  void GiveInput(std::string_view bytes);
  void EndInput();

  void Send(std::string_view text);
  // All that has arrived decrypted.
  [[nodiscard]] std::string Receive();
  // The broker said close_notify.
  [[nodiscard]] bool closed_in_order() const;
  // OpenSSL's name of the alert or fault that ended it; empty so far.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  [[nodiscard]] std::string ServerCommonName() const;
  [[nodiscard]] SSL* ssl() const { return ssl_.get(); }

 private:
  static unsigned GivePsk(SSL* ssl, const char* hint, char* identity, unsigned identity_max,
                          unsigned char* key, unsigned key_max);
  void Note(int returned);

  ClientOptions options_;
  ContextPtr context_;
  SslPtr ssl_;
  BIO* input_;   // Owned by ssl_.
  BIO* output_;  // Owned by ssl_.
  std::string fault_;
};

// A client and a pipe with the bytes between them.
class TlsPair final : private HandshakeObserver {
 public:
  TlsPair(const Options& options, const ClientOptions& client);
  // The pipe is `pipe`, made elsewhere, and `far` its other end.
  TlsPair(std::unique_ptr<net::Pipe> pipe, net::TestSocket far, const ClientOptions& client);

  // Carries bytes both ways and lets both sides go on until neither has anything to do.
  void Shake();
  // Moves what the client wants to send to the socket, `step` bytes at a time with a read or a step
  // of the handshake in between.
  void Carry(std::size_t step = 1U << 20U);
  // Reads all that the pipe has.
  [[nodiscard]] std::string Read();
  // Writes all of `text` through the pipe, and carries it to the client.
  void Write(std::string_view text);
  // Brings what the broker has sent to the client.
  void Deliver();

  [[nodiscard]] net::TransportFacts Facts() const;

  std::unique_ptr<net::Pipe> pipe;
  net::TestSocket far;
  TlsClient client;
  net::IoResult opened;                   // Of the last Open().
  net::IoResult last_read;                // Of the last Read().
  std::optional<HandshakeResult> result;  // What the observer was told.
  int results = 0;

 private:
  void OnHandshake(HandshakeResult outcome) override {
    result = outcome;
    ++results;
  }
  void Open();

  bool is_open_ = false;
  std::string received_;
};

}  // namespace tern::tls
