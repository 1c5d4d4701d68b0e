#include "broker/store/body/body_sender.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"

namespace tern::replica {

BodySender::BodySender(wire::OutStream& stream, BodyEnvironment& environment,
                       std::shared_ptr<BodyTable> table)
    : stream_(stream),
      environment_(environment),
      limits_(environment.limits),
      counters_(environment.counters),
      table_(table != nullptr ? std::move(table) : std::make_shared<BodyTable>(environment)) {}

BodySender::~BodySender() {
  table_->RemoveStream(*this);
  for (const auto& [key, queue] : held_) {
    for (const Held& held : queue) {
      for (Body* const body : held.pinned) table_->Unpin(*body);
    }
  }
}

bool BodySender::IsSent(const Body& body) {
  const auto found = body.transfers.find(this);
  return found != body.transfers.end() && found->second.sent == body.payload.size();
}

void BodySender::OnEvicted(std::uint64_t id) {
  if (!closed_) WriteHeader(BodyKind::kRelease, id);
}

void BodySender::Send(Key key, Operation operation) {
  const auto is_unsent = [this](const SharedBytes& payload) {
    if (!IsLarge(payload)) return false;
    const Body* const body = table_->Find(payload);
    return body == nullptr || !IsSent(*body);
  };
  if (!IsHeld(key) && std::ranges::none_of(operation.bodies, is_unsent)) return Write(operation);
  Hold(key, std::move(operation), [this](const Operation& released) { Write(released); });
}

void BodySender::Hold(Key key, Operation operation, Release release) {
  Held held{std::move(operation), std::move(release), {}, sizeof(Held)};
  held.bytes += held.operation.size();
  for (SharedBytes& payload : held.operation.bodies) {
    if (!IsLarge(payload)) continue;
    Body& body = table_->Pin(payload);
    if (body.transfers.try_emplace(this).second) unsent_bytes_ += payload.size();
    payload = body.payload;  // frees a duplicate
    held.pinned.push_back(&body);
    held.bytes -= payload.size();
  }
  held_bytes_ += held.bytes;
  std::deque<Held>& queue = held_[key];
  queue.push_back(std::move(held));
  if (queue.size() == 1) ReleaseReady(key);
}

void BodySender::ReleaseReady(Key key) {
  std::deque<Held>& queue = held_.at(key);
  while (!queue.empty()) {
    for (Body* const body : queue.front().pinned) {
      if (IsSent(*body)) continue;
      std::vector<Key>& waiters = body->transfers.at(this).waiters;
      if (waiters.empty()) scheduled_.push_back(body);
      waiters.push_back(key);
      return;
    }
    Held held = std::move(queue.front());
    queue.pop_front();
    held_bytes_ -= held.bytes;
    held.release(std::move(held.operation));
    for (Body* const body : held.pinned) table_->Unpin(*body);
  }
  held_.erase(key);
}

void BodySender::Write(const Operation& operation) {
  if (closed_) return;
  // All are pinned first, so that a new one does not evict a large one that is needed next.
  std::vector<Body*> pinned(operation.bodies.size());
  for (const bool large : {true, false}) {
    for (std::size_t i = 0; i < pinned.size(); ++i) {
      if (IsLarge(operation.bodies[i]) == large) pinned[i] = &table_->Pin(operation.bodies[i]);
    }
  }
  for (Body* const body : pinned) {
    if (!IsSent(*body)) {
      TERN_CHECK(!IsLarge(body->payload), "a large body is sent before its operation");
      WriteChunk(*body);
    }
    (std::exchange(body->transfers.at(this).attached, true) ? counters_.reused : counters_.sent)
        .Add();
    WriteHeader(BodyKind::kAttach, body->id);
  }
  stream_.Append(operation.bytes);
  for (Body* const body : pinned) table_->Unpin(*body);
  stream_.Operation();
}

void BodySender::WriteHeader(BodyKind kind, std::uint64_t id) {
  stream_.out().Put(static_cast<std::uint8_t>(kind));
  stream_.out().Put(id);
}

std::size_t BodySender::WriteChunk(Body& body) {
  BodyTable::Transfer& transfer = body.transfers[this];
  const std::size_t size = std::min(limits_.chunk_bytes, body.payload.size() - transfer.sent);
  if (transfer.sent > 0) {
    WriteHeader(BodyKind::kChunk, body.id);
  } else if (IsLarge(body.payload)) {
    transfer.tagged = environment_.pool->Register(body.payload, limits_);
    WriteHeader(BodyKind::kBeginTagged, body.id);
    stream_.out().Put(transfer.tagged->tag());
  } else {
    WriteHeader(BodyKind::kBegin, body.id);
  }
  if (transfer.sent == 0) stream_.out().Put(static_cast<std::uint32_t>(body.payload.size()));
  stream_.out().PutBytes(body.payload.bytes().subspan(transfer.sent, size));
  transfer.sent += size;
  return size;
}

void BodySender::Flush(std::uint64_t now_ms) {
  while (!unconfirmed_.empty() && unconfirmed_.front().record <= stream_.answered()) {
    unconfirmed_bytes_ -= unconfirmed_.front().bytes;
    unconfirmed_.pop_front();
  }
  table_->EvictExpired(now_ms);
  while (!scheduled_.empty() && unconfirmed_bytes_ < limits_.window_bytes) {
    Body& body = *scheduled_.front();
    scheduled_.pop_front();
    const std::size_t size = WriteChunk(body);
    unconfirmed_.push_back({stream_.next(), size});
    unconfirmed_bytes_ += size;
    unsent_bytes_ -= size;
    stream_.Operation();
    if (IsSent(body)) {
      for (const Key key : std::exchange(body.transfers.at(this).waiters, {})) ReleaseReady(key);
    } else {
      scheduled_.push_back(&body);
    }
  }
  stream_.Flush(now_ms);
}

void BodySender::Close() {
  closed_ = true;
  scheduled_.clear();
  for (auto& [key, queue] : std::exchange(held_, {})) {
    for (Held& held : queue) {
      held.release(std::move(held.operation));
      for (Body* const body : held.pinned) table_->Unpin(*body);
    }
  }
}

std::size_t BodySender::GetBacklog(const SharedBytes& payload) {
  const Body* const known = IsLarge(payload) ? table_->Find(payload) : nullptr;
  const bool adds_large =
      IsLarge(payload) && (known == nullptr || !known->transfers.contains(this));
  return stream_.backlog() + held_bytes_ + (adds_large ? unsent_bytes_ : 0);
}

}  // namespace tern::replica
