#include "broker/store/leader/body_writer.h"

#include <algorithm>

namespace tern::replica {

namespace {

// A shard remembers so many imported payloads, until so long after the last one. A payload that it
// has forgotten is stored once more.
constexpr std::size_t kImportedPayloadsMax = 16384;
constexpr std::int64_t kImportedPayloadsKeepMs = 60'000;
// A payload that is repeated within this time is not logged again.
constexpr std::int64_t kImportedBodyKeepMs = 500;

PayloadKey MakePayloadKey(const SharedBytes& payload, bool resident) {
  return {reinterpret_cast<std::uintptr_t>(payload.bytes().data()), payload.size(), resident};
}

}  // namespace

void BodyWriter::BecomeLeader() {
  const Bodies& bodies = shard_->bodies();
  context_.last_body_id = std::max(context_.last_body_id, bodies.highest_id());
  if (bodies.pinned().empty()) return;
  proposals_.Add(UnpinEntry{{bodies.pinned().begin(), bodies.pinned().end()}}, OtherProposal{});
}

void BodyWriter::StepDown() {
  held_.clear();
  held_keys_.clear();
  uploading_.clear();
  pinned_.clear();
  imported_.clear();
  held_bytes_ = 0;
}

bool BodyWriter::ShouldShare(std::size_t bytes, std::size_t queues) const {
  const BodyOptions& options = context_.node.options.bodies;
  return IsLarge(bytes) ||
         (bytes >= options.shared_bytes_min && bytes * (queues - 1) >= options.saved_bytes_min);
}

// ---- Chunks -----------------------------------------------------------------------------------

BodyId BodyWriter::Add(const SharedBytes& payload, bool resident, std::int64_t keep_ms) {
  LeaderBodies& bodies = context_.bodies;
  BodyId& id = bodies.named[MakePayloadKey(payload, resident)];
  if (id == 0) id = ++context_.last_body_id;
  const auto [at, added] = pinned_.try_emplace(id, Upload{id, payload, resident});
  Upload& upload = at->second;
  upload.keep_until_ms = std::max(upload.keep_until_ms, context_.now_ms + keep_ms);
  if (!added) return upload.id;
  if (!resident) upload.cached = bodies.cache.Insert(upload.id, payload);
  bodies.pending_bytes += payload.size();
  if (payload.size() > context_.node.options.bodies.chunk_bytes) {
    uploading_.push_back(&upload);
  } else {
    ProposeChunk(upload);
  }
  return upload.id;
}

BodyId BodyWriter::AddImported(const ImportedPayload& payload) {
  if (!payload.bytes) return 0;
  if (imported_.size() >= kImportedPayloadsMax && !imported_.contains(payload.digest)) {
    imported_.clear();
  }
  imported_until_ms_ = context_.now_ms + kImportedPayloadsKeepMs;
  const auto [known, is_new] = imported_.try_emplace(payload.digest, 0);
  // Every body takes memory on every replica, so a small payload must prove to be shared.
  if (is_new && !ShouldShare(payload.bytes.size(), 2)) return 0;
  BodyId& id = known->second;
  const std::int64_t keep_ms = is_new ? 0 : kImportedBodyKeepMs;
  if (const auto pinned = pinned_.find(id); pinned != pinned_.end()) {
    pinned->second.keep_until_ms = context_.now_ms + keep_ms;
    return id;
  }
  // Under a known ID, the first chunk pins the stored body again, or creates it if it is gone.
  context_.bodies.named[MakePayloadKey(payload.bytes, false)] = id;
  id = Add(payload.bytes, false, keep_ms);
  Upload& upload = pinned_.at(id);
  std::erase(uploading_, &upload);
  while (!upload.is_proposed()) ProposeChunk(upload);
  return id;
}

void BodyWriter::UpdateChunkLoad() {
  pacer_.Update(context_.state->bodies().dirty_large_bytes(), context_.bodies.chunks_in_flight,
                context_.now_ms);
}

bool BodyWriter::ProposeChunks() {
  const LeaderBodies& bodies = context_.bodies;
  if (bodies.pending_bytes == 0) return false;
  UpdateChunkLoad();
  const BodyOptions& options = context_.node.options.bodies;
  const bool is_paced = !context_.node.is_stopping;
  if (is_paced && pacer_.MustPause(options)) return false;
  const std::size_t window = is_paced ? pacer_.GetWindow(options) : SIZE_MAX;
  bool has_proposed = false;
  while (bodies.chunks_in_flight < window && !uploading_.empty()) {
    Upload& upload = *uploading_.front();
    uploading_.pop_front();
    ProposeChunk(upload);
    has_proposed = true;
    if (upload.is_proposed()) {
      may_release_ = true;
    } else {
      uploading_.push_back(&upload);
    }
  }
  UpdateChunkLoad();
  return has_proposed;
}

std::uint64_t BodyWriter::EvictBodies(std::uint64_t bytes_max) {
  LeaderBodies& bodies = context_.bodies;
  const Bodies& stored = context_.state->bodies();
  for (const BodyId id : bodies.freed) {
    if (stored.Find(id) == nullptr) bodies.cache.Drop(id);
  }
  bodies.freed.clear();
  bodies.cache.Evict(bytes_max);
  // A checkpoint copies all dirty chunks in one turn, on followers too.
  UpdateChunkLoad();
  context_.output.wants_checkpoint |= pacer_.NeedsCheckpoint(context_.node.options.bodies);
  context_.store_counters.bodies.Set(static_cast<std::int64_t>(stored.size()));
  context_.store_counters.body_pending_bytes.Set(static_cast<std::int64_t>(bodies.pending_bytes));
  return bodies.cache.bytes();
}

void BodyWriter::ProposeChunk(Upload& upload) {
  const std::size_t size = upload.payload.size();
  const ChunkEntry chunk{upload.id, static_cast<std::uint32_t>(size),
                         static_cast<std::uint32_t>(upload.proposed), upload.resident,
                         upload.payload.bytes().subspan(
                             upload.proposed, std::min(context_.node.options.bodies.chunk_bytes,
                                                       size - upload.proposed))};
  upload.proposed += chunk.bytes.size();
  context_.bodies.pending_bytes -= chunk.bytes.size();
  if (chunk.bytes.size() == size) return proposals_.Add(chunk, OtherProposal{}, Urgency::kLazy);
  ++context_.bodies.chunks_in_flight;
  proposals_.Add(chunk, BarrierProposal{[this, id = upload.id, payload = upload.payload] {
                   --context_.bodies.chunks_in_flight;
                   shard_->AdoptPayload(id, payload);
                 }});
}

// ---- Held entries -----------------------------------------------------------------------------

bool BodyWriter::AreProposed(std::span<const BodyId> bodies) const {
  return std::ranges::all_of(
      bodies, [this](BodyId body) { return body == 0 || pinned_.at(body).is_proposed(); });
}

bool BodyWriter::MustWait(std::span<const BodyId> bodies, std::span<const OrderKey> keys) const {
  return !AreProposed(bodies) || std::ranges::any_of(keys, [this](const OrderKey& key) {
    return held_keys_.contains(key);
  });
}

// The shard takes each source's numbers in rising order, and later ones may overtake this one.
void BodyWriter::Defer(const Source& source, bool retain) {
  if (source.number == 0) return;
  proposals_.Add(DeferEntry{source, retain, held_.empty()}, OtherProposal{}, Urgency::kLazy);
}

void BodyWriter::Await(std::vector<BodyId> bodies, std::vector<OrderKey> keys,
                       std::function<void()> on_ready) {
  Hold({std::move(bodies), std::move(keys), {}, OtherProposal{}, std::move(on_ready)});
}

void BodyWriter::Hold(Held held) {
  std::erase(held.bodies, BodyId{0});
  for (const BodyId body : held.bodies) ++pinned_.at(body).holders;
  if (held.command) held_keys_.insert(held.keys.begin(), held.keys.end());
  held_bytes_ += held.command.size();
  held_.push_back(std::move(held));
}

void BodyWriter::CancelHeld(SourceId source) {
  for (Held& held : held_) {
    if (held.source != source) continue;
    held.source = SourceId(0);
    held_bytes_ -= held.command.size();
    held.command = proposals_.Encode(UnpinEntry{});
    held_bytes_ += held.command.size();
    context_.counters.Drop(session::DropReason::kLeaderChanged);
  }
}

void BodyWriter::Release() {
  if (!std::exchange(may_release_, false)) return;
  held_keys_.clear();  // While the loop runs, those of the entries before the current one.
  for (auto at = held_.begin(); at != held_.end();) {
    if (MustWait(at->bodies, at->keys)) {
      if (at->command) held_keys_.insert(at->keys.begin(), at->keys.end());
      ++at;
      continue;
    }
    for (const BodyId body : at->bodies) --pinned_.at(body).holders;
    held_bytes_ -= at->command.size();
    if (at->command) {
      proposals_.AddEncoded(std::move(at->command), std::move(at->proposal));
    } else {
      at->on_ready();
    }
    at = held_.erase(at);
  }
}

// ---- Unpinning --------------------------------------------------------------------------------

void BodyWriter::Flush() {
  if (context_.now_ms >= imported_until_ms_) imported_.clear();
  if (pinned_.empty()) return;
  UnpinEntry unpin;
  std::vector<std::pair<BodyId, CachedBody>> cached;
  for (auto at = pinned_.begin(); at != pinned_.end();) {
    Upload& upload = at->second;
    if (!upload.is_idle() || upload.keep_until_ms > context_.now_ms) {
      ++at;
      continue;
    }
    unpin.bodies.push_back(upload.id);
    if (upload.cached) cached.emplace_back(upload.id, std::move(upload.cached));
    context_.bodies.named.erase(MakePayloadKey(upload.payload, upload.resident));
    at = pinned_.erase(at);
  }
  if (unpin.bodies.empty()) return;
  // The entries before the unpin are delivered from the publisher's buffer, not read back: it stays
  // in the cache until the end of the turn that applies them.
  auto refresh = [this, cached = std::move(cached)] {
    for (const auto& [id, payload] : cached) context_.bodies.cache.Insert(id, *payload);
  };
  proposals_.Add(unpin, BarrierProposal{std::move(refresh)}, Urgency::kLazy);
}

std::int64_t BodyWriter::GetNextDeadline() const {
  std::int64_t next = imported_.empty() ? INT64_MAX : imported_until_ms_;
  for (const auto& [id, upload] : pinned_) {
    if (upload.is_idle()) next = std::min(next, upload.keep_until_ms);
  }
  return next;
}

}  // namespace tern::replica
