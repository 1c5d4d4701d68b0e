#include "broker/store/state/stream_entries.h"

#include "broker/store/state/message_fields.h"
#include "broker/streams/fields.h"

namespace tern::replica {

using streams::GetFields;
using streams::PutFields;

// In the cause: the details follow the reason.
constexpr unsigned kAppendDetailsBit = 0x80;

namespace {

bool HasExtension(const AdvanceSinkEntry& entry) {
  return entry.skipped != 0 || entry.cursor != streams::SinkMark() || entry.has_revoked;
}

}  // namespace

void Write(FieldWriter& out, const AppendEntry& entry) {
  Write(out, entry.message);
  PutFields(out, entry.targets, entry.time_us);
  if (entry.cause == AppendEntry::Cause::kPublish) return PutFields(out, entry.cause);
  const bool has_details = entry.details != streams::RecordDetails();
  out.Put(static_cast<std::uint8_t>(static_cast<unsigned>(entry.cause) |
                                    (has_details ? kAppendDetailsBit : 0U)));
  PutFields(out, entry.moved_from, entry.moved_end, entry.only_for, entry.generation,
            entry.original_time_us);
  out.PutText(entry.reason);
  if (has_details) PutFields(out, entry.details);
}

void Read(FieldReader& in, AppendEntry& entry) {
  Read(in, entry.message);
  GetFields(in, entry.targets, entry.time_us);
  const unsigned cause = in.Get<std::uint8_t>();
  entry.cause = static_cast<AppendEntry::Cause>(cause & ~kAppendDetailsBit);
  if (cause == 0) return;
  GetFields(in, entry.moved_from, entry.moved_end, entry.only_for, entry.generation,
            entry.original_time_us);
  entry.reason = in.GetText();
  entry.details = {};
  if ((cause & kAppendDetailsBit) != 0) {
    GetFields(in, entry.details);
    in.Demand(entry.details != streams::RecordDetails());
  }
  in.Demand(entry.targets.size() == 1 && entry.cause != AppendEntry::Cause::kPublish &&
            entry.cause <= AppendEntry::Cause::kLast);
}

void Write(FieldWriter& out, const TrimStreamEntry& entry) {
  PutFields(out, entry.key, entry.first, entry.is_purge);
}

void Read(FieldReader& in, TrimStreamEntry& entry) {
  GetFields(in, entry.key, entry.first, entry.is_purge);
}

void Write(FieldWriter& out, const DropStreamEntry& entry) {
  PutFields(out, entry.id);
}

void Read(FieldReader& in, DropStreamEntry& entry) {
  GetFields(in, entry.id);
}

void Write(FieldWriter& out, const StartQueueEntry& entry) {
  PutFields(out, entry.key, entry.stream, entry.next_offset, entry.jobs);
  if (entry.generation_min != 0) out.Put(entry.generation_min);
}

void Read(FieldReader& in, StartQueueEntry& entry) {
  entry = {};
  GetFields(in, entry.key, entry.stream, entry.next_offset, entry.jobs);
  if (in.left() == 0) return;
  GetFields(in, entry.generation_min);
  in.Demand(entry.generation_min != 0);
}

void Write(FieldWriter& out, const SettleEntry& entry) {
  PutFields(out, entry.key, entry.next_offset, entry.opened, entry.failed, entry.finished);
}

void Read(FieldReader& in, SettleEntry& entry) {
  GetFields(in, entry.key, entry.next_offset, entry.opened, entry.failed, entry.finished);
}

void Write(FieldWriter& out, const PositionsEntry& entry) {
  PutFields(out, entry.session.raw(), entry.subscription, entry.position);
}

void Read(FieldReader& in, PositionsEntry& entry) {
  entry.session = SessionId(in.Get<std::uint64_t>());
  GetFields(in, entry.subscription, entry.position);
}

void Write(FieldWriter& out, const AdvanceSinkEntry& entry) {
  PutFields(out, entry.key, entry.generation, entry.next_offset, entry.written);
  if (HasExtension(entry)) PutFields(out, entry.skipped, entry.cursor, entry.has_revoked);
  if (entry.orphans != 0) PutFields(out, entry.orphans);
}

void Read(FieldReader& in, AdvanceSinkEntry& entry) {
  entry = {};
  GetFields(in, entry.key, entry.generation, entry.next_offset, entry.written);
  if (in.left() == 0) return;
  GetFields(in, entry.skipped, entry.cursor, entry.has_revoked);
  in.Demand(HasExtension(entry));
  if (in.left() == 0) return;
  GetFields(in, entry.orphans);
  in.Demand(entry.orphans != 0);
}

void Write(FieldWriter& out, const RemoveRecordsEntry& entry) {
  PutFields(out, entry.key, entry.offsets);
}

void Read(FieldReader& in, RemoveRecordsEntry& entry) {
  GetFields(in, entry.key, entry.offsets);
}

void Write(FieldWriter& out, const RewindSinkEntry& entry) {
  PutFields(out, entry.rewind, entry.generation_min);
}

void Read(FieldReader& in, RewindSinkEntry& entry) {
  GetFields(in, entry.rewind, entry.generation_min);
}

void Write(FieldWriter& out, const NoteSinkEntry& entry) {
  PutFields(out, entry.key, entry.lost, entry.fork);
}

void Read(FieldReader& in, NoteSinkEntry& entry) {
  GetFields(in, entry.key, entry.lost, entry.fork);
}

}  // namespace tern::replica
