#include "broker/config/command_line.h"

#include <gmock/gmock.h>

namespace tern::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

CommandLine Parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "ternmq");
  return ParseCommandLine(static_cast<int>(arguments.size()), arguments.data());
}

TEST(CommandLine, WithoutArgumentsAsksForNothing) {
  const CommandLine line = Parse({});
  EXPECT_EQ(line.exit_code, std::nullopt);
  EXPECT_EQ(line.config, std::nullopt);
  EXPECT_TRUE(line.sets.empty());
  EXPECT_FALSE(line.check);
}

TEST(CommandLine, TakesFileSetsAndCheck) {
  const CommandLine line = Parse({"--set", "a.b=1", "--config", "x.yaml", "--check", "--set",
                                  "listeners=[{bind: \"1:2\"}, {}]", "--set=c=[d,e]"});
  EXPECT_EQ(line.exit_code, std::nullopt);
  EXPECT_EQ(line.config, "x.yaml");
  EXPECT_TRUE(line.check);
  EXPECT_THAT(line.sets, ElementsAre("a.b=1", "listeners=[{bind: \"1:2\"}, {}]", "c=[d,e]"));
}

TEST(CommandLine, TakesMosquittosOptions) {
  const CommandLine line =
      Parse({"--set", "a=1", "-v", "-p", "1", "--port", "65535", "--config-file", "m.conf"});
  EXPECT_EQ(line.exit_code, std::nullopt);
  EXPECT_EQ(line.config, "m.conf");
  EXPECT_THAT(line.ports, ElementsAre(1, 65535));
  EXPECT_THAT(line.sets, ElementsAre("log.level=debug", "a=1"));
  for (const char* port : {"0", "65536", "x"}) EXPECT_EQ(Parse({"-p", port}).exit_code, 2) << port;
  EXPECT_EQ(Parse({"-d"}).exit_code, 2);
  EXPECT_THAT(Parse({"-d"}).output, HasSubstr("stays in the foreground"));
}

TEST(CommandLine, ASetTakesOneArgumentOnly) {
  const CommandLine line = Parse({"--set", "a.b=1", "c.d=2"});
  EXPECT_EQ(line.exit_code, 2);
  EXPECT_THAT(line.output, HasSubstr("c.d=2"));
}

TEST(CommandLine, WhatMakesNoSenseIsAUsageError) {
  for (const char* argument : {"--colour", "extra", "--config", "--set"}) {
    const CommandLine line = Parse({argument});
    EXPECT_EQ(line.exit_code, 2) << argument;
    EXPECT_THAT(line.output, StartsWith("ternmq: ")) << argument;
  }
}

TEST(CommandLine, HelpVersionAndReferenceAreGoodAnswers) {
  EXPECT_EQ(Parse({"--help"}).exit_code, 0);
  EXPECT_THAT(Parse({"--help"}).output, HasSubstr("--config"));
  EXPECT_EQ(Parse({"--version"}).exit_code, 0);
  EXPECT_THAT(Parse({"--version"}).output, StartsWith("ternmq "));
  EXPECT_EQ(Parse({"--help-config"}).exit_code, 0);
  EXPECT_THAT(Parse({"--help-config"}).output, HasSubstr("`mqtt.max_packet_size`"));
}

}  // namespace
}  // namespace tern::config
