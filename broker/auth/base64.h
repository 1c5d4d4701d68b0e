// Base64 and its URL form (RFC 4648), strict: no blanks, no foreign characters, no stray bits.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tern::auth {

using Bytes = std::vector<std::uint8_t>;

// Nothing when the text is not Base64 with its padding.
[[nodiscard]] std::optional<Bytes> DecodeBase64(std::string_view text);
// The alphabet of URLs, without padding (JWT, JWK).
[[nodiscard]] std::optional<Bytes> DecodeBase64Url(std::string_view text);
// Either alphabet, with or without padding: for keys, which issuers publish in all four forms.
[[nodiscard]] std::optional<Bytes> DecodeAnyBase64(std::string_view text);

[[nodiscard]] std::string EncodeBase64(std::span<const std::uint8_t> bytes);

}  // namespace tern::auth
