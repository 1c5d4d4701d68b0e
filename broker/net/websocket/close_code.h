// The close code for each cause of closing a connection, in both roles.
#pragma once

#include "broker/net/causes.h"
#include "broker/net/websocket/frame_decoder.h"

namespace tern::net::websocket {

// What our side says when it ends a connection that kept to WebSocket.
inline CloseCode CodeOf(CloseCause cause) noexcept {
  switch (cause) {
    case CloseCause::kPeerClosed:
    case CloseCause::kPeerReset:
    case CloseCause::kTakenOver:
    case CloseCause::kRequested:
      return CloseCode::kNormal;
    case CloseCause::kShutdown:
    case CloseCause::kNoLease:
      return CloseCode::kGoingAway;
    case CloseCause::kUnitTooLarge:
      return CloseCode::kTooBig;
    case CloseCause::kIoError:
      return CloseCode::kInternalError;
    case CloseCause::kSlowConsumer:
    case CloseCause::kProtocol:  // MQTT's rules: WebSocket's have a trouble code.
    case CloseCause::kTimeout:
      return CloseCode::kPolicyViolation;
  }
  return CloseCode::kPolicyViolation;
}

}  // namespace tern::net::websocket
