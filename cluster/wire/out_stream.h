// A numbered stream to one node as its writer has it: what is written in a turn becomes one record,
// what the stream does not take yet waits, and a receiver that is not in office yet is asked again.
//
// The caller bounds what it writes; backlog() says how much waits. Home: the port's loop. The port
// outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "cluster/wire/stream_port.h"
#include "storage/base/fields.h"

namespace tern::wire {

class OutStream {
 public:
  // `term`: the receiver's office that is meant.
  OutStream(StreamPort& port, std::string node, stream::StreamId stream,
            const stream::Writer& writer, stream::Term term);
  ~OutStream();
  OutStream(const OutStream&) = delete;
  OutStream& operator=(const OutStream&) = delete;

  // What is written here goes with the record that next() names.
  [[nodiscard]] FieldWriter& out() { return open_; }
  void Append(std::span<const std::uint8_t> bytes);
  [[nodiscard]] std::uint64_t next() const { return closed_ + 1; }
  // The last record that has something in it.
  [[nodiscard]] std::uint64_t last() const { return closed_ + (open_.text().empty() ? 0 : 1); }
  // Everything up to here is done at the other end.
  [[nodiscard]] std::uint64_t answered() const { return sender_.Answered().raw(); }
  // Bytes that are not answered, sent or not.
  [[nodiscard]] std::size_t backlog() const {
    return waiting_bytes_ + sender_.KeptBytes() + open_.text().size();
  }

  // Ends the record when it is large; at the end of each operation that is written.
  void Operation() {
    if (open_.text().size() >= kRecordBytes) Close();
  }
  // The end of a turn; StreamPort::Flush() comes after it. `now_ms`: of any clock.
  void Flush(std::uint64_t now_ms);
  // The receiver has forgotten what this stream has been answered: a new one has to begin with all
  // that matters.
  [[nodiscard]] bool broken() const { return sender_.state() == stream::Sender::State::kGap; }
  // If the stream was refused, the next Flush() asks again.
  void HastenOpen() { asked_ms_ = 0; }
  void ForbidFullRepeat() { sender_.ForbidFullRepeat(); }
  [[nodiscard]] bool dead() const { return sender_.state() == stream::Sender::State::kDead; }

 private:
  static constexpr std::size_t kRecordBytes = std::size_t{128} << 10;
  static constexpr std::uint64_t kAskAgainMs = 50;

  void Close();

  StreamPort& port_;
  const std::string node_;
  const stream::StreamId stream_;
  const stream::Term term_;
  stream::Sender& sender_;
  FieldWriter open_;
  std::uint64_t closed_ = 0;  // records
  std::deque<SharedBytes> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::uint64_t asked_ms_ = 0;
};

}  // namespace tern::wire
