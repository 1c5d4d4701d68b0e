// A tenant's traffic on one reactor: counts it, and holds its publishers to the tenant's rates. It
// talks to the node's Ledger only in batches.
//
// A PUBLISH is paid for before it is taken. Publishers that cannot pay are paused, and get their
// turns in order. Life: until a second after the tenant's last client here. Home: the reactor.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/net/connection_handle.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/tenant/tenant_memory.h"
#include "broker/tenancy/usage/ledger.h"

namespace tern::session {

class Sessions;

// What one client holds of its tenant's quotas.
struct QuotaUse {
  tenancy::Tokens allowance = {};  // for its turn
  std::array<tenancy::Reservation, tenancy::kCountQuotas> room = {};
  // Of long texts (tenancy::WeighText): what it holds, and what the Ledger counts for it.
  std::uint64_t text_bytes = 0;
  std::uint64_t reserved_text_bytes = 0;
  std::uint32_t subscriptions = 0;  // ephemeral ones, as the Ledger knows them
  bool is_counted = false;          // as a connection
  bool is_paused = false;
  bool is_watched = false;  // by TenantMemory
  bool has_rates = false;   // A bridge has none.
};

class TenantMeter final : private net::TimerOwner {
 public:
  using Key = std::pair<std::uint64_t, std::string>;  // the tenant's ID and name
  using Table = std::map<Key, TenantMeter>;

  // It removes itself from `table`.
  TenantMeter(Sessions& sessions, Table& table, Key key, std::shared_ptr<tenancy::Tally> tally);

  // Keep it alive, for a client or a reservation.
  void Retain() { ++holders_; }
  void Release();

  // `figure` is from tenancy::figure.
  void Count(std::size_t figure, std::uint64_t count = 1) {
    unflushed_[figure - tenancy::figure::kReceived] += count;
    if (!flush_timer_.armed()) [[unlikely]]
      ScheduleFlush();
  }
  void CountMessage(std::size_t pair, std::uint64_t bytes) {
    unflushed_[pair + 1 - tenancy::figure::kReceived] += bytes;
    Count(pair);
  }

  // False: the client must pause until its OnRateTurn(), and then ask again.
  [[nodiscard]] bool PayForPublish(QuotaUse& use, net::ConnectionHandle client,
                                   std::uint64_t bytes) {
    const tenancy::Tokens rates = tally_->GetRates();
    return (rates[0] == 0 && rates[1] == 0 && !use.is_paused) || PayOrQueue(use, client, bytes);
  }

  // See Ledger. `done` runs on this reactor, and returns false if nobody needs the room any more.
  [[nodiscard]] std::optional<tenancy::Reservation> Reserve(
      tenancy::Quota quota, std::uint32_t count, std::function<bool(tenancy::Reservation)> done);
  void Settle(tenancy::Quota quota, tenancy::Reservation& room, std::int64_t on_reactor,
              bool is_in_shard);
  // False if the tenant has used up its share of the memory for long texts.
  [[nodiscard]] bool ReserveText(QuotaUse& use, std::uint64_t bytes);
  // Releases what the client has reserved and does not hold.
  void SettleText(QuotaUse& use);

  [[nodiscard]] std::uint64_t GetFreeBytes() const { return tally_->GetFreeBytes(); }
  [[nodiscard]] TenantMemory& memory() { return memory_; }

 private:
  struct Paused {
    net::ConnectionHandle client;
    std::uint64_t bytes;  // of its next PUBLISH
  };

  [[nodiscard]] bool PayOrQueue(QuotaUse& use, net::ConnectionHandle client, std::uint64_t bytes);
  // Takes from the credit, or returns the milliseconds to wait.
  [[nodiscard]] std::uint64_t Take(const tenancy::Tokens& tokens);
  [[nodiscard]] tenancy::Tokens GetCost(std::uint64_t bytes) const;
  void RefreshRates();
  void GiveTurns(std::uint64_t now_ms);
  void ScheduleFlush();
  void Flush(std::uint64_t now_ms);
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Sessions& sessions_;
  tenancy::Ledger& ledger_;
  Table& table_;
  const Key key_;
  const std::shared_ptr<tenancy::Tally> tally_;
  TenantMemory memory_{sessions_, key_.second, *tally_};
  std::size_t holders_ = 0;
  std::array<std::uint64_t, tenancy::figure::kTotalsEnd - tenancy::figure::kReceived> unflushed_ =
      {};
  tenancy::Tokens per_second_ = {};  // as last flushed
  net::Timer flush_timer_{*this};
  tenancy::Tokens rates_ = {};  // at which the credit was drawn
  tenancy::Credit credit_;
  std::list<Paused> paused_;  // each client at most once
  std::list<Paused> served_;  // until the next turns
  net::Timer turn_timer_{*this};
};

}  // namespace tern::session
