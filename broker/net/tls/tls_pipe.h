// TLS over another pipe, as the server or as the client.
//
// OpenSSL reads and writes the pipe below by a BIO of ours, so records are decrypted out of, and
// encrypted into, buffers that exist only while bytes are under way: an idle connection holds
// OpenSSL's state and nothing else. Output is gathered into records, and those into batches.
// Life: as every Pipe; the handshake runs on a handshaker, everything after it on the reactor. The
// peer cannot renegotiate. An end without close_notify is taken for an end, because MQTT says
// goodbye itself.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "broker/net/pipe.h"
#include "broker/net/tls/context_set.h"
#include "broker/net/tls/handshake_result.h"
#include "broker/net/tls/openssl_ptr.h"
#include "broker/net/tls/options.h"
#include "broker/net/transport_facts.h"

namespace tern::tls {

class Connector;

// Told once for each connection that began to speak.
class HandshakeObserver {
 public:
  virtual void OnHandshake(HandshakeResult result) = 0;
  // Follows OnHandshake(kOk) if a session ticket was accepted.
  virtual void OnResumption() {}

 protected:
  ~HandshakeObserver() = default;
};

class TlsPipe final : public net::Pipe {
 public:
  // Null when OpenSSL has no memory. `observer` outlives the pipe.
  [[nodiscard]] static std::unique_ptr<TlsPipe> Make(std::unique_ptr<net::Pipe> below,
                                                     std::shared_ptr<const ContextSet> set,
                                                     UserNameFrom user_name,
                                                     HandshakeObserver& observer);
  // The client's side. Null when OpenSSL has no memory.
  [[nodiscard]] static std::unique_ptr<TlsPipe> MakeClient(
      std::unique_ptr<net::Pipe> below, std::shared_ptr<const Connector> connector);
  ~TlsPipe() override;

  net::IoResult Open() override;
  void Describe(net::TransportFacts& facts) const override;
  net::IoResult Read(std::span<std::uint8_t> into) override;
  net::IoResult Write(std::span<const iovec> entries) override;
  void ShutdownWrite(net::CloseCause cause) override;
  [[nodiscard]] std::string_view trouble() const override;
  [[nodiscard]] const ssl_st* GetSsl() const override { return ssl_.get(); }
  [[nodiscard]] int fd() const override { return below_->fd(); }

  // OpenSSL's callback for pre-shared keys: writes the key of `identity`, returns its length, 0 for
  // nobody.
  static unsigned FindPsk(SSL* ssl, const char* identity, unsigned char* key, unsigned key_max);

 private:
  class Bio;
  friend class Bio;
  enum class State : std::uint8_t { kOpening, kOpen, kFailed };
  // What is wanted once, during the handshake; gone when the connection has been described.
  struct Opening;
  // What an idle connection does not need.
  struct Extra {
    std::string trouble;
    std::string unsent;  // Records that the pipe below has not taken.
    std::size_t unreported_bytes =
        0;  // The plaintext of their batch, which the caller offers again.
  };

  TlsPipe(std::unique_ptr<net::Pipe> below, SslPtr ssl, std::unique_ptr<Opening> opening);

  [[nodiscard]] bool AttachBio();
  [[nodiscard]] Extra& extra();
  // Removes what the pipe below takes from `records`. kOk: that was all.
  [[nodiscard]] net::IoResult SendRecords(std::string& records);
  void CountBatch(std::size_t bytes);
  [[nodiscard]] bool is_client() const { return SSL_is_server(ssl_.get()) == 0; }
  [[nodiscard]] net::IoResult Connect();
  void RecordReadFailure(net::IoStatus status, unsigned long error);
  [[nodiscard]] net::IoResult Accept();
  [[nodiscard]] bool TakeIdentity();
  [[nodiscard]] net::IoResult FailHandshake(HandshakeResult result, unsigned long error);
  // What OpenSSL's answer to a call that did not succeed means; `returned` as it returned it.
  [[nodiscard]] net::IoResult Unfinished(int returned);

  std::unique_ptr<net::Pipe> below_;
  SslPtr ssl_;
  std::unique_ptr<Opening> opening_;
  std::unique_ptr<Extra> extra_;
  State state_ = State::kOpening;
  bool below_open_ = false;
  // Of the pipe below, during one call:
  bool below_empty_ = false;                               // It has nothing more to read.
  net::Readiness below_wait_ = net::Readiness::kReadable;  // What it said last to wait for.
  net::IoStatus below_status_ = net::IoStatus::kOk;        // How it ended or broke.

  // The batches of several records in one second. The count stays once the peer has proved fast.
  std::uint8_t second_ = 0;
  std::uint16_t kilobytes_ = 0;
};

}  // namespace tern::tls
