#include "broker/admin/http/call_queue.h"

namespace tern::admin::http {

bool CallQueue::Add(const std::string& owner, std::uint64_t call) {
  Calls& calls = owners_[owner];
  if (calls.open.size() == kOpenMax) return false;
  calls.open.insert(call);
  calls.waiting.insert(call);
  return true;
}

std::optional<std::uint64_t> CallQueue::StartNext() {
  std::size_t free_for_tenants = kWorkers;
  for (const auto& [owner, calls] : owners_) {
    if (!owner.empty()) free_for_tenants -= calls.running.size();
  }
  auto next = owners_.upper_bound(last_tenant_);
  for (std::size_t i = 0; i < owners_.size(); ++i, ++next) {
    if (next == owners_.end()) next = owners_.begin();
    auto& [owner, calls] = *next;
    const std::size_t limit = owner.empty() ? kWorkers : free_for_tenants;
    if (calls.waiting.empty() || calls.running.size() >= limit) continue;
    if (!owner.empty()) last_tenant_ = owner;
    const std::uint64_t call = *calls.waiting.begin();
    calls.waiting.erase(call);
    calls.running.insert(call);
    return call;
  }
  return std::nullopt;
}

void CallQueue::Finish(const std::string& owner, std::uint64_t call) {
  Calls& calls = owners_.at(owner);
  calls.waiting.erase(call);
  calls.running.erase(call);
}

void CallQueue::Remove(const std::string& owner, std::uint64_t call) {
  Calls& calls = owners_[owner];
  calls.open.erase(call);
  if (calls.open.empty()) owners_.erase(owner);
}

}  // namespace tern::admin::http
