#include "broker/store/state/stream_entries.h"

#include "broker/store/state/message_fields.h"
#include "broker/streams/fields.h"

namespace tern::replica {

using streams::GetFields;
using streams::PutFields;

void Write(FieldWriter& out, const AppendEntry& entry) {
  Write(out, entry.message);
  PutFields(out, entry.targets, entry.time_us, entry.cause);
  if (entry.cause == AppendEntry::Cause::kPublish) return;
  PutFields(out, entry.moved_from, entry.moved_end, entry.only_for, entry.generation,
            entry.original_time_us);
  out.PutText(entry.reason);
}

void Read(FieldReader& in, AppendEntry& entry) {
  Read(in, entry.message);
  GetFields(in, entry.targets, entry.time_us, entry.cause);
  if (entry.cause == AppendEntry::Cause::kPublish) return;
  GetFields(in, entry.moved_from, entry.moved_end, entry.only_for, entry.generation,
            entry.original_time_us);
  entry.reason = in.GetText();
  in.Demand(entry.targets.size() == 1);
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
}

void Read(FieldReader& in, StartQueueEntry& entry) {
  GetFields(in, entry.key, entry.stream, entry.next_offset, entry.jobs);
}

void Write(FieldWriter& out, const SettleEntry& entry) {
  PutFields(out, entry.key, entry.next_offset, entry.opened, entry.failed, entry.finished);
}

void Read(FieldReader& in, SettleEntry& entry) {
  GetFields(in, entry.key, entry.next_offset, entry.opened, entry.failed, entry.finished);
}

void Write(FieldWriter& out, const PositionsEntry& entry) {
  PutFields(out, entry.session.raw(), entry.subscription, entry.times_us);
}

void Read(FieldReader& in, PositionsEntry& entry) {
  entry.session = SessionId(in.Get<std::uint64_t>());
  GetFields(in, entry.subscription, entry.times_us);
}

void Write(FieldWriter& out, const AdvanceSinkEntry& entry) {
  PutFields(out, entry.key, entry.generation, entry.next_offset, entry.written);
}

void Read(FieldReader& in, AdvanceSinkEntry& entry) {
  GetFields(in, entry.key, entry.generation, entry.next_offset, entry.written);
}

}  // namespace tern::replica
