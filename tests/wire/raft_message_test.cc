// Messages of cores as bytes: there and back, and nothing else taken.
#include "cluster/wire/raft_message.h"

#include <gtest/gtest.h>

#include <random>

#include "storage/journal/record.h"
#include "tests/base/text.h"

namespace tern::wire {
namespace {

using raft::Entry;
using raft::EntryKind;
using raft::LogIndex;
using raft::Message;
using raft::MessageType;
using raft::ReplicaId;
using raft::Term;

bool Same(const SharedBytes& a, const SharedBytes& b) {
  return std::equal(a.bytes().begin(), a.bytes().end(), b.bytes().begin(), b.bytes().end());
}

void ExpectSame(const Message& a, const Message& b) {
  EXPECT_EQ(a.type, b.type);
  EXPECT_EQ(a.version, b.version);
  EXPECT_EQ(a.group, b.group);
  EXPECT_EQ(a.from, b.from);
  EXPECT_EQ(a.to, b.to);
  EXPECT_EQ(a.boot, b.boot);
  EXPECT_EQ(a.term, b.term);
  EXPECT_EQ(a.index, b.index);
  EXPECT_EQ(a.log_term, b.log_term);
  EXPECT_EQ(a.commit, b.commit);
  EXPECT_EQ(a.hint, b.hint);
  EXPECT_EQ(a.round, b.round);
  EXPECT_EQ(a.refused, b.refused);
  EXPECT_EQ(a.transfer, b.transfer);
  EXPECT_EQ(a.quiet, b.quiet);
  ASSERT_EQ(a.snapshot == nullptr, b.snapshot == nullptr);
  if (a.snapshot) {
    EXPECT_EQ(*a.snapshot, *b.snapshot);
  }
  ASSERT_EQ(a.entries.size(), b.entries.size());
  for (std::size_t i = 0; i < a.entries.size(); ++i) {
    EXPECT_EQ(a.entries[i].term, b.entries[i].term);
    EXPECT_EQ(a.entries[i].index, b.entries[i].index);
    EXPECT_EQ(a.entries[i].kind, b.entries[i].kind);
    EXPECT_TRUE(Same(a.entries[i].data, b.entries[i].data));
  }
}

Message Base(MessageType type) {
  Message message;
  message.type = type;
  message.group = raft::GroupId(0x01020304);
  message.from = ReplicaId(0x1111111111111111);
  message.to = ReplicaId(2);
  message.boot = {raft::BootNumber(9), 0xfedcba9876543210};
  message.term = Term(7);
  return message;
}

Message Append() {
  Message message = Base(MessageType::kAppend);
  message.index = LogIndex(10);
  message.log_term = Term(5);
  message.commit = LogIndex(9);
  const ReplicaId members[] = {ReplicaId(1), ReplicaId(2), ReplicaId(3)};
  message.entries = {
      {Term(5), LogIndex(11), EntryKind::kCommand, Text("hello")},
      {Term(6), LogIndex(12), EntryKind::kNoop, {}},
      {Term(7), LogIndex(13), EntryKind::kCommand, Text(std::string(500, 'x'))},
      {Term(7), LogIndex(14), EntryKind::kMembership,
       raft::EncodeMembership(raft::FoundingMembership(members))},
  };
  return message;
}

Message Snapshot() {
  Message message = Base(MessageType::kSnapshot);
  raft::SnapshotMeta meta;
  meta.index = LogIndex(100);
  meta.term = Term(6);
  const ReplicaId members[] = {ReplicaId(1), ReplicaId(2)};
  meta.membership = raft::FoundingMembership(members);
  message.snapshot = std::make_shared<const raft::SnapshotMeta>(meta);
  return message;
}

TEST(RaftMessage, EveryKindComesBack) {
  for (auto type = MessageType::kPreVote; type <= MessageType::kTimeoutNow;
       type = static_cast<MessageType>(static_cast<int>(type) + 1)) {
    Message message = type == MessageType::kAppend     ? Append()
                      : type == MessageType::kSnapshot ? Snapshot()
                                                       : Base(type);
    if (type != MessageType::kSnapshot && type != MessageType::kAppend) {
      message.index = LogIndex(3);
      message.log_term = Term(2);
    }
    message.commit = LogIndex(2);
    message.hint = LogIndex(4);
    message.round = raft::Round(UINT64_MAX);
    message.refused = message.transfer = true;
    message.quiet = type == MessageType::kHeartbeat;
    const std::optional<Message> back = DecodeMessage(EncodeMessage(message));
    ASSERT_TRUE(back) << raft::Name(type);
    ExpectSame(*back, message);
  }
}

// DESIGN, "Node to node": one layout for disk and wire.
TEST(RaftMessage, AnEntryLooksAsInTheJournal) {
  const Message message = Append();
  const SharedBytes bytes = EncodeMessage(message);
  journal::RecordBuffer records;
  for (const Entry& entry : message.entries) {
    records.AddEntry(journal::GroupId(0x01020304),
                     {journal::Term(entry.term.raw()), journal::Index(entry.index.raw()),
                      static_cast<std::uint8_t>(entry.kind), entry.data});
  }
  const auto tail = bytes.bytes().subspan(kEmptyMessageBytes);
  EXPECT_TRUE(std::equal(tail.begin(), tail.end(), records.bytes().begin(), records.bytes().end()));
}

TEST(RaftMessage, AHeartbeatIsSmallAndLaidOutAsDescribed) {
  Message message = Base(MessageType::kHeartbeat);
  message.commit = LogIndex(0x0102);
  message.round = raft::Round(3);
  message.quiet = true;
  const SharedBytes bytes = EncodeMessage(message);
  ASSERT_EQ(bytes.size(), kEmptyMessageBytes);
  const auto at = [&](std::size_t i) { return static_cast<int>(bytes.bytes()[i]); };
  EXPECT_EQ(at(0), 1);
  EXPECT_EQ(at(1), 7);
  EXPECT_EQ(at(4), 4);
  EXPECT_EQ(at(8), 4);
  EXPECT_EQ(at(11), 1);
  EXPECT_EQ(at(24), 2);
  EXPECT_EQ(at(48), 7);
  EXPECT_EQ(at(72), 2);
  EXPECT_EQ(at(73), 1);
  EXPECT_EQ(at(88), 3);
}

TEST(RaftMessage, DataSharesTheFramesBuffer) {
  const SharedBytes bytes = EncodeMessage(Append());
  const std::optional<Message> back = DecodeMessage(bytes);
  ASSERT_TRUE(back);
  const std::uint8_t* const data = back->entries[0].data.bytes().data();
  EXPECT_GE(data, bytes.bytes().data());
  EXPECT_LT(data, bytes.bytes().data() + bytes.size());
}

TEST(RaftMessage, NoPrefixAndNoLongerTextIsTaken) {
  for (const Message& message : {Append(), Snapshot(), Base(MessageType::kVote)}) {
    const SharedBytes bytes = EncodeMessage(message);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodeMessage(SharedBytes::Copy(bytes.bytes().first(size)))) << size;
    }
    std::vector<std::uint8_t> longer(bytes.bytes().begin(), bytes.bytes().end());
    longer.resize(longer.size() + 8);
    EXPECT_FALSE(DecodeMessage(SharedBytes::Copy(longer)));
  }
}

TEST(RaftMessage, ADamagedEntryIsNotTaken) {
  const SharedBytes bytes = EncodeMessage(Append());
  for (std::size_t i = kEmptyMessageBytes; i < bytes.size(); ++i) {
    std::vector<std::uint8_t> damaged(bytes.bytes().begin(), bytes.bytes().end());
    damaged[i] ^= 0x10;
    EXPECT_FALSE(DecodeMessage(SharedBytes::Copy(damaged))) << i;
  }
}

TEST(RaftMessage, WhatIsReservedOrUnknownIsNotTaken) {
  const SharedBytes bytes = EncodeMessage(Snapshot());
  const auto with = [&](std::size_t at, std::uint8_t value) {
    std::vector<std::uint8_t> changed(bytes.bytes().begin(), bytes.bytes().end());
    changed[at] = value;
    return DecodeMessage(SharedBytes::Copy(changed)).has_value();
  };
  EXPECT_TRUE(with(0, 1));
  EXPECT_FALSE(with(0, 2));                    // a newer format
  EXPECT_FALSE(with(1, 0));                    // no type
  EXPECT_FALSE(with(1, 11));                   // an unknown one
  EXPECT_FALSE(with(4, 8 | 16));               // an unknown flag
  EXPECT_FALSE(with(4, 0));                    // a membership without a snapshot
  EXPECT_FALSE(with(5, 1));                    // reserved
  EXPECT_FALSE(with(bytes.size() - 1, 1));     // padding
  EXPECT_FALSE(with(12, 1));                   // an entry that is not there
  EXPECT_FALSE(with(kEmptyMessageBytes, 99));  // a membership of a newer format
}

TEST(RaftMessage, EntriesOfAnotherGroupAreNotTaken) {
  const SharedBytes bytes = EncodeMessage(Append());
  std::vector<std::uint8_t> changed(bytes.bytes().begin(), bytes.bytes().end());
  changed[8] ^= 1;
  EXPECT_FALSE(DecodeMessage(SharedBytes::Copy(changed)));
}

// Whatever is made of a message's bytes is refused, or well formed and the same bytes again.
TEST(RaftMessage, RandomDamageIsRefusedOrWellFormed) {
  std::mt19937_64 random(1);
  const std::vector<SharedBytes> seeds = {EncodeMessage(Append()), EncodeMessage(Snapshot()),
                                          EncodeMessage(Base(MessageType::kHeartbeat))};
  for (int round = 0; round < 2'000; ++round) {
    const SharedBytes& seed = seeds[random() % seeds.size()];
    std::vector<std::uint8_t> bytes(seed.bytes().begin(), seed.bytes().end());
    for (std::uint64_t n = random() % 4; n-- > 0;) {
      bytes[random() % kEmptyMessageBytes] = static_cast<std::uint8_t>(random());
    }
    const std::optional<Message> back = DecodeMessage(SharedBytes::Copy(bytes));
    if (!back) continue;
    EXPECT_TRUE(raft::IsWellFormed(*back));
    const SharedBytes again = EncodeMessage(*back);
    EXPECT_TRUE(std::equal(bytes.begin(), bytes.end(), again.bytes().begin(), again.bytes().end()));
  }
}

}  // namespace
}  // namespace tern::wire
