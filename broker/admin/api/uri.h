// Paths and queries of HTTP requests, as they came, taken apart.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tern::admin {

// "a%2Fb" is "a/b". Nothing where a "%" is not followed by two hexadecimal digits.
[[nodiscard]] std::optional<std::string> DecodePercent(std::string_view text);

// The reverse, for every byte that is not printable ASCII and for "%".
[[nodiscard]] std::string EncodePercent(std::string_view text);

// The segments of "/clients/a%2Fb", still encoded: "clients", "a%2Fb". A path begins with a slash;
// segments may be empty.
[[nodiscard]] std::vector<std::string_view> SplitPath(std::string_view path);

// "limit=10&topic=a%2Fb" as names and values, decoded, in their order; "+" is a blank. Nothing
// where something is badly encoded.
using QueryFields = std::vector<std::pair<std::string, std::string>>;
[[nodiscard]] std::optional<QueryFields> ParseQuery(std::string_view query);

}  // namespace tern::admin
