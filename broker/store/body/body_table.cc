#include "broker/store/body/body_table.h"

#include <algorithm>
#include <string_view>

#include "storage/base/fields.h"

namespace tern::replica {
namespace {

// Only selects the one candidate to compare with, so a sample is enough.
std::size_t ComputeFingerprint(const SharedBytes& payload) {
  const std::string_view text = AsText(payload.bytes());
  const std::size_t sample = std::min<std::size_t>(text.size(), 64);
  std::size_t fingerprint = text.size();
  for (const std::size_t at : {std::size_t{0}, (text.size() - sample) / 2, text.size() - sample}) {
    fingerprint = fingerprint * 31 + std::hash<std::string_view>{}(text.substr(at, sample));
  }
  return fingerprint;
}

}  // namespace

std::shared_ptr<BodyTable> BodyTable::OpenShared(BodyEnvironment& environment,
                                                 const std::string& peer) {
  std::weak_ptr<BodyTable>& known = environment.peer_tables[peer];
  std::shared_ptr<BodyTable> table = known.lock();
  if (table == nullptr) {
    table = std::make_shared<BodyTable>(environment, peer);
    known = table;
  }
  return table;
}

BodyTable::BodyTable(BodyEnvironment& environment, std::string peer)
    : environment_(environment),
      peer_(std::move(peer)),
      limits_(environment.limits),
      bytes_(environment.counters.outgoing_bytes) {
  if (peer_.empty()) limits_.cache_bytes = 0;
}

BodyTable::~BodyTable() {
  environment_.peer_tables.erase(peer_);
  for (const auto& [address, body] : bodies_) {
    bytes_.Add(-static_cast<std::int64_t>(body.payload.size()));
  }
}

// The table holds each buffer whose address it remembers, so no address is reused.
BodyTable::Address BodyTable::GetAddress(const SharedBytes& payload) {
  return {reinterpret_cast<std::uintptr_t>(payload.bytes().data()), payload.size()};
}

BodyTable::Cache& BodyTable::GetCache(std::size_t size) {
  if (size <= limits_.chunk_bytes) return caches_[0];
  return caches_[size <= limits_.cache_bytes / 4 ? 1 : 2];
}

std::size_t BodyTable::GetBytesMax(const Cache& cache) const {
  if (peer_.empty()) return 0;
  const std::size_t bytes = limits_.GetClassBytes(environment_.peer_tables.size());
  return &cache == &caches_.front() ? bytes / 4 : bytes;
}

BodyTable::Body* BodyTable::Find(const SharedBytes& payload) {
  const Address address = GetAddress(payload);
  if (const auto found = bodies_.find(address); found != bodies_.end()) return &found->second;
  if (payload.size() > limits_.cache_bytes) return nullptr;
  const auto candidate = by_fingerprint_.find(ComputeFingerprint(payload));
  if (candidate == by_fingerprint_.end()) return nullptr;
  Body& body = *candidate->second;
  if (GetAddress(body.alias_) == address) return &body;
  if (AsText(body.payload.bytes()) != AsText(payload.bytes())) return nullptr;
  body.alias_ = payload;
  return &body;
}

BodyTable::Body& BodyTable::Pin(const SharedBytes& payload) {
  Cache& cache = GetCache(payload.size());
  if (Body* const known = Find(payload)) {
    if (known->pins_++ == 0) {
      cache.bodies.erase(known->position_);
      cache.bytes -= payload.size();
    }
    return *known;
  }
  while (!cache.bodies.empty() && cache.bytes + payload.size() > GetBytesMax(cache)) {
    EvictOldest(cache);
  }
  Body& body = bodies_[GetAddress(payload)];
  body.id = ++last_id_;
  body.payload = payload;
  body.pins_ = 1;
  body.fingerprint_ = ComputeFingerprint(payload);
  by_fingerprint_[body.fingerprint_] = &body;
  bytes_.Add(static_cast<std::int64_t>(payload.size()));
  return body;
}

void BodyTable::Unpin(Body& body) {
  if (--body.pins_ > 0) return;
  Cache& cache = GetCache(body.payload.size());
  body.unpinned_ms_ = now_ms_;
  body.position_ = cache.bodies.insert(cache.bodies.end(), &body);
  cache.bytes += body.payload.size();
  const std::size_t kept_min = limits_.cache_bytes == 0 ? 0 : 1;
  while (cache.bodies.size() > kept_min && cache.bytes > GetBytesMax(cache)) EvictOldest(cache);
}

void BodyTable::EvictExpired(std::uint64_t now_ms) {
  const bool first_call = std::exchange(now_ms_, now_ms) == 0;
  for (Cache& cache : caches_) {
    if (first_call) {
      for (Body* const body : cache.bodies) body->unpinned_ms_ = now_ms;
    }
    while (!cache.bodies.empty() &&
           now_ms >= cache.bodies.front()->unpinned_ms_ + limits_.cache_ms) {
      EvictOldest(cache);
    }
  }
}

void BodyTable::RemoveStream(Stream& stream) {
  for (auto& [address, body] : bodies_) body.transfers.erase(&stream);
}

void BodyTable::EvictOldest(Cache& cache) {
  const Body& body = *cache.bodies.front();
  cache.bodies.pop_front();
  cache.bytes -= body.payload.size();
  bytes_.Add(-static_cast<std::int64_t>(body.payload.size()));
  const auto indexed = by_fingerprint_.find(body.fingerprint_);
  if (indexed != by_fingerprint_.end() && indexed->second == &body) by_fingerprint_.erase(indexed);
  for (const auto& [stream, transfer] : body.transfers) {
    if (transfer.sent > 0) stream->OnEvicted(body.id);
  }
  bodies_.erase(GetAddress(body.payload));
}

}  // namespace tern::replica
