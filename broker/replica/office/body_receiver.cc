#include "broker/replica/office/body_receiver.h"

#include <cstring>
#include <memory>
#include <utility>

namespace tern::replica {

void BodyReceiver::BeginRecord(std::uint64_t number) {
  attached_.clear();
  if (number == 1) Clear();
}

bool BodyReceiver::ReadOperation(std::uint8_t raw_kind, FieldReader& in) {
  const auto kind = static_cast<BodyKind>(raw_kind);
  if (kind < BodyKind::kBegin || kind > BodyKind::kRelease) return false;
  const auto id = in.Get<std::uint64_t>();
  const auto found = bodies_.find(id);
  in.Demand((found == bodies_.end()) == (kind == BodyKind::kBegin));
  if (!in.ok()) return true;
  switch (kind) {
    case BodyKind::kBegin:
      ReadBegin(id, in);
      break;
    case BodyKind::kChunk:
      ReadChunk(found->second, in);
      break;
    case BodyKind::kAttach:
      in.Demand(found->second.received == found->second.buffer.size());
      if (in.ok()) Attach(found->second.buffer);
      break;
    case BodyKind::kRelease:
      counters_.incoming_bytes.Add(-static_cast<std::int64_t>(found->second.buffer.size()));
      bodies_.erase(found);
      break;
  }
  return true;
}

void BodyReceiver::ReadBegin(std::uint64_t id, FieldReader& in) {
  const auto size = in.Get<std::uint32_t>();
  in.Demand(size != 0 && size <= body_bytes_max_);
  if (!in.ok()) return;
  // Not zeroed: each page is first touched in the turn that fills it.
  auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  Body& body = bodies_[id];
  body.data = buffer.get();
  body.buffer = SharedBytes::Adopt(std::move(buffer), size);
  counters_.incoming_bytes.Add(size);
  ReadChunk(body, in);
}

void BodyReceiver::ReadChunk(Body& body, FieldReader& in) {
  const auto chunk = in.GetBytes();
  in.Demand(!chunk.empty() && chunk.size() <= body.buffer.size() - body.received);
  if (!in.ok()) return;
  std::memcpy(body.data + body.received, chunk.data(), chunk.size());
  body.received += chunk.size();
}

SharedBytes BodyReceiver::TakeAttached() {
  if (attached_.empty()) return {};
  SharedBytes body = std::move(attached_.front());
  attached_.pop_front();
  return body;
}

void BodyReceiver::Clear() {
  for (const auto& [id, body] : bodies_) {
    counters_.incoming_bytes.Add(-static_cast<std::int64_t>(body.buffer.size()));
  }
  bodies_.clear();
  attached_.clear();
}

}  // namespace tern::replica
