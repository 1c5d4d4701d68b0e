// The messages of one queue, by rising sequence number. An empty list allocates nothing: a million
// sessions have one each.
//
// A list is one vector until Pack() compresses the entries whose messages are paged out, from 48
// bytes each to about 3. It then consists of a front, packed blocks and a back. Reading leaves
// entries packed; changing one moves its block and all earlier ones to the front.
//
// Appending is at the back, removing mostly at the front; either moves few or no others. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/session/message.h"
#include "broker/store/state/body_id.h"
#include "broker/store/state/shard_time.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

// What a message counts in limits: the same in every program, whatever memory it takes.
[[nodiscard]] inline std::uint64_t MessageCost(const mqtt::MessageView& message) {
  constexpr std::uint64_t kOverhead = 96;
  return kOverhead + message.topic.size() + message.properties.size() + message.payload.size();
}

struct QueuedMessage {
  // What few messages have.
  struct Details {
    std::string group;  // the shared subscription that picked this session
    std::vector<std::uint32_t> identifiers;
  };

  // Empty once received (only the number is still owed), and while only the tables have it.
  session::MessageRef message;
  std::unique_ptr<Details> details;
  std::uint64_t sequence = 0;
  std::uint64_t expires_at_ms = kNeverMs;  // message time
  BodyId body = 0;         // the payload, which `message` then lacks; 0 once received
  std::uint32_t cost = 0;  // MessageCost(), the body included
  mqtt::QoS qos = mqtt::QoS::k1;
  bool retain : 1 = false;
  bool received : 1 = false;
  bool grouped : 1 = false;  // picked from a shared subscription
  // In a global session, the TenantCounts::Slot of the tenant that is charged for it, or 0.
  std::uint32_t payer : 21 = 0;

  void SetPayer(std::uint64_t slot) { payer = slot & 0x1F'FFFFU; }

  // Only the tables have it: Shard::NeedsPage().
  [[nodiscard]] bool away() const { return !message && !received; }
  // The part of `cost` that `message` accounts for, while that is in memory.
  [[nodiscard]] std::uint64_t memory_cost() const {
    return body == 0 ? cost : MessageCost(message->view());
  }
  [[nodiscard]] std::string_view group() const {
    return details != nullptr ? std::string_view(details->group) : std::string_view();
  }
  [[nodiscard]] std::span<const std::uint32_t> identifiers() const {
    return details != nullptr ? std::span<const std::uint32_t>(details->identifiers)
                              : std::span<const std::uint32_t>();
  }
};

static_assert(sizeof(QueuedMessage) == 48);

// Everything but `message` and `details`.
[[nodiscard]] QueuedMessage CopyIndexEntry(const QueuedMessage& message);

class MessageList {
 public:
  // Valid until the list changes, and false at its end. It may own the entry that it points to, so
  // a reference to that lasts only until the iterator is advanced or destroyed.
  class Iterator {
   public:
    using value_type = QueuedMessage;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    const QueuedMessage& operator*() const { return *at_; }
    const QueuedMessage* operator->() const { return at_; }
    Iterator& operator++() {
      if (++at_ == end_ && list_->rest_ != nullptr) Enter(next_part_, 0);
      return *this;
    }
    void operator++(int) { ++*this; }
    // For a reader of the messages.
    void PrefetchAhead() const {
      if (end_ - at_ > 3) at_[3].message.Prefetch();
    }
    explicit operator bool() const { return at_ != end_; }
    bool operator==(std::default_sentinel_t) const { return at_ == end_; }

   private:
    friend class MessageList;

    explicit Iterator(const MessageList& list) : list_(&list) {}
    void Seek(std::span<const QueuedMessage> entries, std::uint64_t sequence) {
      at_ = entries.data() + FindPlace(entries, sequence);
      end_ = entries.data() + entries.size();
    }
    // `part` counts the blocks, and then the back.
    void Enter(std::size_t part, std::uint64_t sequence);

    const MessageList* list_ = nullptr;
    const QueuedMessage* at_ = nullptr;
    const QueuedMessage* end_ = nullptr;
    std::size_t next_part_ = 0;
    std::shared_ptr<std::vector<QueuedMessage>> decoded_;
  };

  [[nodiscard]] Iterator begin() const { return LowerBound(0); }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }
  // The first message with this sequence number or a higher one.
  [[nodiscard]] Iterator LowerBound(std::uint64_t sequence) const {
    if (IsInRest(sequence)) return LowerBoundInRest(sequence);
    Iterator at(*this);
    at.Seek(front(), sequence);
    return at;
  }
  // The message with `place` others before it.
  [[nodiscard]] Iterator At(std::size_t place) const;
  [[nodiscard]] std::size_t size() const {
    return front().size() + (rest_ != nullptr ? rest_->packed + rest_->back.size() : 0);
  }
  [[nodiscard]] bool empty() const { return rest_ == nullptr && front().empty(); }
  // 0 if it is empty.
  [[nodiscard]] std::uint64_t last_sequence() const {
    if (rest_ == nullptr) return empty() ? 0 : messages_.back().sequence;
    return rest_->back.empty() ? rest_->blocks.back().last_sequence : rest_->back.back().sequence;
  }

  // Null if there is no such message. Valid until the list changes.
  [[nodiscard]] QueuedMessage* Edit(std::uint64_t sequence) {
    while (IsInRest(sequence)) UnpackNext();
    const std::size_t place = first_ + FindPlace(front(), sequence);
    return place < messages_.size() && messages_[place].sequence == sequence ? &messages_[place]
                                                                             : nullptr;
  }
  // The front and the back: all entries that may have their message in memory.
  [[nodiscard]] std::array<std::span<QueuedMessage>, 2> unpacked() {
    return {std::span(messages_).subspan(first_),
            rest_ != nullptr ? std::span(rest_->back) : std::span<QueuedMessage>()};
  }
  // Packs entries up to `sequence`, which never falls; none of them has its message in memory.
  // `packed_total` counts packed entries, and outlives the list.
  void Pack(std::uint64_t sequence, std::uint64_t& packed_total);

  void Append(QueuedMessage&& message) {
    if (rest_ != nullptr) return rest_->back.push_back(std::move(message));
    if (first_ > 0 && messages_.size() == messages_.capacity() && first_ >= size()) Close();
    PrefetchAppend(messages_);
    messages_.push_back(std::move(message));
  }
  // `message` is from Edit().
  void Remove(QueuedMessage& message) {
    const auto begin = messages_.begin() + static_cast<std::ptrdiff_t>(first_);
    const auto gone = begin + (&message - &*begin);
    const auto after = static_cast<std::size_t>(messages_.end() - gone) - 1;
    // Acknowledgements come in order, and long after a follower has last touched their messages.
    constexpr std::size_t kAhead = 6;
    if (after >= kAhead) gone[kAhead].message.PrefetchRelease();
    if (after >= 2 * kAhead) Prefetch(&gone[2 * kAhead], sizeof(message));
    if (static_cast<std::size_t>(gone - begin) <= after) {
      std::move_backward(begin, gone, gone + 1);
      *begin = {};
      ++first_;
    } else {
      messages_.erase(gone);
    }
    ResetIfEmpty();
  }
  // Calls `remove` once for each message from place `from` on, in order, and removes those for
  // which it returns true. It leaves the others unchanged.
  void RemoveIf(std::size_t from, const std::function<bool(QueuedMessage&)>& remove);
  void Clear() { *this = MessageList(); }
  // `append` gets the vector to add to at its end.
  template <typename Append>
  auto Extend(const Append& append) {
    return append(rest_ != nullptr ? rest_->back : messages_);
  }

 private:
  static constexpr std::size_t kKeptWhenEmpty = 64;

  struct Block {
    explicit Block(std::span<const QueuedMessage> entries);
    void AppendTo(std::vector<QueuedMessage>& entries) const;

    std::uint64_t last_sequence;
    std::size_t size;
    std::vector<std::uint8_t> bytes;
  };
  // What follows the front. It has at least one block.
  struct Rest {
    explicit Rest(std::uint64_t& total) : packed_total(total) {}
    Rest(const Rest&) = delete;
    ~Rest() { SetPacked(0); }
    void SetPacked(std::size_t count) { packed_total += count - std::exchange(packed, count); }

    std::deque<Block> blocks;
    std::vector<QueuedMessage> back;
    std::size_t packed = 0;  // entries in `blocks`
    std::uint64_t& packed_total;
  };

  // Of the first entry with this sequence number or a higher one.
  [[nodiscard]] static std::size_t FindPlace(std::span<const QueuedMessage> entries,
                                             std::uint64_t sequence) {
    if (entries.empty() || sequence <= entries.front().sequence) return 0;
    const std::uint64_t without_gaps = sequence - entries.front().sequence;
    if (without_gaps < entries.size() && entries[without_gaps].sequence == sequence) {
      return without_gaps;
    }
    return std::ranges::lower_bound(entries, sequence, {}, &QueuedMessage::sequence) -
           entries.begin();
  }
  [[nodiscard]] std::span<const QueuedMessage> front() const {
    return {messages_.data() + first_, messages_.size() - first_};
  }
  [[nodiscard]] bool IsInRest(std::uint64_t sequence) const {
    return rest_ != nullptr && (front().empty() || sequence > messages_.back().sequence);
  }
  [[nodiscard]] Iterator LowerBoundInRest(std::uint64_t sequence) const;
  // Moves the first block to the front, and the back with the last block.
  void UnpackNext();
  void PackFront();
  void ResetIfEmpty() {
    if (!front().empty()) return;
    messages_.clear();
    first_ = 0;
    if (messages_.capacity() > kKeptWhenEmpty) messages_.shrink_to_fit();
  }
  void Close() {
    messages_.erase(messages_.begin(), messages_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }

  std::vector<QueuedMessage> messages_;  // the front
  std::size_t first_ = 0;                // those before are gone
  std::unique_ptr<Rest> rest_;
};

}  // namespace tern::replica
