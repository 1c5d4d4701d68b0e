#include "tests/sim/cluster/retained_watch_link.h"

#include <variant>

#include "broker/session/client.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::cluster {

void RetainedWatchLink::ForgetAnswered() {
  TakeNewCount();
  std::erase_if(open_, [this](const auto& entry) {
    session::Client* const client = sessions_->Find(entry.first);
    return client == nullptr || client->inbound.idle();
  });
}

void RetainedWatchLink::Submit(replica::Request&& request) {
  if (const auto* write = std::get_if<replica::request::SetRetained>(&request)) {
    const tern::mqtt::MessageView& message = write->message->view();
    has_seen_qos0_ |= message.qos == tern::mqtt::QoS::k0;
    open_[write->ticket.connection].push_back(
        {std::string(message.topic), std::string(message.payload.begin(), message.payload.end()),
         mqtt::VirtualTime()});
  } else if (const auto* end = std::get_if<replica::request::End>(&request)) {
    ReportUnconfirmed(end->end.connection);
  }
  StoreLink::Submit(std::move(request));
}

void RetainedWatchLink::ReportUnconfirmed(net::ConnectionHandle connection) {
  const std::uint64_t count = TakeNewCount();
  const auto writes = open_.extract(connection);
  if (writes.empty() || writes.mapped().size() != count || has_seen_qos0_) return;
  for (const RetainedWrite& write : writes.mapped()) report_(write);
}

std::uint64_t RetainedWatchLink::TakeNewCount() {
  constexpr auto kCause = static_cast<std::size_t>(session::UnorderedCause::kWrite);
  const std::uint64_t total = sessions_->counters().unordered[kCause].Value();
  return total - std::exchange(counted_, total);
}

}  // namespace tern::sim::cluster
