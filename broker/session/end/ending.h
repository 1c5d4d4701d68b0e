// The end of a connection: why it ends, and who is told.
//
// Every complete packet that was read before the end takes effect, unless the client is at fault.
// A client may publish and leave without waiting, while its packets wait behind a pause and its
// retained publishes for their commit. So the store is told of the end only when those are done.
// It admits the client's next connection after that, which keeps its messages in order (G4).
//
// After DISCONNECT the broker closes its side only when the store has recorded the end. A client
// that sees the close thus knows that its will is gone (G6).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/mqtt/frame.h"
#include "broker/net/causes.h"
#include "broker/session/presence.h"

namespace tern::session {

class Client;

// Each `why` is a static sentence for the client and the log. A `rule` names the setting that
// refused the client.
class Ending {
 public:
  explicit Ending(Client& client) : client_(client) {}

  void OnDisconnect(const mqtt::Frame& frame);
  // The connection may be aborted before this DISCONNECT has its turn. It still cancels the will.
  void NoteUnprocessedDisconnect(const mqtt::Frame& frame);
  void CloseAfterDisconnect();

  // Tells a client of MQTT 5 the reason. Does nothing after its DISCONNECT.
  void Close(mqtt::Reason reason, std::string_view why, net::CloseCause cause,
             const char* rule = "");
  // The client has broken the protocol.
  void BreakOff(const mqtt::Malformed& error);
  // For a client that has done nothing wrong, and whose own DISCONNECT may be in transit. If it
  // has a will, it is read until it closes, for at most a second (G6).
  void SendAway(mqtt::Reason reason, std::string_view why);
  // Ends the connection without another packet.
  void Drop(std::string_view why, net::CloseCause cause = net::CloseCause::kRequested);
  // Ends the session that a refused claim has created, without the will.
  void UndoClaim();

  // See net::Handler.
  [[nodiscard]] bool DelaysClose();
  void OnClosed(net::CloseCause cause);
  // Tells the store, once. Gives up the publishes that are unfinished.
  void SendEnd();

  // Only records it, for a caller that closes the connection itself.
  void SetReason(mqtt::Reason reason, std::string_view why, const char* rule = "");

 private:
  void SendDisconnect();
  void EndSubscriptions();
  void CountUnprocessedPublishes();
  void EmitHookEvent();
  void Record(net::CloseCause cause);
  [[nodiscard]] DisconnectReason Classify() const;

  Client& client_;
  std::string_view why_;
  const char* rule_ = "";
  std::optional<std::uint32_t> session_expiry_s_;  // from DISCONNECT
  mqtt::Reason reason_ = mqtt::Reason::kUnspecifiedError;
  bool has_reason_ = false;
  bool by_client_ = false;
  bool has_disconnected_ = false;
  bool publishes_will_ = true;
  bool has_sent_end_ = false;
};

}  // namespace tern::session
