#include "broker/session/route/route_template.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "broker/mqtt/topic.h"

namespace tern::session {
namespace {

std::string Describe(std::string_view filter, std::string_view client_id) {
  const auto made = MakeTemplate(filter, client_id);
  return made ? made->filter + " " + std::to_string(made->id_level) : "none";
}

TEST(RouteTemplate, ReplacesTheLevelThatIsTheClientId) {
  EXPECT_EQ(Describe("cmd/dev1", "dev1"), "cmd/+ 2");
  EXPECT_EQ(Describe("dev1/+/dev1/#", "dev1"), "+/+/dev1/# 1");
  EXPECT_EQ(Describe("$aws/things/dev1/shadow", "dev1"), "$aws/things/+/shadow 3");
  EXPECT_EQ(Describe("$tenant/acme/cmd/dev1", "$tenant/acme/dev1"), "$tenant/acme/cmd/+ 4");
}

TEST(RouteTemplate, OtherFiltersHaveNone) {
  EXPECT_EQ(Describe("cmd/dev2", "dev1"), "none");
  EXPECT_EQ(Describe("cmd/v1", "dev1"), "none");
  EXPECT_EQ(Describe("cmd/+", "+"), "none");
  EXPECT_EQ(Describe("$dev/cmd", "$dev"), "none");
  EXPECT_EQ(Describe("$tenant/acme/cmd/dev1", "dev1"), "none") << "a global client";
  EXPECT_EQ(Describe("$tenant/acme/dev1", "$tenant/other/dev1"), "none");
  EXPECT_EQ(Describe("1/2/3/4/5/6/7/8/dev1", "dev1"), "none");
}

TEST(RouteTemplate, EveryTopicOfAFilterMatchesItsTemplateAndNamesItsClient_G3) {
  const std::vector<std::string> words = {"a", "b", "$tenant", "$x", "", "+", "#"};
  std::mt19937 random(1);  // NOLINT(cert-msc51-cpp, cert-msc32-c): the same cases in every run
  const auto draw = [&](std::size_t levels_max, std::size_t kinds) {
    std::string text = words[random() % kinds];
    for (std::size_t left = random() % levels_max; left > 0; --left)
      text += "/" + words[random() % kinds];
    return text;
  };
  int checked = 0;
  for (int round = 0; round < 20'000; ++round) {
    const std::string filter = draw(4, words.size());
    const std::string client_id =
        (round % 2 == 0 ? "" : "$tenant/" + draw(1, 6) + "/") + draw(1, 6);
    const auto made =
        mqtt::ValidTopicFilter(filter) ? MakeTemplate(filter, client_id) : std::nullopt;
    if (!made) continue;
    EXPECT_TRUE(IsValidTemplate(made->filter, made->id_level));
    for (int attempt = 0; attempt < 300; ++attempt) {
      const std::string topic = draw(4, 5);
      if (topic.empty() || !mqtt::Matches(filter, topic)) continue;
      std::string id;
      ReadClientId(topic, made->id_level, id);
      ASSERT_EQ(id, client_id) << filter << " matches " << topic;
      ASSERT_TRUE(mqtt::Matches(made->filter, topic)) << filter << " matches " << topic;
      ++checked;
    }
  }
  EXPECT_GT(checked, 1000);
}

}  // namespace
}  // namespace tern::session
