// What access control needs to know about the rest of a node's configuration.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/auth/state_topic.h"
#include "broker/node/node.h"
#include "broker/node/tls_of.h"
#include "broker/tenancy/names.h"

namespace tern::node {
void Node::ProtectStateTopics(std::span<const config::Bridge> bridges) {
  std::vector<std::string> names;
  for (const config::Bridge& bridge : bridges) {
    names.push_back(tenancy::QualifyTopic(bridge.tenant, bridge.state.topic));
  }
  const auth::BridgeStateTopics topics(std::move(names));
  for (const auto& sessions : sessions_) {
    sessions->reactor().PostCall(
        [&gate = sessions->gate(), topics] { gate.UseBridgeStateTopics(topics); });
  }
  store_.PostToAll(
      [topics](replica::ShardLoop& each) { each.gate().UseBridgeStateTopics(topics); });
  calls_->UseBridgeStateTopics(topics);
}

bool Node::HasOtherLogin(const std::string& user_name) {
  const auto is_local_user = [&](const bridge::Bridges::Entry& entry) {
    return entry.definition.local_user == user_name;
  };
  if (settings_.auth.jwt.enabled() || !settings_.auth.http.url.empty() ||
      std::ranges::any_of(settings_.hooks, &config::Hook::authenticate) ||
      std::ranges::any_of(settings_.listeners, TakesUserFromTls) ||
      std::ranges::any_of(bridges_->List(), is_local_user)) {
    return true;
  }
  return IsFileUser(user_name);
}

bool Node::MayBecomeGlobal(const auth::User& user) {
  // Then each login names its own tenant.
  if (std::ranges::all_of(settings_.listeners, [](const config::Listener& listener) {
        return listener.tls.tenant != config::TlsTenant::kNone;
      })) {
    return false;
  }
  return user.password_hash.empty() ? HasOtherLogin(user.name) : IsFileUser(user.name);
}

bool Node::IsFileUser(const std::string& user_name) {
  const auto is_listed = [this, user_name] {
    return store_.first().gate().access()->ListsUser(user_name);
  };
  return admin::Ask(store_.first().loop(), is_listed).value_or(true);
}

}  // namespace tern::node
