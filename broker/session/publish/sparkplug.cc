#include "broker/session/publish/sparkplug.h"

#include <algorithm>
#include <string>

#include "broker/session/sessions.h"

namespace tern::session {
namespace {

// spBv1.0/GROUP/NBIRTH/NODE or spBv1.0/GROUP/DBIRTH/NODE/DEVICE.
bool IsSparkplugBirth(std::string_view topic) {
  constexpr std::string_view kNamespace = "spBv1.0/";
  if (!topic.starts_with(kNamespace)) return false;
  const std::string_view rest = topic.substr(topic.find('/', kNamespace.size()) + 1);
  const bool is_node = rest.starts_with("NBIRTH/");
  return (is_node || rest.starts_with("DBIRTH/")) &&
         std::ranges::count(rest, '/') == (is_node ? 1 : 2) && !topic.ends_with('/') &&
         topic.find("//") == std::string_view::npos;
}

}  // namespace

void RetainSparkplugBirth(Client& client, mqtt::MessageView message,
                          const SharedBytes& shared_payload) {
  const auto [tenant, local] = tenancy::SplitTopic(message.topic);
  if (!IsSparkplugBirth(local)) return;
  const std::string topic =
      tenancy::QualifyTopic(tenant, std::string("$sparkplug/certificates/").append(local));
  const bool is_too_long = topic.size() > mqtt::kMaxStringSize;
  if (is_too_long || client.sessions.tenants().IsFull(topic)) {
    const DropReason reason = is_too_long ? DropReason::kTooLarge : DropReason::kTenantFull;
    return client.sessions.recorder().CountDrop(client, Direction::kFromClient, reason, topic);
  }
  message.topic = topic;
  message.qos = mqtt::QoS::k0;
  message.retain = true;
  client.inbound.PublishRetained(message, shared_payload);
}

}  // namespace tern::session
