#include "broker/metrics/sys_publisher.h"

#include <utility>

#include "broker/session/route/publication.h"
#include "broker/store/protocol/live_nodes.h"

namespace tern::metrics {

SysPublisher::SysPublisher(session::Sessions& home, admin::SysTopics topics)
    : home_(home), topics_(std::move(topics)), timer_(*this) {}

void SysPublisher::Start() {
  home_.reactor().PostCall([this] { OnTimer(timer_, home_.now_ms()); });
}

void SysPublisher::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  for (const admin::SysTopics::Due& due : topics_.TakeDue(now_ms)) Publish(due.topic, due.text);
  constexpr std::uint64_t kMsPerSecond = 1000;
  home_.Arm(timer, now_ms + static_cast<std::uint64_t>(topics_.interval().count()) * kMsPerSecond);
}

void SysPublisher::Publish(std::string_view topic, std::string_view text) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
  if (home_.environment().routes == nullptr) {
    message.expiry_s = topics_.kept_s();
    message.retain = true;
    if (home_.settings().retain_available) home_.store().SetRetained(message, {}, {});
  }
  // Usually nobody listens, which is no message lost.
  home_.environment().index.Match(topic, found_);
  std::vector<const streams::Stream*> matching;
  home_.publisher().GetCatalog()->Match(topic, matching);
  if (found_.empty() && matching.empty()) return;
  if (home_.environment().routes == nullptr) {
    session::Publication publication(message, {}, {}, home_.buffers().frames);
    home_.publisher().Publish(publication, {});
    return;
  }
  // Of several nodes each tells only its own clients, and no store keeps one's for all.
  const replica::NodeNumber node(home_.reactor().id() / replica::kReactorsPerNode);
  session::Publication publication(message, {}, {replica::StatisticsOf(node)},
                                   home_.buffers().frames);
  const session::Publisher::Reached others{.nodes = true};
  home_.publisher().Publish(publication, {}, &others);
}

}  // namespace tern::metrics
