// Retained messages: one value a topic, bounded, expiring, paged (G7, G9).

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "broker/mqtt/topic.h"
#include "broker/store/retained/retained_view.h"
#include "tests/routing/random_topics.h"

namespace tern::replica {
namespace {

using mqtt::Reason;

constexpr RetainedLimits kWide{UINT64_MAX, UINT64_MAX};

mqtt::MessageView View(std::string_view topic, std::string_view payload,
                       std::uint32_t expiry_s = mqtt::kNoExpiry) {
  mqtt::MessageView view;
  view.topic = topic;
  view.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  view.expiry_s = expiry_s;
  view.retain = true;
  return view;
}

std::uint64_t Cost(std::string_view topic, std::string_view payload) {
  return session::MessageRef(View(topic, payload))->cost();
}

using Values = std::map<std::string, std::pair<std::string, std::uint32_t>>;  // payload, expiry

Values ScanAll(const RetainedView& store, std::string_view filter, std::uint32_t page,
               std::int64_t now_ms) {
  Values found;
  std::string cursor;
  for (;;) {
    const RetainedStore::Page part = store.Scan(filter, cursor, page, now_ms);
    EXPECT_LE(part.messages.size(), page);
    for (const session::MessageRef& message : part.messages) {
      const mqtt::MessageView& view = message->view();
      const std::string payload(view.payload.begin(), view.payload.end());
      EXPECT_TRUE(found.emplace(view.topic, std::pair(payload, view.expiry_s)).second)
          << view.topic << " comes once";
    }
    if (!part.next) return found;
    cursor = *part.next;
  }
}

TEST(RetainedStore, KeepsTheLastValueOfATopic_MQTT_3_3_1_5) {
  RetainedView store(kWide);
  EXPECT_EQ(store.Show(View("t", "old"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("t", "new"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.messages(), 1u);
  EXPECT_EQ(ScanAll(store, "#", 10, 0).at("t").first, "new");
  EXPECT_EQ(store.bytes(), Cost("t", "new"));
}

TEST(RetainedStore, AnEmptyPayloadRemovesIt_MQTT_3_3_1_6) {
  RetainedView store(kWide);
  store.Show(View("t", "x"), {}, 0);
  EXPECT_EQ(store.Show(View("t", ""), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("never/there", ""), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.messages(), 0u);
  EXPECT_EQ(store.bytes(), 0u);
}

TEST(RetainedStore, TakesAsManyMessagesAsAllowedAndNotOneMore_G9) {
  RetainedView store({2, UINT64_MAX});
  EXPECT_EQ(store.Show(View("a", "x"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("b", "x"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("c", "x"), {}, 0), Reason::kQuotaExceeded);
  EXPECT_EQ(store.Show(View("a", "newer"), {}, 0), Reason::kSuccess)
      << "a known topic needs no room";
  store.Show(View("b", ""), {}, 0);
  EXPECT_EQ(store.Show(View("c", "x"), {}, 0), Reason::kSuccess);
}

TEST(RetainedStore, TakesAsManyBytesAsAllowedAndNotOneMore_G9) {
  RetainedView store({100, Cost("a", "xxx") + Cost("b", "xxx")});
  EXPECT_EQ(store.Show(View("a", "xxx"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("b", "xxxx"), {}, 0), Reason::kQuotaExceeded);
  EXPECT_EQ(store.Show(View("b", "xxx"), {}, 0), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("b", "xxxx"), {}, 0), Reason::kQuotaExceeded);
  EXPECT_EQ(ScanAll(store, "b", 1, 0).at("b").first, "xxx") << "a refused value changes nothing";
}

TEST(RetainedStore, WhatHasExpiredIsInNobodysWay_G9) {
  RetainedView store({2, UINT64_MAX});
  store.Show(View("a", "x", 5), {}, 0);
  store.Show(View("b", "x", 2), {}, 0);
  EXPECT_EQ(store.Show(View("c", "x"), {}, 1'999), Reason::kQuotaExceeded);
  EXPECT_EQ(store.Show(View("c", "x"), {}, 2'000), Reason::kSuccess);
  EXPECT_EQ(store.Show(View("d", "x"), {}, 2'000), Reason::kQuotaExceeded) << "a is not over";
}

TEST(RetainedStore, NothingIsKeptWhenNothingIsAllowed) {
  RetainedView store({0, UINT64_MAX});
  EXPECT_EQ(store.Show(View("a", "x"), {}, 0), Reason::kQuotaExceeded);
}

TEST(RetainedStore, ShowsWhatIsLeftOfTheExpiryAndNothingAfterIt_MQTT_3_3_2_6) {
  RetainedView store(kWide);
  store.Show(View("t", "x", 10), {}, 1000);
  EXPECT_EQ(ScanAll(store, "t", 1, 1000).at("t").second, 10u);
  EXPECT_EQ(ScanAll(store, "t", 1, 10'999).at("t").second, 1u);
  EXPECT_TRUE(ScanAll(store, "t", 1, 11'000).empty());
  store.Expire(10'999);
  EXPECT_EQ(store.messages(), 1u);
  store.Expire(11'000);
  EXPECT_EQ(store.messages(), 0u);
  EXPECT_EQ(store.bytes(), 0u);
}

TEST(RetainedStore, AgreesWithAMapUnderRandomChanges) {
  struct Value {
    std::string payload;
    std::int64_t expires_at_ms;
  };
  const std::uint64_t seed = routing::TestSeed();
  routing::RandomTopics random(seed);
  const RetainedLimits limits{60, 60 * 150};
  RetainedView store(limits);
  std::map<std::string, Value> model;
  std::int64_t now_ms = 0;
  for (int step = 0; step < 20'000; ++step) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " step " + std::to_string(step));
    now_ms += random.Below(100);
    const std::string topic = random.Topic();
    const std::string payload =
        random.Below(3) == 0 ? "" : std::string(random.Below(90), 'x') + "y";
    const std::uint32_t expiry_s = random.Below(2) == 0 ? mqtt::kNoExpiry : 1 + random.Below(20);

    const auto has_room = [&] {
      std::uint64_t bytes = Cost(topic, payload);
      for (const auto& [other, value] : model) {
        if (other != topic) bytes += Cost(other, value.payload);
      }
      return bytes <= limits.bytes && (model.contains(topic) || model.size() < limits.messages);
    };
    const auto is_over = [&](const auto& entry) { return entry.second.expires_at_ms <= now_ms; };
    Reason expected = Reason::kSuccess;
    if (payload.empty()) {
      model.erase(topic);
    } else {
      // Only what is over may go for it, and what has to.
      if (!has_room()) std::erase_if(model, is_over);
      if (!has_room()) expected = Reason::kQuotaExceeded;
    }
    if (!payload.empty() && expected == Reason::kSuccess) {
      model[topic] = {payload, expiry_s == mqtt::kNoExpiry ? INT64_MAX : now_ms + expiry_s * 1000};
    }
    ASSERT_EQ(store.Show(View(topic, payload, expiry_s), {}, now_ms), expected);
    ASSERT_GE(store.messages(), model.size());
    ASSERT_LE(store.messages(), limits.messages);
    ASSERT_LE(store.bytes(), limits.bytes);
    if (random.Below(50) == 0) {
      store.Expire(now_ms);
      std::erase_if(model, is_over);
      ASSERT_EQ(store.messages(), model.size());
    }
    if (random.Below(10) != 0) continue;
    const std::string filter = random.Filter();
    Values wanted;
    for (const auto& [name, value] : model) {
      if (value.expires_at_ms <= now_ms || !mqtt::Matches(filter, name)) continue;
      const std::int64_t left_ms = value.expires_at_ms - now_ms;
      wanted[name] = {value.payload, value.expires_at_ms == INT64_MAX
                                         ? mqtt::kNoExpiry
                                         : static_cast<std::uint32_t>((left_ms + 999) / 1000)};
    }
    ASSERT_EQ(ScanAll(store, filter, 1 + random.Below(20), now_ms), wanted) << filter;
  }
}

}  // namespace
}  // namespace tern::replica
