// Rows of a shard's tables: bytes as FORMAT.md lays them down, and nothing else accepted.

#include "broker/store/state/rows.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace tern::replica {
namespace {

session::MessageRef Message() {
  static constexpr std::uint8_t kPayload[] = {7};
  mqtt::MessageView view;
  view.topic = "t";
  view.payload = kPayload;
  view.qos = mqtt::QoS::k1;
  view.retain = true;
  return session::MessageRef(view);
}

TEST(Rows, ABlockIsEncodedAsTheExampleOfTheFormatSays) {
  QueuedMessage waiting;
  waiting.sequence = 63;
  waiting.cost = 0x0102;
  QueuedMessage received;
  received.sequence = 64;
  received.qos = mqtt::QoS::k2;
  received.received = true;
  received.cost = 5;
  FieldWriter out;
  const TenantCounts payers;
  EXPECT_EQ(EncodeRow(out, std::span(&waiting, 1), payers),
            std::string("\x01\x3f\x01\x02\x01\0\0", 7));
  EXPECT_EQ(EncodeRow(out, std::span(&received, 1), payers),
            std::string("\x01\0\x0a\x05\0\0\0", 7));
  EXPECT_EQ(table::SessionPartKey(table::SessionNumber(5), 1),
            std::string("\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\x01", 16));
}

TEST(Rows, ASubscriptionAndARetainedMessageAreEncodedAsTheFormatSays) {
  FieldWriter out;
  session::SubscriptionOptions options;
  options.qos = mqtt::QoS::k2;
  options.no_local = true;
  options.retain_handling = session::RetainHandling::kDoNotSend;
  options.identifier = 9;
  EXPECT_EQ(EncodeRow(out, options), std::string("\x01\x26\x09\0\0\0", 6));
  RetainedValues::Value value;
  value.message = Message();
  value.expires_at_ms = 3;
  EXPECT_EQ(EncodeRow(out, value),
            std::string("\x01\x03\0\0\0\0\0\0\0"                              // expires at
                        "\x05\xff\xff\xff\xff\x01\0t\0\0\0\0\x01\0\0\0\x07",  // message
                        26));
}

TEST(Rows, LimitsAndDropCountsAreEncodedAsTheFormatSays) {
  FieldWriter out;
  const SessionLimits limits{{4, 5, config::QueueFull::kDropOldest}, 6};
  EXPECT_EQ(EncodeRow(out, ShardCounts{1, 2, 3, {}, limits}),
            std::string("\3\4\0\0\0\5\0\0\0\0\0\0\0\1\6\0\0\0"  // version, limits
                        "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\0\0\0\0",
                        46));
  EXPECT_EQ(EncodeRow(out, QueueHead{2, 1, 3}),
            std::string("\2\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0", 25));
  EXPECT_EQ(EncodeRow(out, QueueHead{2, 1, 0}),
            std::string("\1\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0", 17));
}

struct Sample {
  const char* what;
  std::string value;
  std::function<Status(std::string_view)> decode;
};

// One row of every kind, with all fields.
std::vector<Sample> Samples() {
  std::vector<Sample> samples;
  FieldWriter out;
  const auto add = [&](const char* what, const auto& record, auto decode) {
    samples.push_back({what, std::string(EncodeRow(out, record)), decode});
  };
  const auto plain = [](auto kind) {
    return [kind](std::string_view value) {
      auto record = kind;
      return DecodeRow(value, record);
    };
  };
  add("counts", ShardCounts{1, 2, 3, {{SourceId(4), {5, 6, {}}}}}, plain(ShardCounts{}));
  add("counts, version 2", ShardCounts{1, 2, 3, {{SourceOf(Incarnation(4)), {5, 6, {{7, "g"}}}}}},
      plain(ShardCounts{}));
  add("subscription", session::SubscriptionOptions{}, plain(session::SubscriptionOptions{}));
  add("head", QueueHead{2, 1}, plain(QueueHead{}));
  add("head, version 2", QueueHead{2, 1, 3}, plain(QueueHead{}));
  add("counts, version 3", ShardCounts{1, 2, 3, {{SourceId(4), {5, 6, {}}}}, SessionLimits{}},
      plain(ShardCounts{}));
  add("received", ReceivedQos2{3, {}}, plain(ReceivedQos2{}));
  KeptReplay replay;
  replay.filter = "a/#";
  replay.cursor = "here";
  add("replay", replay, plain(KeptReplay{}));
  ShardOutbox::Item item;
  item.message = Message();
  item.client_id = "c";
  item.owner = "o";
  add("outbox", item, plain(ShardOutbox::Item{}));
  RetainedValues::Value retained;
  retained.message = Message();
  add("retained", retained, plain(RetainedValues::Value{}));

  YoungRows young;
  SessionRecord session(young);
  session.id = SessionId(1);
  session.user_name = "ann";
  session.will = std::make_unique<KeptWill>(KeptWill{1, Message(), "owner"});
  const auto decode_session = [](std::string_view value) {
    YoungRows rows;
    SessionRecord record(rows);
    return DecodeRow(value, record);
  };
  add("session", session, decode_session);
  session.bridge = std::make_unique<BridgeRecord>();
  session.bridge->RecordQueued(1, 1, 5);
  add("session, version 2", session, decode_session);
  session.connection = ConnectionId(1);
  session.presence =
      std::make_unique<tern::session::PresenceClaim>(tern::session::PresenceClaim{"unix", true});
  add("session, version 3", session, decode_session);
  QueuedMessage queued;
  queued.message = Message();
  queued.details = std::make_unique<QueuedMessage::Details>(QueuedMessage::Details{"g", {1, 2}});
  add("message", queued, [](std::string_view value) {
    QueuedMessage message;
    return DecodeRow(value, message);
  });
  queued.sequence = 64;
  queued.expires_at_ms = 5;
  const auto add_block = [&](const char* what) {
    FieldWriter row;
    samples.push_back({what, std::string(EncodeRow(row, {&queued, 1}, young.tenants)),
                       [](std::string_view value) {
                         std::vector<QueuedMessage> messages;
                         TenantCounts payers;
                         return DecodeRow(value, 1, messages, payers);
                       }});
  };
  add_block("block");
  queued.body = item.body = retained.body = 7;
  add_block("block, version 2");
  queued.SetPayer(young.tenants.FindOrAdd("acme"));
  add_block("block, version 3");
  add("outbox, version 3", item, plain(ShardOutbox::Item{}));
  item.expires_at_ms = 9;
  add("outbox, version 5", item, plain(ShardOutbox::Item{}));
  add("retained, version 2", retained, plain(RetainedValues::Value{}));
  add("counts, version 5", ShardCounts{1, 2, 3, {{SourceId(4), {5, 6, {}}}}, SessionLimits{}, 7},
      plain(ShardCounts{}));
  add("counts, version 4", ShardCounts{1, 2, 3, {{SourceId(4), {5, 6, {}, {3}, {4}}}}},
      plain(ShardCounts{}));
  add("body", BodyHead{10, 4, 1}, plain(BodyHead{}));
  add("chunk", ChunkRow{AsBytes(std::string_view("abcd"))}, plain(ChunkRow{}));
  return samples;
}

TEST(Rows, ThatEndEarlyGoOnOrAreNewerAreRefused) {
  for (const Sample& sample : Samples()) {
    SCOPED_TRACE(sample.what);
    EXPECT_TRUE(sample.decode(sample.value).ok());
    for (std::size_t size = 0; size < sample.value.size(); ++size) {
      // A block of exactly this size, so that a sanitizer sees one byte too far.
      const std::vector<char> part(sample.value.begin(),
                                   sample.value.begin() + static_cast<std::ptrdiff_t>(size));
      ASSERT_EQ(sample.decode({part.data(), part.size()}).kind(), Status::Kind::kCorrupt) << size;
    }
    EXPECT_EQ(sample.decode(sample.value + '\0').kind(), Status::Kind::kCorrupt);
    std::string newer = sample.value;
    newer[0] = 6;
    EXPECT_EQ(sample.decode(newer).kind(), Status::Kind::kNotSupported);
  }
}

TEST(Rows, ABlockOutOfOrderIsRefused) {
  std::vector<QueuedMessage> messages;
  const auto decode = [&](std::string_view value, std::uint64_t block) {
    TenantCounts payers;
    return DecodeRow(value, block, messages, payers).kind();
  };
  const std::string one("\x01\x05\x01\x01\0\0\0", 7);
  EXPECT_EQ(decode(one + one.substr(1), 0), Status::Kind::kCorrupt) << "twice the same place";
  EXPECT_EQ(decode(std::string("\x01\x40\x01\x01\0\0\0", 7), 0), Status::Kind::kCorrupt)
      << "a place of the next block";
  EXPECT_EQ(decode(std::string("\x01\0\x01\x01\0\0\0", 7), 0), Status::Kind::kCorrupt)
      << "no message has number 0";
}

}  // namespace
}  // namespace tern::replica
