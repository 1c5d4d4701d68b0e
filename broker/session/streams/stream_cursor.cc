#include "broker/session/streams/stream_cursor.h"

#include <algorithm>
#include <utility>

namespace tern::session {

using StartKind = streams::ReaderStart::Kind;

StreamCursor::StreamCursor(const streams::ReaderStart& start, std::uint64_t now_us,
                           bool has_format_13)
    : start_(start),
      next_offset_(start.kind == StartKind::kExact ? start.offset : 0),
      since_us_(start.kind == StartKind::kTime ? start.time_us : 0),
      awaits_time_(since_us_ > now_us),
      checks_end_(has_format_13 && start.kind == StartKind::kSequence &&
                  start.time_us > now_us + streams::kClockSkewUs) {}

void StreamCursor::Aim(streams::call::Read& read, bool has_format_13) const {
  read.waits = read.waits && (awaits_time_ || (start_.kind == StartKind::kExact && since_us_ == 0));
  read.from = {.offset = next_offset_, .time_us = since_us_};
  read.is_by_time = has_format_13 && since_us_ != 0;
  if (is_seeking()) {
    // No record reaches this, so the search stops at `before_offset` or at the end.
    read.before_offset = checks_end_ ? streams::kNever : start_.offset;
    read.from = {.offset = read.before_offset == streams::kNever ? streams::kNever : 0,
                 .bytes = streams::kNever};
  } else if (start_.kind == StartKind::kSequence) {
    read.from.time_us = start_.time_us;
  }
}

std::uint64_t StreamCursor::Advance(const streams::Reply& reply) {
  if (std::exchange(checks_end_, false)) {
    if (start_.time_us > reply.next.time_us) start_.time_us = 0;
    return 0;
  }
  next_offset_ = reply.next.offset;
  awaits_time_ = awaits_time_ && reply.records.bytes().empty();
  if (awaits_time_) return 0;
  if (!reply.has_more) since_us_ = 0;
  const streams::ReaderStart asked =
      std::exchange(start_, {.offset = next_offset_, .time_us = reply.next.time_us});
  if (asked.kind == StartKind::kOffset) return next_offset_ - std::min(next_offset_, asked.offset);
  return asked.kind == StartKind::kExact ? reply.count : 0;
}

}  // namespace tern::session
