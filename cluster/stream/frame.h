// What the two ends of a numbered stream say to each other (DESIGN, rule 6).
//
//   sender                                   receiver
//     Open {writer, term, first}  ---------->  is that my term? is the writer alive?
//     <----------  Opened {last}                 last: what is applied, or Refused {reason}
//     Record {last + 1}, Record ...  --------->  in order, without a gap
//     <----------  Applied {through}
//
// Everything but records carries the sender's attempt, so that an answer to an earlier Open means
// nothing to a later one.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>

#include "storage/base/named_type.h"
#include "storage/base/shared_bytes.h"

namespace tern::stream {

// Which stream between two nodes; its owners agree on the meaning (a shard, routes, a feed).
using StreamId = NamedType<std::uint64_t, struct StreamIdTag>;
// Of a record in its stream. The first one is 1; 0 is the place before it.
using Number = NamedType<std::uint64_t, struct NumberTag>;
// The receiver's office: the term of a shard's leader, the incarnation of a node.
using Term = NamedType<std::uint64_t, struct TermTag>;

// Who numbers: a node's incarnation, and which numbering of it, as it may have to begin again. A
// greater one replaces a lesser one for good.
struct Writer {
  std::uint64_t incarnation = 0;
  std::uint64_t epoch = 0;

  friend constexpr auto operator<=>(const Writer&, const Writer&) = default;
};

struct Open {
  StreamId stream;
  std::uint64_t attempt = 0;
  Writer writer;
  Term term;     // that the receiver is believed to have
  Number first;  // everything before it has been answered

  friend bool operator==(const Open&, const Open&) = default;
};

struct Opened {
  StreamId stream;
  std::uint64_t attempt = 0;
  Number last;  // applied; the sender goes on behind it

  friend bool operator==(const Opened&, const Opened&) = default;
};

// Values are part of the wire format; zero is reserved.
enum class Reason : std::uint8_t {
  kOtherTerm = 1,  // the receiver has another office than the sender thinks, or none
  kDead = 2,       // the writer's incarnation is over
  kOlder = 3,      // a later numbering of that writer has been seen
  kGap = 4,        // what the receiver has and what the sender still has do not meet
};

struct Refused {
  StreamId stream;
  std::uint64_t attempt = 0;
  Reason reason = Reason::kOtherTerm;
  Term term;  // the receiver's, 0 for none

  friend bool operator==(const Refused&, const Refused&) = default;
};

struct Record {
  StreamId stream;
  Number number;
  // How far the sender has applied the directory. A receiver that is behind catches up first.
  std::uint64_t directory_index = 0;
  SharedBytes bytes;
};

struct Applied {
  StreamId stream;
  std::uint64_t attempt = 0;
  Number through;

  friend bool operator==(const Applied&, const Applied&) = default;
};

using Frame = std::variant<Open, Opened, Refused, Record, Applied>;

// Kind (1 byte, the place in Frame plus 1), reason or 0 (1 byte), 6 bytes 0, then the numbers in
// the order above (8 bytes each, little endian), then a record's bytes.
[[nodiscard]] SharedBytes Encode(const Frame& frame);
// Nothing if the bytes are no such frame. A record's bytes share the buffer.
[[nodiscard]] std::optional<Frame> Decode(const SharedBytes& bytes);
// 0 if the bytes are too few.
[[nodiscard]] StreamId PeekStream(const SharedBytes& bytes);

}  // namespace tern::stream
