#include "broker/sink/value.h"

namespace tern::sink {

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  std::size_t copied = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(text, copied, i - copied) += '\\';
    copied = i;
    if (byte >= 0x20) continue;
    out.append(byte < 0x10 ? "u000" : "u001") += "0123456789abcdef"[byte % 16];
    ++copied;
  }
  out.append(text, copied) += '"';
}

}  // namespace tern::sink
