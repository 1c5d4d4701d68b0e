// One kind of layer between a socket and MQTT (TLS, WebSocket), as a listener is configured with
// it: makes the pipes of that layer.
//
// Life: owned by the composition root; outlives the handshakers and reactors. Wrap() is called on
// the thread of a handshaker, by several at once; the pipe that it makes lives on one thread at a
// time, first the handshaker's, then its reactor's.
#pragma once

#include <memory>

#include "broker/net/pipe.h"

namespace tern::net {

class PipeLayer {
 public:
  // Takes `below` over. Null refuses: the connection is closed.
  [[nodiscard]] virtual std::unique_ptr<Pipe> Wrap(std::unique_ptr<Pipe> below) = 0;
  // Any thread: whether the certificate that an opened pipe was admitted with is revoked by now.
  [[nodiscard]] virtual bool IsRevoked(const Pipe& /*pipe*/) const { return false; }

 protected:
  ~PipeLayer() = default;
};

}  // namespace tern::net
