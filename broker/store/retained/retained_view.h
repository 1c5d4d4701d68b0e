// The retained messages of one shard as its leader's readers see them, by topic and by filter.
//
// A value of QoS 0 is visible at once and logged later, the last one of each topic only. Any other
// is visible when its entry is applied. So a topic's entry may be applied after a later value has
// become visible: writes are numbered in order of arrival, and one that is older than the visible
// value changes nothing (G7).
//
// The limits are checked here, once: the shard stores whatever was admitted. They apply to the
// state after all proposed entries, so no two values get the same room (G9). If other shards hold
// values too, RetainedBudget must agree.
//
// Values share their bytes with the shard's state. Time is the loop's.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/session/message.h"
#include "broker/store/retained/retained_budget.h"
#include "broker/store/retained/retained_store.h"

namespace tern::replica {

class RetainedView {
 public:
  using Page = RetainedStore::Page;

  explicit RetainedView(RetainedLimits limits) : store_(limits) {}

  // Other shards count against the same limits.
  void ShareBudget(RetainedBudget& budget, std::uint32_t shard) {
    budget_ = &budget;
    shard_ = shard;
  }
  [[nodiscard]] bool shares_budget() const { return budget_ != nullptr; }
  // Whether this view is complete, and so the source of its shard's usage.
  void SetLed(bool is_led) {
    if (budget_ != nullptr) budget_->SetLed(shard_, is_led);
  }
  void UpdateBudget();

  // As RetainedStore::Scan().
  [[nodiscard]] Page Scan(std::string_view filter, std::string_view cursor, std::uint32_t count,
                          std::int64_t now_ms) const {
    return store_.Scan(filter, cursor, count, now_ms);
  }
  // The same, but of at most kPageBytes, or one message.
  static constexpr std::size_t kPageBytes = std::size_t{256} << 10;
  [[nodiscard]] Page ScanBounded(std::string_view filter, std::string_view cursor,
                                 std::uint32_t count, std::int64_t now_ms) const;

  // A value (or, without payload, its end) that is seen from now on and has to be logged.
  // kQuotaExceeded: there is no room, nothing changed.
  mqtt::Reason Show(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                    std::int64_t now_ms);
  // Topics whose values have to be logged; they are the caller's now.
  [[nodiscard]] std::vector<std::string> TakeUnlogged();
  // The same for one topic; false when its value is in the log.
  [[nodiscard]] bool TakeUnlogged(std::string_view topic);
  // Gives a topic back whose value could not be logged yet.
  void MarkUnlogged(std::string topic);
  [[nodiscard]] std::size_t unlogged() const { return unlogged_.size(); }
  // What is seen under a topic now; empty: nothing.
  [[nodiscard]] session::MessageRef Find(std::string_view topic, std::int64_t now_ms) const {
    return store_.Find(topic, now_ms);
  }

  // Whether there is room for it. Removes expired values if their room is needed.
  [[nodiscard]] bool MakeRoom(const mqtt::MessageView& message, std::int64_t now_ms);
  [[nodiscard]] std::string_view FindTopicWithControlCharacter() const {
    return store_.FindTopicWithControlCharacter();
  }
  // Whether a value that costs `after` would take its tenant beyond its share of the limits
  // (tenancy/usage/share.h).
  [[nodiscard]] bool ExceedsShare(std::string_view topic, std::uint64_t after) const;
  // A value (or, without payload, its end) is proposed; the answer is its number.
  [[nodiscard]] std::uint64_t Proposed(const mqtt::MessageView& message);
  // Readers see the proposed entry with this number only when it is applied.
  void MarkAwaited(std::string_view topic, std::uint64_t number) {
    FindInLog(topic)->awaited = number;
  }
  // The last such entry of the topic that is not applied yet; 0: none.
  [[nodiscard]] std::uint64_t FindAwaited(std::string_view topic) {
    const InLog* found = FindInLog(topic);
    return found == nullptr ? 0 : found->awaited;
  }
  // The entry with that number is applied; true if readers have not seen anything later.
  [[nodiscard]] bool Applied(std::string_view topic, std::uint64_t number);
  // What a shard has under a topic is seen from now on; an empty `message`: nothing.
  void Put(std::string_view topic, const session::MessageRef& message, std::int64_t expires_at_ms);

  // The value that is seen, in the shard's bytes. It ends when it would have: an entry has the time
  // that is left in whole seconds.
  void Share(const session::MessageRef& message) { store_.Share(message); }

  // Another leader goes on: what was seen and not logged is gone, and no entry comes back.
  void Forget();

  // After it: the next values go; true when none is left.
  [[nodiscard]] bool Clear(Slice& slice) { return store_.Clear(slice); }

  // Values whose time is over go.
  void Expire(std::int64_t now_ms) {
    while (ExpireFirst(now_ms)) {
    }
  }

  [[nodiscard]] std::uint64_t messages() const { return store_.messages(); }
  [[nodiscard]] std::uint64_t bytes() const { return store_.bytes(); }
  [[nodiscard]] std::uint64_t presence_messages() const { return store_.presence_messages(); }
  // A value of this topic is stored, or being logged.
  [[nodiscard]] bool Has(std::string_view topic) {
    return store_.CostOf(topic) != 0 || FindInLog(topic) != nullptr;
  }
  [[nodiscard]] bool HasRoomForPresence() const {
    return store_.HasRoomForPresence() && (budget_ == nullptr || budget_->HasRoomForPresence());
  }

 private:
  struct TopicHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  template <typename Value>
  using ByTopic = std::unordered_map<std::string, Value, TopicHash, std::equal_to<>>;

  // A topic with entries that are proposed and not applied.
  struct InLog {
    std::string_view name;
    std::uint32_t entries = 0;
    std::uint64_t seen = 0;     // entries with older numbers change nothing
    std::uint64_t awaited = 0;  // the last entry that readers see only when it is applied
    // What its value costs (0: there is none) for readers now, and when all is applied.
    std::uint64_t cost = 0;
    std::uint64_t cost_to_come = 0;
  };

  [[nodiscard]] InLog* FindInLog(std::string_view topic);
  void SetCosts(InLog& topic, std::uint64_t cost, std::uint64_t cost_to_come);
  [[nodiscard]] RetainedUsage GetUsage() const;
  bool ExpireFirst(std::int64_t now_ms);

  RetainedStore store_;
  ByTopic<InLog> in_log_;
  RetainedStore::More to_come_;        // beyond what readers see, when all entries are applied
  tenancy::Holdings tenants_to_come_;  // likewise
  RetainedBudget* budget_ = nullptr;
  std::uint32_t shard_ = 0;
  std::uint64_t largest_proposed_bytes_ = 0;
  // In the order in which they came first.
  std::vector<std::string> unlogged_;
  ByTopic<std::size_t> place_of_unlogged_;
  std::uint64_t last_number_ = 0;
};

}  // namespace tern::replica
