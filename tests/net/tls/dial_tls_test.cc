// Outgoing TLS and WebSocket connections, against the listeners' side and misbehaving remotes.
#include <cstdlib>
#include <random>

#include "broker/net/tls/tls_layer.h"
#include "broker/net/websocket/websocket_pipe.h"
#include "tests/net/harness.h"
#include "tests/net/tls/certificates.h"
#include "tests/net/tls/dial_harness.h"

namespace tern::net::dial_testing {
namespace {

constexpr const char* kDialPsk = "edge:000102030405060708090a0b0c0d0e0f\n";

class DialTlsTest : public ReactorTest, public ::testing::WithParamInterface<tls::Version> {
 protected:
  DialTlsTest() {
    server_.max_version = GetParam();
    UseServerCertificate({.alternative_names = "DNS:broker.test,DNS:*.pool.test,IP:127.0.0.1"});
    bridge_.addresses[0].tls = true;
    bridge_.tls.ca = folder_.Write("ca.crt", ca_.CertificatePem());
  }

  void UseServerCertificate(tls::Subject subject) {
    if (subject.common_names.empty()) subject.common_names = {"server"};
    const tls::PairFiles files = WritePair(folder_, "server", ca_.Issue(subject));
    server_.certs = {files.cert};
    server_.keys = {files.key};
  }

  void UseClientCertificate(tls::TestAuthority& issuer) {
    const tls::PairFiles files =
        WritePair(folder_, "client", issuer.Issue({.common_names = {"edge"}}));
    bridge_.tls.cert = files.cert;
    bridge_.tls.key = files.key;
  }

  // Restarts the remote with server_. It sends "SNI/USER_NAME" if `greet`, then echoes.
  void StartRemote(bool greet = false) {
    remote_.reset();
    tls::Complaints complaints;
    const auto layer = std::make_shared<tls::TlsLayer>(server_, complaints);
    ASSERT_TRUE(complaints.problems.empty());
    remote_ = std::make_unique<Remote>(
        [layer, greet, upgrade = bridge_.addresses[0].websocket](std::unique_ptr<Pipe> socket) {
          websocket::Layer websocket_layer({});
          std::unique_ptr<Pipe> pipe = layer->Wrap(std::move(socket));
          if (upgrade) pipe = websocket_layer.Wrap(std::move(pipe));
          if (!OpenPipe(*pipe)) return;
          TransportFacts facts;
          pipe->Describe(facts);
          if (greet) WriteAll(*pipe, facts.server_name + "/" + facts.user_name);
          Echo(*pipe);
        });
    bridge_.addresses[0].port = remote_->port();
  }

  DialResult Dial(const std::string& host = "broker.test") {
    bridge_.addresses[0].host = host;
    return DialOnce(bridge_);
  }

  // The remote's greeting, or why there is none.
  std::string ReadGreeting(const std::string& host = "broker.test") {
    const DialResult result = Dial(host);
    if (result.pipe == nullptr) return result.error;
    WriteAll(*result.pipe, "x");
    const std::string text = ReadSome(*result.pipe);
    return text.empty() ? std::string(result.pipe->trouble()) : text.substr(0, text.find('x'));
  }

  tls::TestFolder folder_;
  tls::TestAuthority ca_;
  tls::Options server_;
  config::Bridge bridge_ = MakeBridge(0);
  std::unique_ptr<Remote> remote_;
};

INSTANTIATE_TEST_SUITE_P(Tls, DialTlsTest, ::testing::Values(tls::Version::k12, tls::Version::k13),
                         [](const ::testing::TestParamInfo<tls::Version>& version) {
                           return version.param == tls::Version::k12 ? "Version12" : "Version13";
                         });

TEST_P(DialTlsTest, SendsSniForNamesOnly) {
  StartRemote(true);
  EXPECT_EQ(ReadGreeting("broker.test"), "broker.test/");
  EXPECT_EQ(ReadGreeting("broker.test."), "broker.test/");
  EXPECT_EQ(ReadGreeting("a.pool.test"), "a.pool.test/");
  EXPECT_EQ(ReadGreeting("127.0.0.1"), "/");
  bridge_.tls.server_name = "broker.test";
  EXPECT_EQ(ReadGreeting("other.test"), "broker.test/");
}

TEST_P(DialTlsTest, RejectsAWrongName) {
  StartRemote();
  ExpectFailure(Dial("other.test"), "not valid for other.test");
  ExpectFailure(Dial("a.b.pool.test"), "not valid for a.b.pool.test");
  ExpectFailure(Dial("127.0.0.2"), "not valid for 127.0.0.2");
  bridge_.tls.server_name = "other.test";
  ExpectFailure(Dial("broker.test"), "not valid for other.test");
  for (const char* name : {".", ".test"}) {
    bridge_.tls.server_name = name;
    ExpectFailure(Dial(), "tls.server_name: must be");
  }
}

TEST_P(DialTlsTest, TakesAnAddressAsCommonNameOrDnsName) {
  const auto dial = [&](const char* common_name, const char* alternative_names) {
    UseServerCertificate({.common_names = {common_name}, .alternative_names = alternative_names});
    StartRemote();
    return Dial("127.0.0.1");
  };
  ExpectEcho(dial("127.0.0.1", ""));
  ExpectEcho(dial("server", "DNS:127.0.0.1"));
  ExpectFailure(dial("127.0.0.2", ""), "not valid for 127.0.0.1");
  ExpectFailure(dial("127.0.0.1", "DNS:broker.test"), "not valid for 127.0.0.1");
  ExpectFailure(dial("server", "DNS:*.0.0.1"), "not valid for 127.0.0.1");
}

TEST_P(DialTlsTest, WithoutVerifyNameEverythingElseIsStillChecked) {
  bridge_.tls.verify_name = false;
  StartRemote(true);
  EXPECT_EQ(ReadGreeting("other.test"), "other.test/");
  EXPECT_EQ(ReadGreeting("127.0.0.2"), "/");
  UseServerCertificate({.begins_in_days = -9, .ends_in_days = -1});
  StartRemote();
  ExpectFailure(Dial(), "certificate has expired");
}

TEST_P(DialTlsTest, TrustsTheSystemsCasOnlyWithoutCa) {
  StartRemote();
  const std::string trusted = bridge_.tls.ca;
  const std::string other =
      folder_.Write("other.crt", tls::TestAuthority("other").CertificatePem());
  const char* before = std::getenv("SSL_CERT_FILE");
  const std::string saved = before == nullptr ? "" : before;
  ::setenv("SSL_CERT_FILE", trusted.c_str(), 1);
  bridge_.tls.ca = other;
  ExpectFailure(Dial(), "unknown CA");
  bridge_.tls.ca.clear();
  ExpectEcho(Dial());
  ::setenv("SSL_CERT_FILE", other.c_str(), 1);
  ExpectFailure(Dial(), "the system's CAs were used");
  saved.empty() ? ::unsetenv("SSL_CERT_FILE") : ::setenv("SSL_CERT_FILE", saved.c_str(), 1);
}

TEST_P(DialTlsTest, RejectsAnExpiredCertificate) {
  UseServerCertificate(
      {.alternative_names = "DNS:broker.test", .begins_in_days = -9, .ends_in_days = -1});
  StartRemote();
  ExpectFailure(Dial(), "certificate has expired");
}

TEST_P(DialTlsTest, EnforcesTheMinimumVersion) {
  StartRemote();
  bridge_.tls.min_version = config::TlsVersion::k13;
  if (GetParam() == tls::Version::k13) return ExpectEcho(Dial());
  ExpectFailure(Dial(), "check tls.min_version");
}

TEST_P(DialTlsTest, PresentsAClientCertificateAndReportsItsRejection) {
  server_.client_ca = bridge_.tls.ca;
  server_.require_client_cert = true;
  server_.user_name = tls::UserNameFrom::kCommonName;
  tls::TestAuthority other("other");
  for (const bool upgrade : {false, true}) {
    bridge_.addresses[0].websocket = upgrade;
    bridge_.tls.cert = bridge_.tls.key = "";
    StartRemote(true);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "requires a client certificate", ReadGreeting());
    UseClientCertificate(other);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "rejected the client certificate", ReadGreeting());
    UseClientCertificate(ca_);
    EXPECT_EQ(ReadGreeting(), "broker.test/edge");
  }
}

TEST_P(DialTlsTest, AuthenticatesByPsk) {
  server_.psk_file = folder_.Write("server.psk", kDialPsk);
  for (int round = 0; round < 2; ++round) {
    StartRemote(true);
    bridge_.tls.psk_file = folder_.Write("client.psk", kDialPsk);
    EXPECT_EQ(ReadGreeting(), "broker.test/edge");
    folder_.Write("client.psk", "edge:ff0102030405060708090a0b0c0d0e0f\n");
    ExpectFailure(Dial(), "tls.psk_file");
    folder_.Write("client.psk", "nobody:000102030405060708090a0b0c0d0e0f\n");
    ExpectFailure(Dial(), "tls.psk_file");
    server_.certs.clear();
    server_.keys.clear();
  }
}

TEST_P(DialTlsTest, RejectsATrustedCertificateInPlaceOfThePsk) {
  StartRemote();
  bridge_.tls.psk_file = folder_.Write("client.psk", kDialPsk);
  ExpectFailure(Dial(), "tls.psk_file");
}

TEST_P(DialTlsTest, TriesTheNextAddressAfterAFailedHandshake) {
  StartRemote();
  const Remote broken([](std::unique_ptr<Pipe> pipe) { ReadSome(*pipe); }, "127.0.0.2",
                      remote_->port());
  ExpectFailure(DialOnce(bridge_, kPatience, {"127.0.0.2"}),
                "closed the connection during the handshake");
  ExpectEcho(DialOnce(bridge_, kPatience, {"127.0.0.2", "127.0.0.1"}));
}

TEST_P(DialTlsTest, ReportsAWrongWebSocketPath) {
  bridge_.addresses[0].websocket = true;
  bridge_.addresses[0].path = "/other";
  StartRemote();
  ExpectFailure(Dial(), "\"HTTP/1.1 404 Not Found\"");
}

// Small socket buffers make writes stop in the middle of frames and records.
TEST_P(DialTlsTest, CarriesABacklogOnAReactorAndCloses) {
  bridge_.addresses[0].websocket = true;
  StartRemote(true);
  DialResult result = Dial();
  ASSERT_NE(result.pipe, nullptr) << result.error;
  const int buffer_bytes = 4096;
  ::setsockopt(result.pipe->fd(), SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof(buffer_bytes));
  Link& link = *Connect({std::move(result.pipe), TestSocket(-1)});
  std::minstd_rand random(1);
  std::string expected = "broker.test/";
  for (int round = 0; round < 3; ++round) {
    std::string text(100'000, '\0');
    for (char& c : text) c = static_cast<char>(random());
    link.connection->Append(AsBytes(text));
    expected += text;
    ASSERT_TRUE(TurnUntil([&] { return link.handler.received.size() >= expected.size(); }));
  }
  EXPECT_TRUE(link.handler.received == expected);
  link.connection->CloseAfterFlush(CloseCause::kRequested);
  EXPECT_TRUE(TurnUntil([&] { return connections() == 0; }));
}

TEST(DialTls, OffersAlpnAndReportsGarbage) {
  std::promise<std::string> hello;
  const Remote remote([&hello](std::unique_ptr<Pipe> pipe) {
    hello.set_value(ReadSome(*pipe));
    WriteAll(*pipe, "HTTP/1.1 400 Bad Request\r\n\r\n");
    ReadToEnd(*pipe);
  });
  const tls::TestFolder folder;
  config::Bridge bridge = MakeBridge(remote.port());
  bridge.addresses[0].tls = true;
  bridge.tls.ca = folder.Write("ca.crt", tls::TestAuthority().CertificatePem());
  bridge.tls.alpn = {""};
  ExpectFailure(DialOnce(bridge), "tls.alpn");
  bridge.tls.alpn = {"x-amzn-mqtt-ca", "mqtt"};
  ExpectFailure(DialOnce(bridge), "response is not TLS");
  EXPECT_NE(hello.get_future().get().find("\x0ex-amzn-mqtt-ca\x04mqtt"), std::string::npos);
}

TEST(DialTls, CheckNamesEachBadFile) {
  const tls::TestFolder folder;
  tls::TestAuthority ca;
  config::Bridge bridge;
  EXPECT_TRUE(CheckDialFiles(bridge).empty());
  const tls::PairFiles pair = WritePair(folder, "client", ca.Issue({.common_names = {"edge"}}));
  bridge.password_file = folder.Write("password", "secret\n");
  bridge.tls.ca = folder.Write("ca.crt", ca.CertificatePem());
  bridge.tls.cert = pair.cert;
  bridge.tls.key = pair.key;
  bridge.tls.psk_file = folder.Write("psk", kDialPsk);
  EXPECT_TRUE(CheckDialFiles(bridge).empty());
  bridge.password_file = folder.Path("missing");
  folder.Write("ca.crt", "no PEM");
  folder.Write("client.key", ca.Issue({.common_names = {"other"}}).KeyPem());
  folder.Write("psk", "a:00\nb:01\n");
  std::string keys;
  for (const tls::Complaint& problem : CheckDialFiles(bridge)) keys += problem.key + " ";
  EXPECT_EQ(keys, "password_file tls.ca tls.key tls.psk_file ");
}

}  // namespace
}  // namespace tern::net::dial_testing
