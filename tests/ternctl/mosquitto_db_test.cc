// The parser of mosquitto.db and the import plan, on files that the installed Mosquitto cannot be
// made to write: other versions and machines, damage, and rare states.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/plan.h"

namespace tern::ctl::mosquitto {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::int64_t kNow = 1'800'000'000;
constexpr std::uint8_t kAwaitsPuback = 3;
constexpr std::uint8_t kAwaitsPubrec = 5;
constexpr std::uint8_t kAwaitsPubrel = 7;
constexpr std::uint8_t kAwaitsPubcomp = 9;
constexpr std::uint8_t kQueued = 11;

std::string EncodeNumber(std::uint64_t value, std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = size; i-- > 0; value >>= 8U) bytes[i] = static_cast<char>(value & 0xFFU);
  return bytes;
}

struct Machine {
  std::uint32_t version = 6;
  bool big_endian = false;
  bool pads_to_8 = true;
};

class FileBuilder {
 public:
  explicit FileBuilder(Machine machine = {}) : machine_(machine) {
    bytes.assign("\0\xB5\0mosquitto db\0\0\0\0", 19).append(EncodeNumber(machine.version, 4));
    AddRecord(1, EncodeNative(99) + "\1\10" + std::string(machine.pads_to_8 ? 6 : 2, '\0'));
  }

  void AddMessage(std::int64_t id, const std::string& topic, const std::string& payload = "x",
                  bool retain = false, std::int64_t expires_at = 0, const std::string& user = "") {
    AddRecord(2, EncodeNative(id) + EncodeNative(expires_at) + EncodeNumber(payload.size(), 4) +
                     EncodeNumber(1, 2) + EncodeNumber(3, 2) + EncodeNumber(user.size(), 2) +
                     EncodeNumber(topic.size(), 2) + EncodeNumber(1883, 2) + "\2" +
                     EncodeNumber(retain ? 1 : 0, 1) + "pub" + user + topic + payload);
  }
  void AddSession(const std::string& client, const std::string& user = "",
                  std::uint32_t interval = UINT32_MAX, std::int64_t expires_at = 0) {
    std::string fields = EncodeNative(expires_at) + EncodeNumber(interval, 4) + EncodeNumber(0, 2) +
                         EncodeNumber(client.size(), 2);
    if (machine_.version == 5) return AddRecord(6, fields + client);
    fields += EncodeNumber(1883, 2) + EncodeNumber(user.size(), 2);
    AddRecord(6, fields + std::string(machine_.pads_to_8 ? 4 : 0, '\0') + client + user);
  }
  void AddDelivery(const std::string& client, std::int64_t message, std::uint16_t packet_id = 1,
                   std::uint8_t qos = 1, std::uint8_t state = kQueued, bool dup = false) {
    AddRecord(3, EncodeNative(message) + EncodeNumber(packet_id, 2) +
                     EncodeNumber(client.size(), 2) + EncodeNumber(qos, 1) +
                     EncodeNumber(state, 1) + EncodeNumber(dup ? 1 : 0, 1) +
                     EncodeNumber(state == kAwaitsPubrel ? 0 : 1, 1) + client);
  }
  void AddSubscription(const std::string& client, const std::string& filter,
                       std::uint8_t options = 0) {
    AddRecord(5, EncodeNumber(7, 4) + EncodeNumber(client.size(), 2) +
                     EncodeNumber(filter.size(), 2) + "\1" + EncodeNumber(options, 1) +
                     EncodeNumber(0, 2) + client + filter);
  }
  void AddRetain(std::int64_t message) { AddRecord(4, EncodeNative(message)); }
  void AddRecord(std::uint32_t type, const std::string& content) {
    offsets.push_back(bytes.size());
    bytes += EncodeNumber(type, 4) + EncodeNumber(content.size(), 4) + content;
  }

  std::string bytes;
  std::vector<std::size_t> offsets;

 private:
  [[nodiscard]] std::string EncodeNative(std::int64_t value) const {
    std::string encoded = EncodeNumber(static_cast<std::uint64_t>(value), 8);
    if (!machine_.big_endian) std::reverse(encoded.begin(), encoded.end());
    return encoded;
  }

  Machine machine_;
};

FileBuilder BuildSample(Machine machine = {}) {
  FileBuilder file(machine);
  file.AddMessage(2, "a/queued", "q", false, kNow + 50);
  file.AddMessage(1, "a/retained", "r", true);
  file.AddSession("c", "alice", 3600, kNow + 100);
  file.AddDelivery("c", 2);
  file.AddSubscription("c", "a/#", 12);
  file.AddRetain(1);
  return file;
}

std::string GetParseError(const std::string& bytes) {
  try {
    static_cast<void>(ParseDatabase(bytes));
    return "accepted";
  } catch (const FormatError& error) {
    return error.what();
  }
}

TEST(MosquittoFile, IsReadFromEveryMachineAndBothVersions) {
  for (const Machine machine : {Machine{6, false, true}, Machine{6, true, true},
                                Machine{6, false, false}, Machine{5, false, true}}) {
    const FileBuilder file = BuildSample(machine);
    const Database database = ParseDatabase(file.bytes);
    ASSERT_EQ(database.sessions.size(), 1U);
    const Session& session = database.sessions[0];
    EXPECT_EQ(session.client_id, "c");
    EXPECT_EQ(session.user_name, machine.version == 6 ? "alice" : "");
    EXPECT_EQ(session.user_uncertain, machine.version == 5);
    EXPECT_EQ(session.expires_at_s, kNow + 100);
    EXPECT_EQ(session.subscriptions.at(0).filter, "a/#");
    EXPECT_EQ(database.GetMessage(session.outgoing.at(0).message).expires_at_s, kNow + 50);
    EXPECT_EQ(database.GetMessage(database.retained.at(0)).payload, "r");
    EXPECT_TRUE(database.anomalies.empty());
  }
}

TEST(MosquittoFile, OtherVersionsAreRefusedByName) {
  EXPECT_THAT(GetParseError(BuildSample({.version = 4}).bytes), HasSubstr("version 4 is from"));
  EXPECT_THAT(GetParseError(BuildSample({.version = 7}).bytes), HasSubstr("version 7 is newer"));
  EXPECT_THAT(GetParseError("listener 1883\n"), HasSubstr("not a Mosquitto persistence file"));
}

TEST(MosquittoFile, EveryCutInsideARecordNamesItsOffset) {
  const FileBuilder file = BuildSample();
  for (std::size_t size = 0; size < file.bytes.size(); ++size) {
    const auto next = std::upper_bound(file.offsets.begin(), file.offsets.end(), size);
    const std::size_t offset = next == file.offsets.begin() ? size : *(next - 1);
    if (size == offset && size > file.offsets[0]) continue;
    EXPECT_THAT(GetParseError(file.bytes.substr(0, size)),
                HasSubstr(std::string("at offset ").append(std::to_string(offset)).append(":")));
  }
}

TEST(MosquittoFile, ACutBetweenRecordsShowsInTheRetainedMessages) {
  const FileBuilder file = BuildSample();
  for (std::size_t record = 3; record < file.offsets.size(); ++record) {
    const std::string cut = file.bytes.substr(0, file.offsets[record]);
    const Database database = ParseDatabase(cut);
    ASSERT_EQ(database.anomalies.size(), 1U) << record;
    EXPECT_EQ(database.anomalies[0].offset, file.offsets[2]);
  }
}

TEST(MosquittoFile, ReplacedAndDeletedValuesAreNoSignOfACut) {
  FileBuilder file;
  file.AddMessage(1, "replaced", "old", true);
  file.AddMessage(2, "replaced", "new", true);
  file.AddMessage(3, "deleted", "old", true);
  file.AddMessage(4, "deleted", "", true);
  file.AddRetain(2);
  const Database database = ParseDatabase(file.bytes);
  EXPECT_TRUE(database.anomalies.empty());
  EXPECT_EQ(database.unreferenced_messages, 3U);
}

TEST(MosquittoFile, BadRecordsAreRefusedWithTheirOffset) {
  const std::vector<std::pair<void (*)(FileBuilder&), const char*>> cases = {
      {[](FileBuilder& file) { file.AddRetain(9); }, "message that is not in the file"},
      {[](FileBuilder& file) { file.AddDelivery("c", 9); }, "message that is not in the file"},
      {[](FileBuilder& file) { file.AddDelivery("d", 1); }, "session that is not in the file"},
      {[](FileBuilder& file) { file.AddDelivery("c", 1, 1, 3); }, "invalid QoS"},
      {[](FileBuilder& file) { file.AddMessage(1, "t"); }, "duplicate message ID"},
      {[](FileBuilder& file) { file.AddMessage(3, "t/#"); }, "invalid topic name"},
      {[](FileBuilder& file) { file.AddSession("c"); }, "same client ID"},
      {[](FileBuilder& file) { file.AddSession("\xFF"); }, "invalid client ID"},
      {[](FileBuilder& file) { file.AddSession("d", "\xFF"); }, "invalid user name"},
      {[](FileBuilder& file) { file.AddSubscription("c", "#/a"); }, "invalid topic filter"},
      {[](FileBuilder& file) { file.AddRecord(7, ""); }, "unknown record type"},
      {[](FileBuilder& file) { file.AddRecord(2, "short"); }, "shorter than its fields"},
      {[](FileBuilder& file) { file.AddRecord(4, std::string("\1\0\0\0\0\0\0\0x", 9)); },
       "longer than its fields"}};
  for (const auto& [add_damage, why] : cases) {
    FileBuilder file = BuildSample();
    add_damage(file);
    const std::string error = GetParseError(file.bytes);
    EXPECT_THAT(error, HasSubstr(why));
    EXPECT_THAT(error, HasSubstr(std::to_string(file.offsets.back())));
  }
}

class MosquittoPlan : public ::testing::Test {
 protected:
  MosquittoPlan() { target.listeners.push_back({1883, true}); }

  Plan MakePlan() {
    database = ParseDatabase(file.bytes);
    return PlanImport(database, target, options, kNow);
  }

  // The packet identifiers that the broker is asked to use for these deliveries in flight.
  std::vector<int> PlanPacketIds(const std::vector<std::uint16_t>& ids, std::size_t size = 1) {
    file = FileBuilder();
    file.AddMessage(1, "t", std::string(size, 'x'));
    file.AddSession("c");
    for (const std::uint16_t id : ids) file.AddDelivery("c", 1, id, 2, kAwaitsPubrec);
    const Plan plan = MakePlan();
    std::vector<int> planned;
    for (const Delivery& delivery : plan.sessions.at(0).queue)
      planned.push_back(delivery.packet_id);
    return planned;
  }

  FileBuilder file;
  Database database;
  Target target;
  PlanOptions options;
};

TEST_F(MosquittoPlan, ExpiredThingsAreCountedUnlessAnExchangeHasBegun) {
  file.AddMessage(1, "t", "x", true, kNow);
  file.AddSession("expired", "", 60, kNow);
  file.AddSession("ends with its connection", "", 0);
  file.AddSession("c", "", 60, kNow + 10);
  file.AddDelivery("c", 1, 1, 2, kQueued, true);
  file.AddDelivery("c", 1, 2, 2);
  file.AddRetain(1);
  const Plan plan = MakePlan();
  EXPECT_EQ(plan.skipped.expired_sessions, 2U);
  EXPECT_EQ(plan.skipped.expired_messages, 2U);
  EXPECT_TRUE(plan.retained.empty());
  ASSERT_EQ(plan.sessions.size(), 1U);
  EXPECT_EQ(plan.sessions[0].expiry_s, 10U);
  ASSERT_EQ(plan.sessions[0].queue.size(), 1U);
  EXPECT_EQ(plan.sessions[0].queue[0].packet_id, 1);
}

TEST_F(MosquittoPlan, PacketIdentifiersAreKeptWhereTheBrokerCanReachThem) {
  EXPECT_THAT(PlanPacketIds({7, 9, 32767}), ElementsAre(7, 9, 32767));
  EXPECT_THAT(PlanPacketIds({32767, 32768}), ElementsAre(32767, 0));
  // The first two must not get the identifiers 1 and 2, under which the client has other messages.
  EXPECT_THAT(PlanPacketIds({65534, 65535, 1, 2}), ElementsAre(32766, 0, 1, 2));
  EXPECT_THAT(PlanPacketIds({10, 5, 20}), ElementsAre(10, 5, 0));
  EXPECT_THAT(PlanPacketIds({1, 2, 3}, 500'000), ElementsAre(1, 2, 0));
}

TEST_F(MosquittoPlan, AMessageWhoseReleaseCannotBeSentIsSentAgain) {
  file.AddMessage(1, "t");
  file.AddSession("c");
  file.AddDelivery("c", 1, 40000, 2, kAwaitsPubcomp);
  file.AddDelivery("c", 1, 40001, 1, kAwaitsPuback);
  const Plan plan = MakePlan();
  EXPECT_EQ(plan.sessions.at(0).queue.at(0).stage, Delivery::Stage::kSent);
  EXPECT_THAT(plan.warnings.Format(), ElementsAre(HasSubstr("may arrive twice (1: c)")));
}

TEST_F(MosquittoPlan, AnUnreleasedMessageGoesOnceToEachSessionAndGroup) {
  file.AddMessage(1, "t", "x", true);
  for (const char* client : {"pub", "twice", "member1", "member2", "other"})
    file.AddSession(client);
  file.AddDelivery("pub", 1, 77, 2, kAwaitsPubrel);
  file.AddSubscription("pub", "t", 4);
  file.AddSubscription("twice", "t");
  file.AddSubscription("twice", "#");
  file.AddSubscription("member1", "$share/g/t");
  file.AddSubscription("member2", "$share/g/t");
  file.AddSubscription("other", "u");
  const Plan plan = MakePlan();
  std::vector<std::size_t> sizes;
  sizes.reserve(plan.sessions.size());
  for (const auto& session : plan.sessions) sizes.push_back(session.queue.size());
  EXPECT_THAT(sizes, ElementsAre(0, 1, 1, 0, 0));
  EXPECT_THAT(plan.sessions[0].received_packet_ids, ElementsAre(77));
  EXPECT_EQ(plan.retained.size(), 1U);
}

TEST_F(MosquittoPlan, LeftoverUserNamesAreRecognizedOrReported) {
  const std::string leftover = std::string("bob") + std::string(0x300 - 3, '\0');
  file.AddMessage(1, "t");
  file.AddSession("named", "bob");
  file.AddSession("anonymous", leftover);
  file.AddSession("pub", "bob");  // has published without a user name
  file.AddSession("anonymous too", leftover);
  file.AddSession("unknown", "bob");
  file.AddSession("named too", "bob");
  const auto list_owners = [](const Plan& plan) {
    std::vector<std::string_view> owners;
    owners.reserve(plan.sessions.size());
    for (const auto& session : plan.sessions) owners.push_back(session.user_name);
    return owners;
  };
  EXPECT_THAT(list_owners(MakePlan()), ElementsAre("bob", "", "", "", "bob", "bob"));
  EXPECT_THAT(MakePlan().problems.Format(), ElementsAre(HasSubstr("(1: unknown)")));
  options.owners.fallback = "";
  options.owners.by_client_id["anonymous"] = "eve";
  EXPECT_THAT(list_owners(MakePlan()), ElementsAre("bob", "eve", "", "", "", "bob"));
  EXPECT_THAT(MakePlan().problems.Format(), IsEmpty());
}

TEST_F(MosquittoPlan, TheListenerDecidesWhetherAUserNameCounts) {
  file.AddSession("c", "alice");
  target.listeners = {{1883, false}, {8883, true}};
  EXPECT_EQ(MakePlan().sessions.at(0).user_name, "");
  target.user_names = {"alice"};
  EXPECT_EQ(MakePlan().sessions.at(0).user_name, "alice");
  target.user_names.clear();
  target.listeners = {{1884, false}, {8884, true}};
  EXPECT_THAT(MakePlan().problems.Format(), ElementsAre(HasSubstr("--owner")));
  options.owners.keep_user_names = true;
  EXPECT_EQ(MakePlan().sessions.at(0).user_name, "alice");
  EXPECT_THAT(MakePlan().problems.Format(), IsEmpty());
}

TEST_F(MosquittoPlan, EveryExceededLimitIsAProblem) {
  file = BuildSample();
  file.AddDelivery("c", 2);
  file.AddSubscription("c", "b");
  const Target unlimited = target;
  const std::vector<std::pair<std::uint64_t Target::*, const char*>> limits = {
      {&Target::max_packet_size, "mqtt.max_packet_size; raise it to 43"},
      {&Target::max_topic_levels, "mqtt.max_topic_levels; raise it to 2"},
      {&Target::max_queued_messages, "mqtt.max_queued_messages; raise it to 2"},
      {&Target::max_queued_bytes, "mqtt.max_queued_bytes; raise it to 210"},
      {&Target::max_subscriptions, "mqtt.max_subscriptions; raise it to 2"},
      {&Target::retain_max_messages, "mqtt.retain_max_messages; raise it to 2"},
      {&Target::retain_max_bytes, "mqtt.retain_max_bytes"}};
  for (const auto& [limit, problem] : limits) {
    target = unlimited;
    target.retained_topics = {"existing"};
    target.*limit = 1;
    EXPECT_THAT(MakePlan().problems.Format(), ::testing::Contains(HasSubstr(problem)));
  }
}

TEST_F(MosquittoPlan, ReservedNamesAreProblems) {
  file.AddMessage(1, "$events/x", "x", true);
  file.AddSession("$bridge/up");
  file.AddRetain(1);
  const Plan plan = MakePlan();
  EXPECT_TRUE(plan.sessions.empty() && plan.retained.empty());
  EXPECT_THAT(plan.problems.Format(), ElementsAre(HasSubstr("$events/x"), HasSubstr("$bridge/up")));
}

TEST_F(MosquittoPlan, ABridgeQueueNeedsABridge) {
  file.AddMessage(1, "t");
  file.AddSession("local.sensor");
  file.AddSession("local.host.up", "", 0);
  file.AddDelivery("local.host.up", 1);
  EXPECT_THAT(MakePlan().problems.Format(), ElementsAre(HasSubstr("(1: local.host.up)")));
  target.bridges = {{"p", "p", 9, 999}, {"central", "central", 9, 999}};
  EXPECT_TRUE(MakePlan().bridges.empty());
  options.bridge_by_client_id["local.host.up"] = "central";
  const Plan plan = MakePlan();
  EXPECT_EQ(plan.bridges.at(0).name, "central");
  EXPECT_EQ(plan.sessions.at(0).client_id, "local.sensor");
}

}  // namespace
}  // namespace tern::ctl::mosquitto
