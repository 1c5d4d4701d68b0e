#include "tests/sim/cluster/presence_watcher.h"

#include <span>
#include <string_view>
#include <utility>

#include "broker/mqtt/decoder.h"
#include "broker/session/presence.h"
#include "storage/base/check.h"
#include "storage/base/fields.h"

namespace tern::sim::cluster {
namespace {

constexpr std::string_view kWatcherId = "presence-watcher";
constexpr Micros kWatcherPatience = 5 * kSecond;

// A client's own view of its connections.
struct ConnectionHistory {
  std::size_t attempts = 0;
  std::size_t accepted = 0;
  std::set<std::uint32_t> open;
};

std::map<std::string, ConnectionHistory> CollectHistories(const mqtt::Story& story) {
  std::map<std::string, ConnectionHistory> histories;
  for (const mqtt::Event& event : story.events()) {
    const std::string client(mqtt::GetClientId(event.client));
    if (event.kind == mqtt::Kind::kConnect) {
      ++histories[client].attempts;
    } else if (event.kind == mqtt::Kind::kConnack) {
      ++histories[client].accepted;
      histories[client].open.insert(event.conn);
    } else if (event.kind == mqtt::Kind::kGone) {
      histories[client].open.erase(event.conn);
    }
  }
  return histories;
}

// Returns the violation, or nothing.
std::string CheckEvents(const ConnectionHistory& history, const std::vector<std::string>& events) {
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (events[i].starts_with(R"({"event":"connected")") != (i % 2 == 0)) return "out of order";
  }
  const std::size_t connects = (events.size() + 1) / 2;
  if (connects < history.accepted) return "lost";
  // A claim without an answer may or may not have been logged, by each leader that it was sent to.
  if (connects > history.accepted && history.attempts == history.accepted) return "repeated";
  if ((events.size() % 2 == 1) == history.open.empty()) return "wrong final state";
  return {};
}

}  // namespace

PresenceWatcher::PresenceWatcher(mqtt::Stage& stage, std::function<int()> open)
    : stage_(stage), open_(std::move(open)) {}

void PresenceWatcher::Turn() {
  if (wire_ == nullptr) return Connect();
  wire_->Pump();
  for (tern::mqtt::Frame frame; wire_->Take(frame);) {
    if (frame.type() == tern::mqtt::PacketType::kConnack) {
      accepted_ = true;
      if (!subscribed_) Subscribe(2);
    } else if (frame.type() == tern::mqtt::PacketType::kSuback) {
      subscribed_ = true;
    } else if (frame.type() == tern::mqtt::PacketType::kPublish) {
      TakePublish(frame);
    }
  }
  if (wire_->over() || (!accepted_ && stage_.now() >= retry_at_)) wire_.reset();
}

void PresenceWatcher::Connect() {
  const int fd = open_();
  if (fd < 0) return;
  wire_ = std::make_unique<mqtt::Wire>(fd, 0);
  accepted_ = false;
  retry_at_ = stage_.now() + kWatcherPatience;
  tern::mqtt::Connect connect;
  connect.version = tern::mqtt::Version::k5;
  connect.clean_start = false;
  connect.client_id = kWatcherId;
  connect.properties.session_expiry_s = 3600;
  wire_->Send(connect, connect.version);
}

void PresenceWatcher::Subscribe(std::uint8_t retain_handling) {
  const tern::mqtt::Subscription wanted{"$events/clients/+", tern::mqtt::QoS::k1, false, false,
                                        retain_handling};
  tern::mqtt::Subscribe packet;
  packet.packet_id = 1;
  packet.subscriptions = tern::mqtt::Subscriptions(std::span(&wanted, 1));
  wire_->Send(packet, tern::mqtt::Version::k5);
}

void PresenceWatcher::ReadRetained() {
  if (wire_ != nullptr) Subscribe(0);
}

void PresenceWatcher::TakePublish(const tern::mqtt::Frame& frame) {
  const auto publish =
      tern::mqtt::DecodePublish(frame, tern::mqtt::Version::k5, tern::mqtt::Sender::kServer);
  TERN_CHECK(publish.ok(), "a presence event is a valid PUBLISH");
  tern::mqtt::Ack ack;
  ack.type = tern::mqtt::PacketType::kPuback;
  ack.packet_id = publish->packet_id;
  wire_->Send(ack, tern::mqtt::Version::k5);
  stage_.last_news = stage_.now();
  if (!packet_ids_.insert(publish->packet_id).second) return;
  const std::string client(publish->topic.substr(session::kPresenceTopicPrefix.size()));
  if (publish->retain) {
    retained_[client] = AsText(publish->payload);
  } else {
    events_[client].emplace_back(AsText(publish->payload));
  }
}

std::vector<mqtt::Verdict> PresenceWatcher::Check(const mqtt::Story& story, bool retained) const {
  std::vector<mqtt::Verdict> verdicts;
  if (!subscribed_) verdicts.push_back({"presence", "not watched", "the watcher has no SUBACK"});
  const std::vector<std::string> none;
  const auto histories = CollectHistories(story);
  for (const auto& [client, events] : events_) {
    const bool is_known = client == kWatcherId || histories.contains(client);
    for (const std::string& event : events) {
      if (is_known && event.find('"' + client + '"') != std::string::npos) continue;
      verdicts.push_back({"G13", "foreign presence", event});
    }
  }
  for (const auto& [client, history] : histories) {
    const auto live = events_.find(client);
    const std::vector<std::string>& events = live == events_.end() ? none : live->second;
    std::string violation = CheckEvents(history, events);
    const auto stored = retained_.find(client);
    const std::string value = stored == retained_.end() ? std::string() : stored->second;
    if (violation.empty() && value != (retained && !events.empty() ? events.back() : "")) {
      violation = "stale retained";
    }
    if (violation.empty()) continue;
    std::string text = client + " had " + std::to_string(history.accepted) + " CONNACKs";
    for (const std::string& event : events) text.append("\n  ").append(event);
    text.append("\n  retained: ").append(value);
    verdicts.push_back({"presence", violation, text});
  }
  return verdicts;
}

}  // namespace tern::sim::cluster
