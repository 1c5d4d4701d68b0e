// Mosquitto's persistence file, and the plan that ternctl makes of it.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/mqtt/message.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/mqtt/wire.h"
#include "tests/fuzz/expect.h"
#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/plan.h"

namespace {

namespace mosquitto = tern::ctl::mosquitto;
namespace mqtt = tern::mqtt;
using tern::fuzz::Expect;

void CheckMessage(const mosquitto::Message& message) {
  Expect(mqtt::ValidTopicName(message.topic), "a planned message has a valid topic");
  Expect(static_cast<bool>(mqtt::DecodeForwarded(mqtt::AsBytes(message.properties))),
         "a planned message has valid properties");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  mosquitto::Database database;
  try {
    database = mosquitto::ParseDatabase(mqtt::AsText({data, size}));
  } catch (const mosquitto::FormatError& error) {
    const std::string_view why = error.what();
    Expect(why.contains("at offset ") || why.starts_with("database version"),
           "an error names an offset or the version");
    return 0;
  }
  mosquitto::Target target;
  target.max_queued_messages = 8;
  target.checks_retain_source = true;
  target.listeners.push_back({1883, true});
  target.bridges.push_back({"up", "edge", 4, 4096});
  const mosquitto::PlanOptions options;
  const mosquitto::Plan plan = mosquitto::PlanImport(database, target, options, 1'700'000'000);
  for (const auto& retained : plan.retained) CheckMessage(database.GetMessage(retained.message));
  for (const auto& session : plan.sessions) {
    Expect(mqtt::ValidUtf8String(session.client_id) && mqtt::ValidUtf8String(session.user_name),
           "names can be written in JSON");
    Expect(session.expiry_s > 0, "a planned session has not expired");
    Expect(session.queue.size() <= target.max_queued_messages, "a planned queue fits");
    for (const mosquitto::Delivery& delivery : session.queue) {
      CheckMessage(database.GetMessage(delivery.message));
      Expect(delivery.stage != mosquitto::Delivery::Stage::kReceived || delivery.packet_id != 0,
             "a PUBREL has a packet identifier");
    }
  }
  return 0;
}
