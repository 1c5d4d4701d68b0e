// Every connection loads the files anew, as another node or a restarted one does.
#include <gtest/gtest.h>

#include <ctime>
#include <memory>
#include <string>

#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

using SessionPtr = std::unique_ptr<SSL_SESSION, FreeWith<&SSL_SESSION_free>>;

class SessionTicketsTest : public testing::TestWithParam<int> {
 protected:
  SessionTicketsTest() {
    days_ahead = 0;
    options_.ticket_clock = [] { return std::time(nullptr) + days_ahead * 86'400; };
    ReplaceServerCertificate();
    WriteSecrets("a");
  }

  void ReplaceServerCertificate() {
    const PairFiles files = WritePair(folder_, "server", ca_.Issue({.common_names = {"broker"}}));
    options_.certs = {files.cert};
    options_.keys = {files.key};
  }

  // One secret for each digit.
  void WriteSecrets(std::string_view digits) {
    std::string text;
    for (const char digit : digits) text += std::string(64, digit) + "\r\n";
    options_.ticket_secret_file = folder_.Write("secrets", text);
  }

  void UseClientCertificate(int days = 20) {
    options_.client_ca = folder_.Write("ca.crt", ca_.CertificatePem());
    options_.user_name = UserNameFrom::kCommonName;
    device_ = ca_.Issue({.common_names = {"device"}, .ends_in_days = days});
    client_.credential = &device_;
  }

  // Offers the latest ticket. Returns the kind of handshake and the user name, or the failure.
  std::string Connect() {
    TlsPair pair(options_, client_);
    SSL* ssl = pair.client.ssl();
    SSL_set_session(ssl, session_.get());
    pair.Shake();
    if (pair.opened.status != net::IoStatus::kOk) return std::string(ToString(pair.result.value()));
    pair.Write("x");
    EXPECT_EQ(pair.client.Receive(), "x");
    session_.reset(SSL_SESSION_dup(SSL_get0_session(ssl)));
    const std::string user = pair.Facts().user_name;
    return (SSL_session_reused(ssl) == 1 ? "resumed" : "full") + (user.empty() ? "" : " " + user);
  }

  std::span<unsigned char> ticket() {
    const unsigned char* bytes = nullptr;
    std::size_t size = 0;
    SSL_SESSION_get0_ticket(session_.get(), &bytes, &size);
    return {const_cast<unsigned char*>(bytes), size};
  }

  void ExpectProblem(const std::string& key, const std::string& text) {
    Complaints complaints;
    ASSERT_EQ(ContextSet::Load(options_, complaints), nullptr);
    const Complaint& problem = complaints.problems.at(0);
    EXPECT_EQ(problem.key, key);
    EXPECT_NE(problem.sentence.find(text), std::string::npos) << problem.sentence;
  }

  static inline std::time_t days_ahead = 0;
  TestFolder folder_;
  TestAuthority ca_;
  Credential device_;
  Options options_;
  ClientOptions client_{.version = GetParam()};
  SessionPtr session_;
};

TEST_P(SessionTicketsTest, ThePrivateKeyOpensOnlyTls13Tickets) {
  options_.ticket_secret_file.clear();
  EXPECT_EQ(Connect(), "full");
  EXPECT_EQ(Connect(), GetParam() == TLS1_3_VERSION ? "resumed" : "full");
  ReplaceServerCertificate();
  EXPECT_EQ(Connect(), "full");
}

TEST_P(SessionTicketsTest, ASecretWorksAcrossCertificates) {
  EXPECT_EQ(Connect(), "full");
  ReplaceServerCertificate();
  EXPECT_EQ(Connect(), "resumed");
  EXPECT_EQ(Connect(), "resumed");
}

TEST_P(SessionTicketsTest, TheFirstSecretEncryptsAndAllDecrypt) {
  WriteSecrets("ab");
  EXPECT_EQ(Connect(), "full");
  WriteSecrets("ca");
  EXPECT_EQ(Connect(), "resumed");
  WriteSecrets("b");
  EXPECT_EQ(Connect(), "full");
}

TEST_P(SessionTicketsTest, RenewalDoesNotExtendASession) {
  EXPECT_EQ(Connect(), "full");
  for (days_ahead = -1; days_ahead < 7; ++days_ahead) EXPECT_EQ(Connect(), "resumed") << days_ahead;
  EXPECT_EQ(Connect(), "full");
  EXPECT_EQ(Connect(), "resumed");
}

TEST_P(SessionTicketsTest, TheKeyOfALaterDayIsNotAccepted) {
  days_ahead = 3;
  EXPECT_EQ(Connect(), "full");
  days_ahead = 0;
  EXPECT_EQ(Connect(), "full");
}

TEST_P(SessionTicketsTest, ACorruptedTicketCausesAFullHandshake) {
  EXPECT_EQ(Connect(), "full");
  // The key's id, the day, the IV, the session and the MAC.
  for (const int at : {0, 8, 15, 16, 40, -1}) {
    ASSERT_GT(ticket().size(), 64U);
    (at < 0 ? ticket().back() : ticket()[static_cast<std::size_t>(at)]) ^= 1U;
    EXPECT_EQ(Connect(), "full") << at;
  }
  EXPECT_EQ(Connect(), "resumed");
}

TEST_P(SessionTicketsTest, ATicketIsForOneServerName) {
  const PairFiles files = WritePair(folder_, "b", ca_.Issue({.common_names = {"b.example"}}));
  options_.certs.push_back(files.cert);
  options_.keys.push_back(files.key);
  for (const char* name : {"broker", "b.example", "c.example", ""}) {
    client_.server_name = name;
    EXPECT_EQ(Connect(), "full") << name;
    EXPECT_EQ(Connect(), "resumed") << name;
  }
}

TEST_P(SessionTicketsTest, ATicketDoesNotPassAStricterListener) {
  EXPECT_EQ(Connect(), "full");
  options_.ciphers = "ECDHE-ECDSA-CHACHA20-POLY1305";
  EXPECT_EQ(Connect(), "full");
  options_.client_ca = folder_.Write("ca.crt", ca_.CertificatePem());
  EXPECT_EQ(Connect(), "full");
  EXPECT_EQ(Connect(), "resumed");
  options_.require_client_cert = true;
  EXPECT_EQ(Connect(), "no_certificate");
}

TEST_P(SessionTicketsTest, ARevokedCertificateIsNotResumed) {
  UseClientCertificate();
  options_.crl = folder_.Write("crl", ca_.RevocationListPem({}));
  EXPECT_EQ(Connect(), "full device");
  EXPECT_EQ(Connect(), "resumed device");
  folder_.Write("crl", ca_.RevocationListPem({&device_}));
  EXPECT_EQ(Connect(), "bad_certificate");
}

TEST_P(SessionTicketsTest, ACertificateOfARemovedCaIsNotResumed) {
  UseClientCertificate();
  EXPECT_EQ(Connect(), "full device");
  folder_.Write("ca.crt", TestAuthority("other").CertificatePem());
  EXPECT_EQ(Connect(), "bad_certificate");
}

// The full handshakes succeed in these two tests, because OpenSSL verifies by the real clock.
TEST_P(SessionTicketsTest, ASessionExpiresWithItsCertificate) {
  UseClientCertificate(2);
  EXPECT_EQ(Connect(), "full device");
  days_ahead = 1;
  EXPECT_EQ(Connect(), "resumed device");
  days_ahead = 2;
  EXPECT_EQ(Connect(), "full device");
}

TEST_P(SessionTicketsTest, ASessionExpiresWithTheCrl) {
  UseClientCertificate();
  options_.crl = folder_.Write("crl", ca_.RevocationListPem({}, 2));
  EXPECT_EQ(Connect(), "full device");
  days_ahead = 1;
  EXPECT_EQ(Connect(), "resumed device");
  days_ahead = 2;
  EXPECT_EQ(Connect(), "full device");
}

TEST_P(SessionTicketsTest, ARejectedTicketLeavesNoIdentity) {
  UseClientCertificate();
  EXPECT_EQ(Connect(), "full device");
  client_.credential = nullptr;
  EXPECT_EQ(Connect(), "resumed device");
  client_.server_name = "other.example";
  EXPECT_EQ(Connect(), "full");
}

TEST_P(SessionTicketsTest, BadSecretFilesAreRejected) {
  const std::string key = "ticket_secret_file";
  WriteSecrets("ax");
  ExpectProblem(key, "secret 2 must be at least 64 hexadecimal digits");
  folder_.Write("secrets", std::string(63, 'a'));
  ExpectProblem(key, "secret 1 must be");
  for (const char* digits : {"", "123456789"}) {
    WriteSecrets(digits);
    ExpectProblem(key, "must contain 1 to 8 secrets");
  }
  options_.ticket_secret_file = folder_.Path("missing");
  ExpectProblem(key, options_.ticket_secret_file);
  options_.psk_file = folder_.Write("psk", "device:00112233445566778899aabbccddeeff\n");
  ExpectProblem(key, "cannot be combined with tls.psk_file");
}

INSTANTIATE_TEST_SUITE_P(Versions, SessionTicketsTest,
                         testing::Values(TLS1_2_VERSION, TLS1_3_VERSION));

}  // namespace
}  // namespace tern::tls
