// What lives behind a connection: it is called once per read with all the bytes there are, not
// once per message.
//
// Home thread: the connection's reactor. The handler is not owned by the connection; OnClosed() is
// the last call, and the handler may destroy itself in it. Nothing a handler calls on its
// connection calls back into the handler: closing, resuming and draining happen later in the turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/net/causes.h"

namespace tern::net {

class Connection;

struct InputResult {
  // How many of the bytes are done with. The rest comes again, in front of what follows.
  std::size_t consumed = 0;
  // The total length of the unit that begins at bytes[consumed], when known; 0 when not. OnBytes is
  // then not called before so many bytes are there, and a large unit is gathered in a buffer of
  // its own (Connection::ShareInput takes it over without a copy).
  std::size_t next_unit_bytes = 0;
};

class Handler {
 public:
  // `bytes` is not empty and valid during the call only. A handler that pauses reading in the
  // middle returns what it has consumed so far; the rest is delivered when reading is resumed, even
  // if nothing new arrives.
  virtual InputResult OnBytes(Connection& connection, std::span<const std::uint8_t> bytes) = 0;
  // The output was above the high-water mark and has fallen to the low-water mark.
  virtual void OnDrained(Connection& connection) { (void)connection; }
  // The reactor stops. True: the handler sees to the end, for which the reactor waits no longer
  // than for any other; false: the reactor closes the connection.
  virtual bool OnStop(Connection& connection) {
    (void)connection;
    return false;
  }
  // The connection has closed. True postpones OnClosed(): input that was read is still delivered as
  // pauses for answers end. Asked again then, and after Connection::RetryClose(). The delay ends
  // after Connection::kCloseDelayMsMax or when the reactor gives up.
  virtual bool DelaysClose(Connection& connection) {
    (void)connection;
    return false;
  }
  // Exactly once, whoever closed; later in the turn in which it was decided, unless it is delayed.
  // After it neither the connection nor the handle may be used (after CloseAfterFlush() the reactor
  // finishes alone).
  virtual void OnClosed(Connection& connection, CloseCause cause) = 0;

 protected:
  ~Handler() = default;
};

// Makes the handler for a new connection, on the reactor that owns it. One per listener; shared by
// all reactors, so it tells them apart by connection.reactor().id().
class HandlerFactory {
 public:
  // Null refuses: the connection is closed.
  virtual Handler* MakeHandler(Connection& connection) = 0;

 protected:
  ~HandlerFactory() = default;
};

}  // namespace tern::net
