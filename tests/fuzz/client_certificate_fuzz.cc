// A client's certificate (DER), read for the names that decide who the client is.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/net/tls/certificate.h"
#include "tests/fuzz/expect.h"

using tern::fuzz::Expect;
using namespace tern::tls;  // NOLINT: a program of its own

namespace {

void ExpectPlain(const std::string& name) {
  Expect(!name.empty(), "a name is not empty");
  for (const char c : name) {
    Expect(static_cast<unsigned char>(c) >= 0x20 && c != 0x7f, "a name has no control characters");
  }
}

// The attribute is read from the subject's text, so compare it with the subject's structure.
void ExpectOnlyAttribute(const X509_NAME* subject, int type, std::string_view value) {
  if (value.empty()) return;
  const int index = X509_NAME_get_index_by_NID(subject, type, -1);
  Expect(index >= 0 && X509_NAME_get_index_by_NID(subject, type, index) < 0,
         "the subject has exactly one such attribute");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const unsigned char* at = data;
  const X509Ptr certificate(d2i_X509(nullptr, &at, static_cast<long>(size)));
  ERR_clear_error();
  if (certificate == nullptr) return 0;
  (void)ValidityNow(certificate.get());
  (void)NotAfter(certificate.get());
  const auto names = ReadNames(certificate.get());
  if (names == nullptr) return 0;
  for (const auto from : {UserNameFrom::kCommonName, UserNameFrom::kDnsName, UserNameFrom::kEmail,
                          UserNameFrom::kUri, UserNameFrom::kSubject}) {
    if (const auto user_name = UserNameOf(*names, from)) ExpectPlain(*user_name);
  }
  const X509_NAME* subject = X509_get_subject_name(certificate.get());
  ExpectOnlyAttribute(subject, NID_organizationName, names->FindSubjectAttribute("O"));
  ExpectOnlyAttribute(subject, NID_commonName, names->FindSubjectAttribute("CN"));
  Expect(names->fingerprint.size() == 64, "a fingerprint has 64 digits");
  return 0;
}
