// One client's bytes, whatever carries them: TCP, TLS and WebSocket behind the same cut.
//
// A pipe owns its socket (and, when it is a layer, the pipe below) and closes it when destroyed. It
// never blocks and knows nothing of units, limits or closing rules; Connection does. Home thread:
// the reactor's. A layer may have bytes of its own to send (handshake, close_notify, pong) and may
// need writability to go on reading or the other way round; it says so by wants_write() and by the
// wait of a result. A layer that ends the connection for what the peer sent says kRefused.
// Readiness is edge-triggered: whoever got kWouldBlock calls again after the readiness it names has
// been reported.
//
// A pipe with layers begins with their handshakes: Open() is called until it says kOk, on a
// handshaker; then Describe() once; then the pipe goes to its reactor, where it is read once
// without an event, because a layer may hold bytes already. A layer opens the pipe below first.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "broker/net/causes.h"

struct ssl_st;

namespace tern::net {

struct TransportFacts;

enum class IoStatus : std::uint8_t {
  kOk,          // `bytes` were moved, at least 1 for a read of a non-empty span.
  kWouldBlock,  // Nothing moved; wait for `wait`.
  kClosed,      // Read only: the peer ended its direction in good order. Nothing follows.
  kReset,       // The peer or the network broke the connection.
  kError,       // Anything else; `error` holds errno. The pipe is of no more use.
  // Read only: a layer does not go on with this peer (see trouble()). What it has to say about that
  // is sent by Write() and ShutdownWrite(); later reads give bytes to discard, up to the end.
  kRefused,
};

enum class Readiness : std::uint8_t { kReadable, kWritable };

struct IoResult {
  IoStatus status = IoStatus::kOk;
  Readiness wait = Readiness::kReadable;
  // Reads: calling again at once may bring more (the span was filled, or a layer holds decoded
  // bytes); with kWouldBlock, that a layer has used up what it read and wants another turn. Writes:
  // all was taken, but the layer could not send all of it: wait for writability before writing on.
  bool more = false;
  // Reads with kWouldBlock: bytes have arrived that a layer cannot decode yet.
  bool heard = false;
  int error = 0;
  std::size_t bytes = 0;
};

class Pipe {
 public:
  Pipe() = default;
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  virtual ~Pipe() = default;

  // Goes on with what has to happen before the client's bytes flow. kOk: done. kWouldBlock: call
  // again after `wait`. Anything else: it failed, and trouble() says why, unless the peer just left
  // before it had sent anything. What the peer is told of that (an alert, a status line) is sent by
  // Write() and ShutdownWrite(). Moves no bytes of the client.
  virtual IoResult Open() { return {}; }
  // Adds what this layer and those below have learnt; before Open() has succeeded, so far.
  virtual void Describe(TransportFacts& facts) const { (void)facts; }

  // Reads into `into`, which is not empty.
  virtual IoResult Read(std::span<std::uint8_t> into) = 0;
  // Writes the entries in order, as much as goes. Fewer bytes than offered means that the pipe is
  // full: wait for writability. An empty list lets a layer send what it has of its own.
  virtual IoResult Write(std::span<const iovec> entries) = 0;
  // Tells the peer that no more bytes come, and a layer may tell it why (FIN, after the layer's own
  // goodbye). Called once all has been written; what of the goodbye does not go out at once shows
  // in wants_write() and goes with Write() later. Reading goes on.
  virtual void ShutdownWrite(CloseCause cause) = 0;
  // The same for a caller that has given up its output and writes no more. A layer leaves out a
  // goodbye that the peer would have to answer, because the socket may be closed by then.
  virtual void AbortWrite(CloseCause cause) { ShutdownWrite(cause); }
  // The peer answers that, and may take it amiss when nobody waits for its answer. False: closing
  // the socket says the same.
  [[nodiscard]] virtual bool has_goodbye() const { return true; }

  // A layer has bytes of its own to send: call Write() (with whatever there is) at the end of the
  // turn.
  [[nodiscard]] virtual bool wants_write() const { return false; }

  // Why a layer refused the peer, for the log: a static sentence; empty when it did not.
  [[nodiscard]] virtual std::string_view trouble() const { return {}; }

  // OpenSSL's connection, of this layer or one below. Null without TLS.
  [[nodiscard]] virtual const ssl_st* GetSsl() const { return nullptr; }

  // The socket, for readiness only.
  [[nodiscard]] virtual int fd() const = 0;
};

}  // namespace tern::net
