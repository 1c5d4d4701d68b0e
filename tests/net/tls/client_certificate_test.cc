// Which clients come in by which certificate, and as whom.
#include <gtest/gtest.h>

#include <string>

#include "tests/net/tls/certificates.h"
#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

using net::IoStatus;

class ClientCertificateTest : public ::testing::TestWithParam<int> {
 protected:
  ClientCertificateTest() {
    const PairFiles files =
        WritePair(folder_, "server", authority_.Issue({.common_names = {"broker"}}));
    options_.certs = {files.cert};
    options_.keys = {files.key};
    options_.client_ca = folder_.Write("ca.crt", authority_.CertificatePem());
  }

  // The result of a handshake with that credential (null: none).
  HandshakeResult Try(const Credential* credential) {
    TlsPair pair(options_, {.version = GetParam(), .credential = credential});
    pair.Shake();
    facts_ = pair.Facts();
    trouble_ = pair.pipe->trouble();
    const bool is_open = pair.opened.status == IoStatus::kOk;
    EXPECT_EQ(is_open, pair.result == HandshakeResult::kOk);
    if (is_open) {
      pair.client.Send("x");
      pair.Carry();
      EXPECT_EQ(pair.Read(), "x");
    }
    return pair.result.value_or(HandshakeResult::kOther);
  }

  TestFolder folder_;
  TestAuthority authority_;
  Options options_;
  net::TransportFacts facts_;
  std::string trouble_;
};

INSTANTIATE_TEST_SUITE_P(Tls, ClientCertificateTest,
                         ::testing::Values(TLS1_2_VERSION, TLS1_3_VERSION),
                         [](const ::testing::TestParamInfo<int>& version) {
                           return version.param == TLS1_2_VERSION ? "Version12" : "Version13";
                         });

TEST_P(ClientCertificateTest, WithoutOneOnlyWhereItIsOptional) {
  EXPECT_EQ(Try(nullptr), HandshakeResult::kOk);
  EXPECT_EQ(facts_.certificate, nullptr);
  options_.require_client_cert = true;
  EXPECT_EQ(Try(nullptr), HandshakeResult::kNoCertificate) << trouble_;
}

TEST_P(ClientCertificateTest, AGoodOneIsKnownByItsNames) {
  options_.require_client_cert = true;
  const Credential device = authority_.Issue(
      {.common_names = {"device-1"},
       .alternative_names = "DNS:device-1.example,email:one@example.org,URI:urn:device:1"});
  ASSERT_EQ(Try(&device), HandshakeResult::kOk) << trouble_;
  ASSERT_NE(facts_.certificate, nullptr);
  EXPECT_EQ(facts_.certificate->common_name, "device-1");
  EXPECT_EQ(facts_.certificate->dns_names, std::vector<std::string>{"device-1.example"});
  EXPECT_EQ(facts_.certificate->emails, std::vector<std::string>{"one@example.org"});
  EXPECT_EQ(facts_.certificate->uris, std::vector<std::string>{"urn:device:1"});
  EXPECT_EQ(facts_.certificate->fingerprint.size(), 64U);
  EXPECT_EQ(facts_.user_name, "") << "no user name is taken unless it is configured";
}

TEST_P(ClientCertificateTest, OneOfAStrangeAuthorityIsRefusedEvenWhereNoneIsNeeded) {
  TestAuthority stranger("stranger");
  const Credential device = stranger.Issue({.common_names = {"device-1"}});
  EXPECT_EQ(Try(&device), HandshakeResult::kBadCertificate) << trouble_;
  EXPECT_EQ(facts_.certificate, nullptr);
}

TEST_P(ClientCertificateTest, OneOutsideItsTimeIsRefused) {
  const Credential old =
      authority_.Issue({.common_names = {"device-1"}, .begins_in_days = -20, .ends_in_days = -10});
  EXPECT_EQ(Try(&old), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: certificate has expired");
  const Credential early =
      authority_.Issue({.common_names = {"device-1"}, .begins_in_days = 10, .ends_in_days = 20});
  EXPECT_EQ(Try(&early), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: certificate is not yet valid");
}

TEST_P(ClientCertificateTest, ARevokedOneIsRefusedAndTheOthersAreNot) {
  const Credential revoked = authority_.Issue({.common_names = {"device-1"}});
  const Credential good = authority_.Issue({.common_names = {"device-2"}});
  options_.crl = folder_.Write("crl.pem", authority_.RevocationListPem({&revoked}));
  EXPECT_EQ(Try(&revoked), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: certificate revoked");
  EXPECT_EQ(Try(&good), HandshakeResult::kOk) << trouble_;
}

TEST_P(ClientCertificateTest, ARootThatRevokesItselfAdmitsNobody) {
  const Credential device = authority_.Issue({.common_names = {"device-1"}});
  options_.crl = folder_.Write("crl.pem", authority_.RevocationListPem({&authority_.credential()}));
  EXPECT_EQ(Try(&device), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: certificate revoked");
}

// Not knowing who is revoked must not mean that nobody is.
TEST_P(ClientCertificateTest, ARevocationListThatHasExpiredOrIsMissingLetsNobodyIn) {
  const Credential good = authority_.Issue({.common_names = {"device-2"}});
  options_.crl = folder_.Write("crl.pem", authority_.RevocationListPem({}, -1));
  EXPECT_EQ(Try(&good), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: CRL has expired");
  TestAuthority other("another authority");
  options_.crl = folder_.Write("crl.pem", other.RevocationListPem({}));
  EXPECT_EQ(Try(&good), HandshakeResult::kBadCertificate);
  EXPECT_EQ(trouble_, "tls: client certificate: unable to get certificate CRL");
}

TEST_P(ClientCertificateTest, TheUserNameIsTheConfiguredName) {
  const Credential device = authority_.Issue(
      {.common_names = {"device-1"},
       .alternative_names = "DNS:device-1.example,email:one@example.org,URI:urn:device:1"});
  const std::pair<UserNameFrom, std::string> cases[] = {
      {UserNameFrom::kCommonName, "device-1"},
      {UserNameFrom::kDnsName, "device-1.example"},
      {UserNameFrom::kEmail, "one@example.org"},
      {UserNameFrom::kUri, "urn:device:1"}};
  for (const auto& [from, expected] : cases) {
    options_.user_name = from;
    EXPECT_EQ(Try(&device), HandshakeResult::kOk) << trouble_;
    EXPECT_EQ(facts_.user_name, expected);
  }
}

TEST_P(ClientCertificateTest, WithoutExactlyOneSuchNameItIsRefused) {
  const Credential two = authority_.Issue(
      {.common_names = {"admin", "device-1"}, .alternative_names = "DNS:a.example,DNS:b.example"});
  const Credential none = authority_.Issue({.common_names = {}, .alternative_names = "URI:urn:x"});
  options_.user_name = UserNameFrom::kCommonName;
  EXPECT_EQ(Try(&two), HandshakeResult::kUserName);
  EXPECT_EQ(Try(&none), HandshakeResult::kUserName);
  options_.user_name = UserNameFrom::kDnsName;
  EXPECT_EQ(Try(&two), HandshakeResult::kUserName);
  EXPECT_EQ(Try(&none), HandshakeResult::kUserName);
  options_.user_name = UserNameFrom::kNone;
  EXPECT_EQ(Try(&two), HandshakeResult::kOk) << trouble_;
}

// "admin\0.example.org" is admin for whoever reads up to the zero byte.
TEST_P(ClientCertificateTest, ANameWithAZeroByteOrControlCharacterIsRefused) {
  options_.user_name = UserNameFrom::kCommonName;
  for (const std::string& name : {std::string("admin\0.example", 14), std::string("admin\n")}) {
    const Credential device = authority_.Issue({.common_names = {name}});
    EXPECT_EQ(Try(&device), HandshakeResult::kUserName) << trouble_;
  }
}

}  // namespace
}  // namespace tern::tls
