#include "broker/admin/http/request_parser.h"

#include <boost/beast/http/basic_parser.hpp>
#include <limits>

#include "storage/base/text_file.h"

namespace tern::admin::http {
namespace {

namespace beast = boost::beast;

// Bounds a chunk's size line and the trailer, which Beast only consumes once they are complete.
constexpr std::size_t kChunkFramingBytesMax = 65'536;

std::string_view ToView(beast::string_view text) {
  return {text.data(), text.size()};
}

// A target may be an absolute URL (RFC 9112, section 3.2.2).
std::string_view RemoveAuthority(std::string_view target) {
  if (!EqualsIgnoringCase(target.substr(0, 7), "http://") &&
      !EqualsIgnoringCase(target.substr(0, 8), "https://")) {
    return target;
  }
  const std::size_t path = target.find('/', target.find("//") + 2);
  return path == std::string_view::npos ? "/" : target.substr(path);
}

}  // namespace

class RequestParser::Decoder final : public beast::http::basic_parser<true> {
 public:
  Decoder() {
    header_limit(2 * kHeadBytesMax);  // CollectHead() enforces the limit, and may add CRs
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  RequestHead head;
  std::string body;

 private:
  using Error = beast::error_code;
  using Text = beast::string_view;

  void on_request_impl(beast::http::verb, Text method, Text target, int, Error&) override {
    head.method = ToView(method);
    const std::string_view local = RemoveAuthority(ToView(target));
    const std::size_t question_mark = local.find('?');
    head.path = local.substr(0, question_mark);
    if (question_mark != std::string_view::npos) head.query = local.substr(question_mark + 1);
  }
  void on_field_impl(beast::http::field, Text name, Text value, Error& error) override {
    if (is_header_done()) return;  // a trailer field
    if (head.headers.size() == kHeadersMax) {
      error = beast::http::error::header_limit;
      return;
    }
    head.headers.emplace_back(ToView(name), ToView(value));
  }
  void on_header_impl(Error&) override {
    if (content_length().has_value()) head.content_length = content_length().value_or(0);
  }
  std::size_t on_body_impl(Text bytes, Error&) override {
    body.append(ToView(bytes));
    return bytes.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text bytes, Error& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int, Text, int, Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override {}
  void on_finish_impl(Error&) override {}
};

std::string_view RequestHead::GetHeader(std::string_view name) const {
  for (const auto& [header, value] : headers) {
    if (EqualsIgnoringCase(header, name)) return value;
  }
  return {};
}

RequestParser::RequestParser() : decoder_(std::make_unique<Decoder>()) {}
RequestParser::~RequestParser() = default;

const RequestHead& RequestParser::head() const {
  return decoder_->head;
}

std::string RequestParser::TakeBody() {
  return std::exchange(decoder_->body, {});
}

void RequestParser::Feed(std::string_view bytes) {
  if (state_ == State::kHead) CollectHead(bytes);
  if (state_ != State::kBody) return;
  pending_.append(bytes);
  DecodePending();
}

// Beast requires CRLF, but health checks written with echo and nc often end lines with LF alone.
void RequestParser::CollectHead(std::string_view& bytes) {
  while (state_ == State::kHead && !bytes.empty()) {
    const char byte = bytes.front();
    bytes.remove_prefix(1);
    if (++head_bytes_ > kHeadBytesMax) {
      state_ = State::kHeadTooLarge;
      return;
    }
    if (pending_.empty() && (byte == '\r' || byte == '\n')) continue;
    // Fails at once for TLS or MQTT, whose clients would wait for a response.
    if (pending_.empty() && (byte < 'A' || byte > 'Z')) {
      state_ = State::kMalformed;
      return;
    }
    if (byte == '\n' && !pending_.ends_with('\r')) pending_ += '\r';
    pending_ += byte;
    if (!pending_.ends_with("\r\n\r\n")) continue;
    state_ = State::kBody;
    DecodePending();
    if (state_ == State::kBody && !decoder_->is_header_done()) state_ = State::kMalformed;
  }
}

void RequestParser::DecodePending() {
  std::size_t consumed = 0;
  beast::error_code error;
  while (!error && consumed < pending_.size() && !decoder_->is_done()) {
    consumed += decoder_->put(
        boost::asio::const_buffer(pending_.data() + consumed, pending_.size() - consumed), error);
  }
  pending_.erase(0, consumed);
  if (decoder_->is_done()) {
    state_ = State::kComplete;
  } else if (error == beast::http::error::header_limit) {
    state_ = State::kHeadTooLarge;
  } else if ((error && error != beast::http::error::need_more) ||
             pending_.size() > kChunkFramingBytesMax) {
    state_ = State::kMalformed;
  }
}

}  // namespace tern::admin::http
