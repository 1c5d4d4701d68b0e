// A wrong pre-shared key or client certificate yields no identity, whatever the TLS version, the
// cipher and the certificate that SNI selects.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <string>
#include <vector>

#include "broker/net/tcp_pipe.h"
#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

constexpr const char* kRightPsk = "0123456789abcdef";
constexpr const char* kWrongPsk = "0123456789abcdeX";
constexpr const char* kSha384Suite = "TLS_AES_256_GCM_SHA384";
constexpr std::array kSha256Suites = {"TLS_AES_128_GCM_SHA256", "TLS_CHACHA20_POLY1305_SHA256"};
constexpr std::array kServerNames = {"", "rsa.example"};

class WrongCredentialTest : public ::testing::Test {
 protected:
  WrongCredentialTest() {
    options_.psk_file = folder_.Write("psk", "device-1:30313233343536373839616263646566\n");
  }

  void AddCertificates() {
    for (const bool rsa : {false, true}) {
      const std::string name = rsa ? "rsa.example" : "ec.example";
      const PairFiles files = WritePair(
          folder_, name,
          ca_.Issue({.common_names = {name}, .alternative_names = "DNS:" + name, .rsa = rsa}));
      options_.certs.push_back(files.cert);
      options_.keys.push_back(files.key);
    }
  }

  void VerifyClientCertificates() {
    options_.client_ca = folder_.Write("ca.crt", ca_.CertificatePem());
    options_.user_name = UserNameFrom::kCommonName;
  }

  // The user name that the handshake has established; empty if none.
  std::string LogIn(const ClientOptions& client) {
    TlsPair pair(options_, client);
    pair.Shake();
    const net::TransportFacts facts = pair.Facts();
    EXPECT_EQ(facts.psk_identity, facts.certificate == nullptr ? facts.user_name : "");
    return facts.user_name;
  }

  std::string LogInWithPsk(ClientOptions client, const char* key) {
    client.psk_identity = "device-1";
    client.psk = key;
    return LogIn(client);
  }

  void ExpectOnlyTheRightPsk(const ClientOptions& client) {
    SCOPED_TRACE(client.ciphers + client.ciphersuites + " " + client.server_name);
    EXPECT_EQ(LogInWithPsk(client, kRightPsk), "device-1");
    EXPECT_EQ(LogInWithPsk(client, kWrongPsk), "");
  }

  void ExpectOnlyTheRightPskWithEveryCipher(const char* server_name) {
    for (const char* cipher :
         {"PSK-AES128-GCM-SHA256", "PSK-AES256-GCM-SHA384", "PSK-CHACHA20-POLY1305",
          "PSK-AES128-CBC-SHA", "ECDHE-PSK-CHACHA20-POLY1305", "ECDHE-PSK-AES256-CBC-SHA384"}) {
      ExpectOnlyTheRightPsk(
          {.version = TLS1_2_VERSION, .server_name = server_name, .ciphers = cipher});
    }
    for (const char* suite : kSha256Suites) {
      ExpectOnlyTheRightPsk({.server_name = server_name, .ciphersuites = suite});
    }
    ExpectOnlyTheRightPsk({.server_name = server_name});
    EXPECT_EQ(LogInWithPsk({.server_name = server_name, .ciphersuites = kSha384Suite}, kWrongPsk),
              "");
  }

  TestFolder folder_;
  TestAuthority ca_;
  Options options_;
};

TEST_F(WrongCredentialTest, PskAlone) {
  ExpectOnlyTheRightPskWithEveryCipher("");
}

TEST_F(WrongCredentialTest, PskBesideCertificates) {
  AddCertificates();
  for (const char* server_name : kServerNames) ExpectOnlyTheRightPskWithEveryCipher(server_name);
}

TEST_F(WrongCredentialTest, PskWithConfiguredCiphers) {
  AddCertificates();
  options_.ciphers = "PSK";
  for (const char* cipher : {"RSA-PSK-AES128-GCM-SHA256", "PSK-AES128-CCM"}) {
    ExpectOnlyTheRightPsk(
        {.version = TLS1_2_VERSION, .server_name = "rsa.example", .ciphers = cipher});
  }
}

TEST_F(WrongCredentialTest, PskWithConfiguredSuites) {
  AddCertificates();
  options_.ciphersuites = std::string(kSha384Suite) + ":" + kSha256Suites[0];
  ExpectOnlyTheRightPsk({});
  TlsPair without_psk(options_, {});
  without_psk.Shake();
  EXPECT_EQ(without_psk.Facts().tls_cipher, kSha384Suite);

  options_.ciphersuites = kSha384Suite;
  EXPECT_EQ(LogInWithPsk({}, kWrongPsk), "");
  Complaints complaints;
  ASSERT_NE(ContextSet::Load(options_, complaints), nullptr);
  ASSERT_EQ(complaints.warnings.size(), 1U);
  EXPECT_EQ(complaints.warnings.front().key, "ciphersuites");
}

TEST_F(WrongCredentialTest, PskAfterAHelloRetryRequest) {
  AddCertificates();
  Complaints complaints;
  const std::shared_ptr<const ContextSet> set = ContextSet::Load(options_, complaints);
  // The client's first key share is X25519.
  ASSERT_EQ(SSL_CTX_set1_groups_list(set->first(), "P-256"), 1);
  struct IgnoringObserver final : HandshakeObserver {
    void OnHandshake(HandshakeResult /*result*/) override {}
  } observer;
  for (const bool right : {true, false}) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
    TlsPair pair(
        TlsPipe::Make(std::make_unique<net::TcpPipe>(ends[0]), set, UserNameFrom::kNone, observer),
        net::TestSocket(ends[1]),
        {.psk_identity = "device-1", .psk = right ? kRightPsk : kWrongPsk});
    pair.Shake();
    EXPECT_EQ(pair.Facts().user_name, right ? "device-1" : "") << pair.pipe->trouble();
  }
}

TEST_F(WrongCredentialTest, AnUnprovedPskIdentityIsNotAttachedToACertificate) {
  AddCertificates();
  VerifyClientCertificates();
  const Credential device = ca_.Issue({.common_names = {"device-2"}});
  EXPECT_EQ(LogInWithPsk({.credential = &device, .ciphersuites = kSha384Suite}, kWrongPsk),
            "device-2");
}

TEST_F(WrongCredentialTest, ClientCertificate) {
  AddCertificates();
  VerifyClientCertificates();
  const Credential right = ca_.Issue({.common_names = {"device-1"}});
  // Same issuer name and subject.
  const Credential forged = TestAuthority().Issue({.common_names = {"device-1"}});
  // The right certificate with another private key, which claims the certificate's public key.
  Credential stolen = ca_.Issue({.common_names = {"device-1"}});
  stolen.key = std::move(ca_.Issue({.common_names = {"thief"}}).key);
  unsigned char* point = nullptr;
  const std::size_t size =
      EVP_PKEY_get1_encoded_public_key(X509_get0_pubkey(stolen.certificate.get()), &point);
  EXPECT_EQ(EVP_PKEY_set1_encoded_public_key(stolen.key.get(), point, size), 1);
  OPENSSL_free(point);

  for (const char* server_name : kServerNames) {
    std::vector<ClientOptions> clients;
    for (const char* ciphers : {"ECDHE+AES128+AESGCM", "ECDHE+AES256+AESGCM", "ECDHE+CHACHA20"}) {
      clients.push_back({.version = TLS1_2_VERSION, .ciphers = ciphers});
    }
    for (const char* suite : kSha256Suites) clients.push_back({.ciphersuites = suite});
    clients.push_back({.ciphersuites = kSha384Suite});
    for (ClientOptions& client : clients) {
      SCOPED_TRACE(client.ciphers + client.ciphersuites + " " + server_name);
      client.server_name = server_name;
      client.credential = &right;
      EXPECT_EQ(LogIn(client), "device-1");
      for (const Credential* wrong : std::array<const Credential*, 2>{&forged, &stolen}) {
        client.credential = wrong;
        TlsPair pair(options_, client);
        pair.Shake();
        EXPECT_NE(pair.opened.status, net::IoStatus::kOk);
        EXPECT_EQ(pair.Facts().user_name, "");
      }
    }
  }
}

// A resumed session would skip the proof, and TlsPipe takes "reused" to mean that a key was proved.
TEST_F(WrongCredentialTest, NoSessionOfAnAuthenticatedClientCanBeResumed) {
  AddCertificates();
  const auto expect_no_resumption = [this](const ClientOptions& client) {
    TlsPair first(options_, client);
    first.Shake();
    ASSERT_EQ(first.Facts().user_name, "device-1");
    first.Write("x");
    EXPECT_EQ(first.client.Receive(), "x");  // Tickets would have arrived by now.
    const SSL_SESSION* session = SSL_get0_session(first.client.ssl());
    EXPECT_EQ(SSL_SESSION_is_resumable(session), 0);
  };
  const Credential device = ca_.Issue({.common_names = {"device-1"}});
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    expect_no_resumption(
        {.version = version, .psk_identity = "device-1", .psk = kRightPsk, .ciphers = "PSK"});
  }
  options_.psk_file.clear();
  VerifyClientCertificates();
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    expect_no_resumption({.version = version, .credential = &device, .server_name = "rsa.example"});
  }
}

}  // namespace
}  // namespace tern::tls
