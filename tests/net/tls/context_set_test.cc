// What is said of files that cannot be used, and that nothing is loaded then.
#include "broker/net/tls/context_set.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <sys/stat.h>

#include <chrono>

#include "broker/net/tls/certificate.h"
#include "broker/net/tls/pem.h"
#include "tests/net/tls/certificates.h"

namespace tern::tls {
namespace {

class ContextSetTest : public ::testing::Test {
 protected:
  ContextSetTest() {
    const PairFiles files = WritePair(
        folder_, "server", authority_.Issue({.common_names = {"broker"}, .ends_in_days = 30}));
    options_.certs = {files.cert};
    options_.keys = {files.key};
  }

  // "key: sentence" of the only problem; nothing was loaded.
  std::string Problem() {
    Complaints complaints;
    EXPECT_EQ(ContextSet::Load(options_, complaints), nullptr);
    if (complaints.problems.size() != 1) return std::to_string(complaints.problems.size());
    return complaints.problems[0].key + ": " + complaints.problems[0].sentence;
  }
  std::string Warning() {
    Complaints complaints;
    EXPECT_NE(ContextSet::Load(options_, complaints), nullptr);
    if (complaints.warnings.size() != 1) return std::to_string(complaints.warnings.size());
    return complaints.warnings[0].key + ": " + complaints.warnings[0].sentence;
  }

  TestFolder folder_;
  TestAuthority authority_;
  Options options_;
};

TEST_F(ContextSetTest, WarnsOfExactlyTheCertificatesThatAreSkipped) {
  const std::string first = authority_.CertificatePem();
  const std::string second = TestAuthority("second").CertificatePem();
  std::string trusted = second;
  trusted.insert(trusted.find("-----END ") + 9, "TRUSTED ").insert(11, "TRUSTED ");
  const std::string mark = "\xef\xbb\xbf";
  for (const auto& [rest, is_read] :
       std::vector<std::pair<std::string, bool>>{{"# comment\n" + second, true},
                                                 {mark + second, true},
                                                 {"\n" + mark + second, false},
                                                 {"  " + second, false},
                                                 {trusted, false}}) {
    SCOPED_TRACE(rest);
    options_.client_ca = folder_.Write("cas.pem", first + rest);
    std::string problem;
    EXPECT_EQ(ReadCertificates(options_.client_ca, problem).size(), is_read ? 2U : 1U);
    const std::string warning = Warning();
    EXPECT_TRUE(is_read ? warning == "0" : warning.find("PEM block is skipped") != warning.npos)
        << warning;
  }
}

TEST_F(ContextSetTest, WarnsOfASecondPrivateKey) {
  std::string problem;
  const std::string first = ReadFile(options_.keys[0], problem).value();
  options_.keys = {
      folder_.Write("two.key", first + authority_.Issue({.common_names = {"b"}}).KeyPem())};
  EXPECT_TRUE(Warning().ends_with("only the first private key of a file is used")) << Warning();
}

TEST_F(ContextSetTest, KnowsWhenTheFirstCertificateEnds) {
  const PairFiles second =
      WritePair(folder_, "second", authority_.Issue({.common_names = {"b"}, .ends_in_days = 10}));
  options_.certs.push_back(second.cert);
  options_.keys.push_back(second.key);
  Complaints complaints;
  const auto set = ContextSet::Load(options_, complaints);
  ASSERT_NE(set, nullptr);
  EXPECT_TRUE(complaints.warnings.empty());
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(
                       std::chrono::system_clock::now().time_since_epoch())
                       .count();
  EXPECT_NEAR(static_cast<double>(set->not_after()), static_cast<double>(now + 10 * 86'400), 3600);
}

TEST_F(ContextSetTest, KnowsTheValidityOfChainsCasAndTheNewestCrlOfEachCa) {
  const TestAuthority other("other");
  std::string problem;
  options_.certs = {folder_.Write(
      "chain.pem", ReadFile(options_.certs[0], problem).value() + authority_.CertificatePem())};
  options_.client_ca =
      folder_.Write("cas.pem", authority_.CertificatePem() + other.CertificatePem());
  options_.crl = folder_.Write("crls.pem", authority_.RevocationListPem({}, -1) +
                                               authority_.RevocationListPem({}, 30) +
                                               other.RevocationListPem({}, 3));
  Complaints complaints;
  const auto set = ContextSet::Load(options_, complaints);
  ASSERT_NE(set, nullptr);
  for (const char* const setting : {"tls.cert", "tls.client_ca", "tls.crl"}) {
    EXPECT_EQ(set->validities().at(setting).size(), 2U) << setting;
  }
  const Validity& crl = FindMostUrgent(set->validities().at("tls.crl"), std::time(nullptr));
  EXPECT_EQ(crl.name, "CRL of /CN=other");
  EXPECT_EQ((crl.not_after_s - crl.not_before_s) / 86'400, 5);
}

TEST_F(ContextSetTest, ACrlOfAnotherCaCountsAsMissing) {
  options_.client_ca = folder_.Write("ca.pem", TestAuthority("devices").CertificatePem());
  options_.crl = folder_.Write("crl.pem", authority_.RevocationListPem({}, 30));
  Complaints complaints;
  const auto set = ContextSet::Load(options_, complaints);
  ASSERT_NE(set, nullptr);
  const Validity& crl = set->validities().at("tls.crl").at(0);
  EXPECT_EQ(crl.name, "CRL of /CN=devices");
  EXPECT_FALSE(crl.IsValid(std::time(nullptr)));
}

TEST(ValidityTest, WarnsTwoWeeksAheadOrInTheLastQuarter) {
  using Urgency = Validity::Urgency;
  constexpr std::int64_t kDay = 86'400;
  const Validity year{"year", 0, 365 * kDay};
  const Validity brief{"brief", 352 * kDay, 356 * kDay};
  EXPECT_EQ(year.GetUrgency(351 * kDay), Urgency::kNone);
  EXPECT_EQ(year.GetUrgency(351 * kDay + 1), Urgency::kWarning);
  EXPECT_EQ(year.GetUrgency(363 * kDay + 1), Urgency::kCritical);
  EXPECT_EQ(brief.GetUrgency(355 * kDay), Urgency::kNone);
  EXPECT_EQ(brief.GetUrgency(355 * kDay + 1), Urgency::kWarning);
  EXPECT_EQ(brief.GetUrgency(357 * kDay), Urgency::kCritical);
  EXPECT_EQ(brief.GetUrgency(352 * kDay - 1), Urgency::kCritical);
  const std::vector<Validity> both{brief, year};
  EXPECT_EQ(FindMostUrgent(both, 353 * kDay).name, "year");
}

TEST_F(ContextSetTest, FilesThatAreNotThereAreNamed) {
  options_.certs = {"/nonexistent/tls.crt"};
  EXPECT_EQ(Problem(), "cert: /nonexistent/tls.crt cannot be read: No such file or directory");
  options_.certs = {folder_.Path("")};
  EXPECT_NE(Problem().find("is a directory, not a file"), std::string::npos);
}

TEST_F(ContextSetTest, FilesThatHoldSomethingElseAreNamed) {
  const std::string text = folder_.Write("text", "no PEM\n");
  options_.certs[0] = text;
  EXPECT_EQ(Problem(), "cert: " + text + " contains no certificate (PEM)");
  options_.certs[0] = folder_.Write(
      "cut", authority_.CertificatePem().substr(0, 200) + "\n-----END CERTIFICATE-----\n");
  EXPECT_NE(Problem().find("contains certificate that cannot be decoded"), std::string::npos)
      << Problem();
}

TEST_F(ContextSetTest, AKeyOfAnotherCertificateIsRefused) {
  const PairFiles other = WritePair(folder_, "other", authority_.Issue({.common_names = {"o"}}));
  options_.keys[0] = other.key;
  EXPECT_EQ(Problem(),
            "key: " + other.key + " does not match the certificate " + options_.certs[0]);
  const PairFiles rsa =
      WritePair(folder_, "rsa", authority_.Issue({.common_names = {"r"}, .rsa = true}));
  options_.keys[0] = rsa.key;
  EXPECT_EQ(Problem(), "key: " + rsa.key + " does not match the certificate " + options_.certs[0]);
}

TEST_F(ContextSetTest, AKeyThatIsNoneOrWantsAPassphraseIsRefused) {
  options_.keys[0] = options_.certs[0];
  EXPECT_EQ(Problem().find("key: " + options_.certs[0] + " contains no private key (PEM)"), 0U)
      << Problem();
  const Credential credential = authority_.Issue({.common_names = {"broker"}});
  const BioPtr bio(BIO_new(BIO_s_mem()));
  char passphrase[] = "secret";
  ASSERT_EQ(PEM_write_bio_PKCS8PrivateKey(bio.get(), credential.key.get(), EVP_aes_128_cbc(),
                                          passphrase, 6, nullptr, nullptr),
            1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  options_.keys[0] =
      folder_.Write("encrypted.key", std::string(data, static_cast<std::size_t>(size)));
  EXPECT_NE(Problem().find("is encrypted with a passphrase"), std::string::npos) << Problem();
}

// An authority that cannot be loaded must never leave clients unverified.
TEST_F(ContextSetTest, AuthoritiesAndRevocationListsThatCannotBeReadAreProblems) {
  options_.client_ca = folder_.Write("empty", "");
  EXPECT_EQ(Problem(), "client_ca: " + options_.client_ca + " contains no certificate (PEM)");
  options_.client_ca = folder_.Write("ca.crt", authority_.CertificatePem());
  options_.crl = options_.client_ca;
  EXPECT_EQ(Problem(), "crl: " + options_.crl + " contains no revocation list (PEM)");
}

TEST_F(ContextSetTest, CiphersThatNobodyHasAreProblems) {
  options_.ciphers = "NO-SUCH-CIPHER";
  EXPECT_EQ(Problem(), "ciphers: \"NO-SUCH-CIPHER\" matches no cipher that OpenSSL supports");
  options_.ciphers = "";
  options_.ciphersuites = "TLS_NO_SUCH_SUITE";
  EXPECT_EQ(Problem(),
            "ciphersuites: \"TLS_NO_SUCH_SUITE\" is not a valid list of TLS 1.3 cipher suites");
}

TEST_F(ContextSetTest, PskFilesAreCheckedLineByLine) {
  options_.psk_file = folder_.Write("psk", "one:00112233445566778899aabbccddeeff\ntwo\n");
  EXPECT_EQ(Problem(),
            "psk_file: " + options_.psk_file + ": line 2: expected identity:hexadecimal-key");
  options_.psk_file = folder_.Write("psk", "one:0011\n");
  EXPECT_EQ(Warning(), "psk_file: " + options_.psk_file +
                           " has keys shorter than 16 bytes, which can be guessed");
}

TEST_F(ContextSetTest, ExpiredCertificatesAndOpenKeyFilesAreWarnings) {
  ::chmod(options_.keys[0].c_str(), 0644);
  EXPECT_EQ(Warning(), "key: " + options_.keys[0] + " is world-readable; restrict its permissions");
  const PairFiles old = WritePair(
      folder_, "old",
      authority_.Issue({.common_names = {"b"}, .begins_in_days = -9, .ends_in_days = -1}));
  options_.certs = {old.cert};
  options_.keys = {old.key};
  EXPECT_EQ(Warning(), "cert: " + old.cert + " has expired");
}

}  // namespace
}  // namespace tern::tls
