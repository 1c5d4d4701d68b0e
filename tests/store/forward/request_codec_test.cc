// Every kind of request has the bytes of broker/store/forward/FORMAT.md, which older nodes read.
#include <gtest/gtest.h>

#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "broker/store/forward/request_codec.h"
#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/retained/floor_selection.h"

namespace tern::replica {
namespace {

class RequestCodec : public testing::Test {
 protected:
  static constexpr auto kFrom = net::ConnectionHandle::FromRaw(70);

  RequestCodec() {
    message_.topic = "t";
    message_.payload = AsBytes("p");
    message_.qos = mqtt::QoS::k1;
    message_.expiry_s = 60;
  }

  // A field is WIDTH:NUMBER, little endian, or else its characters.
  static std::vector<std::uint8_t> AssembleFields(const std::string& fields) {
    std::vector<std::uint8_t> bytes;
    std::istringstream in(fields);
    for (std::string field; in >> field;) {
      if (field.find(':') != 1) {
        bytes.insert(bytes.end(), field.begin(), field.end());
        continue;
      }
      std::uint64_t number = std::stoull(field.substr(2), nullptr, 0);
      for (int left = field[0] - '0'; left > 0; --left, number >>= 8U) {
        bytes.push_back(static_cast<std::uint8_t>(number));
      }
    }
    return bytes;
  }

  static void ExpectFields(const Request& request, const std::string& fields) {
    SCOPED_TRACE(fields);
    const std::vector<std::uint8_t> expected = AssembleFields(fields);
    OperationWriter out;
    EncodeRequest(out, request);
    EXPECT_EQ(out.Take(), expected);

    const auto encode = [&out](Request&& decoded) { EncodeRequest(out, decoded); };
    for (std::size_t size = 1; size < expected.size(); ++size) {
      EXPECT_FALSE(DecodeRequests(std::span(expected).first(size), encode)) << size;
    }
    EXPECT_TRUE(DecodeRequests(expected, encode));
    EXPECT_EQ(out.Take(), expected) << "only the whole request is handled";
  }

  mqtt::MessageView message_;
  const std::string message_fields_ = " 1:1 4:60 2:1 t 4:0 4:1 p";
};

TEST_F(RequestCodec, Connections) {
  session::ClaimRequest claim;
  claim.connection = kFrom;
  claim.client_id = SharedText("c");
  claim.clean_start = true;
  claim.expiry_s = 30;
  claim.window = 20;
  claim.user_name = "u";
  claim.will.emplace().delay_s = 5;
  claim.will->message = session::MessageRef(message_);
  ExpectFields(request::Claim(claim),
               "1:1 8:70 2:1 c 1:3 4:30 4:20 2:1 u 4:5 4:0" + message_fields_);
  claim.will.reset();
  claim.protects_sessions = true;
  claim.identity = std::make_shared<auth::Identity>();
  ExpectFields(request::Claim(claim),
               "1:1 8:70 2:1 c 1:49 4:30 4:20 2:1 u 4:14 1:1 1:0 2:0 2:0 8:0");
  claim.identity.reset();
  claim.must_take_over = claim.must_find_session = true;
  ExpectFields(request::Claim(claim), "1:1 8:70 2:1 c 1:209 4:30 4:20 2:1 u");
  ExpectFields(request::Resume{kFrom, SharedText("c"), false, 20, 0, {}, 77},
               "1:12 8:70 2:1 c 1:2 8:77 4:20 8:0 4:0");
  ExpectFields(request::End{{kFrom, true, 30, 9}}, "1:2 8:70 1:3 4:30 8:9");
  ExpectFields(request::Resume{kFrom, SharedText("c"), true, 20, 9, {{8, true}}},
               "1:12 8:70 2:1 c 1:1 4:20 8:9 4:1 8:8 1:1");
  ExpectFields(request::Resumed{NodeNumber(2)}, "1:13 4:2");
}

TEST_F(RequestCodec, Subscriptions) {
  std::vector<session::Subscription> subscriptions{ParseSubscription("a/#")};
  subscriptions[0].options.qos = mqtt::QoS::k2;
  subscriptions[0].options.identifier = 6;
  const std::string fields = " 8:70 4:1 2:3 a/# 1:2 4:6";
  ExpectFields(request::Subscribe{kFrom, subscriptions}, "1:3" + fields);
  AttachFloor({{9, 8, 7, 6}}, subscriptions);
  ExpectFields(request::Subscribe{kFrom, subscriptions}, "1:19" + fields + " 4:1 2:6 8:9 4:8 2:7");
  subscriptions[0].room = 5;
  ExpectFields(request::Subscribe{kFrom, subscriptions},
               "1:23 4:5 1:1" + fields + " 4:1 2:6 8:9 4:8 2:7");
  ExpectFields(request::Unsubscribe{kFrom, {"a/#"}}, "1:4 8:70 4:1 2:3 a/#");
}

TEST_F(RequestCodec, Publishes) {
  const std::string rest = " 4:33 1:0 4:1 2:3 g/t" + message_fields_;
  const session::MessageRef message(message_);
  request::Publish publish{{}, {}, message, {kFrom, 33}, {}, {kFrom, 4}};
  publish.recipients = std::make_shared<const Recipients>(Recipients{.groups = {"g/t"}});
  ExpectFields(publish, "1:5 8:70 8:4" + rest);
  publish.number = {9, 8, SourceId(3)};
  ExpectFields(publish, "1:14 8:9 8:8 8:70 8:4" + rest);
  publish.ticket.connection = StoreOf(NodeNumber(0));
  ExpectFields(publish, "1:16 8:3 8:9 8:8 8:0xfffffffffffffc00 8:4 8:70" + rest);
  ExpectFields(request::ReceiveQos2{{kFrom, 33}, 7, message, {kFrom, 4}},
               "1:6 8:70 8:4 4:33 2:7" + message_fields_);
}

TEST_F(RequestCodec, Recipients) {
  request::Publish publish{{}, {}, session::MessageRef(message_), {kFrom, 33}, {}, {}};
  const std::string head = "1:5 8:70 8:0 4:33 ";
  ExpectFields(publish, head + "1:0 4:0" + message_fields_);
  publish.recipients = std::make_shared<const Recipients>(Recipients{.plain = false});
  ExpectFields(publish, head + "1:2 4:0" + message_fields_);
  publish.recipients =
      std::make_shared<const Recipients>(Recipients{.every_group = true, .skipped = {"g/t"}});
  ExpectFields(publish, head + "1:5 4:0 4:1 2:3 g/t" + message_fields_);
}

TEST_F(RequestCodec, Acknowledgements) {
  ExpectFields(request::ReleaseQos2{kFrom, 5}, "1:7 8:70 2:5");
  ExpectFields(request::Finished{kFrom, 5}, "1:8 8:70 8:5");
  ExpectFields(request::Received{kFrom, 5}, "1:9 8:70 8:5");
  OperationWriter run;
  EncodeRequest(run, request::Finished{kFrom, 5, 2});
  EXPECT_EQ(run.Take(), AssembleFields("1:8 8:70 8:5 1:8 8:70 8:6"));
}

TEST_F(RequestCodec, RetainedMessages) {
  request::SetRetained write{session::MessageRef(message_), {kFrom, 4}};
  ExpectFields(write, "1:10 8:70 8:4" + message_fields_);
  write.number = {9, 8, SourceId(3)};
  ExpectFields(write, "1:15 8:9 8:8 8:70 8:4" + message_fields_);
  write.ticket.connection = StoreOf(NodeNumber(0));
  ExpectFields(write, "1:17 8:3 8:9 8:8 8:0xfffffffffffffc00 8:4" + message_fields_);
  ExpectFields(request::ScanRetained{kFrom, 2, 64, "#", "ab"}, "1:11 8:70 4:2 4:64 2:1 # 4:2 ab");
  ExpectFields(request::ScanRetained{kFrom, 2, 64, "#", "ab", {{9, 8, 7, 6}}},
               "1:24 8:70 4:2 4:64 2:1 # 4:2 ab 4:1 2:6 8:9 4:8 2:7");
  ExpectFields(request::ReadRetainedFloor{{kFrom, 4}, {}}, "1:18 8:70 8:4");
}

}  // namespace
}  // namespace tern::replica
