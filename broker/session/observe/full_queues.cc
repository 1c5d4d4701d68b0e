#include "broker/session/observe/full_queues.h"

#include "broker/mqtt/utf8.h"

namespace tern::session {

FullQueues& FullQueues::OfProcess() {
  static FullQueues queues;
  return queues;
}

void FullQueues::Note(std::string_view client_id, std::uint64_t now_ms) {
  client_id = mqtt::TruncateUtf8(client_id, kIdBytesMax);
  const std::scoped_lock lock(mutex_);
  std::erase_if(until_ms_, [now_ms](const auto& entry) { return entry.second <= now_ms; });
  const bool has_place = until_ms_.size() < kClientsMax || until_ms_.contains(client_id);
  (has_place ? until_ms_[std::string(client_id)] : more_until_ms_) = now_ms + kMemoryMs;
}

FullQueues::List FullQueues::Read(std::uint64_t now_ms) const {
  const std::scoped_lock lock(mutex_);
  List list{{}, now_ms < more_until_ms_};
  for (const auto& [client_id, until_ms] : until_ms_) {
    if (now_ms < until_ms) list.client_ids.push_back(client_id);
  }
  return list;
}

}  // namespace tern::session
