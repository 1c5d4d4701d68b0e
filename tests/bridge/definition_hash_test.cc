#include "broker/bridge/definition_hash.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace tern::bridge {
namespace {

// Nodes of two releases compare their hashes during a rolling upgrade.
TEST(DefinitionHash, IgnoresWhatAnUpgradeChangesForTheSameMosquittoConf) {
  config::Bridge definition;
  definition.topics = {{"a/#"}};
  const std::uint64_t before = HashDefinition(definition);
  definition.queue.keep_offline = false;
  definition.tls.verify_name = false;
  EXPECT_EQ(HashDefinition(definition), before);
  definition.queue.keep_qos0 = true;
  EXPECT_NE(HashDefinition(definition), before);
}

TEST(DefinitionHash, CoversTheTenant) {
  config::Bridge definition;
  for (const char* tenant : {"a", "b"}) {
    const std::uint64_t before = HashDefinition(definition);
    definition.tenant = tenant;
    EXPECT_NE(HashDefinition(definition), before);
  }
}

}  // namespace
}  // namespace tern::bridge
