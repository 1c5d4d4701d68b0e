// Presence events from the claim to their subscriber and the retained store.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class PresenceRig {
 public:
  explicit PresenceRig(const config::Mqtt& settings = {}) : rig(settings, MakeLedStore) {
    const ConnectionHandle watcher = ClaimWatcher();
    rig.Subscribe(watcher, "$events/clients/+", mqtt::QoS::k1);
    rig.End(watcher);
  }

  // Neither of the two moves the log.
  ConnectionHandle Connect(std::string_view client_id) {
    session::ClaimRequest request;
    const ConnectionHandle connection(1, ++slot_, 1);
    request.connection = connection;
    request.client_id = SharedText(client_id);
    request.presence = session::PresenceClaim{"unix", true};
    rig.store().Claim(std::move(request));
    return connection;
  }
  void Disconnect(ConnectionHandle connection, session::DisconnectReason reason) {
    rig.store().End({connection, false, {}, 0, reason});
  }
  void Settle() { led().Settle(); }

  // "connected", or the reason of a disconnect.
  static std::string Summarize(const std::string& json) {
    const std::string key = R"("reason":")";
    const std::size_t found = json.find(key);
    if (found == std::string::npos) return "connected";
    const std::size_t begin = found + key.size();
    return json.substr(begin, json.find('"', begin) - begin);
  }
  std::vector<std::string> TakeEvents() {
    Settle();
    const ConnectionHandle watcher = ClaimWatcher();
    std::vector<std::string> events = rig.Drain(watcher);
    rig.End(watcher);
    for (std::string& event : events) event = Summarize(event);
    return events;
  }
  std::map<std::string, std::string> ReadRetained() {
    Settle();
    return rig.Retained("$events/#");
  }
  LedStore& led() { return static_cast<LedStore&>(rig.tested()); }

  StoreRig rig;

 private:
  ConnectionHandle ClaimWatcher() {
    return rig.Claim("watcher", {.expiry_s = mqtt::kSessionNeverExpires});
  }

  std::uint32_t slot_ = 0;
};

TEST(Presence, ATakeoverDisconnectsBeforeItConnects) {
  PresenceRig p;
  const ConnectionHandle first = p.Connect("c");
  p.Settle();
  p.Connect("c");
  p.Disconnect(first, session::DisconnectReason::kTakenOver);
  EXPECT_THAT(p.TakeEvents(), testing::ElementsAre("connected", "taken_over", "connected"));
  EXPECT_EQ(PresenceRig::Summarize(p.ReadRetained().at("$events/clients/c")), "connected");
}

TEST(Presence, ACrashAfterAnyEntryLosesAndRepeatsNothing) {
  for (std::size_t entries = 0; entries < 12; ++entries) {
    PresenceRig p;
    const ConnectionHandle first = p.Connect("c");
    p.Settle();
    p.Disconnect(first, session::DisconnectReason::kDisconnect);
    p.Connect("c");
    p.led().ApplyOnly(entries);
    p.led().Restart();
    std::vector<std::string> expected = {"connected", entries == 0 ? "node_lost" : "disconnect"};
    if (entries >= 2) expected.insert(expected.end(), {"connected", "node_lost"});
    EXPECT_EQ(p.TakeEvents(), expected) << entries;
    const std::string retained = p.ReadRetained().at("$events/clients/c");
    EXPECT_EQ(PresenceRig::Summarize(retained), expected.back());
    EXPECT_EQ(retained.find("\"1970-"), std::string::npos) << "the new leader logs its clock";
  }
}

TEST(Presence, OnlyTheRetainedCopyOfADisconnectExpires) {
  PresenceRig p;
  p.Disconnect(p.Connect("gone"), session::DisconnectReason::kDisconnect);
  p.Connect("here");
  p.Settle();
  EXPECT_EQ(p.rig.store_counters().presence_retained.Value(), 2);
  p.rig.Pass((std::int64_t{kDisconnectedExpiryS} + 100) * 1000);
  EXPECT_THAT(p.ReadRetained(), testing::ElementsAre(testing::Key("$events/clients/here")));
  EXPECT_EQ(p.rig.store_counters().presence_retained.Value(), 1);
  EXPECT_EQ(p.TakeEvents().size(), 3U);
}

TEST(Presence, LeavesHalfOfTheRetainedStoreToClients) {
  config::Mqtt settings;
  settings.retain_max_messages = 4;
  PresenceRig p(settings);
  const ConnectionHandle first = p.Connect("a");
  for (const char* id : {"b", "c", "d"}) {
    p.Settle();
    p.Connect(id);
  }
  p.Disconnect(first, session::DisconnectReason::kKicked);
  EXPECT_EQ(p.TakeEvents().size(), 5U);
  EXPECT_EQ(p.ReadRetained().size(), 2U);
  EXPECT_EQ(PresenceRig::Summarize(p.ReadRetained().at("$events/clients/a")), "kicked");
  EXPECT_EQ(p.rig.store_counters().presence_not_retained.Value(), 2U);
}

TEST(Presence, AnEventWithoutRoomDeletesTheOutdatedOne) {
  PresenceRig probe;
  probe.Connect("c");
  config::Mqtt settings;
  settings.retain_max_bytes =
      static_cast<std::uint64_t>(probe.rig.store_counters().retained_bytes.Value());
  PresenceRig p(settings);
  const ConnectionHandle connection = p.Connect("c");
  EXPECT_EQ(p.rig.store_counters().presence_retained.Value(), 1);
  p.Disconnect(connection, session::DisconnectReason::kDisconnect);
  EXPECT_EQ(p.rig.store_counters().presence_retained.Value(), 0);
}

TEST(Presence, ALongOutboxDelaysConnack_G9) {
  PresenceRig p;
  p.led().membership().has_lease = false;  // holds the outbox
  for (int i = 0; i < 128; ++i)
    p.Disconnect(p.Connect("c"), session::DisconnectReason::kDisconnect);
  const ConnectionHandle delayed = p.Connect("c");
  EXPECT_EQ(p.rig.store_counters().claims_behind_events.Value(), 1);
  EXPECT_FALSE(p.rig.claimed(delayed));
  p.led().membership().has_lease = true;
  EXPECT_EQ(p.TakeEvents().size(), 257U);
  EXPECT_TRUE(p.rig.claimed(delayed));
  EXPECT_EQ(p.rig.store_counters().claims_behind_events.Value(), 0);
}

}  // namespace
}  // namespace tern::replica
