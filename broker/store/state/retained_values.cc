#include "broker/store/state/retained_values.h"

#include <utility>

#include "broker/store/state/shard_time.h"

namespace tern::replica {

const RetainedValues::Value* RetainedValues::Set(const session::MessageRef& stored,
                                                 std::uint64_t now_ms, BodyId body) {
  const mqtt::MessageView& message = stored->view();
  const auto before = values_.find(message.topic);
  if (message.payload.empty()) {
    if (before != values_.end()) Erase(before);
    return nullptr;
  }
  Value value{stored, SecondsAfter(now_ms, message.expiry_s, mqtt::kNoExpiry)};
  value.body = body;
  if (body != 0) young_.bodies.AddReference(body);
  if (before == values_.end()) return Add(message.topic, std::move(value));
  // The row stays and is written over.
  Value& kept = before->second;
  deadlines_.erase({kept.expires_at_ms, before->first});
  if (value.expires_at_ms != kNeverMs) deadlines_.emplace(value.expires_at_ms, before->first);
  AddBytes(message.topic, MessageCost(message) - MessageCost(kept.message->view()));
  if (kept.body != 0) young_.bodies.DropReference(kept.body);
  kept.body = body;
  kept.message = std::move(value.message);
  kept.expires_at_ms = value.expires_at_ms;
  if (kept.row.Change()) Young(*before);
  return &kept;
}

const RetainedValues::Value* RetainedValues::Find(std::string_view topic) const {
  const auto found = values_.find(topic);
  return found != values_.end() ? &found->second : nullptr;
}

const RetainedValues::Value* RetainedValues::Add(std::string_view topic, Value value) {
  AddBytes(topic, MessageCost(value.message->view()));
  if (value.expires_at_ms != kNeverMs) {
    deadlines_.emplace(value.expires_at_ms, std::string(topic));
  }
  const auto at = values_.emplace(topic, std::move(value)).first;
  if (at->second.row.young()) Young(*at);
  return &at->second;
}

void RetainedValues::AddBytes(std::string_view topic, std::uint64_t change) {
  bytes_ += change;
  young_.tenants.AddRetained(topic, change);
}

void RetainedValues::Young(Values::value_type& one) {
  ListChanged(one);
  young_.Add(one.first.size() + MessageCost(one.second.GetRowMessage()));
}

void RetainedValues::ListChanged(Values::value_type& one) {
  changed_.push_back(&one);
  one.second.changed_at = static_cast<std::uint32_t>(changed_.size());
}

std::uint32_t RetainedValues::Expire(std::uint64_t now_ms, std::uint32_t at_most) {
  std::uint32_t expired = 0;
  while (expired < at_most && !deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    Erase(values_.find(deadlines_.begin()->second));
    ++expired;
  }
  return expired;
}

void RetainedValues::Erase(Values::iterator at) {
  if (at->second.changed_at != 0) changed_[at->second.changed_at - 1] = nullptr;
  if (at->second.given_at != 0) given_[at->second.given_at - 1] = nullptr;
  if (at->second.row.in_tables()) young_.Delete(table::Table::kRetained, at->first);
  AddBytes(at->first, -std::uint64_t{MessageCost(at->second.message->view())});
  deadlines_.erase({at->second.expires_at_ms, at->first});
  if (at->second.body != 0) young_.bodies.DropReference(at->second.body);
  values_.erase(at);
}

void RetainedValues::AddTo(StateHash& hash, std::string_view after, std::string_view last) const {
  const auto [begin, end] = Between(values_, after, last);
  for (auto at = begin; at != end; ++at) {
    AddMessage(hash, at->second.GetRowMessage());
    if (at->second.body != 0) hash.Add(at->second.body);
    hash.Add(at->second.expires_at_ms);
  }
}

}  // namespace tern::replica
