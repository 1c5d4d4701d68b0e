#include "broker/net/transport_facts.h"

#include <gtest/gtest.h>

namespace tern::net {
namespace {

TEST(SubjectAttribute, IsFoundOnlyIfThereIsExactlyOne) {
  const std::pair<const char*, std::string_view> cases[] = {{"O=a", "a"},
                                                            {"CN=x,OU=b,O=a,C=DE", "a"},
                                                            {"CN=x+O=a", "a"},
                                                            {R"(CN=x\\,O=a)", "a"},
                                                            {R"(O=a\,b)", R"(a\,b)"},
                                                            {"", ""},
                                                            {"OU=a", ""},
                                                            {"O=a,O=a", ""},
                                                            {"O=+O=a", ""},
                                                            {"CN=O=a", ""},
                                                            {R"(CN=x\,O=a)", ""},
                                                            {R"(CN=x\+O=a)", ""},
                                                            {R"(CN=x\\\,O=a)", ""},
                                                            {R"(O,\)", ""}};
  for (const auto& [subject, value] : cases) {
    ClientCertificate certificate;
    certificate.subject = subject;
    EXPECT_EQ(certificate.FindSubjectAttribute("O"), value) << subject;
  }
}

}  // namespace
}  // namespace tern::net
