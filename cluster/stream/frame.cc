#include "cluster/stream/frame.h"

#include <cstring>
#include <initializer_list>
#include <memory>
#include <span>

#include "storage/base/little_endian.h"

namespace tern::stream {
namespace {

constexpr std::size_t kHeadBytes = 8;
constexpr std::size_t kNumberBytes = 8;

SharedBytes Put(std::size_t kind, std::uint8_t reason, std::initializer_list<std::uint64_t> numbers,
                std::span<const std::uint8_t> tail = {}) {
  const std::size_t size = kHeadBytes + numbers.size() * kNumberBytes + tail.size();
  auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  std::memset(buffer.get(), 0, kHeadBytes);
  buffer[0] = static_cast<std::uint8_t>(kind + 1);
  buffer[1] = reason;
  std::uint8_t* out = buffer.get() + kHeadBytes;
  for (const std::uint64_t number : numbers) out = PutLittle(out, number);
  if (!tail.empty()) std::memcpy(out, tail.data(), tail.size());
  return SharedBytes::Adopt(std::move(buffer), size);
}

struct Encoder {
  std::size_t kind;
  SharedBytes operator()(const Open& open) const {
    return Put(kind, 0,
               {open.stream.raw(), open.attempt, open.writer.incarnation, open.writer.epoch,
                open.term.raw(), open.first.raw()});
  }
  SharedBytes operator()(const Opened& opened) const {
    return Put(kind, 0, {opened.stream.raw(), opened.attempt, opened.last.raw()});
  }
  SharedBytes operator()(const Refused& refused) const {
    return Put(kind, static_cast<std::uint8_t>(refused.reason),
               {refused.stream.raw(), refused.attempt, refused.term.raw()});
  }
  SharedBytes operator()(const Record& record) const {
    return Put(kind, 0, {record.stream.raw(), record.number.raw(), record.directory_index},
               record.bytes.bytes());
  }
  SharedBytes operator()(const Applied& applied) const {
    return Put(kind, 0, {applied.stream.raw(), applied.attempt, applied.through.raw()});
  }
};

}  // namespace

SharedBytes Encode(const Frame& frame) {
  return std::visit(Encoder{frame.index()}, frame);
}

StreamId PeekStream(const SharedBytes& bytes) {
  if (bytes.size() < kHeadBytes + kNumberBytes) return {};
  return StreamId(GetLittle<std::uint64_t>(bytes.bytes().data() + kHeadBytes));
}

std::optional<Frame> Decode(const SharedBytes& bytes) {
  const std::span<const std::uint8_t> in = bytes.bytes();
  if (in.size() < kHeadBytes + 3 * kNumberBytes) return std::nullopt;
  for (std::size_t i = 2; i < kHeadBytes; ++i) {
    if (in[i] != 0) return std::nullopt;
  }
  const std::size_t kind = in[0];
  const std::uint8_t reason = in[1];
  const std::size_t numbers = (in.size() - kHeadBytes) / kNumberBytes;
  const bool whole = (in.size() - kHeadBytes) % kNumberBytes == 0;
  const auto number = [&](std::size_t i) {
    return GetLittle<std::uint64_t>(in.data() + kHeadBytes + i * kNumberBytes);
  };
  const StreamId stream(number(0));
  if (kind != 3 && reason != 0) return std::nullopt;
  if (kind != 4 && (!whole || numbers != (kind == 1 ? 6U : 3U))) return std::nullopt;
  switch (kind) {
    case 1:
      return Open{stream, number(1), {number(2), number(3)}, Term(number(4)), Number(number(5))};
    case 2:
      return Opened{stream, number(1), Number(number(2))};
    case 3:
      if (reason < 1 || reason > static_cast<std::uint8_t>(Reason::kGap)) return std::nullopt;
      return Refused{stream, number(1), static_cast<Reason>(reason), Term(number(2))};
    case 4: {
      constexpr std::size_t kFixed = kHeadBytes + 3 * kNumberBytes;
      return Record{stream, Number(number(1)), number(2),
                    bytes.Slice(kFixed, bytes.size() - kFixed)};
    }
    case 5:
      return Applied{stream, number(1), Number(number(2))};
    default:
      return std::nullopt;
  }
}

}  // namespace tern::stream
