// The bytes that format 13 adds for sinks, as broker/streams/FORMAT.md states them.

#include <gtest/gtest.h>

#include "broker/store/state/entry.h"
#include "broker/streams/calls.h"

namespace tern::sink {
namespace {

using U8 = std::uint8_t;
using U32 = std::uint32_t;
using U64 = std::uint64_t;

std::vector<U8> Join(auto... numbers) {
  FieldWriter out;
  out.Put(numbers...);
  return out.Take();
}

void ExpectEntry(const replica::EntryFields& fields, U8 kind, auto... numbers) {
  const std::vector<U8> bytes = Join(U8{1}, kind, U64{99}, U64{2}, U32{3}, numbers...);
  EXPECT_EQ(replica::EncodeEntry({99, fields}), bytes);
  replica::ShardEntry read;
  ASSERT_TRUE(replica::DecodeEntry(bytes, read).ok());
  EXPECT_EQ(replica::EncodeEntry(read), bytes);
}

TEST(SinkFormat, Entries) {
  const streams::PartitionKey key{2, 3};
  ExpectEntry(replica::StartQueueEntry{key, 4, 5}, 25, U64{4}, U64{5}, U32{0});
  ExpectEntry(replica::StartQueueEntry{key, 4, 5, {}, 6}, 25, U64{4}, U64{5}, U32{0}, U32{6});
  ExpectEntry(replica::AdvanceSinkEntry{{key, 4, 5, 6}}, 28, U32{4}, U64{5}, U64{6});
  ExpectEntry(replica::AdvanceSinkEntry{{key, 4, 5, 6, 7, {8, 9}, true}}, 28, U32{4}, U64{5},
              U64{6}, U64{7}, U64{8}, U64{9}, U8{1});
  ExpectEntry(replica::AdvanceSinkEntry{{key, 4, 5, 6, 7, {8, 9}, true, 10}}, 28, U32{4}, U64{5},
              U64{6}, U64{7}, U64{8}, U64{9}, U8{1}, U64{10});
  ExpectEntry(replica::RewindSinkEntry{{key, 4, 5, 6, {7, 8}, 9, true}, 10}, 31, U32{4}, U64{5},
              U64{6}, U64{7}, U64{8}, U64{9}, U8{1}, U32{10});
  ExpectEntry(replica::NoteSinkEntry{key, 4, {5, 6, 7}}, 32, U64{4}, U32{5}, U64{6}, U64{7});
}

TEST(SinkFormat, AReplyHasAHistoryOnlyIfASinkHasOne) {
  streams::Reply reply{.queues = {streams::QueueStatus()}};
  FieldWriter plain;
  streams::WriteReply(plain, reply);
  reply.queues[0].sink.history = {{1, 2}, true, 3, 4, {{5, 6, 7}}};
  FieldWriter extended;
  streams::WriteReply(extended, reply);
  EXPECT_EQ(extended.text().substr(plain.text().size()),
            AsText(Join(U64{1}, U64{2}, U8{1}, U64{3}, U64{4}, U32{1}, U32{5}, U64{6}, U64{7})));
  FieldReader in(AsBytes(extended.text()));
  EXPECT_EQ(streams::ReadReply(in).queues.at(0).sink.history, reply.queues[0].sink.history);
  EXPECT_TRUE(in.Complete());
}

}  // namespace
}  // namespace tern::sink
