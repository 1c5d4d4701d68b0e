#include "tools/ternbench/websocket.h"

#include <algorithm>
#include <cstring>

namespace tern::bench {

std::string UpgradeRequest(std::string_view path, std::string_view host) {
  std::string request = "GET ";
  request.append(path).append(" HTTP/1.1\r\nHost: ").append(host);
  request.append(
      "\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Key: dGVybmJlbmNoIGtleSAxNg==\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Protocol: mqtt\r\n\r\n");
  return request;
}

std::size_t WriteFrameHeader(std::uint8_t* room, std::size_t payload_bytes) {
  const std::size_t length_bytes = payload_bytes < 126 ? 0 : payload_bytes <= 0xffff ? 2 : 8;
  const std::size_t size = 2 + length_bytes + 4;
  std::uint8_t* at = room + kFrameRoom - size;
  *at++ = 0x82;
  *at++ = static_cast<std::uint8_t>(0x80U | (length_bytes == 0   ? payload_bytes
                                             : length_bytes == 2 ? 126U
                                                                 : 127U));
  for (std::size_t i = 0; i < length_bytes; ++i) {
    *at++ = static_cast<std::uint8_t>(payload_bytes >> 8 * (length_bytes - 1 - i));
  }
  std::memset(at, 0, 4);
  return size;
}

std::size_t ServerFrames::Unwrap(std::uint8_t* bytes, std::size_t size) {
  std::size_t at = 0;
  std::size_t payload = 0;
  while (at < size && ended_.empty()) {
    if (left_ > 0) {
      const auto n = static_cast<std::size_t>(std::min<std::uint64_t>(left_, size - at));
      std::memmove(bytes + payload, bytes + at, n);
      payload += n;
      at += n;
      left_ -= n;
      continue;
    }
    header_[header_size_++] = bytes[at++];
    if (header_size_ >= 2 && header_size_ == HeaderSize()) TakeHeader();
  }
  return payload;
}

std::size_t ServerFrames::HeaderSize() const noexcept {
  const unsigned length = header_[1] & 0x7fU;
  return length == 127 ? 10 : length == 126 ? 4 : 2;
}

void ServerFrames::TakeHeader() {
  const std::size_t size = header_size_;
  header_size_ = 0;
  left_ = header_[1] & 0x7fU;
  if (size > 2) {
    left_ = 0;
    for (std::size_t i = 2; i < size; ++i) left_ = left_ << 8 | header_[i];
  }
  const unsigned opcode = header_[0] & 0x0fU;
  if (opcode == 8) {
    ended_ = "the broker sent a WebSocket Close";
  } else if ((opcode != 0 && opcode != 2) || (header_[0] & 0x70U) != 0 ||
             (header_[1] & 0x80U) != 0) {
    ended_ = "the broker sent a non-binary WebSocket frame";
  }
}

}  // namespace tern::bench
