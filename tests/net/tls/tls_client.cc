#include "tests/net/tls/tls_client.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "broker/net/tcp_pipe.h"
#include "storage/base/check.h"

namespace tern::tls {

using net::IoStatus;

TlsClient::TlsClient(const ClientOptions& options)
    : options_(options),
      context_(SSL_CTX_new(TLS_client_method())),
      input_(BIO_new(BIO_s_mem())),
      output_(BIO_new(BIO_s_mem())) {
  SSL_CTX* context = context_.get();
  // Tests look at what comes, also at what a careful client would refuse.
  SSL_CTX_set_security_level(context, 0);
  SSL_CTX_set_min_proto_version(context, options.version);
  SSL_CTX_set_max_proto_version(context, options.version);
  if (!options.ciphers.empty()) SSL_CTX_set_cipher_list(context, options.ciphers.c_str());
  if (!options.ciphersuites.empty()) {
    SSL_CTX_set_ciphersuites(context, options.ciphersuites.c_str());
  }
  if (!options.psk_identity.empty()) SSL_CTX_set_psk_client_callback(context, &GivePsk);
  if (options.credential != nullptr) {
    SSL_CTX_use_certificate(context, options.credential->certificate.get());
    SSL_CTX_use_PrivateKey(context, options.credential->key.get());
  }
  ssl_.reset(SSL_new(context));
  SSL_set_bio(ssl_.get(), input_, output_);
  SSL_set_app_data(ssl_.get(), this);
  BIO_set_mem_eof_return(input_, -1);
  if (!options.server_name.empty()) {
    SSL_set_tlsext_host_name(ssl_.get(), options.server_name.c_str());
  }
  SSL_set_connect_state(ssl_.get());
}

unsigned TlsClient::GivePsk(SSL* ssl, const char*, char* identity, unsigned identity_max,
                            unsigned char* key, unsigned key_max) {
  const TlsClient& client = *static_cast<TlsClient*>(SSL_get_app_data(ssl));
  const std::string& name = client.options_.psk_identity;
  const std::string& psk = client.options_.psk;
  TERN_CHECK(name.size() < identity_max && psk.size() <= key_max, "a test's key is short");
  std::memcpy(identity, name.c_str(), name.size() + 1);
  std::memcpy(key, psk.data(), psk.size());
  return static_cast<unsigned>(psk.size());
}

void TlsClient::Note(int returned) {
  const int error = SSL_get_error(ssl_.get(), returned);
  if (error == SSL_ERROR_SSL || error == SSL_ERROR_SYSCALL) {
    const std::string reason = TakeError();
    if (fault_.empty()) fault_ = reason;
  }
  ERR_clear_error();
}

void TlsClient::Handshake() {
  if (done() || !fault_.empty()) return;
  ERR_clear_error();
  const int returned = SSL_do_handshake(ssl_.get());
  if (returned != 1) Note(returned);
}

std::string TlsClient::TakeOutput() {
  std::string bytes(BIO_ctrl_pending(output_), '\0');
  if (!bytes.empty()) BIO_read(output_, bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

void TlsClient::GiveInput(std::string_view bytes) {
  if (!bytes.empty()) BIO_write(input_, bytes.data(), static_cast<int>(bytes.size()));
}

void TlsClient::EndInput() {
  BIO_set_mem_eof_return(input_, 0);
}

void TlsClient::Send(std::string_view text) {
  while (!text.empty()) {
    std::size_t n = 0;
    ASSERT_EQ(SSL_write_ex(ssl_.get(), text.data(), text.size(), &n), 1);
    text.remove_prefix(n);
  }
}

std::string TlsClient::Receive() {
  std::string all;
  std::array<char, 16384> buffer;
  std::size_t n = 0;
  ERR_clear_error();
  int returned = 0;
  while ((returned = SSL_read_ex(ssl_.get(), buffer.data(), buffer.size(), &n)) == 1) {
    all.append(buffer.data(), n);
  }
  Note(returned);
  return all;
}

bool TlsClient::closed_in_order() const {
  return (SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0;
}

std::string TlsClient::ServerCommonName() const {
  const X509Ptr certificate(SSL_get1_peer_certificate(ssl_.get()));
  if (certificate == nullptr) return "";
  std::array<char, 256> name{};
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate.get()), NID_commonName, name.data(),
                            static_cast<int>(name.size()));
  return name.data();
}

namespace {

std::pair<int, int> SocketPair() {
  std::array<int, 2> ends{};
  TERN_CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) == 0,
             "a test has descriptors");
  return {ends[0], ends[1]};
}

}  // namespace

TlsPair::TlsPair(const Options& options, const ClientOptions& client_options)
    : far(-1), client(client_options) {
  Complaints complaints;
  std::shared_ptr<const ContextSet> set = ContextSet::Load(options, complaints);
  for (const Complaint& problem : complaints.problems) {
    ADD_FAILURE() << problem.key << ": " << problem.sentence;
  }
  const auto [ours, theirs] = SocketPair();
  far = net::TestSocket(theirs);
  pipe =
      TlsPipe::Make(std::make_unique<net::TcpPipe>(ours), std::move(set), options.user_name, *this);
}

TlsPair::TlsPair(std::unique_ptr<net::Pipe> made, net::TestSocket other,
                 const ClientOptions& client_options)
    : pipe(std::move(made)), far(std::move(other)), client(client_options) {}

void TlsPair::Open() {
  if (is_open_) return;
  opened = pipe->Open();
  is_open_ = opened.status == IoStatus::kOk;
}

void TlsPair::Deliver() {
  for (std::string bytes = far.Receive(); !bytes.empty(); bytes = far.Receive()) {
    client.GiveInput(bytes);
  }
  if (far.ended()) client.EndInput();
}

void TlsPair::Carry(std::size_t step) {
  std::string bytes = client.TakeOutput();
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t sent = far.Send(std::string_view(bytes).substr(at, step));
    if (far.broken()) return;
    at += sent;
    if (is_open_) {
      received_ += Read();
    } else {
      Open();
    }
  }
}

void TlsPair::Shake() {
  for (int round = 0; round < 20; ++round) {
    client.Handshake();
    Carry();
    Open();
    Deliver();
  }
  client.Handshake();
}

std::string TlsPair::Read() {
  std::string all = std::exchange(received_, {});
  std::array<std::uint8_t, 4096> buffer;
  do {
    last_read = pipe->Read(buffer);
    if (last_read.status == IoStatus::kOk) {
      all.append(reinterpret_cast<const char*>(buffer.data()), last_read.bytes);
    }
  } while (last_read.status == IoStatus::kOk && last_read.more);
  return all;
}

void TlsPair::Write(std::string_view text) {
  while (!text.empty()) {
    const iovec entry{const_cast<char*>(text.data()), text.size()};
    const net::IoResult written = pipe->Write({&entry, 1});
    ASSERT_TRUE(written.status == IoStatus::kOk || written.status == IoStatus::kWouldBlock);
    text.remove_prefix(written.bytes);
    Deliver();
  }
}

net::TransportFacts TlsPair::Facts() const {
  net::TransportFacts facts;
  pipe->Describe(facts);
  return facts;
}

}  // namespace tern::tls
