#include "broker/admin/calls/page.h"

#include <algorithm>

#include "broker/auth/base64.h"

namespace tern::admin {

std::string CursorText(std::span<const std::uint8_t> place) {
  std::string text = auth::EncodeBase64(place);
  while (text.ends_with('=')) text.pop_back();
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::optional<std::vector<std::uint8_t>> ParseCursor(std::string_view text) {
  return auth::DecodeBase64Url(text);
}

Outcome RejectCursor() {
  return {Outcome::Kind::kInvalid,
          "cursor: invalid; pass the value of next from the previous page"};
}

}  // namespace tern::admin
