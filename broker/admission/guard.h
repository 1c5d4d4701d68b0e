// Whether a client may stay, once its CONNECT says who it is: bans by client identifier and user,
// and clients that flap.
//
// Asked after authentication: who does not prove to be a client must not be able to have it banned.
// One lock, taken once for each CONNECT. Life: made before the sessions, outlives them.
#pragma once

#include <cstdint>
#include <mutex>
#include <string_view>

#include "broker/admission/ban_list.h"
#include "broker/admission/flapping.h"
#include "storage/base/counter.h"

namespace tern::admission {

enum class Leave : std::uint8_t { kNone, kBanned, kFlapping };

class Guard {
 public:
  // `seed`: of the keyed hash of client identifiers; a secret.
  Guard(const FlappingRule& rule, std::uint64_t seed) : seed_(seed), flapping_(rule) {}

  // Any thread; `now_ms` is monotonic. `user` may be empty.
  [[nodiscard]] Leave Connects(std::string_view client_id, std::string_view user,
                               std::uint64_t now_ms, const std::string& qualified_user = {});

  // Any thread: who is banned from now on. Who is connected stays.
  void SetBanned(BanList list);
  // Any thread: who flaps from now on.
  void SetFlapping(const FlappingRule& rule);

  // Any thread.
  [[nodiscard]] const Counter& banned() const noexcept { return banned_count_; }
  [[nodiscard]] const Counter& flapping() const noexcept { return flapping_count_; }

 private:
  const std::uint64_t seed_;
  std::mutex mutex_;
  BanList banned_;
  Flapping flapping_;
  Counter banned_count_;    // written under the lock
  Counter flapping_count_;  // written under the lock
};

}  // namespace tern::admission
