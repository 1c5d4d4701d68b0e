// Retained messages as every replica of their shard has them: one value a topic.
//
// Whether there is room for one more is decided by the leader before it is proposed: the limit is
// of all shards together. What has expired goes with Expire(), which is part of an entry like
// everything else; readers leave it out. Pure: time is a parameter.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/session/message.h"
#include "broker/store/state/message_list.h"
#include "broker/store/state/row_mark.h"
#include "broker/store/state/shard_time.h"
#include "broker/store/state/state_hash.h"
#include "broker/store/state/young_rows.h"
#include "storage/base/fields.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

class RetainedValues {
 public:
  struct Value {
    session::MessageRef message;
    std::uint64_t expires_at_ms = kNeverMs;
    RowMark row = {};
    // Places in the lists below, from 1; 0: it is not there.
    std::uint32_t changed_at = 0;
    std::uint32_t given_at = 0;
    BodyId body = 0;  // a resident one, whose bytes `message` shares

    // The message as its row and the state hash have it.
    [[nodiscard]] mqtt::MessageView GetRowMessage() const {
      return body == 0 ? message->view() : StripPayload(message->view());
    }
  };

  explicit RetainedValues(YoungRows& young) : young_(young) {}

  // Stores the message of its topic and returns the value. An empty payload removes the value
  // [MQTT-3.3.1-6], and the result is null.
  const Value* Set(const session::MessageRef& message, std::uint64_t now_ms, BodyId body = 0);
  // Returns null if the topic has no value.
  [[nodiscard]] const Value* Find(std::string_view topic) const;
  // Removes up to `at_most` values that are over, the earliest first; returns how many.
  std::uint32_t Expire(std::uint64_t now_ms, std::uint32_t at_most);

  // When Expire() has something to do next; kNeverMs: never.
  [[nodiscard]] std::uint64_t NextDeadlineMs() const {
    return deadlines_.empty() ? kNeverMs : deadlines_.begin()->first;
  }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  // What the tables do not have; after the deletions.
  void Give(table::Batch& batch, FieldWriter& out);
  void Done(bool durable);
  Status Load(const table::Engine& engine, table::ShardId shard);

  // By topic.
  [[nodiscard]] const std::map<std::string, Value, std::less<>>& values() const { return values_; }
  // Those Between() these topics.
  void AddTo(StateHash& hash, std::string_view after, std::string_view last) const;

 private:
  using Values = std::map<std::string, Value, std::less<>>;

  const Value* Add(std::string_view topic, Value value);
  void AddBytes(std::string_view topic, std::uint64_t change);
  void Erase(Values::iterator at);
  // Its row is to be put, which it was not before.
  void Young(Values::value_type& one);
  void ListChanged(Values::value_type& one);

  YoungRows& young_;
  Values values_;
  std::set<std::pair<std::uint64_t, std::string>> deadlines_;  // of the values that have one
  std::uint64_t bytes_ = 0;
  // Those that the tables do not have, and those that the checkpoint under way gives them; null:
  // gone meanwhile. To find a million topics again takes seconds.
  std::vector<Values::value_type*> changed_;
  std::vector<Values::value_type*> given_;
};

}  // namespace tern::replica
