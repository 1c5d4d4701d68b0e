// Chooses the shard for each request of one reactor, and remembers where each connection has
// written, so that its end follows its messages (G4).
//
// It chooses as if every split that the process has room for had happened. The shard's thread knows
// which have, and gives a request to the shard's ancestor meanwhile (SplitRouter).
#pragma once

#include <bit>
#include <cstdint>
#include <set>
#include <unordered_map>
#include <utility>
#include <variant>

#include "broker/store/protocol/connection_map.h"
#include "broker/store/protocol/request.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/protocol/visit.h"

namespace tern::replica {

class ShardChooser {
 public:
  // In place of a shard: the request is dropped, and counted.
  static constexpr std::uint32_t kOrphaned = kToPeers - 1;

  ShardChooser(const ShardMap& map, bool has_peers)
      : map_(map),
        family_step_(directory::GetLastDoubling(map.shards, map.at_start)),
        has_peers_(has_peers) {}

  // Calls `send` with a shard and the request; before an End, also with each of its fences.
  template <typename Send>
  void Route(Request&& request, const Send& send) {
    if (auto* const end = std::get_if<request::End>(&request)) SendFences(*end, send);
    const std::uint32_t shard = Visit([this](auto& kind) { return this->Choose(kind); }, request);
    send(shard, std::move(request));
  }

  // The shard of the connection's client ID; the first one before its claim and after its end.
  [[nodiscard]] std::uint32_t FindHome(net::ConnectionHandle connection) {
    const Client* const client = Find(connection);
    return client == nullptr ? 0 : static_cast<std::uint32_t>(client->home);
  }

  // This node's incarnation has ended, and with it all connections. Their clients may have
  // reconnected elsewhere, so what they still publish here would follow newer messages (G4).
  void OrphanAll() {
    for (auto& [connection, client] : clients_) client = {client.home, 1, 0};
    high_used_.clear();
  }

 private:
  struct Client {
    static constexpr std::uint32_t kUsedBits = 47;

    std::uint64_t home : 16;
    std::uint64_t is_orphan : 1;
    std::uint64_t used : kUsedBits;  // the first shards that it has written to; see `high_used_`
  };

  [[nodiscard]] Client* Find(net::ConnectionHandle connection) {
    return FindCached(clients_, last_, connection);
  }

  [[nodiscard]] std::uint32_t NoteWrite(net::ConnectionHandle connection, std::uint32_t shard) {
    Client* const client = Find(connection);
    if (client == nullptr) return shard;
    if (client->is_orphan != 0) return kOrphaned;
    if (shard == kToPeers) return shard;
    const std::uint32_t first = shard < family_step_ ? shard : shard % family_step_;
    if (first < Client::kUsedBits) {
      client->used |= (std::uint64_t{1} << first) & ((std::uint64_t{1} << Client::kUsedBits) - 1);
    } else {
      high_used_[connection].insert(first);
    }
    return shard;
  }

  template <typename Send>
  void SendFences(request::End& request, const Send& send) {
    const net::ConnectionHandle connection = request.end.connection;
    const auto client = clients_.extract(connection);
    last_ = nullptr;
    if (!client) return;
    request.home = static_cast<std::uint32_t>(client.mapped().home);
    const auto fence = [&](std::uint32_t shard) {
      if (shard == request.home) return;
      send(shard, request::End{{connection, false, {}, 0}, request.home});
      ++request.fences;
    };
    // A child may have had a copy of what went to its parent.
    const auto fence_family = [&](std::uint32_t first) {
      for (std::uint32_t shard = first; shard < map_.capacity; shard += family_step_) fence(shard);
    };
    for (std::uint64_t used = client.mapped().used; used != 0; used &= used - 1) {
      fence_family(static_cast<std::uint32_t>(std::countr_zero(used)));
    }
    if (const auto high = high_used_.extract(connection)) {
      for (const std::uint32_t shard : high.mapped()) fence_family(shard);
    }
    // Its messages of QoS 0 for other nodes have not passed here.
    if (has_peers_ && request.end.has_published) fence(kToPeers);
  }

  std::uint32_t Choose(request::Claim& request) {
    const std::uint32_t home = map_.ShardOfClient(request.claim->client_id, map_.capacity);
    clients_[request.claim->connection] = {static_cast<std::uint16_t>(home), 0, 0};
    last_ = nullptr;
    return home;
  }
  static std::uint32_t Choose(request::End& request) { return request.home; }
  std::uint32_t Choose(request::Publish& request) {
    return NoteWrite(request.origin.connection, GetTarget(request));
  }
  std::uint32_t Choose(request::Append& request) {
    return NoteWrite(request.ticket.connection, request.shard);
  }
  std::uint32_t Choose(request::SetRetained& request) {
    const mqtt::MessageView& message = request.message->view();
    const net::ConnectionHandle connection = request.ticket.connection;
    request.may_repeat =
        request.ticket.number != 0 && (message.qos != mqtt::QoS::k0 || Find(connection) == nullptr);
    // The client's will and its next connection may write the same topic (G4, G7).
    return NoteWrite(connection, map_.ShardOfRetained(message.topic));
  }
  std::uint32_t Choose(request::StreamCall& request) {
    const bool is_of_session =
        std::holds_alternative<streams::call::SavePositions>(request.call->body);
    return is_of_session ? FindHome(request.connection) : request.call->shard;
  }
  std::uint32_t Choose(request::ReceiveQos2& request) {
    return FindHome(request.origin.connection);
  }
  std::uint32_t Choose(request::ReadRetainedFloor& request) {
    return FindHome(request.ticket.connection);
  }
  template <typename Kind>
  std::uint32_t Choose(Kind& request) {
    if constexpr (requires { request.connection; }) return FindHome(request.connection);
    return kOrphaned;  // No reactor makes the others.
  }

  const ShardMap map_;
  const std::uint32_t family_step_;  // between a shard and its descendants in this process
  const bool has_peers_;
  ConnectionTree<Client> clients_;  // from the claim to the end
  ConnectionTree<Client>::value_type* last_ = nullptr;
  std::unordered_map<net::ConnectionHandle, std::set<std::uint32_t>> high_used_;
};

}  // namespace tern::replica
