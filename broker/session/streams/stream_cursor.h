// A reader's place in one partition. Whatever it starts at, the leader's replies turn it into an
// offset, which no clock can move.

#pragma once

#include <cstdint>

#include "broker/streams/calls.h"
#include "broker/streams/reader_position.h"

namespace tern::session {

class StreamCursor {
 public:
  StreamCursor() = default;
  StreamCursor(const streams::ReaderStart& start, std::uint64_t now_us, bool has_format_13);

  // Sets where the next read begins, and keeps it from waiting while the offset is unknown.
  void Aim(streams::call::Read& read, bool has_format_13) const;
  // Takes the reply to that read. Returns how many records were trimmed before it got them.
  [[nodiscard]] std::uint64_t Advance(const streams::Reply& reply);

  // The next read returns no records, but only a position.
  [[nodiscard]] bool is_seeking() const {
    return checks_end_ || start_.kind == streams::ReaderStart::Kind::kOffset;
  }
  // Where a new cursor would go on.
  [[nodiscard]] const streams::ReaderStart& start() const { return start_; }

 private:
  streams::ReaderStart start_;
  std::uint64_t next_offset_ = 0;
  std::uint64_t since_us_ = 0;  // not 0: older records are left out, until it reaches the end
  bool awaits_time_ = false;    // `since_us_` is in the future, and no record has reached it
  // It has only a sequence number, from a clock that was ahead. If that is beyond the partition's
  // end, the stream was recreated or restored without those records, and is read from its
  // beginning.
  bool checks_end_ = false;
};

}  // namespace tern::session
