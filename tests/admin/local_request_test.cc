// Which headers reveal a reverse proxy whose client is on another machine.
#include "broker/admin/api/local_request.h"

#include <gtest/gtest.h>

#include <vector>

namespace tern::admin {
namespace {

using HeaderList = std::vector<std::pair<std::string, std::string>>;

TEST(LocalRequest, DetectsRemoteAndUnnamedClients) {
  for (const HeaderList& headers : std::vector<HeaderList>{
           {{"X-Forwarded-For", "192.0.2.7"}},
           {{"x-forwarded-for", "127.0.0.1, 192.0.2.7"}},
           {{"X-Forwarded-For", "192.0.2.7, 127.0.0.1"}},
           {{"X-Forwarded-For", "127.0.0.1"}, {"X-Forwarded-For", "192.0.2.7"}},
           {{"X-Forwarded-For", "127.0.0.1"}, {"X-Real-IP", "2001:db8::1"}},
           {{"X-Forwarded-For", "::1:2"}},
           {{"X-Forwarded-For", "::ffff:192.0.2.7"}},
           {{"X-Forwarded-For", ""}},
           {{"X-Forwarded-For", "127.0.0.1"}, {"X-Forwarded-Host", "rebound.example"}},
           {{"CF-Connecting-IP", "192.0.2.7"}},
           {{"Forwarded", "for=127.0.0.1, For=\"[2001:db8::1]:4711\""}},
           {{"Forwarded", "for=\"127.0.0.1, for=192.0.2.7"}},
           {{"Forwarded", "by=127.0.0.1;for=unknown"}},
           {{"Forwarded", "for=127.0.0.1;host=rebound.example"}},
           {{"Forwarded", "proto=https"}},
           {{"X-Forwarded-Proto", "https"}},
           {{"X-Envoy-Expected-Rq-Timeout-Ms", "15000"}},
           {{"Via", "1.1 proxy"}}}) {
    EXPECT_TRUE(IsForwardedFromElsewhere(headers)) << testing::PrintToString(headers);
  }
}

TEST(LocalRequest, AcceptsDirectRequestsAndLocalClientsOfAProxy) {
  for (const HeaderList& headers : std::vector<HeaderList>{
           {{"Host", "localhost"}, {"User-Agent", "curl"}},
           {{"X-Forwarded-For", "127.0.0.1, ::1"}, {"Via", "1.1 proxy"}},
           {{"X-Real-IP", "::ffff:127.0.0.1"}, {"X-Forwarded-Host", "localhost:8443"}},
           {{"Forwarded", "for=\"[::1]:4711\";proto=https;host=localhost"}}}) {
    EXPECT_FALSE(IsForwardedFromElsewhere(headers)) << testing::PrintToString(headers);
  }
}

}  // namespace
}  // namespace tern::admin
