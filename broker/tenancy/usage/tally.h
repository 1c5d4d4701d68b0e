// One tenant's figures on one node: its own, those that the other nodes have reported, and the
// reservations that wait for room. README.md has the protocol.
//
// Pure. The Ledger's mutex guards it, except for GetRates().
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "broker/tenancy/tenant.h"
#include "broker/tenancy/usage/rate_bucket.h"
#include "broker/tenancy/usage/report.h"
#include "broker/tenancy/usage/share.h"
#include "storage/base/counter.h"

namespace tern::tenancy {

// What the tallies of a node have in common.
struct TallyContext {
  std::map<std::uint64_t, bool> peers;  // by incarnation: whether it is up
  std::uint64_t full_coverage = 0;
  std::uint64_t now_ms = 0;
  Gauge waiting;  // reservations
  bool has_format_13 = false;
};

enum class Fullness : std::uint8_t {
  kHasRoom,
  kFull,       // It has reached max_stored_bytes.
  kOverdrawn,  // What is never rejected, such as wills, has taken it far beyond that.
};

// Called under the Ledger's mutex, on any thread; it should only post to its own loop.
using OnReserved = std::function<void(Reservation)>;

class Tally {
 public:
  Tally(TallyContext& context, const Tenant& tenant);

  // Any thread.
  [[nodiscard]] Tokens GetRates() const {
    return {static_cast<std::uint64_t>(rates_[0].Value()),
            static_cast<std::uint64_t>(rates_[1].Value())};
  }
  // Any thread. What is left of max_stored_bytes.
  [[nodiscard]] std::uint64_t GetFreeBytes() const {
    return static_cast<std::uint64_t>(free_bytes_.Value());
  }

 private:
  friend class Ledger;

  struct Peer {
    Figures figures = {};
    std::uint64_t version = 0;       // of `figures`
    std::uint64_t acknowledged = 0;  // of this node's
    bool wants_reply = false;
  };
  struct Stored {
    ShardUsage usage;
    std::uint64_t coverage = 0;
  };
  struct Waiter {
    std::uint32_t wanted = 0;
    std::uint32_t granted = 0;
    std::uint64_t version = 0;  // replies to it are newer than the request
    std::uint64_t since_ms = 0;
    OnReserved done = {};
  };
  // What not all nodes have acknowledged, by Quota.
  struct Round {
    std::array<std::uint64_t, kCountQuotas> granted = {};
    std::array<std::uint64_t, kCountQuotas> in_shards = {};  // settled, and still reserved

    bool operator==(const Round&) const = default;
  };

  // As in the Ledger, which calls Advance() after each.
  void SetQuotas(const Quotas& quotas);
  [[nodiscard]] std::optional<Reservation> Reserve(Quota quota, std::uint32_t count,
                                                   OnReserved done);
  void Settle(Quota quota, std::uint32_t reserved, std::int64_t on_reactor, bool is_in_shard);
  void SetStored(std::uint32_t loop, const Stored& stored, std::uint64_t stream_bytes);
  [[nodiscard]] std::uint64_t Draw(Credit& credit, const Tokens& wanted);
  void SetPaused(Credit& credit, std::uint64_t paused);
  void Add(const Figures& change);
  void CountApiMessage(std::uint64_t bytes);
  void UpdatePeers(bool is_new_incarnation);
  void ReadRow(std::uint64_t from, const Report::Row& row);
  // Adds a row to the report of each peer that needs one, and sets the next due time.
  void WriteRows(std::map<std::uint64_t, Report>& reports);
  // Ends the round and answers the waiters, as far as the figures allow.
  void Advance();
  [[nodiscard]] Usage GetUsage() const;
  [[nodiscard]] std::uint64_t GetStoredBytes() const;
  [[nodiscard]] Fullness GetFullness() const;

  void Change(std::size_t index, std::uint64_t change, std::uint64_t report_delay_ms);
  void ReportWithin(std::uint64_t delay_ms);
  void SumShards();
  void AdvanceRound();
  void AdvanceApiRate();
  // Gives the waiter what room there is. Nothing if it has to wait for more.
  [[nodiscard]] std::optional<Reservation> Serve(Quota quota, Waiter& waiter);
  [[nodiscard]] bool IsAcknowledged(std::uint64_t version) const;
  [[nodiscard]] bool HasWaiters() const;
  [[nodiscard]] std::uint64_t GetLimit(Quota quota) const;
  [[nodiscard]] std::uint64_t GetUsed(Quota quota) const;
  [[nodiscard]] std::uint64_t GetReportDelayMs(Quota quota) const;

  TallyContext& context_;
  Tenant tenant_;
  std::array<Gauge, 2> rates_;
  Gauge free_bytes_;
  RateBucket bucket_;
  std::uint64_t unreported_draws_us_ = 0;
  // The API has no reactor to measure its rate, so the tally does, second by second.
  Tokens api_second_ = {};
  Tokens api_last_second_ = {};  // part of figure::kPerSecond
  std::uint64_t api_second_end_ms_ = UINT64_MAX;
  Figures own_ = {};
  Figures totals_ = {};
  ShardUsage in_shards_;  // of the cluster, steady through leader changes
  std::uint64_t stream_bytes_ = 0;
  std::uint64_t version_ = 1;
  std::map<std::uint64_t, Peer> peers_;
  std::array<std::list<Waiter>, kCountQuotas> waiters_;
  Round sent_;
  Round next_;
  std::uint64_t sent_version_ = 0;
  std::uint64_t due_ms_ = UINT64_MAX;  // for WriteRows()
  bool owes_reply_ = false;
  std::vector<std::optional<Stored>> stored_;  // by shard loop; empty until it has counted
  bool has_counted_shards_ = false;

  // The Ledger's.
  bool is_deleted_ = false;
  Fullness listed_fullness_ = Fullness::kHasRoom;
  std::uint64_t text_bytes_ = 0;
  std::uint64_t scheduled_ms_ = UINT64_MAX;
  std::array<std::uint64_t, kQuotaKeys.size()> next_log_ms_ = {};
  struct ExceededShare {
    std::uint64_t listed_until_ms = 0;
    std::uint64_t next_log_ms = 0;
  };
  std::array<ExceededShare, kResourceNames.size()> exceeded_shares_ = {};
};

}  // namespace tern::tenancy
