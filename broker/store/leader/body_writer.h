// Logs the bodies of one shard, and holds back the entries that must wait for a large one.
//
//   small body:  Add() -> one chunk -> the entries that refer to it -> unpin
//   other body:  Add() -> chunks, paced by ProposeChunks() -> the held entries -> unpin
//
// An entry is also held while an earlier held one has one of its order keys. All others overtake.
// What is held is as bounded as the requests that wait for it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/store/leader/chunk_pacer.h"
#include "broker/store/leader/imported_payload.h"
#include "broker/store/leader/leader_bodies.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

enum class OrderBy : std::uint8_t { kTopic, kPublisher, kRetainedTopic, kQos2Session, kAppend };
using OrderKey = std::pair<OrderBy, std::uint64_t>;

[[nodiscard]] inline OrderKey MakeOrderKey(OrderBy by, std::string_view topic) {
  return {by, std::hash<std::string_view>()(topic)};
}

// Copies only a payload that has no counted buffer.
[[nodiscard]] inline SharedBytes SharePayload(const mqtt::MessageView& message,
                                              const SharedBytes& shared_payload) {
  return shared_payload ? shared_payload : SharedBytes::Copy(message.payload);
}

class BodyWriter {
 public:
  using Urgency = Proposals::Urgency;

  BodyWriter(LeaderContext& context, Proposals& proposals)
      : context_(context), proposals_(proposals) {}

  void SetShard(Shard& shard) { shard_ = &shard; }
  // Unpins what earlier leaders have left pinned, which deletes their unfinished bodies.
  void BecomeLeader();
  void StepDown();

  // The payload must go through the log in chunks.
  [[nodiscard]] bool IsLarge(std::size_t bytes) const {
    return bytes > context_.node.options.bodies.large_bytes;
  }
  // A payload for so many queues of this shard is stored as a body.
  [[nodiscard]] bool ShouldShare(std::size_t bytes, std::size_t queues) const;
  // So much waits that an entry with such a payload should be dropped if nobody waits for it.
  [[nodiscard]] bool IsBacklogged(std::size_t bytes) const {
    return GetPendingBytes(bytes) > kBacklogBytesMax || held_bytes_ > kBacklogBytesMax ||
           ExceedsDiskShare(bytes);
  }
  [[nodiscard]] bool ExceedsDiskShare(std::size_t bytes) const {
    return proposals_.waiting_bytes() + held_bytes_ + GetPendingBytes(bytes) >
           context_.node.disk_share_bytes;
  }
  // False: an entry without a body may go straight to the proposals.
  [[nodiscard]] bool is_holding() const { return !held_.empty(); }

  // Begins to log a payload, which is not empty. Entries may refer to the body until the next
  // Flush(), or `keep_ms` longer, during which the same buffer is not logged again.
  [[nodiscard]] BodyId Add(const SharedBytes& payload, bool resident = false,
                           std::int64_t keep_ms = 0);
  // The body for one queue's copy of an imported payload, or 0 if the entry should carry it. Equal
  // payloads get the same body. All its chunks are proposed at once, so no entry has to wait.
  [[nodiscard]] BodyId AddImported(const ImportedPayload& payload);
  // Proposes the entry when `body` (0: none) is in the log, and after the held ones with its keys.
  template <typename Fields, typename Kind>
  void Propose(const Fields& entry, BodyId body, std::span<const OrderKey> keys, Kind&& proposal,
               Urgency urgency = Urgency::kNow) {
    if ((body == 0 && !is_holding()) || !MustWait({&body, 1}, keys)) {
      return proposals_.Add(entry, std::forward<Kind>(proposal), urgency);
    }
    SourceId source;
    if constexpr (requires { entry.source; }) {
      Defer(entry.source, std::is_same_v<Fields, RetainEntry>);
      if (entry.source.number != 0) source = entry.source.id;
    }
    Hold({{body},
          {keys.begin(), keys.end()},
          proposals_.Encode(entry),
          std::forward<Kind>(proposal),
          {},
          source});
  }
  // Turns the held entries of `source` into no-ops. The shard is about to forget which of its
  // numbers it has applied, and would apply a repeated request twice.
  void CancelHeld(SourceId source);
  [[nodiscard]] bool MustWait(std::span<const BodyId> bodies, std::span<const OrderKey> keys) const;
  // If MustWait(): calls `on_ready` from a later Release(). It holds back no entry.
  void Await(std::vector<BodyId> bodies, std::vector<OrderKey> keys,
             std::function<void()> on_ready);

  // Proposes as many chunks as may be in flight; large payloads take turns. False if none.
  bool ProposeChunks();
  // Returns the bytes that the cache of bodies keeps.
  std::uint64_t EvictBodies(std::uint64_t bytes_max);

  // At the end of a turn: Release() proposes what need not wait any more, Flush() unpins bodies.
  void Release();
  void Flush();
  [[nodiscard]] bool is_idle() const {
    return !may_release_ && pinned_.empty() && imported_.empty();
  }
  [[nodiscard]] std::int64_t GetNextDeadline() const;

 private:
  static constexpr std::uint64_t kBacklogBytesMax = std::uint64_t{32} << 20U;

  // The bytes of bodies that a payload of this size would wait behind.
  [[nodiscard]] std::uint64_t GetPendingBytes(std::size_t bytes) const {
    return bytes > context_.node.options.bodies.chunk_bytes ? context_.bodies.pending_bytes : 0;
  }

  struct Upload {
    BodyId id = 0;
    SharedBytes payload;
    bool resident = false;
    CachedBody cached = {};    // null if resident
    std::size_t proposed = 0;  // bytes
    std::size_t holders = 0;   // held entries
    std::int64_t keep_until_ms = 0;

    [[nodiscard]] bool is_proposed() const { return proposed == payload.size(); }
    [[nodiscard]] bool is_idle() const { return holders == 0 && is_proposed(); }
  };
  struct Held {
    std::vector<BodyId> bodies;
    std::vector<OrderKey> keys;
    SharedBytes command;  // empty: `on_ready` is called instead
    Proposal proposal;
    std::function<void()> on_ready;
    SourceId source = SourceId(0);
  };

  [[nodiscard]] bool AreProposed(std::span<const BodyId> bodies) const;
  void Defer(const Source& source, bool retain);
  void Hold(Held held);
  void ProposeChunk(Upload& upload);
  void UpdateChunkLoad();

  LeaderContext& context_;
  Proposals& proposals_;
  Shard* shard_ = nullptr;
  ChunkPacer pacer_{context_.node.chunk_load};
  std::map<BodyId, Upload> pinned_;
  std::deque<Upload*> uploading_;
  std::list<Held> held_;
  std::set<OrderKey> held_keys_;
  std::uint64_t held_bytes_ = 0;
  bool may_release_ = false;
  std::map<PayloadDigest, BodyId> imported_;  // recently; 0: seen once, and carried by its entry
  std::int64_t imported_until_ms_ = 0;
};

}  // namespace tern::replica
