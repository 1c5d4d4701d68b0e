#include "broker/store/state/retained_sequence.h"

#include <algorithm>

#include "broker/store/state/rows.h"
#include "storage/base/fields.h"

namespace tern::replica {

std::uint64_t RetainedSequence::Assign(const Source& source) {
  ++last_;
  if (source.oldest == 0) return last_;
  std::deque<Write>& writes = repeatable_[source.id];
  while (!writes.empty() && writes.front().number < source.oldest) writes.pop_front();
  // At the end, unless the number was deferred.
  writes.insert(std::ranges::upper_bound(writes, source.number, {}, &Write::number),
                {source.number, last_});
  return last_;
}

std::uint64_t RetainedSequence::Find(const Source& source) const {
  const auto writes = repeatable_.find(source.id);
  if (writes == repeatable_.end()) return 0;
  const auto found = std::ranges::lower_bound(writes->second, source.number, {}, &Write::number);
  return found != writes->second.end() && found->number == source.number ? found->sequence : 0;
}

void RetainedSequence::WriteCheckpoint(table::Batch& batch) const {
  if (last_ == 0) return;
  FieldWriter out;
  out.Put(kOrderRowVersion);
  out.Put(last_);
  out.Put(static_cast<std::uint32_t>(repeatable_.size()));
  for (const auto& [source, writes] : repeatable_) {
    out.Put(source.raw());
    out.Put(static_cast<std::uint32_t>(writes.size()));
    for (const Write& write : writes) {
      out.Put(write.number);
      out.Put(write.sequence);
    }
  }
  batch.Put(table::Table::kShard, kRowKey, out.text());
}

Status RetainedSequence::LoadRow(std::string_view value) {
  return DecodeOrderRow("the sequence of retained writes", value, [this](FieldReader& in) {
    last_ = in.Get<std::uint64_t>();
    for (std::uint32_t left = in.GetCount(8 + 4); left > 0; --left) {
      std::deque<Write>& writes = repeatable_[SourceId(in.Get<std::uint64_t>())];
      writes.resize(in.GetCount(8 + 8));
      for (Write& write : writes) {
        write.number = in.Get<std::uint64_t>();
        write.sequence = in.Get<std::uint64_t>();
        in.Demand(write.sequence != 0 && write.sequence <= last_);
      }
    }
  });
}

}  // namespace tern::replica
