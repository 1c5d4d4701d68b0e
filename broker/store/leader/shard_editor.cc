#include "broker/store/leader/shard_editor.h"

#include <cstddef>
#include <utility>

#include "broker/store/leader/bridge_queue_editor.h"
#include "broker/store/leader/session_gate.h"

namespace tern::replica {

std::optional<SessionImport> ShardEditor::ImportFor(net::ConnectionHandle connection) {
  const LedSession* const session = gate_.FindSession(connection);
  if (session == nullptr) return std::nullopt;
  const SessionRecord* const record = context_.state->sessions().FindSession(session->id);
  if (record == nullptr) return std::nullopt;
  return SessionImport(proposals_, body_writer_, *session, *record, context_.settings);
}

void ShardEditor::DropGroupMessages(std::string_view client_id) {
  constexpr std::size_t kMessagesPerEntry = 4096;
  const SessionRecord* const record = context_.state->sessions().FindClient(client_id);
  if (record == nullptr) return;
  AcknowledgeEntry entry;
  for (const QueuedMessage& queued : record->queue.messages()) {
    if (!queued.grouped || queued.received) continue;
    context_.counters.Drop(session::DropReason::kSessionEnded);
    context_.counters.discarded_with_session.Add();
    entry.items.push_back({record->id, queued.sequence, AcknowledgeEntry::What::kFinished});
    if (entry.items.size() < kMessagesPerEntry) continue;
    proposals_.Add(std::exchange(entry, {}), OtherProposal{});
  }
  if (!entry.items.empty()) proposals_.Add(entry, OtherProposal{});
}

std::optional<BridgeQueueEditor> ShardEditor::EditBridgeQueue(std::string_view client_id) {
  auto editor = EditQueue(client_id);
  if (editor && context_.state->sessions().FindClient(client_id)->bridge == nullptr) editor.reset();
  return editor;
}

std::optional<BridgeQueueEditor> ShardEditor::EditQueue(std::string_view client_id) {
  if (!gate_.is_open()) return std::nullopt;
  const SessionRecord* const record = context_.state->sessions().FindClient(client_id);
  if (record == nullptr || !record->durable) return std::nullopt;
  return BridgeQueueEditor(*this, *owners_.Find(record->id), *record);
}

session::Tracer& ShardEditor::tracer() {
  return context_.tracer;
}

}  // namespace tern::replica
