// The door of a node: how many connections come in each second, from whom, and whether there is
// memory for another one.
//
// One lock, taken a few times for each connection and never for a message. Life: made before the
// acceptor, outlives it and the handshakers.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "broker/admission/pressure.h"
#include "broker/admission/seen_table.h"
#include "broker/net/door.h"
#include "broker/net/network.h"
#include "storage/base/counter.h"
#include "storage/base/line_limit.h"
#include "storage/base/token_bucket.h"

namespace tern::admission {

struct EntranceOptions {
  Rate node = {};         // connections a second
  Rate per_address = {};  // of one IPv4 address, or one IPv6 network of 64 bits
  // Of those that are not let in, so many a second are told why in the answer to their CONNECT.
  std::uint64_t told_per_second = 100;
  // While memory is full, so many a second get as far as CONNECT, which may resume a session.
  std::uint64_t screened_per_second = 100;
  std::uint32_t log_lines_per_second = 5;
  std::uint64_t seed = 0;  // of the keyed hash of addresses; a secret
};

class Entrance final : public net::Door {
 public:
  Entrance(const EntranceOptions& options, const PressureGauge& pressure);

  net::Entry Knock(std::uint64_t now_ms) override;
  net::Entry Show(const net::PeerAddress& client, std::uint64_t now_ms) override;
  bool Refused(net::Entry entry, const net::PeerAddress& client, std::uint64_t now_ms) override;

  // Any thread: who is banned from now on.
  void SetBanned(std::vector<net::Network> networks);
  // Any thread: how many come in each second from now on. What was taken counts.
  void SetRates(const Rate& node, const Rate& per_address);

  // Any thread.
  [[nodiscard]] const Counter& refused(net::Entry entry) const {
    return refused_[static_cast<std::size_t>(entry)];
  }

 private:
  // 4 * 8192 addresses at 40 bytes: 1.3 MB, only where the limit is on.
  static constexpr std::size_t kAddressSets = 8192;

  [[nodiscard]] std::uint64_t HashOf(const net::PeerAddress& client) const noexcept;

  EntranceOptions options_;  // its rates change under the lock, the rest never
  const PressureGauge& pressure_;
  std::mutex mutex_;
  TokenBucket node_;
  TokenBucket told_;
  TokenBucket screened_;
  std::unique_ptr<SeenTable<TokenBucket>> addresses_;  // null where nothing was limited yet
  std::vector<net::Network> banned_;
  log::LineLimit log_limit_;
  std::array<Counter, net::kEntries> refused_;  // written under the lock
};

[[nodiscard]] std::string_view ToString(net::Entry entry) noexcept;
// The setting that keeps such connections out; empty for kWelcome.
[[nodiscard]] const char* RuleOf(net::Entry entry) noexcept;

}  // namespace tern::admission
