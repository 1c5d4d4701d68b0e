// What the tables do not have yet, as far as its parts share it: rows to delete, bytes, totals.
//
// A checkpoint deletes first and puts then, so that what ended and began anew is put. What is given
// and fails is given once more.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/state/bodies.h"
#include "broker/store/state/tenant_counts.h"
#include "storage/table/engine.h"

namespace tern::replica {

// For metrics and limits.
struct ShardTotals {
  std::uint64_t sessions = 0;
  std::uint64_t subscriptions = 0;
  std::uint64_t filter_bytes = 0;  // of the subscriptions
  std::uint64_t queued = 0;        // messages that sessions are owed
  std::uint64_t expiring = 0;      // those of them that have an expiry
  std::uint64_t packed = 0;        // those of them whose index entry is packed (MessageList)
  std::uint64_t queued_bytes = 0;  // of those in memory; what may go away is a part of it
};

class YoungRows {
 public:
  // A row of so many bytes became young, or went without ever being given.
  void Add(std::uint64_t bytes) { bytes_ += bytes; }
  void Sub(std::uint64_t bytes) { bytes_ -= bytes < bytes_ ? bytes : bytes_; }
  void Delete(table::Table table, std::string key) {
    bytes_ += sizeof(Row) + key.size();
    deleted_.push_back({table, std::move(key)});
  }

  // The deletions; everybody else puts after that.
  void Give(table::Batch& batch) {
    for (const Row& row : deleted_) batch.Delete(row.table, row.key);
    given_ = std::exchange(deleted_, {});
    given_bytes_ = std::exchange(bytes_, 0);
  }
  void Done(bool durable) {
    if (!durable) {
      deleted_.insert(deleted_.begin(), std::make_move_iterator(given_.begin()),
                      std::make_move_iterator(given_.end()));
      bytes_ += given_bytes_;
    }
    given_ = std::vector<Row>();  // Assigning {} would keep the capacity.
    given_bytes_ = 0;
  }
  // About, with what is given and not done.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_ + given_bytes_ + bodies.dirty_bytes(); }

  ShardTotals totals;
  TenantCounts tenants;
  Bodies bodies;  // queues, the outbox and retained values count their references here

 private:
  struct Row {
    table::Table table;
    std::string key;
  };
  std::vector<Row> deleted_;
  std::vector<Row> given_;
  std::uint64_t bytes_ = 0;
  std::uint64_t given_bytes_ = 0;
};

}  // namespace tern::replica
