// The first message each way on a stream, as values; the bytes are proto/ternmq/link/v1/link.proto.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>

#include "cluster/peer/frame.h"
#include "cluster/peer/refusal.h"
#include "cluster/peer/types.h"

namespace tern::peer {

// Versions of what is said on a stream after the handshake: the ones that this program speaks.
// All have the same bytes. Release 0.8 speaks up to version 2, and earlier ones only version 1.
inline constexpr std::uint32_t kVersionMin = 2;
inline constexpr std::uint32_t kVersionMax = 3;

// A larger first message is no introduction.
inline constexpr std::size_t kHelloBytesMax = 4096;

struct Hello {
  std::uint32_t version_min = kVersionMin;
  std::uint32_t version_max = kVersionMax;
  Identity from;
  std::string address;  // where `from` is reached; empty: it does not say
  std::string to;       // empty: a notice, which tells the address to whoever is there
  Lane lane;

  [[nodiscard]] bool IsNotice() const { return to.empty(); }
};

struct Welcome {
  std::uint32_t version = kVersionMax;
  Identity from;
  Grant credit;
  std::size_t frame_bytes_max = 0;
};

using Answer = std::variant<Welcome, Refusal>;

[[nodiscard]] SharedBytes EncodeHello(const Hello& hello);
[[nodiscard]] SharedBytes EncodeAnswer(const Answer& answer);
// Nothing if the bytes are no such message, a name or an address in it is none, or a number does
// not fit.
// Versions and lane are only read, not judged.
[[nodiscard]] std::optional<Hello> DecodeHello(std::span<const std::uint8_t> bytes);
[[nodiscard]] std::optional<Answer> DecodeAnswer(std::span<const std::uint8_t> bytes);

}  // namespace tern::peer
