#include "broker/store/retained/retained_store.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/control_characters.h"
#include "broker/session/presence.h"

namespace tern::replica {

namespace {

constexpr std::int64_t kNever = INT64_MAX;

}  // namespace

void RetainedStore::Take(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                         std::int64_t now_ms) {
  if (message.payload.empty()) {
    Erase(message.topic);
    return;
  }
  const bool expires = message.expiry_s != mqtt::kNoExpiry;
  Put(session::MessageRef(message, shared_payload),
      expires ? now_ms + std::int64_t{message.expiry_s} * 1000 : kNever);
}

std::uint64_t RetainedStore::CostOf(std::string_view topic) const {
  const auto handle = tree_.Find(topic);
  return handle ? values_[*handle].message->cost() : 0;
}

// What StoredMessage::cost() will say of it.
std::uint64_t RetainedStore::CostOf(const mqtt::MessageView& message) {
  return sizeof(session::StoredMessage) + message.topic.size() + message.properties.size() +
         message.publisher.size() + message.payload.size();
}

bool RetainedStore::HasRoom(std::uint64_t before, std::uint64_t after, const More& more) const {
  // The store may be above a limit that was lowered, which must not freeze the values that exist.
  if (before != 0 && after <= before) return true;
  const std::uint64_t messages = tree_.size() + static_cast<std::uint64_t>(more.messages);
  const std::uint64_t bytes = bytes_ + static_cast<std::uint64_t>(more.bytes);
  return (before != 0 || messages < limits_.messages) && bytes - before + after <= limits_.bytes;
}

void RetainedStore::Put(session::MessageRef message, std::int64_t expires_at_ms) {
  Value value{std::move(message), expires_at_ms};
  bytes_ += value.message->cost();
  largest_bytes_ = std::max<std::uint64_t>(largest_bytes_, value.message->cost());
  const std::string_view topic = value.message->view().topic;  // lives as long as the value
  tenants_.Add(topic, {1, value.message->cost()});
  if (session::IsPresenceTopic(topic)) {
    ++presence_messages_;
    presence_bytes_ += value.message->cost();
  }
  routing::RetainedTree::Value handle = values_.size();
  if (free_.empty()) {
    values_.push_back(std::move(value));
  } else {
    handle = free_.back();
    free_.pop_back();
    values_[handle] = std::move(value);
  }
  if (mqtt::HasControlCharacter(topic)) with_control_characters_.insert(handle);
  if (expires_at_ms != kNever) deadlines_.emplace(expires_at_ms, handle);
  if (const auto replaced = tree_.Set(topic, handle)) Release(*replaced);
}

void RetainedStore::Erase(std::string_view topic) {
  if (const auto handle = tree_.Erase(topic)) Release(*handle);
}

bool RetainedStore::Clear(Slice& slice) {
  for (; !values_.empty() && !slice.spent(); slice.Spend(1)) {
    if (const session::MessageRef last = values_.back().message) Erase(last->view().topic);
    values_.pop_back();
  }
  free_.clear();  // Some of these places are gone.
  return values_.empty();
}

void RetainedStore::Share(const session::MessageRef& message) {
  const auto handle = tree_.Find(message->view().topic);
  if (handle) values_[*handle].message = message;
}

session::MessageRef RetainedStore::Find(std::string_view topic, std::int64_t now_ms) const {
  const auto handle = tree_.Find(topic);
  return handle ? Shown(values_[*handle], now_ms) : session::MessageRef();
}

session::MessageRef RetainedStore::Shown(const Value& value, std::int64_t now_ms) {
  if (value.expires_at_ms == kNever) return value.message;
  if (value.expires_at_ms <= now_ms) return {};
  mqtt::MessageView view = value.message->view();
  view.expiry_s = static_cast<std::uint32_t>((value.expires_at_ms - now_ms + 999) / 1000);
  return session::MessageRef(view, value.message->shared_payload());
}

RetainedStore::Page RetainedStore::Scan(std::string_view filter, std::string_view cursor,
                                        std::uint32_t count, std::int64_t now_ms) const {
  routing::RetainedTree::Cursor at;
  at.position = cursor;
  Page page;
  tree_.Scan(filter, at, count, [&](std::string_view, routing::RetainedTree::Value handle) {
    if (session::MessageRef shown = Shown(values_[handle], now_ms)) {
      page.messages.push_back(std::move(shown));
    }
  });
  if (!at.done) page.next = std::move(at.position);
  return page;
}

std::optional<std::string> RetainedStore::ExpireFirst(std::int64_t now_ms) {
  if (deadlines_.empty() || deadlines_.begin()->first > now_ms) return std::nullopt;
  std::string topic(values_[deadlines_.begin()->second].message->view().topic);
  Erase(topic);
  return topic;
}

void RetainedStore::Release(routing::RetainedTree::Value handle) {
  Value& value = values_[handle];
  bytes_ -= value.message->cost();
  tenants_.Add(value.message->view().topic, -tenancy::Amount{1, value.message->cost()});
  if (session::IsPresenceTopic(value.message->view().topic)) {
    --presence_messages_;
    presence_bytes_ -= value.message->cost();
  }
  if (value.expires_at_ms != kNever) deadlines_.erase({value.expires_at_ms, handle});
  with_control_characters_.erase(handle);
  value = {};
  free_.push_back(handle);
}

}  // namespace tern::replica
