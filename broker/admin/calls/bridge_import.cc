#include "broker/admin/calls/bridge_import.h"

#include <memory>
#include <string>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/commit_reply.h"
#include "broker/session/reserved_ids.h"

namespace tern::admin {

Outcome ReadBridgeClaim(const ternmq::admin::v1::StoredSession& session,
                        session::ClaimRequest& claim) {
  if (!session.has_bridge()) return {};
  const std::string& client_id = session.client_id();
  if (!client_id.starts_with(session::kBridgeSessionPrefix) ||
      client_id == session::kBridgeSessionPrefix) {
    return {Outcome::Kind::kInvalid, "client_id: expected $bridge/NAME for a bridge's session"};
  }
  if (session.session_expiry_s() != mqtt::kSessionNeverExpires) {
    return {Outcome::Kind::kInvalid,
            "session_expiry_s: expected 4294967295, because a bridge's session never expires"};
  }
  // The bridge would find another user's session, and replace it.
  if (!session.user_name().empty()) {
    return {Outcome::Kind::kInvalid, "user_name: must be empty for a bridge's session"};
  }
  const ternmq::admin::v1::StoredBridge& saved = session.bridge();
  if (saved.max_messages() == 0 || saved.max_bytes() == 0) {
    return {Outcome::Kind::kInvalid, "bridge: max_messages and max_bytes must be greater than 0"};
  }
  session::BridgeClaim bridge;
  bridge.queue.messages = saved.max_messages();
  bridge.queue.bytes = saved.max_bytes();
  bridge.queue.full =
      saved.drop_oldest() ? config::QueueFull::kDropOldest : config::QueueFull::kRejectNewest;
  bridge.queue.keep_qos0 = saved.keep_qos0();
  claim.bridge = bridge;
  return {};
}

Outcome CheckBridgeImports(NodeCalls& node, const std::vector<StoreClient::Import>& imports) {
  std::vector<std::string> lookalikes;
  for (const StoreClient::Import& import : imports) {
    const std::string_view client_id = import.claim.client_id.view();
    if (!import.claim.bridge && client_id.starts_with(session::kBridgeSessionPrefix)) {
      // Versions without bridges gave such identifiers to clients.
      lookalikes.emplace_back(client_id);
    }
  }
  const auto is_bridge =
      AskPerClient(node.store(), lookalikes, [](replica::ShardLoop& loop, const std::string& id) {
        const replica::SessionRecord* record = loop.view().FindSession(id);
        return record != nullptr && record->bridge != nullptr;
      });
  if (!is_bridge) return TooSlow();
  for (std::size_t i = 0; i < lookalikes.size(); ++i) {
    if (!(*is_bridge)[i]) continue;
    return {Outcome::Kind::kConflict,
            "cannot import " + lookalikes[i] +
                " as a client's session: a bridge uses it; import an exported bridge session"};
  }
  return {};
}

Outcome AppendToBridge(NodeCalls& node, StoreClient::Import import) {
  replica::ShardLoop& home = node.store().OfClient(import.claim.client_id.view());
  const auto outcome = Await<Outcome>(
      home.loop(), [&store = home.store(), client_id = std::string(import.claim.client_id.view()),
                    queued = std::move(import.queued)](std::promise<Outcome> promise) mutable {
        const auto reply = std::make_shared<CommitReply>(std::move(promise));
        auto editor = store.EditShardOf(client_id).EditBridgeQueue(client_id);
        if (!editor) {
          return reply->Set({Outcome::Kind::kConflict,
                             "cannot append to the bridge's queue: it does not exist, or its store "
                             "leader changed; import the whole session again"});
        }
        replica::SessionImport append = editor->BeginAppend();
        for (StoreClient::Import::Queued& each : queued) {
          // Without content, only a PUBREL is owed, whose packet identifier cannot be kept here.
          if (!each.message) continue;
          append.Queue(each.message->view(), each.qos, each.retain, std::move(each.identifiers), 0,
                       {}, each.group);
        }
        editor->AwaitCommit([reply] { reply->Set({}); });
      });
  return outcome ? *outcome : TooSlow();
}

}  // namespace tern::admin
