// Sends scans of retained messages to the shards that can have matches, and merges their pages.
//
//   exact filter -> the topic's shard
//   wildcard     -> every shard that holds retained messages, from the same cursor -> PageMerger
//
// Order and cursors are those of a single tree, so a logged cursor stays valid. Each
// shard's proxy repeats its part for a new leader. While one shard holds all retained messages, a
// scan goes straight to its proxy and nothing is kept here.
//
// Bounded: one scan per connection or durable session, with one merged page and kShardsInFlightMax
// requests. Each shard thread has one.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "broker/session/store.h"
#include "broker/store/protocol/live_nodes.h"
#include "broker/store/protocol/request.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/retained/page_merger.h"

namespace tern::replica {

class RetainedScanner {
 public:
  static constexpr std::uint32_t kShardsInFlightMax = 16;
  // Must not answer from within the call.
  using SendScan = std::function<void(std::uint32_t shard, request::ScanRetained&& scan)>;

  // Pages go to `events`, under the connection and number of their Scan().
  RetainedScanner(NodeNumber self, SendScan send, session::StoreEvents& events,
                  std::uint32_t loop = 0, std::uint32_t loops = 1);

  // The loop whose scanner has asked for this page; empty if none has.
  [[nodiscard]] std::optional<std::uint32_t> FindLoop(net::ConnectionHandle connection,
                                                      std::uint32_t number) const;

  // As session::Store::ScanRetained(); the connection is StoreOf() this node for a durable session.
  // Replaces the unanswered scan of any other connection, which its client has given up.
  void Scan(const ShardMap& layout, request::ScanRetained request);
  // What a proxy answers. False if the page is not for this class but for the connection itself.
  [[nodiscard]] bool TakePage(net::ConnectionHandle connection, std::uint32_t number,
                              std::span<const session::MessageRef> messages,
                              const std::optional<std::string>& next);

  // The connection ends; its scan is not answered.
  void Cancel(net::ConnectionHandle connection) { scans_.erase(connection); }
  // This node's incarnation has ended.
  void Clear() { scans_.clear(); }
  [[nodiscard]] bool idle() const { return scans_.empty(); }

 private:
  struct PendingScan {
    net::ConnectionHandle asker;
    std::uint32_t asker_number = 0;
    std::uint32_t number = 0;  // of the requests to the shards
    // Wildcards only:
    std::optional<PageMerger> merger;
    ShardMap layout;
    request::ScanRetained request;  // for each shard, but with the whole floor
    std::uint32_t next_shard = 0;
    std::uint32_t in_flight = 0;
  };

  void Ask(std::uint32_t shard, const request::ScanRetained& request);
  void AskNextShards(PendingScan& scan);

  const net::ConnectionHandle store_;
  const SendScan send_;
  session::StoreEvents& events_;
  std::unordered_map<net::ConnectionHandle, PendingScan> scans_;  // by the requests' connection
  const std::uint32_t loops_;
  std::uint32_t last_number_;  // modulo `loops_`, this loop
};

}  // namespace tern::replica
