// Incremental parser of one HTTP/1.0 or HTTP/1.1 request, built on Boost.Beast. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tern::admin::http {

struct RequestHead {
  std::string method;
  std::string path;  // not percent-decoded
  std::string query;
  std::optional<std::uint64_t> content_length;
  std::vector<std::pair<std::string, std::string>> headers;

  // The value of the first header with this case-insensitive name; empty if there is none.
  [[nodiscard]] std::string_view GetHeader(std::string_view name) const;
};

class RequestParser {
 public:
  // A path and a cursor may each hold 64 KiB of client identifier or topic.
  static constexpr std::size_t kHeadBytesMax = 262'144;
  static constexpr std::size_t kHeadersMax = 100;

  enum class State : std::uint8_t { kHead, kBody, kComplete, kMalformed, kHeadTooLarge };

  RequestParser();
  ~RequestParser();
  RequestParser(const RequestParser&) = delete;
  RequestParser& operator=(const RequestParser&) = delete;

  // Bytes after the end of the request, or after an error, are ignored.
  void Feed(std::string_view bytes);

  [[nodiscard]] State state() const { return state_; }
  // Valid in the states kBody and kComplete.
  [[nodiscard]] const RequestHead& head() const;
  // The body bytes decoded since the last call.
  [[nodiscard]] std::string TakeBody();

 private:
  class Decoder;

  void CollectHead(std::string_view& bytes);
  void DecodePending();

  const std::unique_ptr<Decoder> decoder_;
  State state_ = State::kHead;
  std::string pending_;  // received, but not yet consumed by the decoder
  std::size_t head_bytes_ = 0;
};

}  // namespace tern::admin::http
