#include "broker/admission/guard.h"

#include <string>
#include <utility>

#include "broker/admission/keyed_mix.h"

namespace tern::admission {

Leave Guard::Connects(std::string_view client_id, std::string_view user, std::uint64_t now_ms,
                      const std::string& qualified_user) {
  const std::lock_guard lock(mutex_);
  const bool banned = (!qualified_user.empty() && banned_.users.contains(qualified_user)) ||
                      banned_.clients.contains(std::string(client_id)) ||
                      (!user.empty() && banned_.users.contains(std::string(user)));
  if (banned) {
    banned_count_.Add();
    return Leave::kBanned;
  }
  if (flapping_.Connects(KeyedMix(seed_, client_id), now_ms)) return Leave::kNone;
  flapping_count_.Add();
  return Leave::kFlapping;
}

void Guard::SetBanned(BanList list) {
  const std::lock_guard lock(mutex_);
  banned_ = std::move(list);
}

void Guard::SetFlapping(const FlappingRule& rule) {
  const std::lock_guard lock(mutex_);
  flapping_.SetRule(rule);
}

}  // namespace tern::admission
