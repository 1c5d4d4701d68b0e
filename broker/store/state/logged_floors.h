// The floors of a shard's recent subscriptions, from which a new leader fills its FloorTable (G7).
// Applying never reads them, so they are not part of the state hash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/session/retained_version.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/young_rows.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

class LoggedFloors {
 public:
  // Of their rows in Table::kShard.
  static constexpr char kKeyPrefix = 'f';
  // Beyond this the oldest records expire early.
  static constexpr std::size_t kBytesMax = std::size_t{8} << 20U;

  // Of one subscribe entry.
  struct Record {
    std::uint64_t number = 0;
    std::uint64_t expires_at_ms = 0;
    SessionId session;
    std::shared_ptr<const session::RetainedFloor> floor;
    std::vector<std::string> filters;
  };

  explicit LoggedFloors(YoungRows& young) : young_(young) {}

  // Returns how many records were evicted to make room.
  std::size_t Add(SessionId session, const session::RetainedFloor& floor,
                  std::vector<std::string> filters, std::uint64_t now_ms);
  void Expire(std::uint64_t now_ms) {
    while (!records_.empty() && records_.front().expires_at_ms <= now_ms) EraseOldest();
  }
  // When an idle shard should log an entry to free the records. kNeverMs if they are too few.
  [[nodiscard]] std::uint64_t NextDeadlineMs() const;

  // Oldest first.
  [[nodiscard]] const std::deque<Record>& records() const { return records_; }

  void WriteCheckpoint(table::Batch& batch);
  void FinishCheckpoint(bool durable) {
    if (durable) stored_up_to_ = written_up_to_;
  }
  // In the order of the keys.
  Status LoadRow(std::string_view key, std::string_view value);

 private:
  [[nodiscard]] static std::size_t CountBytes(const Record& record);
  [[nodiscard]] static std::string MakeKey(std::uint64_t number);
  void EraseOldest();

  YoungRows& young_;
  std::deque<Record> records_;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t written_up_to_ = 0;  // by a checkpoint, which may be unfinished
  std::uint64_t stored_up_to_ = 0;
};

}  // namespace tern::replica
