#include "broker/admin/handlers/split_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::admin {
namespace {

using testing::HasSubstr;

struct SplitCheck : testing::Test {
  SplitCheck() {
    for (const char* const name : {"a", "b"}) {
      ternmq::admin::v1::SplitNode& node = *plan.add_nodes();
      node.set_node(name);
      node.set_shards(16);
      node.set_target_shards(16);
      node.set_configured_shards(32);
      node.set_memory_spare_bytes(100 << 20);
      node.set_disk_spare_bytes(100 << 20);
    }
  }
  std::string Check() { return CheckSplit(request, plan); }
  ternmq::admin::v1::SplitNode& second() { return *plan.mutable_nodes(1); }

  ternmq::admin::v1::SplitShardsRequest request;
  ternmq::admin::v1::SplitShardsResponse plan;
};

TEST_F(SplitCheck, AcceptsADoublingOnEveryNode) {
  EXPECT_EQ(Check(), "");
  EXPECT_EQ(plan.target_shards(), 32U);
  request.set_shards(8);
  EXPECT_EQ(Check(), "the cluster has 16 shards, not 8");
}

TEST_F(SplitCheck, RefusesAnyOtherSetting) {
  second().set_configured_shards(64);
  EXPECT_THAT(Check(), HasSubstr("32 on a, 64 on b; to split them, set it to 32"));
  EXPECT_THAT(Check(), HasSubstr("to keep them, set it to 16"));
  second().set_shards(1024);
  EXPECT_THAT(Check(), HasSubstr("at most 1024 shards"));
}

TEST_F(SplitCheck, SaysWhenTheConfiguredNumberIsReached) {
  for (auto& node : *plan.mutable_nodes()) node.set_configured_shards(16);
  EXPECT_THAT(Check(), HasSubstr("already has the 16 shards of cluster.shards"));
}

TEST_F(SplitCheck, RefusesWhatANodeCannotHold) {
  second().set_disk_spare_bytes(0);
  EXPECT_THAT(Check(), HasSubstr("node b needs 1 MiB of disk space"));
  plan.mutable_nodes(0)->set_memory_needed_bytes(140 << 20);
  EXPECT_THAT(Check(), HasSubstr("node a needs 141 MiB of memory for the split, and has 100 MiB to "
                                 "spare; raise its node.memory by 94 MiB"));
  EXPECT_THAT(Check(), HasSubstr("node b needs 1 MiB of disk space"));
}

}  // namespace
}  // namespace tern::admin
