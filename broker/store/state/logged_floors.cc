#include "broker/store/state/logged_floors.h"

#include <utility>

#include "broker/store/state/floor_fields.h"
#include "broker/store/state/rows.h"
#include "broker/store/state/shard_time.h"
#include "storage/table/keys.h"

namespace tern::replica {

std::size_t LoggedFloors::Add(SessionId session, const session::RetainedFloor& floor,
                              std::vector<std::string> filters, std::uint64_t now_ms) {
  records_.push_back({++last_number_, now_ms + session::kFloorKeepMs, session,
                      std::make_shared<const session::RetainedFloor>(floor), std::move(filters)});
  const std::size_t bytes = CountBytes(records_.back());
  bytes_ += bytes;
  young_.Add(bytes);
  std::size_t evicted = 0;
  for (; bytes_ > kBytesMax; ++evicted) EraseOldest();
  return evicted;
}

std::uint64_t LoggedFloors::NextDeadlineMs() const {
  constexpr std::size_t kIdleBytesMax = std::size_t{32} << 10U;
  return bytes_ > kIdleBytesMax ? records_.back().expires_at_ms : kNeverMs;
}

std::size_t LoggedFloors::CountBytes(const Record& record) {
  std::size_t bytes = sizeof(Record) + record.floor->size() * sizeof(session::RetainedVersion);
  for (const std::string& filter : record.filters) bytes += sizeof(std::string) + filter.size();
  return bytes;
}

std::string LoggedFloors::MakeKey(std::uint64_t number) {
  return kKeyPrefix + table::NumberKey(number);
}

void LoggedFloors::EraseOldest() {
  const Record& oldest = records_.front();
  const std::size_t bytes = CountBytes(oldest);
  if (oldest.number <= written_up_to_) {
    young_.Delete(table::Table::kShard, MakeKey(oldest.number));
  } else {
    young_.Sub(bytes);
  }
  bytes_ -= bytes;
  records_.pop_front();
}

void LoggedFloors::WriteCheckpoint(table::Batch& batch) {
  FieldWriter out;
  for (const Record& record : records_) {
    if (record.number <= stored_up_to_) continue;
    out.Clear();
    out.Put(kOrderRowVersion);
    out.Put(record.expires_at_ms);
    out.Put(record.session.raw());
    WriteFloor(out, *record.floor);
    out.Put(static_cast<std::uint32_t>(record.filters.size()));
    for (const std::string& filter : record.filters) out.PutText(filter);
    batch.Put(table::Table::kShard, MakeKey(record.number), out.text());
  }
  written_up_to_ = last_number_;
}

Status LoggedFloors::LoadRow(std::string_view key, std::string_view value) {
  Record record;
  record.number = table::BigAt(key, 1).value_or(0);
  Status status = DecodeOrderRow("a subscription's floor", value, [&](FieldReader& in) {
    in.Demand(record.number > last_number_ && key == MakeKey(record.number));
    record.expires_at_ms = in.Get<std::uint64_t>();
    record.session = SessionId(in.Get<std::uint64_t>());
    record.floor = std::make_shared<const session::RetainedFloor>(ReadFloor(in));
    record.filters.resize(in.GetCount(2));
    for (std::string& filter : record.filters) filter = in.GetText();
  });
  if (!status.ok()) return status;
  last_number_ = written_up_to_ = stored_up_to_ = record.number;
  bytes_ += CountBytes(record);
  records_.push_back(std::move(record));
  return status;
}

}  // namespace tern::replica
