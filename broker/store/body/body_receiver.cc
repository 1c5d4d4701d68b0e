#include "broker/store/body/body_receiver.h"

#include <memory>
#include <utility>

namespace tern::replica {

void BodyReceiver::BeginRecord(std::uint64_t number) {
  attached_.clear();
  if (number == 1) Clear();
}

bool BodyReceiver::ReadOperation(std::uint8_t raw_kind, FieldReader& in) {
  const auto kind = static_cast<BodyKind>(raw_kind);
  if (kind < BodyKind::kBegin || kind > BodyKind::kBeginTagged) return false;
  const auto id = in.Get<std::uint64_t>();
  const auto found = bodies_.find(id);
  const bool is_tagged = kind == BodyKind::kBeginTagged;
  in.Demand((found == bodies_.end()) == (kind == BodyKind::kBegin || is_tagged));
  if (!in.ok()) return true;
  switch (kind) {
    case BodyKind::kBegin:
    case BodyKind::kBeginTagged:
      ReadBegin(id, is_tagged, in);
      break;
    case BodyKind::kChunk:
      ReadChunk(found->second, in);
      break;
    case BodyKind::kAttach:
      in.Demand(found->second.received == found->second.size());
      if (in.ok()) attached_.push_back(found->second.buffer->bytes());
      break;
    case BodyKind::kRelease:
      environment_.counters.incoming_bytes.Add(-static_cast<std::int64_t>(found->second.size()));
      bodies_.erase(found);
      break;
  }
  return true;
}

void BodyReceiver::ReadBegin(std::uint64_t id, bool is_tagged, FieldReader& in) {
  const std::uint64_t tag = is_tagged ? in.Get<std::uint64_t>() : 0;
  const auto size = in.Get<std::uint32_t>();
  in.Demand(size != 0 && size <= body_bytes_max_);
  if (!in.ok()) return;
  Body& body = bodies_[id];
  body.buffer = is_tagged ? environment_.pool->Open(tag, size, environment_.limits)
                          : std::make_shared<BodyBuffer>(tag, size);
  environment_.counters.incoming_bytes.Add(size);
  ReadChunk(body, in);
}

void BodyReceiver::ReadChunk(Body& body, FieldReader& in) {
  const auto chunk = in.GetBytes();
  in.Demand(!chunk.empty() && chunk.size() <= body.size() - body.received);
  if (!in.ok()) return;
  if (!body.buffer->Write(body.received, chunk)) {
    // Two payloads have the same tag.
    auto own = std::make_shared<BodyBuffer>(body.buffer->tag(), body.size());
    in.Demand(own->Write(0, body.buffer->bytes().bytes().first(body.received)) &&
              own->Write(body.received, chunk));
    body.buffer = std::move(own);
  }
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
    environment_.counters.incoming_bytes.Add(-static_cast<std::int64_t>(body.size()));
  }
  bodies_.clear();
  attached_.clear();
}

}  // namespace tern::replica
