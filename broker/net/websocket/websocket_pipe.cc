#include "broker/net/websocket/websocket_pipe.h"

#include <algorithm>
#include <cstring>

#include "broker/net/websocket/close_code.h"
#include "broker/net/websocket/forwarded_for.h"
#include "broker/net/websocket/http_head.h"

namespace tern::net::websocket {
namespace {

constexpr std::string_view kHeadEnd = "\r\n\r\n";
// One read of the opening handshake.
constexpr std::size_t kHeadChunk = 2048;
// Entries of one write to the pipe below: the connection's own and what stands in front of them.
constexpr std::size_t kEntriesMax = 66;

IoResult WouldBlock(Readiness wait) noexcept {
  IoResult result;
  result.status = IoStatus::kWouldBlock;
  result.wait = wait;
  return result;
}

iovec Entry(const std::uint8_t* bytes, std::size_t size) noexcept {
  return {.iov_base = const_cast<std::uint8_t*>(bytes), .iov_len = size};
}

std::size_t Total(std::span<const iovec> entries) noexcept {
  std::size_t bytes = 0;
  for (const iovec& entry : entries) bytes += entry.iov_len;
  return bytes;
}

// Entries for one write below; the caller's are cut out of their list.
class Gathered {
 public:
  void Add(const std::uint8_t* bytes, std::size_t size) noexcept {
    if (size == 0) return;
    entries_[count_++] = Entry(bytes, size);
    bytes_ += size;
  }
  // Bytes [begin, begin + size) of `list`, as far as there is room. Returns how many were added.
  std::size_t AddPart(std::span<const iovec> list, std::size_t begin, std::size_t size) noexcept {
    std::size_t added = 0;
    for (const iovec& entry : list) {
      if (begin >= entry.iov_len) {
        begin -= entry.iov_len;
        continue;
      }
      if (added == size || count_ == entries_.size()) break;
      const std::size_t n = std::min(entry.iov_len - begin, size - added);
      Add(static_cast<const std::uint8_t*>(entry.iov_base) + begin, n);
      added += n;
      begin = 0;
    }
    return added;
  }
  [[nodiscard]] std::span<const iovec> list() const noexcept { return {entries_.data(), count_}; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  std::array<iovec, kEntriesMax> entries_;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace

std::unique_ptr<Pipe> Layer::Wrap(std::unique_ptr<Pipe> below) {
  return std::make_unique<WebSocketPipe>(std::move(below), options_);
}

WebSocketPipe::WebSocketPipe(std::unique_ptr<Pipe> below, const Options& options)
    : below_(std::move(below)),
      options_(options),
      opening_(std::make_unique<Opening>()),
      decoder_(options.message_bytes_max) {}

WebSocketPipe::~WebSocketPipe() = default;

// The opening handshake.

IoResult WebSocketPipe::Open() {
  Opening& opening = *opening_;
  if (!opening.below_open) {
    const IoResult result = below_->Open();
    if (result.status != IoStatus::kOk) return result;
    opening.below_open = true;
  }
  while (!opening.answered) {
    const IoResult result = ReadHead();
    if (result.status != IoStatus::kOk) return result;
  }
  const IoResult result = SendResponse();
  if (result.status != IoStatus::kOk || opening.accepted) return result;
  IoResult refused;
  refused.status = IoStatus::kRefused;
  return refused;
}

IoResult WebSocketPipe::ReadHead() {
  Opening& opening = *opening_;
  std::array<std::uint8_t, kHeadChunk> chunk;
  const IoResult result = below_->Read(chunk);
  if (result.status == IoStatus::kWouldBlock && result.more) return {};
  if (result.status != IoStatus::kOk) {
    if (result.status != IoStatus::kWouldBlock && !opening.head.empty()) {
      opening.failure = "websocket: the client closed the connection during the upgrade request";
    }
    return result;
  }
  const std::size_t scanned = opening.head.size();
  opening.head.append(reinterpret_cast<const char*>(chunk.data()), result.bytes);
  TakeHead(scanned);
  return {};
}

// Answers the request when all of it is there, or can be seen to be none. The first `scanned` bytes
// hold no end of it.
void WebSocketPipe::TakeHead(std::size_t scanned) {
  Opening& opening = *opening_;
  if (!MayBeginRequest(opening.head.front())) return Answer(NotHttp());
  const std::size_t from = scanned - std::min(scanned, kHeadEnd.size() - 1);
  const std::size_t at = opening.head.find(kHeadEnd, from);
  const std::size_t size = at == std::string::npos ? opening.head.size() : at + kHeadEnd.size();
  if (size > options_.upgrade.head_bytes_max) return Answer(HeadTooLarge());
  if (at == std::string::npos) return;
  // A client may not send frames before it has the answer, but what has come is its own risk.
  opening.early = opening.head.substr(size);
  opening.head.resize(size);
  Answer(AnswerUpgrade(opening.head, options_.upgrade));
}

void WebSocketPipe::Answer(UpgradeAnswer answer) {
  Opening& opening = *opening_;
  opening.answered = true;
  opening.accepted = answer.accepted();
  opening.response = std::move(answer.response);
  opening.origin = std::move(answer.origin);
  if (!answer.accepted()) {
    opening.failure = "websocket: answered " + std::to_string(answer.status) + ", " + answer.why;
  }
}

IoResult WebSocketPipe::SendResponse() {
  Opening& opening = *opening_;
  const std::size_t left = opening.response.size() - opening.sent;
  if (left == 0 && !below_->wants_write()) return {};
  Gathered out;
  out.Add(reinterpret_cast<const std::uint8_t*>(opening.response.data()) + opening.sent, left);
  const IoResult result = below_->Write(out.list());
  if (result.status != IoStatus::kOk) return result;
  opening.sent += result.bytes;
  if (result.bytes < left || result.more) return WouldBlock(Readiness::kWritable);
  return {};
}

std::string_view WebSocketPipe::trouble() const {
  if (!decoder_.trouble().empty()) return decoder_.trouble();
  if (opening_ != nullptr && !opening_->failure.empty()) return opening_->failure;
  return below_->trouble();
}

void WebSocketPipe::Describe(TransportFacts& facts) const {
  below_->Describe(facts);
  if (opening_ == nullptr) return;
  facts.websocket_origin = opening_->origin;
  if (options_.forwarded_for_from.empty() || !opening_->head.ends_with(kHeadEnd)) return;
  HttpHead head;
  if (head.Parse(opening_->head).has_value()) return;
  facts.peer = FindForwardedClient(head.fields(), facts.peer, options_.forwarded_for_from);
}

// Input.

IoResult WebSocketPipe::ReadBelow(std::span<std::uint8_t> into) {
  if (opening_ == nullptr) return below_->Read(into);
  std::string& early = opening_->early;
  if (early.empty()) {
    opening_.reset();
    return below_->Read(into);
  }
  IoResult result;
  result.bytes = std::min(early.size(), into.size());
  result.more = true;
  std::memcpy(into.data(), early.data(), result.bytes);
  early.erase(0, result.bytes);
  return result;
}

IoResult WebSocketPipe::Read(std::span<std::uint8_t> into) {
  IoResult result;
  if (decoder_.closed()) {
    result.status = IoStatus::kClosed;
    return result;
  }
  if (decoder_.trouble_code() != CloseCode::kNone) {
    // The peer's bytes mean nothing any more; its end does.
    if (std::exchange(refused_told_, true)) return below_->Read(into);
    result.status = IoStatus::kRefused;
    return result;
  }
  result = ReadBelow(into);
  if (result.status != IoStatus::kOk) return result;
  result.bytes = decoder_.Decode(into.first(result.bytes), *this);
  if (decoder_.closed() || decoder_.trouble_code() != CloseCode::kNone) result.more = true;
  if (result.bytes == 0) {
    result.status = IoStatus::kWouldBlock;
    result.more = true;
  }
  return result;
}

void WebSocketPipe::OnPing(std::span<const std::uint8_t> payload) {
  if (!close_begun_) SendControl(Opcode::kPong, payload);
}

void WebSocketPipe::OnClose(std::span<const std::uint8_t> payload) {
  if (close_begun_) return;
  close_begun_ = true;
  SendControl(Opcode::kClose, payload);
}

// Output.

// Replaces a control frame that waits: an older Pong, which nobody needs any more.
void WebSocketPipe::SendControl(Opcode opcode, std::span<const std::uint8_t> payload) {
  if (next_ == nullptr) next_ = std::make_unique<ControlFrame>();
  ControlFrame& frame = *next_;
  std::array<std::uint8_t, kServerHeaderMax> header{};
  const std::size_t header_size = EncodeServerHeader(opcode, payload.size(), header);
  std::copy_n(header.begin(), header_size, frame.bytes.begin());
  std::ranges::copy(payload, frame.bytes.begin() + static_cast<std::ptrdiff_t>(header_size));
  frame.size = static_cast<std::uint8_t>(header_size + payload.size());
  frame.close = opcode == Opcode::kClose;
}

void WebSocketPipe::SendClose(CloseCode code) {
  if (std::exchange(close_begun_, true)) return;
  const auto number = static_cast<std::uint16_t>(code);
  const std::array<std::uint8_t, 2> payload = {static_cast<std::uint8_t>(number >> 8),
                                               static_cast<std::uint8_t>(number & 0xff)};
  SendControl(Opcode::kClose, payload);
}

void WebSocketPipe::BeginFrame(std::uint64_t payload_bytes) {
  header_size_ =
      static_cast<std::uint8_t>(EncodeServerHeader(Opcode::kBinary, payload_bytes, header_));
  header_sent_ = 0;
  frame_left_ = payload_bytes;
}

IoResult WebSocketPipe::Write(std::span<const iovec> entries) {
  const std::size_t offered = Total(entries);
  std::size_t taken = 0;
  IoResult result;
  while (true) {
    // What has been offered to the pipe below stays as it was offered: TLS may hold it encrypted.
    if (frame_left_ == 0) {
      if (sending_ == nullptr) sending_ = std::move(next_);
      // Nothing follows a Close frame; what the caller has is dropped as if it were sent.
      if (close_begun_) {
        taken = offered;
      } else if (taken < offered) {
        BeginFrame(offered - taken);
      }
    }
    Gathered out;
    if (sending_ != nullptr) {
      out.Add(sending_->bytes.data() + sending_->sent,
              std::size_t{sending_->size} - sending_->sent);
    }
    out.Add(header_.data() + header_sent_, std::size_t{header_size_} - header_sent_);
    out.AddPart(entries, taken, frame_left_);
    if (out.bytes() == 0 && !below_->wants_write()) break;
    result = below_->Write(out.list());
    if (result.status != IoStatus::kOk) break;
    Sent(result.bytes, taken);
    if (result.bytes < out.bytes()) result = WouldBlock(Readiness::kWritable);
    if (result.status == IoStatus::kWouldBlock || result.more || out.bytes() == 0) break;
  }
  EndIfClosed();
  if (result.status == IoStatus::kReset || result.status == IoStatus::kError) return result;
  // Bytes of our own that wait look to the caller like bytes of its own that wait.
  const bool blocked = result.status == IoStatus::kWouldBlock;
  if (blocked && taken == 0) return result;
  if (blocked) result = {};
  result.more = result.more || blocked;
  result.bytes = taken;
  return result;
}

// The pipe below took so many bytes of what was gathered.
void WebSocketPipe::Sent(std::size_t bytes, std::size_t& payload_sent) {
  if (sending_ != nullptr) {
    const std::size_t n = std::min<std::size_t>(bytes, sending_->size - sending_->sent);
    sending_->sent = static_cast<std::uint8_t>(sending_->sent + n);
    bytes -= n;
    if (sending_->sent == sending_->size) sending_.reset();
  }
  const std::size_t n = std::min<std::size_t>(bytes, header_size_ - header_sent_);
  header_sent_ = static_cast<std::uint8_t>(header_sent_ + n);
  bytes -= n;
  frame_left_ -= bytes;
  payload_sent += bytes;
}

// The end.

void WebSocketPipe::ShutdownWrite(CloseCause cause) {
  cause_ = cause;
  if (opening_ != nullptr && !opening_->accepted) return below_->ShutdownWrite(cause);
  shutdown_due_ = true;
  const bool refused = decoder_.trouble_code() != CloseCode::kNone;
  SendClose(refused ? decoder_.trouble_code() : CodeOf(cause));
  // What does not go now shows in wants_write(); what fails, the next read tells.
  static_cast<void>(Write({}));
}

void WebSocketPipe::EndIfClosed() {
  if (!shutdown_due_ || sending_ != nullptr || next_ != nullptr || frame_left_ != 0) return;
  shutdown_due_ = false;
  below_->ShutdownWrite(cause_);
}

}  // namespace tern::net::websocket
