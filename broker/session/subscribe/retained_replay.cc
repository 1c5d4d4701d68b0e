#include "broker/session/subscribe/retained_replay.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"
#include "broker/session/subscribe/replay_limits.h"

namespace tern::session {

RetainedReplay::RetainedReplay(Client& client) : client_(client) {
  client.is_replaying = true;
}

RetainedReplay::~RetainedReplay() {
  client_.is_replaying = false;
}

void RetainedReplay::Add(std::string filter, const SubscriptionOptions& options,
                         routing::Slot slot) {
  scans_.push_back({std::move(filter), options, {}, slot});
  holds_live_ = true;
}

void RetainedReplay::Cancel(std::string_view filter) {
  const auto scan = std::ranges::find(scans_, filter, &Scan::filter);
  if (scan == scans_.end()) return;
  if (scan == scans_.begin()) awaited_page_ = 0;
  scans_.erase(scan);
}

void RetainedReplay::Continue() {
  constexpr std::uint32_t kPageMessages = 64;
  if (scans_.empty()) {
    // Held QoS 0 messages would overtake the last page while it waits for the window.
    if (holds_live_ && client_.outbound.has_backlog()) return;
    StopHolding();
    return client_.parts.Take<RetainedReplay>().reset();
  }
  if (awaited_page_ != 0 || !client_.outbound.WantsReplayPage()) return;
  Sessions& sessions = client_.sessions;
  awaited_page_ = sessions.events().TakeScanNumber();
  if (!holds_live_) live_topics_.clear();
  const Scan& scan = scans_.front();
  sessions.store().ScanRetained(client_.handle(), awaited_page_, scan.filter, scan.cursor,
                                kPageMessages,
                                sessions.fanout().floors().Get({&client_, scan.slot}));
}

void RetainedReplay::OnPage(std::uint32_t number, std::span<const MessageRef> messages,
                            const std::optional<std::string>& next) {
  if (awaited_page_ == 0 || number != awaited_page_) return;
  const SubscriptionOptions& options = scans_.front().options;
  for (const MessageRef& message : messages) {
    if (live_topics_.contains(std::hash<std::string_view>()(message->view().topic))) continue;
    Publication publication(message->view(), message->shared_payload(), {},
                            client_.sessions.buffers().frames);
    Grant grant;
    grant.qos = std::min(message->view().qos, options.qos);
    grant.retain = grant.is_replayed = true;
    if (options.identifier != 0) grant.subscription_identifiers = {&options.identifier, 1};
    client_.outbound.Deliver(publication, grant);
  }
  awaited_page_ = 0;
  if (next) {
    scans_.front().cursor = *next;
  } else {
    scans_.erase(scans_.begin());
  }
  client_.ContinueReplay();
}

void RetainedReplay::DeliverLive(Publication& publication, const Grant& grant) {
  const mqtt::MessageView& message = publication.message();
  if (message.retain && (awaited_page_ != 0 || holds_live_)) {
    live_topics_.insert(std::hash<std::string_view>()(message.topic));
  }
  if (holds_live_ && !client_.outbound.CanHold(publication.stored()->cost())) StopHolding();
  if (!holds_live_) return client_.outbound.Deliver(publication, grant);
  Grant held = grant;
  held.is_held = true;
  client_.outbound.Deliver(publication, held);
  hold_deadline_ms_ = std::min(hold_deadline_ms_, client_.sessions.now_ms() + kHeldMsMax);
  client_.deadlines.WakeBy(hold_deadline_ms_);
}

void RetainedReplay::StopHolding() {
  holds_live_ = false;
  hold_deadline_ms_ = UINT64_MAX;
  client_.outbound.ReleaseHeld();
}

}  // namespace tern::session
