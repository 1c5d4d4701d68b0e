// The admin API's changes to a shard that no client's request could make.
//
// Valid for one turn of the shard's thread.
#pragma once

#include <optional>
#include <string_view>

#include "broker/net/connection_handle.h"
#include "broker/session/observe/trace.h"
#include "broker/store/leader/session_import.h"

namespace tern::replica {

class BridgeQueueEditor;
class QueueDispatcher;
class SessionGate;
class SessionOwners;
struct LeaderContext;

class ShardEditor {
 public:
  ShardEditor(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer,
              QueueDispatcher& dispatcher, SessionOwners& owners, SessionGate& gate)
      : context_(context),
        proposals_(proposals),
        body_writer_(body_writer),
        dispatcher_(dispatcher),
        owners_(owners),
        gate_(gate) {}

  // For the queue of the session that this connection has claimed. What it takes is in the log
  // before the connection's end. Empty if the connection has no session here.
  [[nodiscard]] std::optional<SessionImport> ImportFor(net::ConnectionHandle connection);
  // Removes the messages of shared groups from a session that an import is about to replace, so
  // that its end passes none to another member. Requires that this node leads.
  void DropGroupMessages(std::string_view client_id);
  // Empty if the session is not a bridge's, or this node does not serve it now.
  [[nodiscard]] std::optional<BridgeQueueEditor> EditBridgeQueue(std::string_view client_id);
  // The same for any durable session.
  [[nodiscard]] std::optional<BridgeQueueEditor> EditQueue(std::string_view client_id);
  // Outlives the editor.
  [[nodiscard]] session::Tracer& tracer();

 private:
  friend class BridgeQueueEditor;

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  QueueDispatcher& dispatcher_;
  SessionOwners& owners_;
  SessionGate& gate_;
};

}  // namespace tern::replica
