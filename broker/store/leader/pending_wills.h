// Whose wills are in the outbox of one shard.
//
// Until its trim is applied a will may still be in flight, or be sent again by the next leader.
// Its client must not come back before: "offline" would follow "online", and stay (G4, G7).
// Bounded by the outbox.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/store/state/shard_outbox.h"

namespace tern::replica {

class PendingWills {
 public:
  // Takes note of what has come into the outbox, and has left it, since the last call.
  void Follow(const ShardOutbox& outbox);
  [[nodiscard]] bool empty() const { return clients_.empty(); }
  // The number of the client's last one.
  [[nodiscard]] std::optional<std::uint64_t> Of(std::string_view client_id) const;

 private:
  std::map<std::uint64_t, std::string> clients_;  // by number
  std::map<std::string, std::uint64_t, std::less<>> last_;
  std::uint64_t seen_up_to_ = 0;
};

}  // namespace tern::replica
