#include "tools/ternctl/mosquitto/send_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <utility>
#include <vector>

#include "broker/auth/base64.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/wire.h"
#include "broker/session/reserved_ids.h"
#include "tools/ternctl/backup.h"
#include "tools/ternctl/request_size.h"

namespace tern::ctl::mosquitto {
namespace {

// A StoredMessage of backup.proto.
Json EncodeMessage(const Message& message, std::uint8_t qos) {
  Json json = Json::object();
  json["topic"] = message.topic;
  json["payload"] = auth::EncodeBase64(mqtt::AsBytes(message.payload));
  json["qos"] = qos;
  if (message.expires_at_s != 0) {
    json["expires_in_s"] =
        std::clamp<std::int64_t>(message.expires_at_s - std::time(nullptr), 1, UINT32_MAX - 1);
  }
  if (!message.properties.empty()) {
    // The plan has validated them. The broker expects them in its own order.
    const auto properties = mqtt::DecodeForwarded(mqtt::AsBytes(message.properties));
    std::vector<std::uint8_t> ordered(mqtt::ForwardedSize(*properties));
    mqtt::EncodeForwarded(*properties, ordered.data());
    json["properties"] = auth::EncodeBase64(ordered);
  }
  return json;
}

Json EncodeRetained(const Database& database, const Plan::Retained& retained) {
  const Message message = database.GetMessage(retained.message);
  Json json = EncodeMessage(message, message.qos);
  if (retained.with_publisher) {
    json["publisher"] =
        std::string(message.publisher_user).append(1, '\0').append(message.publisher_id);
  }
  return json;
}

Json EncodeDelivery(const Database& database, const Delivery& delivery) {
  if (delivery.stage == Delivery::Stage::kReceived) {
    return {{"qos", 2}, {"packet_id", delivery.packet_id}, {"received", true}};
  }
  Json json = EncodeMessage(database.GetMessage(delivery.message), delivery.qos);
  if (delivery.retain) json["retain"] = true;
  if (delivery.packet_id != 0) json["packet_id"] = delivery.packet_id;
  if (delivery.subscription_id != 0) {
    json["subscription_identifiers"] = Json::array({delivery.subscription_id});
  }
  return json;
}

// A StoredSession of backup.proto.
Json EncodeSession(const Plan::ClientSession& planned) {
  Json subscriptions = Json::array();
  for (const Subscription& subscription : planned.subscriptions) {
    subscriptions.push_back({{"filter", subscription.filter},
                             {"qos", subscription.qos},
                             {"no_local", subscription.no_local},
                             {"retain_as_published", subscription.retain_as_published},
                             {"subscription_identifier", subscription.identifier}});
  }
  return {{"client_id", planned.client_id},
          {"user_name", planned.user_name},
          {"session_expiry_s", planned.expiry_s},
          {"subscriptions", std::move(subscriptions)},
          {"received_packet_ids", planned.received_packet_ids}};
}

// Appends, so that the bridge stays connected and keeps what it has queued since it started.
std::string AppendBridgeQueue(const AdminPort& port, const Database& database,
                              const Plan::BridgeQueue& planned) {
  const std::string name(planned.name);
  const Json queue =
      AskUntilItIsDone(port, "GET", "/bridges/{name}", {{"name", name}}).at("bridge").at("queue");
  const Json stored = {
      {"client_id", fmt::format("{}{}", session::kBridgeSessionPrefix, name)},
      {"session_expiry_s", mqtt::kSessionNeverExpires},
      {"bridge",
       {{"max_messages", queue.at("max_messages")}, {"max_bytes", queue.at("max_bytes")}}}};
  Json dropped = queue.at("dropped");
  for (auto next = planned.queue.begin(); next != planned.queue.end();) {
    Json queued = Json::array();
    for (std::size_t bytes = 0; bytes <= kRequestBytes && next != planned.queue.end(); ++next) {
      queued.push_back(EncodeDelivery(database, *next));
      bytes += queued.back().dump().size();
    }
    const Json append = {{"session", stored}, {"queued", std::move(queued)}, {"goes_on", true}};
    const Json answer =
        port.Ask("POST", "/import/sessions", {}, {{"sessions", Json::array({append})}});
    const Json& result = answer.at("sessions").at(0);
    if (const std::string problem = result.value("problem", ""); !problem.empty()) {
      return fmt::format("ternctl: bridge {}: {}\n", name, problem);
    }
    dropped = result.value("dropped", dropped);
  }
  const Json marker = {{"topic", planned.marker_topic},
                       {"payload", auth::EncodeBase64(mqtt::AsBytes("1"))},
                       {"qos", 1}};
  AskUntilItIsDone(port, "POST", "/import/retained", {}, {{"messages", Json::array({marker})}});
  if (dropped == queue.at("dropped")) return {};
  return fmt::format("ternctl: the queue of bridge {} filled up and dropped messages\n", name);
}

}  // namespace

std::string SendPlan(const AdminPort& port, const Database& database, const Plan& plan) {
  std::string problems = ImportRecords(port, [&](const RecordSink& add) {
    for (const Plan::Retained& retained : plan.retained) {
      add("retained", EncodeRetained(database, retained));
    }
    for (const Plan::ClientSession& planned : plan.sessions) {
      add("session", EncodeSession(planned));
      for (const Delivery& delivery : planned.queue) {
        add("queued", EncodeDelivery(database, delivery));
      }
    }
  });
  for (const Plan::BridgeQueue& bridge : plan.bridges) {
    problems += AppendBridgeQueue(port, database, bridge);
  }
  return problems;
}

}  // namespace tern::ctl::mosquitto
