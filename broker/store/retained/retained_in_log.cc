#include "broker/store/retained/retained_in_log.h"

#include "storage/base/check.h"

namespace tern::replica {

RetainedInLog::Topic* RetainedInLog::Find(std::string_view topic) {
  if (topics_.empty()) return nullptr;
  const auto found = topics_.find(std::string(topic));
  return found != topics_.end() ? &found->second : nullptr;
}

RetainedInLog::Topic& RetainedInLog::FindOrMake(std::string_view topic, std::uint64_t cost) {
  const auto [found, made] = topics_.try_emplace(std::string(topic));
  if (made) found->second.cost = found->second.cost_to_come = cost;
  return found->second;
}

void RetainedInLog::SetCosts(Topic& topic, std::uint64_t cost, std::uint64_t cost_to_come) {
  const auto count = [this, &topic](int sign) {
    const int more = (topic.cost_to_come != 0 ? 1 : 0) - (topic.cost != 0 ? 1 : 0);
    to_come_.messages += std::int64_t{sign} * more;
    to_come_.bytes += sign * static_cast<std::int64_t>(topic.cost_to_come - topic.cost);
  };
  count(-1);
  topic.cost = cost;
  topic.cost_to_come = cost_to_come;
  count(1);
}

void RetainedInLog::Applied(std::string_view topic) {
  const auto found = topics_.find(std::string(topic));
  TERN_CHECK(found != topics_.end(), "what is applied was proposed");
  if (--found->second.entries > 0) return;
  SetCosts(found->second, 0, 0);
  topics_.erase(found);
}

void RetainedInLog::clear() {
  topics_.clear();
  to_come_ = {};
}

}  // namespace tern::replica
