#include "broker/store/forward/shard_server.h"

#include <utility>
#include <variant>

namespace tern::replica {

void ShardServer::Open(NodeNumber node, const std::string& name, std::uint64_t term) {
  streams_.Listen(name, streams_.requests, term);
  peers_.try_emplace(node, streams_, name, term);
}

void ShardServer::Close(NodeNumber node) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  streams_.port->Resign(peer->second.name, streams_.requests);
  peers_.erase(peer);
}

void ShardServer::CloseAll() {
  while (!peers_.empty()) Close(peers_.begin()->first);
}

bool ShardServer::ReadRecord(const std::string& name, const stream::Record& record,
                             RequestHandler handle) {
  for (auto& [node, peer] : peers_) {
    if (peer.name != name) continue;
    // The peer learns of this leader through another thread, and refuses its events until then.
    if (record.number.raw() == 1) peer.events.HastenOpen();
    peer.request_bodies.BeginRecord(record.number.raw());
    return DecodeRequests(record.bytes.bytes(), handle, &peer.request_bodies);
  }
  return true;
}

void ShardServer::Send(Event&& event) {
  const auto peer = peers_.find(NodeOf(event.connection));
  // A node that is down has no clients, and one that follows another leader asks that one.
  if (peer == peers_.end()) return;
  EventStream& stream = peer->second.events;
  const auto* const sent = std::get_if<event::Delivery>(&event.body);
  if (sent != nullptr && sent->delivery.sequence == 0 &&
      stream.GetBacklog(sent->delivery.message->shared_payload()) > backlog_max_) {
    return counters_.Drop(session::DropReason::kHandoffFull);
  }
  stream.Submit(std::move(event));
}

bool ShardServer::Flush(std::uint64_t now_ms) {
  bool is_waiting = false;
  for (auto& [node, peer] : peers_) {
    peer.events.Flush(now_ms);
    is_waiting = is_waiting || peer.events.GetBacklog({}) >= streams_.bodies.limits.chunk_bytes;
  }
  return is_waiting;
}

}  // namespace tern::replica
