#include "tools/ternctl/connection_ends.h"

#include "broker/mqtt/topic.h"
#include "broker/session/presence.h"
#include "broker/tenancy/names.h"

namespace tern::ctl {

void ConnectionEnds::Add(std::string_view kind, const Json& record) {
  if (!IsConnectionEnd(kind)) return;
  const std::string client_id = record.value("client_id", "");
  clients_.try_emplace(client_id);
  if (kind == "will") {
    wills_.emplace(record.value("message", Json::object()).value("topic", ""), client_id);
  } else {
    has_presence_ = true;
  }
}

bool ConnectionEnds::AddSession(const Json& session) {
  if (empty()) return false;
  const std::string client_id = session.value("client_id", "");
  for (const Json& subscription : session.value("subscriptions", Json::array())) {
    const std::string text = subscription.value("filter", "");
    const auto shared = mqtt::ParseShared(text);
    if (!MatchesOtherClient(shared ? shared->filter : text, client_id)) continue;
    watchers_.insert(client_id);
    return true;
  }
  return false;
}

bool ConnectionEnds::MatchesOtherClient(std::string_view filter, std::string_view client_id) const {
  constexpr int kComparedTopicsMax = 100;
  constexpr std::string_view kEvents = session::kPresenceTopicPrefix;
  if (!mqtt::ValidTopicFilter(filter)) return false;
  // A filter under this prefix may match the events of any tenant.
  if (has_presence_ && tenancy::HasPrefix(filter)) {
    const auto split = tenancy::SplitTopic(filter);
    if (split.tenant.empty() || split.local.starts_with("$events/")) return true;
  }
  if (has_presence_ &&
      (filter.starts_with(kEvents) || mqtt::Matches(filter, std::string(kEvents) + "id"))) {
    return true;
  }
  std::string_view prefix = filter.substr(0, filter.find_first_of("+#"));
  if (prefix.ends_with('/')) prefix.remove_suffix(1);  // a/# matches a
  int compared = 0;
  for (auto at = wills_.lower_bound(prefix); at != wills_.end() && at->first.starts_with(prefix);
       ++at) {
    if (at->second != client_id && mqtt::Matches(filter, at->first)) return true;
    // Topics that continue the prefix's last level, as a/10 does a/1, sort behind those below it.
    if (at->first.size() > prefix.size() && !prefix.empty() &&
        static_cast<unsigned char>(at->first[prefix.size()]) > '/') {
      break;
    }
    if (++compared == kComparedTopicsMax) return true;
  }
  return false;
}

void ConnectionEnds::RecordImport(const std::string& client_id, const Json& imported) {
  const auto found = clients_.find(client_id);
  if (found == clients_.end()) return;
  found->second.replaced |= imported.value("replaced", false);
  found->second.disconnected |= imported.value("disconnected", false);
}

bool ConnectionEnds::MustPublish(const Json& end) const {
  const std::string client_id = end.value("client_id", "");
  const auto found = clients_.find(client_id);
  if (found == clients_.end()) return true;
  // Another watcher may have been replaced after this one was disconnected.
  if (found->second.disconnected) return watchers_.contains(client_id) && watchers_.size() > 1;
  // Replacing a session cancels a will that waits for its delay.
  return !found->second.replaced || !watchers_.empty() || end.value("delay_s", 0U) > 0 ||
         end.value("message", Json::object()).value("retain", false);
}

}  // namespace tern::ctl
