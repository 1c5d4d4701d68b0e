// Calls of the admin API as bytes between nodes: there and back, and what is not readable.
#include "broker/admin/nodes/forwarding.h"

#include <gmock/gmock.h>

#include "ternmq/admin/v1/admin.pb.h"
#include "tests/admin/fake_calls.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;
using testing::HasSubstr;

constexpr std::size_t kPlenty = 1'000'000;

class Forwarding : public testing::Test {
 protected:
  Outcome Get(const std::string& client_id, v1::Client& client, std::size_t bytes_max = kPlenty) {
    v1::GetClientRequest request;
    request.set_client_id(client_id);
    return DecodeReply(AnswerCall(table_, EncodeCall("GetClient", request), bytes_max), client);
  }

  FakeCalls calls_;
  const CallTable& table_ = calls_.Table();
};

TEST_F(Forwarding, AnswersAndRefusalsComeBackAsTheyWere) {
  v1::Client client;
  EXPECT_TRUE(Get("a", client).done());
  EXPECT_EQ(client.client_id(), "a");
  // Longer than a text of the format may be.
  const std::string longest(65'535, 'x');
  const Outcome refused = Get(longest, client);
  EXPECT_EQ(refused.kind(), Kind::kNotFound);
  EXPECT_EQ(refused.sentence(), "no client " + longest);
}

TEST_F(Forwarding, AnAnswerThatIsTooLongIsARefusal) {
  calls_.clients.push_back(std::string(1000, 'x'));
  v1::Client client;
  EXPECT_EQ(Get(calls_.clients.back(), client, 1000).kind(), Kind::kTooLarge);
  EXPECT_TRUE(Get(calls_.clients.back(), client, 1100).done());
}

TEST_F(Forwarding, AnOlderNodeSaysThatItDoesNotKnowACall) {
  v1::Client client;
  const Outcome outcome =
      DecodeReply(AnswerCall(table_, EncodeCall("GetWeather", client), kPlenty), client);
  EXPECT_EQ(outcome.kind(), Kind::kUnavailable);
  EXPECT_THAT(outcome.sentence(), HasSubstr("does not support this call"));
}

TEST_F(Forwarding, NoBytesAreTooBroken) {
  v1::GetClientRequest request;
  request.set_client_id("a");
  const std::vector<std::uint8_t> call = EncodeCall("GetClient", request);
  const std::vector<std::uint8_t> reply = AnswerCall(table_, call, kPlenty);
  for (std::size_t size = 0; size < call.size(); ++size) {
    v1::Client client;
    EXPECT_FALSE(
        DecodeReply(AnswerCall(table_, std::span(call).first(size), kPlenty), client).done());
  }
  for (std::size_t size = 0; size < reply.size(); ++size) {
    v1::Client client;
    const Outcome outcome = DecodeReply(std::span(reply).first(size), client);
    // An answer may lack its last fields: an older node has fewer.
    EXPECT_TRUE(outcome.done() || outcome.kind() == Kind::kInternal);
  }
}

}  // namespace
}  // namespace tern::admin
