#include "broker/net/tls/tls_pipe.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "broker/net/tls/certificate.h"
#include "broker/net/tls/connector.h"
#include "storage/base/check.h"

namespace tern::tls {

using net::IoResult;
using net::IoStatus;
using net::Readiness;

namespace {

constexpr std::size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
// With the overhead of any cipher, such a record fits the 4 KiB buffer of a small device.
constexpr std::size_t kSmallRecordBytes = 4000;
// The records of this much plaintext share one system call.
constexpr std::size_t kRecordBatchBytes = 8 * kSmallRecordBytes;
// A peer that takes so much in a second, which is more than a socket buffers, gets larger records.
constexpr std::uint16_t kKilobytesOfFastPeer = 8000;

// Where OpenSSL's records go during TlsPipe::Write().
thread_local std::string* record_batch = nullptr;

// ERR_clear_error() resets every slot of the queue, even if it is empty.
void ClearErrorQueue() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

IoResult Broken(IoStatus status) {
  IoResult result;
  result.status = status;
  result.error = EPROTO;
  return result;
}

// Hands out the bytes of a list of pieces in portions of at most one record. Small pieces are
// copied together; a large one is used where it is.
class Gather {
 public:
  explicit Gather(std::span<const iovec> entries) : entries_(entries) {}

  // The bytes that come next, without taking them; empty at the end. Valid until the next call on
  // this thread.
  std::span<const std::uint8_t> Next(std::size_t bytes_max) {
    SkipEmpty();
    if (at_ == entries_.size()) return {};
    const std::span<const std::uint8_t> first = Piece(at_).subspan(offset_);
    if (first.size() >= bytes_max || at_ + 1 == entries_.size()) {
      return first.first(std::min(first.size(), bytes_max));
    }
    thread_local std::array<std::uint8_t, kRecordBytes> record;
    std::size_t size = 0;
    std::size_t from = offset_;
    for (std::size_t i = at_; i < entries_.size() && size < bytes_max; ++i) {
      const std::span<const std::uint8_t> piece = Piece(i).subspan(from);
      const std::size_t n = std::min(piece.size(), bytes_max - size);
      if (n > 0) std::memcpy(record.data() + size, piece.data(), n);
      size += n;
      from = 0;
    }
    return {record.data(), size};
  }

  void Take(std::size_t bytes) {
    while (bytes > 0) {
      SkipEmpty();
      const std::size_t n = std::min(bytes, Piece(at_).size() - offset_);
      offset_ += n;
      bytes -= n;
    }
  }

 private:
  [[nodiscard]] std::span<const std::uint8_t> Piece(std::size_t i) const {
    return {static_cast<const std::uint8_t*>(entries_[i].iov_base), entries_[i].iov_len};
  }
  void SkipEmpty() {
    while (at_ < entries_.size() && offset_ == entries_[at_].iov_len) {
      ++at_;
      offset_ = 0;
    }
  }

  std::span<const iovec> entries_;
  std::size_t at_ = 0;
  std::size_t offset_ = 0;
};

std::string ServerNameOf(const SSL* ssl) {
  const char* name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
  return name != nullptr && IsServerName(name) ? name : "";
}

}  // namespace

struct TlsPipe::Opening {
  std::shared_ptr<const Connector> connector;  // Client only.
  std::shared_ptr<const ContextSet> set;       // Server only, like the observer.
  HandshakeObserver* observer = nullptr;
  UserNameFrom user_name_from = UserNameFrom::kNone;
  bool heard = false;  // The peer has sent something.
  bool described = false;
  std::unique_ptr<const net::ClientCertificate> certificate;
  std::string psk_identity;  // Only a claim until TakeIdentity() has run.
  std::string user_name;
};

// The pipe below as OpenSSL sees it.
class TlsPipe::Bio {
 public:
  static BIO* Make(TlsPipe& pipe) {
    static const BIO_METHOD* const method = MakeMethod();
    BIO* bio = BIO_new(method);
    if (bio == nullptr) return nullptr;
    BIO_set_data(bio, &pipe);
    BIO_set_init(bio, 1);
    return bio;
  }

 private:
  static const BIO_METHOD* MakeMethod() {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "tern pipe");
    TERN_CHECK(method != nullptr, "OpenSSL has memory at start-up");
    BIO_meth_set_read(method, &Read);
    BIO_meth_set_write(method, &Write);
    BIO_meth_set_ctrl(method, &Control);
    return method;
  }

  static int Read(BIO* bio, char* into, int size) {
    TlsPipe& pipe = *static_cast<TlsPipe*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    if (pipe.below_empty_) {
      pipe.below_wait_ = Readiness::kReadable;
      BIO_set_retry_read(bio);
      return -1;
    }
    const IoResult result =
        pipe.below_->Read({reinterpret_cast<std::uint8_t*>(into), static_cast<std::size_t>(size)});
    switch (result.status) {
      case IoStatus::kOk:
        // A short read has emptied the socket: the next would be in vain.
        if (!result.more) pipe.below_empty_ = true;
        if (pipe.opening_ != nullptr) pipe.opening_->heard = true;
        return static_cast<int>(result.bytes);
      case IoStatus::kWouldBlock:
        pipe.below_empty_ = !result.more;
        pipe.below_wait_ = result.wait;
        BIO_set_retry_read(bio);
        return -1;
      case IoStatus::kClosed:
        pipe.below_status_ = IoStatus::kClosed;
        return 0;
      default:
        pipe.below_status_ = result.status;
        return -1;
    }
  }

  static int Write(BIO* bio, const char* from, int size) {
    TlsPipe& pipe = *static_cast<TlsPipe*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    if (record_batch != nullptr) {
      record_batch->append(from, static_cast<std::size_t>(size));
      return size;
    }
    if (pipe.extra_ != nullptr && !pipe.extra_->unsent.empty()) {  // An alert must not overtake.
      pipe.below_wait_ = Readiness::kWritable;
      BIO_set_retry_write(bio);
      return -1;
    }
    const iovec entry{const_cast<char*>(from), static_cast<std::size_t>(size)};
    const IoResult result = pipe.below_->Write({&entry, 1});
    switch (result.status) {
      case IoStatus::kOk:
        if (result.bytes > 0) return static_cast<int>(result.bytes);
        [[fallthrough]];
      case IoStatus::kWouldBlock:
        pipe.below_wait_ = result.status == IoStatus::kOk ? Readiness::kWritable : result.wait;
        BIO_set_retry_write(bio);
        return -1;
      default:
        pipe.below_status_ = result.status;
        return -1;
    }
  }

  static long Control(BIO* bio, int command, long, void*) {
    TlsPipe& pipe = *static_cast<TlsPipe*>(BIO_get_data(bio));
    switch (command) {
      case BIO_CTRL_FLUSH:
        return 1;
      case BIO_CTRL_EOF:
        return pipe.below_status_ == IoStatus::kClosed ? 1 : 0;
      default:
        return 0;
    }
  }
};

std::unique_ptr<TlsPipe> TlsPipe::Make(std::unique_ptr<net::Pipe> below,
                                       std::shared_ptr<const ContextSet> set,
                                       UserNameFrom user_name, HandshakeObserver& observer) {
  SslPtr ssl(SSL_new(set->first()));
  auto opening = std::make_unique<Opening>();
  opening->set = std::move(set);
  opening->observer = &observer;
  opening->user_name_from = user_name;
  std::unique_ptr<TlsPipe> pipe(new TlsPipe(std::move(below), std::move(ssl), std::move(opening)));
  if (!pipe->AttachBio()) return nullptr;
  SSL_set_accept_state(pipe->ssl_.get());
  return pipe;
}

std::unique_ptr<TlsPipe> TlsPipe::MakeClient(std::unique_ptr<net::Pipe> below,
                                             std::shared_ptr<const Connector> connector) {
  SslPtr ssl = connector->CreateConnection();
  auto opening = std::make_unique<Opening>();
  opening->connector = std::move(connector);
  std::unique_ptr<TlsPipe> pipe(new TlsPipe(std::move(below), std::move(ssl), std::move(opening)));
  if (!pipe->AttachBio()) return nullptr;
  SSL_set_connect_state(pipe->ssl_.get());
  return pipe;
}

TlsPipe::TlsPipe(std::unique_ptr<net::Pipe> below, SslPtr ssl, std::unique_ptr<Opening> opening)
    : below_(std::move(below)), ssl_(std::move(ssl)), opening_(std::move(opening)) {
  ClearErrorQueue();
}

bool TlsPipe::AttachBio() {
  if (ssl_ == nullptr) return false;
  BIO* bio = Bio::Make(*this);
  if (bio == nullptr) return false;
  SSL_set_bio(ssl_.get(), bio, bio);  // Takes it over.
  SSL_set_app_data(ssl_.get(), this);
  return true;
}

TlsPipe::Extra& TlsPipe::extra() {
  if (extra_ == nullptr) extra_ = std::make_unique<Extra>();
  return *extra_;
}

TlsPipe::~TlsPipe() {
  // Or OpenSSL forgets the session of a device that goes to sleep without close_notify.
  if (state_ == State::kOpen) SSL_set_shutdown(ssl_.get(), SSL_SENT_SHUTDOWN);
  // A deadline or a stop ended the handshake.
  if (state_ == State::kOpening && opening_->heard && opening_->observer != nullptr) {
    opening_->observer->OnHandshake(HandshakeResult::kClosed);
  }
}

std::string_view TlsPipe::trouble() const {
  if (extra_ != nullptr && !extra_->trouble.empty()) return extra_->trouble;
  return below_->trouble();
}

IoResult TlsPipe::Open() {
  if (state_ == State::kOpen) return {};
  if (state_ == State::kFailed) return Broken(IoStatus::kError);
  if (!below_open_) {
    const IoResult below = below_->Open();
    if (below.status != IoStatus::kOk) return below;
    below_open_ = true;
  }
  return is_client() ? Connect() : Accept();
}

IoResult TlsPipe::Connect() {
  ClearErrorQueue();
  below_empty_ = false;
  const Connector& connector = *opening_->connector;
  const int returned = SSL_do_handshake(ssl_.get());
  if (returned == 1 && connector.IsRemoteAuthenticated(ssl_.get())) {
    state_ = State::kOpen;
    return {};
  }
  const unsigned long error = ERR_peek_error();
  const IoResult result = returned == 1 ? Broken(IoStatus::kError) : Unfinished(returned);
  if (result.status == IoStatus::kWouldBlock) return result;
  state_ = State::kFailed;
  extra().trouble = connector.ExplainFailure(ssl_.get(), error);
  ClearErrorQueue();
  return result;
}

IoResult TlsPipe::Accept() {
  ClearErrorQueue();
  below_empty_ = false;
  const int returned = SSL_do_handshake(ssl_.get());
  if (returned == 1) {
    if (!TakeIdentity()) {
      IoResult failed = FailHandshake(HandshakeResult::kUserName, 0);
      SSL_shutdown(ssl_.get());
      return failed;
    }
    state_ = State::kOpen;
    opening_->observer->OnHandshake(HandshakeResult::kOk);
    if (SSL_session_reused(ssl_.get()) != 1) {
      opening_->set->CacheSession(ssl_.get());
    } else if (opening_->psk_identity.empty()) {
      opening_->observer->OnResumption();
    }
    return {};
  }
  const unsigned long error = ERR_peek_error();
  const IoResult result = Unfinished(returned);
  if (result.status == IoStatus::kWouldBlock) return result;
  const bool gone = result.status == IoStatus::kClosed || result.status == IoStatus::kReset;
  if (!gone) return FailHandshake(Classify(error), error);
  if (!opening_->heard) {
    state_ = State::kFailed;  // A health check: nobody is told.
    return result;
  }
  IoResult failed = FailHandshake(HandshakeResult::kClosed, 0);
  failed.status = result.status;
  return failed;
}

IoResult TlsPipe::FailHandshake(HandshakeResult result, unsigned long error) {
  state_ = State::kFailed;
  extra().trouble = Explain(result, error, SSL_get_verify_result(ssl_.get()));
  opening_->observer->OnHandshake(result);
  ClearErrorQueue();
  return Broken(IoStatus::kError);
}

// Who the client is by TLS. False when it showed a certificate that is not good for a name.
bool TlsPipe::TakeIdentity() {
  // TLS 1.3 may look a key up, find that it does not fit the cipher suite, and complete a
  // certificate handshake without it. The client has proved the key only if the session counts as
  // reused. TLS 1.2 looks a key up only for a PSK key exchange, which Finished proves.
  if (SSL_version(ssl_.get()) >= TLS1_3_VERSION && SSL_session_reused(ssl_.get()) != 1) {
    opening_->psk_identity.clear();
  }
  const X509Ptr certificate(SSL_get1_peer_certificate(ssl_.get()));
  if (certificate == nullptr) {
    if (!opening_->psk_identity.empty() && opening_->set->psk_user_name()) {
      opening_->user_name = opening_->psk_identity;
    }
    return true;
  }
  std::unique_ptr<net::ClientCertificate> names = ReadNames(certificate.get());
  if (names == nullptr) return false;
  std::optional<std::string> user_name = UserNameOf(*names, opening_->user_name_from);
  if (!user_name) return false;
  opening_->user_name = std::move(*user_name);
  opening_->certificate = std::move(names);
  return true;
}

void TlsPipe::Describe(net::TransportFacts& facts) const {
  below_->Describe(facts);
  if (state_ != State::kOpen || opening_ == nullptr) return;
  opening_->described = true;
  facts.tls_version = SSL_get_version(ssl_.get());
  facts.tls_cipher = SSL_get_cipher_name(ssl_.get());
  facts.server_name = ServerNameOf(ssl_.get());
  facts.psk_identity = opening_->psk_identity;
  facts.user_name = opening_->user_name;
  if (opening_->certificate != nullptr) {
    facts.certificate = std::make_unique<const net::ClientCertificate>(*opening_->certificate);
  }
}

IoResult TlsPipe::Unfinished(int returned) {
  IoResult result;
  switch (SSL_get_error(ssl_.get(), returned)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      result.status = IoStatus::kWouldBlock;
      result.wait = below_wait_;
      return result;
    case SSL_ERROR_ZERO_RETURN:
      return Broken(IoStatus::kClosed);
    default:
      break;
  }
  // A pipe below that broke is the reason; otherwise the bytes were not what TLS allows.
  if (below_status_ != IoStatus::kOk) return Broken(below_status_);
  return Broken(IoStatus::kError);
}

IoResult TlsPipe::Read(std::span<std::uint8_t> into) {
  if (state_ != State::kOpen) return Broken(IoStatus::kError);
  // A layer above reads its own handshake before the connection is described.
  if (opening_ != nullptr && (opening_->described || is_client())) opening_.reset();
  ClearErrorQueue();
  below_empty_ = false;
  const std::uint64_t read_before = BIO_number_read(SSL_get_rbio(ssl_.get()));
  IoResult result;
  while (result.bytes < into.size()) {
    std::size_t n = 0;
    const int returned =
        SSL_read_ex(ssl_.get(), into.data() + result.bytes, into.size() - result.bytes, &n);
    if (returned == 1) {
      result.bytes += n;
      if (below_empty_ && SSL_has_pending(ssl_.get()) == 0) return result;
      continue;
    }
    const unsigned long error = ERR_peek_error();
    IoResult end = Unfinished(returned);
    end.heard = BIO_number_read(SSL_get_rbio(ssl_.get())) != read_before;
    if (end.status != IoStatus::kWouldBlock) RecordReadFailure(end.status, error);
    if (result.bytes == 0) {
      if (end.status == IoStatus::kError) state_ = State::kFailed;
      return end;
    }
    // What came before the end is delivered first; the next call meets the end again.
    result.more = end.status != IoStatus::kWouldBlock;
    return result;
  }
  result.more = true;
  return result;
}

void TlsPipe::RecordReadFailure(IoStatus status, unsigned long error) {
  if (extra_ != nullptr && !extra_->trouble.empty()) return;
  // In TLS 1.3 the server judges the client's certificate after the client's handshake is complete.
  // Its alert explains more than the reset that a write may have met first.
  if (is_client() && Classify(error) == HandshakeResult::kRefusedByPeer) {
    extra().trouble = ExplainRemoteAlert(error);
  } else if (status == IoStatus::kError) {
    const char* reason = ERR_reason_error_string(error);
    extra().trouble = std::string("tls: ") + (reason == nullptr ? "connection lost" : reason);
  }
}

IoResult TlsPipe::Write(std::span<const iovec> entries) {
  if (state_ != State::kOpen) return Broken(IoStatus::kError);
  ClearErrorQueue();
  Gather gather(entries);
  IoResult result;
  // A batch is reported as written only when all of it has gone, so its bytes are still in front.
  if (extra_ != nullptr) {
    const IoResult sent = SendRecords(extra_->unsent);
    if (sent.status != IoStatus::kOk) return sent;
    for (const iovec& entry : entries) result.bytes += entry.iov_len;
    result.bytes = std::min(result.bytes, extra_->unreported_bytes);
    gather.Take(result.bytes);
    extra_->unreported_bytes -= result.bytes;
    if (extra_->unreported_bytes == 0 && extra_->trouble.empty()) extra_.reset();
  }
  thread_local std::string records;
  for (;;) {
    records.clear();
    std::size_t batched = 0;
    while (batched < kRecordBatchBytes) {
      const std::span<const std::uint8_t> bytes =
          gather.Next(kilobytes_ >= kKilobytesOfFastPeer ? kRecordBytes : kSmallRecordBytes);
      if (bytes.empty()) break;
      std::size_t n = 0;
      record_batch = &records;
      const int returned = SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &n);
      record_batch = nullptr;
      if (returned != 1) {
        // It can wait only for the rest of a handshake message, before the first record.
        const IoResult end = Unfinished(returned);
        if (end.status != IoStatus::kWouldBlock) return end;
        if (!records.empty()) return Broken(IoStatus::kError);
        return result.bytes > 0 ? result : end;
      }
      gather.Take(n);
      batched += n;
    }
    if (batched > kSmallRecordBytes) CountBatch(batched);
    const IoResult sent = SendRecords(records);
    if (sent.status == IoStatus::kWouldBlock) {
      extra().unsent = records;
      extra_->unreported_bytes = batched;
      if (result.bytes > 0) return result;
    }
    if (sent.status != IoStatus::kOk) return sent;
    result.bytes += batched;
    if (batched < kRecordBatchBytes) return result;
  }
}

IoResult TlsPipe::SendRecords(std::string& records) {
  while (!records.empty()) {
    const iovec entry{records.data(), records.size()};
    const IoResult result = below_->Write({&entry, 1});
    if (result.status == IoStatus::kWouldBlock) return result;
    if (result.status != IoStatus::kOk) {
      below_status_ = result.status;
      return result;
    }
    if (result.bytes == 0) return {.status = IoStatus::kWouldBlock, .wait = Readiness::kWritable};
    records.erase(0, result.bytes);
  }
  return {};
}

void TlsPipe::CountBatch(std::size_t bytes) {
  if (kilobytes_ >= kKilobytesOfFastPeer) return;
  const auto second = static_cast<std::uint8_t>(std::time(nullptr));
  if (std::exchange(second_, second) != second) kilobytes_ = 0;
  kilobytes_ = static_cast<std::uint16_t>(kilobytes_ + bytes / 1000);
}

void TlsPipe::ShutdownWrite(net::CloseCause cause) {
  // An alert behind a gap in the records could not be decrypted.
  if (state_ == State::kOpen &&
      (extra_ == nullptr || SendRecords(extra_->unsent).status == IoStatus::kOk)) {
    ClearErrorQueue();
    // One close_notify; a socket that is full at this point takes none, which costs nothing but the
    // peer's certainty that nothing is missing.
    SSL_shutdown(ssl_.get());
    ClearErrorQueue();
  }
  below_->ShutdownWrite(cause);
}

unsigned TlsPipe::FindPsk(SSL* ssl, const char* identity, unsigned char* key, unsigned key_max) {
  TlsPipe& pipe = *static_cast<TlsPipe*>(SSL_get_app_data(ssl));
  if (pipe.opening_ == nullptr || identity == nullptr) return 0;
  pipe.opening_->psk_identity.clear();  // A ClientHello may offer several; the last lookup counts.
  const std::span<const std::uint8_t> found = pipe.opening_->set->psk_keys().Find(identity);
  if (found.empty() || found.size() > key_max) return 0;
  std::copy(found.begin(), found.end(), key);
  pipe.opening_->psk_identity = identity;
  return static_cast<unsigned>(found.size());
}

}  // namespace tern::tls
