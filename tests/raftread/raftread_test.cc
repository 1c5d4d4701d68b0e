// The reader's words, against golden texts.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/raft/membership.h"
#include "storage/journal/frame.h"
#include "storage/journal/record.h"
#include "storage/journal/segment.h"
#include "tools/raftread/segment_words.h"
#include "tools/raftread/trace_words.h"

namespace tern::raftread {
namespace {

constexpr std::size_t kSegmentBytes = 8192;

std::vector<std::uint8_t> Members(std::initializer_list<std::uint64_t> voters) {
  std::vector<raft::ReplicaId> ids;
  for (std::uint64_t id : voters) ids.emplace_back(id);
  const SharedBytes encoded = raft::EncodeMembership(raft::FoundingMembership(ids));
  return {encoded.bytes().begin(), encoded.bytes().end()};
}

journal::Entry MakeEntry(std::uint64_t term, std::uint64_t index, std::uint8_t kind,
                         std::string_view data) {
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(data.data());
  return {journal::Term(term), journal::Index(index), kind,
          SharedBytes::Copy({bytes, data.size()})};
}

// A segment file as the journal writes it, frame by frame.
class SegmentFile {
 public:
  SegmentFile() : bytes_(kSegmentBytes) {
    journal::SegmentHeader header;
    header.key = key_;
    header.bytes = kSegmentBytes;
    const auto encoded = journal::EncodeSegmentHeader(header);
    std::copy(encoded.begin(), encoded.end(), bytes_.begin());
  }

  void AddFrame(const journal::RecordBuffer& records, std::uint64_t synced) {
    journal::FrameHeader header;
    header.bytes = static_cast<std::uint32_t>(journal::kFrameHeaderBytes + records.bytes().size());
    header.records = static_cast<std::uint32_t>(records.checksums().size());
    header.number = journal::FrameNumber(++frames_);
    header.synced = journal::FrameNumber(synced);
    header.records_checksum = journal::ExtendRecordsChecksum(0, records.checksums());
    const auto encoded = journal::EncodeFrameHeader(key_, header);
    std::copy(encoded.begin(), encoded.end(), At(end_));
    std::copy(records.bytes().begin(), records.bytes().end(), At(end_ + encoded.size()));
    end_ += header.bytes;
  }

  std::vector<std::uint8_t>& bytes() { return bytes_; }
  std::size_t end() const { return end_; }

  std::string Words(const SegmentFilter& filter = {}) const {
    std::ostringstream out;
    EXPECT_TRUE(PrintSegment(bytes_, "a.seg", filter, out));
    return out.str();
  }

 private:
  std::vector<std::uint8_t>::iterator At(std::size_t offset) {
    return bytes_.begin() + static_cast<std::ptrdiff_t>(offset);
  }

  journal::SegmentKey key_{journal::SegmentNumber(7), 0x5a17};
  std::vector<std::uint8_t> bytes_;
  std::size_t end_ = journal::kSegmentHeaderBytes;
  std::uint64_t frames_ = 0;
};

SegmentFile ExampleSegment() {
  SegmentFile file;
  journal::RecordBuffer records;
  records.AddBoot({4, 99});
  journal::GroupState state;
  state.hard = {journal::Term(2), journal::ReplicaId(1), journal::Index(5)};
  state.snapshot = {journal::Index(4), journal::Term(1), Members({1, 2, 3})};
  state.through = journal::Index(3);
  state.through_term = journal::Term(1);
  state.boots = {{journal::ReplicaId(2), {6, 1}}};
  records.AddGroupState(journal::GroupId(3), state);
  file.AddFrame(records, 0);
  records.Clear();
  records.AddEntry(journal::GroupId(3), MakeEntry(2, 6, 2, "x=1"));
  records.AddEntry(journal::GroupId(4), MakeEntry(1, 1, 1, ""));
  records.AddHardState(journal::GroupId(3),
                       {journal::Term(3), journal::ReplicaId(2), journal::Index(6)});
  file.AddFrame(records, 1);
  records.Clear();
  records.AddCheckpoint(journal::GroupId(3),
                        {journal::Index(6), journal::Term(2), Members({1, 2, 3})},
                        journal::Index(5), journal::Term(2));
  records.AddRestored(journal::GroupId(4), {journal::Index(9), journal::Term(5), Members({2})});
  const std::vector<journal::PeerBoot> boots{{journal::ReplicaId(1), {3, 8}}};
  records.AddPeerBoots(journal::GroupId(4), boots);
  records.AddGroupRemoved(journal::GroupId(4));
  file.AddFrame(records, 2);
  return file;
}

TEST(RaftRead, ASegmentInWords) {
  EXPECT_EQ(ExampleSegment().Words(),
            R"(a.seg: segment 7, 8192 bytes
frame 1 at 4096: 232 bytes, 2 records, durable then up to frame 0
  node this node's boot is 4
  group 3 state: term 2 vote 1 commit 5, snapshot 1/4 (voters 1 2 3), nothing kept up to 3 boot of 2 is 6
frame 2 at 4328: 160 bytes, 3 records, durable then up to frame 1
  group 3 entry 2/6 command "x=1"
  group 4 entry 1/1 noop
  group 3 term 3 vote 2 commit 6
frame 3 at 4488: 280 bytes, 4 records, durable then up to frame 2
  group 3 checkpoint: snapshot 2/6 (voters 1 2 3), nothing kept up to 5
  group 4 log replaced by snapshot 5/9 (voters 2)
  group 4 knows boot of 1 is 3
  group 4 group removed
no frame at 4768: nothing was written there
)");
}

TEST(RaftRead, OneGroupOnly) {
  SegmentFilter filter;
  filter.group = 4;
  EXPECT_EQ(ExampleSegment().Words(filter),
            R"(a.seg: segment 7, 8192 bytes
frame 1 at 4096: 232 bytes, 2 records, durable then up to frame 0
frame 2 at 4328: 160 bytes, 3 records, durable then up to frame 1
  group 4 entry 1/1 noop
frame 3 at 4488: 280 bytes, 4 records, durable then up to frame 2
  group 4 log replaced by snapshot 5/9 (voters 2)
  group 4 knows boot of 1 is 3
  group 4 group removed
no frame at 4768: nothing was written there
)");
}

TEST(RaftRead, DamageEndsTheReadingAndIsSaid) {
  SegmentFile file = ExampleSegment();
  file.bytes()[4400] ^= 1;
  const std::string words = file.Words();
  EXPECT_NE(words.find("frame 1 at 4096"), std::string::npos);
  EXPECT_EQ(words.find("frame 2 at"), std::string::npos);
  EXPECT_NE(words.find("no frame at 4328: something torn, damaged or from an earlier use is there"),
            std::string::npos);
}

// Any prefix and any single damaged byte: it says something and ends.
TEST(RaftRead, AnyFileIsRead) {
  const std::vector<std::uint8_t> good = ExampleSegment().bytes();
  for (std::size_t at = 0; at < good.size(); at += 37) {
    std::ostringstream out;
    PrintSegment(std::span(good).first(at), "short.seg", {}, out);
    EXPECT_FALSE(out.str().empty());
    std::vector<std::uint8_t> damaged = good;
    damaged[at] ^= 0x40;
    out.str("");
    PrintSegment(damaged, "damaged.seg", {}, out);
    EXPECT_FALSE(out.str().empty());
  }
}

TEST(RaftRead, WhatIsNoSegmentIsSaidToBeNone) {
  const std::vector<std::uint8_t> nothing(kSegmentBytes);
  std::ostringstream out;
  EXPECT_FALSE(PrintSegment(nothing, "zero.seg", {}, out));
  EXPECT_NE(out.str().find("zero.seg"), std::string::npos);
}

constexpr char kTrace[] = R"(group 3
     1.000 ms  r1.1 starts: follower term 0 leader 0 log 1..0 stable 0 commit 0 applied 0
     2.000 ms  r1.1 is now leader term 1 leader 1 log 1..1 stable 1 commit 1 applied 1
     2.500 ms  r1.1 sends 1->2 Heartbeat term 1 commit 1
     3.000 ms  r2.1 gets 1->2 Heartbeat term 1 commit 1
r1 store 3: [1/1 noop]
r2 is follower in term 1 under 1
1->3 Append term 1 after 0/0 commit 0 [1/1 noop]
1->2 Append term 1 after 0/0 commit 0 [1/1 noop] (lost)
r3 applies 1/1 noop
)";

std::string Trace(const TraceFilter& filter) {
  std::istringstream in(kTrace);
  std::ostringstream out;
  PrintTrace(in, filter, out);
  return out.str();
}

TEST(RaftRead, ATraceWithASummary) {
  EXPECT_EQ(Trace({}), std::string(kTrace) + R"(--- 10 lines, 10 shown; at the end:
r1: leader term 1 leader 1 log 1..1 stable 1 commit 1 applied 1
   did: starts 1 store 1
r2: follower in term 1 under 1
   was sent: Append 1 Heartbeat 1
r3: role unknown
   did: applies 1
   was sent: Append 1
)");
}

TEST(RaftRead, ATraceOfOneReplicaWithoutHeartbeats) {
  TraceFilter filter;
  filter.replicas = {2};
  filter.without = {"Heartbeat"};
  EXPECT_EQ(Trace(filter), R"(group 3
r2 is follower in term 1 under 1
1->2 Append term 1 after 0/0 commit 0 [1/1 noop] (lost)
--- 10 lines, 3 shown; at the end:
r2: follower in term 1 under 1
   was sent: Append 1 Heartbeat 1
)");
}

}  // namespace
}  // namespace tern::raftread
