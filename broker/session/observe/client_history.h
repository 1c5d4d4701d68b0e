// What last went wrong for each client on one loop: the end of its connection, its refusal, and its
// dropped messages. `ternctl explain` reads it.
//
// Only ends and drops are recorded, so a delivered message costs nothing. Each kind has a table of
// its own, so that a flood of one kind evicts no other. A full table reuses the memory of its least
// recently written client. Home: the loop that owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mqtt/protocol.h"
#include "broker/net/address.h"
#include "broker/session/observe/counters.h"
#include "broker/session/presence.h"

namespace tern::session {

struct ConnectionEnd {
  std::uint64_t at_ms = 0;  // loop time
  DisconnectReason cause = DisconnectReason::kUnknown;
  std::string why;
  std::string_view rule = {};  // static; the setting that refused the client
  std::string user_name = {};  // verified, or of a refusal as claimed
  net::PeerAddress peer = {};
  mqtt::Reason reason = mqtt::Reason::kUnspecifiedError;
  bool by_client = false;
  std::uint16_t listener = 0;  // for Sessions::listener()
  std::uint32_t session_expiry_s = 0;
};

enum class Direction : std::uint8_t { kFromClient, kToClient };

// Drops with the same direction, reason and topic.
struct DroppedMessages {
  std::uint64_t at_ms = 0;  // loop time of the latest
  std::uint64_t count = 0;
  std::string topic;  // empty: not known
  DropReason reason = DropReason::kNoSubscriber;
  Direction direction = Direction::kToClient;
};

class ClientHistory {
 public:
  // Topics and user names are cut at this length.
  static constexpr std::size_t kTextBytesMax = 200;
  static constexpr std::size_t kDropsPerClient = 8;
  // The table of disconnects is this many times as large as the others.
  static constexpr std::size_t kDisconnectsFactor = 8;

  // The most memory that all tables together take for each of `clients`.
  static constexpr std::size_t kBytesPerClient = 8192;

  // `clients`: the size of a table.
  explicit ClientHistory(std::size_t clients);
  ~ClientHistory();
  ClientHistory(const ClientHistory&) = delete;
  ClientHistory& operator=(const ClientHistory&) = delete;

  void RecordDisconnect(std::string_view client_id, ConnectionEnd end);
  void RecordRefusal(std::string_view client_id, ConnectionEnd end);
  void RecordDrop(std::string_view client_id, Direction direction, DropReason reason,
                  std::string_view topic, std::uint64_t now_ms, std::uint64_t count = 1);

  struct Record {
    std::optional<ConnectionEnd> disconnect;
    std::optional<ConnectionEnd> refusal;
    std::vector<DroppedMessages> drops;  // in no order
  };
  [[nodiscard]] Record Find(std::string_view client_id) const;

 private:
  struct Tables;
  const std::unique_ptr<Tables> tables_;
};

}  // namespace tern::session
