#include "broker/routing/local_members.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <vector>

#include "tests/routing/random_topics.h"

namespace tern::routing {
namespace {

struct Member {
  std::uint32_t* position = nullptr;
  std::uint64_t id = 0;
};

void MemberMoved(Member& member, std::uint32_t position) {
  *member.position = position;
}

TEST(LocalMembers, PicksAmongTheConnectedOnesByOrdinal) {
  LocalMembers<Member> local;
  std::uint32_t places[3];
  const Slot slot(3);
  local.Add(slot, Stamp(2), {&places[0], 0}, false, MemberMoved);
  local.Add(slot, Stamp(2), {&places[1], 1}, true, MemberMoved);
  EXPECT_EQ(local.Add(slot, Stamp(2), {&places[2], 2}, true, MemberMoved), (MemberCounts{2, 3}));
  EXPECT_EQ(local.Pick(slot, Stamp(2), 0, true)->id, 1u);
  EXPECT_EQ(local.Pick(slot, Stamp(2), 1, true)->id, 2u);
  EXPECT_EQ(local.Pick(slot, Stamp(2), 2, true)->id, 1u) << "an old ordinal wraps";
  EXPECT_EQ(local.Pick(slot, Stamp(2), 5, false)->id, 0u);
  EXPECT_EQ(local.Pick(slot, Stamp(1), 0, true), nullptr) << "picked for the slot's former owner";
  EXPECT_EQ(local.Pick(Slot(4), Stamp(2), 0, true), nullptr);
  EXPECT_EQ(local.SetConnected(slot, places[1], false, MemberMoved), (MemberCounts{1, 3}));
  EXPECT_EQ(local.SetConnected(slot, places[2], false, MemberMoved), (MemberCounts{0, 3}));
  EXPECT_NE(local.Pick(slot, Stamp(2), 0, true), nullptr) << "nobody is connected: any member";
}

TEST(LocalMembers, AgreesWithAMapUnderRandomChanges) {
  RandomTopics random(TestSeed());
  LocalMembers<Member> local;
  struct Live {
    std::uint64_t id;
    Slot slot;
    bool connected;
    std::unique_ptr<std::uint32_t> position;
  };
  std::vector<Live> live;
  std::uint64_t next_id = 0;
  const auto counts = [&](Slot slot) {
    MemberCounts sum;
    for (const Live& member : live) {
      if (member.slot != slot) continue;
      ++sum.total;
      if (member.connected) ++sum.connected;
    }
    return sum;
  };
  for (int step = 0; step < 5000; ++step) {
    const std::uint32_t what = random.Below(3);
    const Slot slot(random.Below(4));
    if (what == 0 || live.empty()) {
      live.push_back({next_id++, slot, random.Below(2) == 0, std::make_unique<std::uint32_t>()});
      const Live& added = live.back();
      EXPECT_EQ(
          local.Add(slot, Stamp(0), {added.position.get(), added.id}, added.connected, MemberMoved),
          counts(slot));
    } else {
      std::swap(live[random.Below(static_cast<std::uint32_t>(live.size()))], live.back());
      Live& member = live.back();
      if (what == 1) {
        member.connected = random.Below(2) == 0;
        EXPECT_EQ(local.SetConnected(member.slot, *member.position, member.connected, MemberMoved),
                  counts(member.slot));
      } else {
        const Slot of = member.slot;
        const auto kept = std::move(member.position);
        live.pop_back();
        EXPECT_EQ(local.Remove(of, *kept, MemberMoved), counts(of));
      }
    }
    for (const Live& member : live) {
      ASSERT_EQ(local.Find(member.slot)[*member.position].id, member.id);
      ASSERT_EQ(*member.position < local.Counts(member.slot).connected, member.connected);
    }
  }
}

}  // namespace
}  // namespace tern::routing
