#include "tests/sim/cluster/tenant_checker.h"

#include <map>
#include <set>
#include <string>

namespace tern::sim::cluster {

std::vector<mqtt::Verdict> CheckIsolation(const mqtt::Story& story) {
  using mqtt::Kind;
  struct Connects {
    std::vector<std::uint32_t> sent;
    std::set<std::uint32_t> unanswered;  // may take effect at any time
  };
  std::map<std::string, Connects> by_client;
  std::vector<mqtt::Verdict> verdicts;
  for (mqtt::Place place = 0; place < story.size(); ++place) {
    const mqtt::Event& event = story[place];
    const auto report = [&](const char* kind) {
      verdicts.push_back({"G13", kind, "[" + std::to_string(place) + "] " + event.Text()});
    };
    Connects& own = by_client[event.client];
    if (event.kind == Kind::kConnect) {
      own.sent.push_back(event.conn);
      own.unanswered.insert(event.conn);
    } else if (event.kind == Kind::kConnack) {
      own.unanswered.erase(event.conn);
      if (event.present && own.sent.size() == 1) report("foreign session");
    } else if (event.kind == Kind::kTakenOver) {
      if (own.sent.back() == event.conn && own.unanswered.empty()) report("taken over");
    } else if (event.message) {
      if (mqtt::GetTenant(event.message->publisher) != mqtt::GetTenant(event.client)) {
        report("crossed");
      }
    }
  }
  return verdicts;
}

mqtt::Story SelectTenant(const mqtt::Story& story, std::string_view tenant) {
  mqtt::Event omitted;
  omitted.kind = mqtt::Kind::kConsumer;  // which no checker reads
  mqtt::Story selected;
  for (const mqtt::Event& event : story.events()) {
    const bool is_of_cluster = event.conn == 0 && !event.message;
    selected.Tell(is_of_cluster || mqtt::GetTenant(event.client) == tenant ? event : omitted);
  }
  return selected;
}

}  // namespace tern::sim::cluster
