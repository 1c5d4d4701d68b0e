// Counts the messages that one loop publishes to each of the declared topic filters.
//
// One loop writes, any thread reads the rows. The filters never change: a reload makes new
// counters, which share the rows of the filters that stay.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "storage/base/counter.h"

namespace tern::session {

class TopicCounters {
 public:
  // Aligned, so that the rows of two loops share no cache line.
  struct alignas(64) Row {
    std::string filter;  // valid and not shared
    Counter messages;
    Counter payload_bytes;
  };

  explicit TopicCounters(std::vector<std::shared_ptr<Row>> rows) : rows_(std::move(rows)) {}

  void Count(const mqtt::MessageView& message);

 private:
  std::vector<std::shared_ptr<Row>> rows_;
};

}  // namespace tern::session
