// Counts the messages that one loop publishes to each of the declared topic filters.
//
// One loop writes, any thread reads. The filters never change; a reload makes new counters.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "broker/mqtt/message.h"
#include "storage/base/counter.h"

namespace tern::session {

class TopicCounters {
 public:
  struct Row {
    std::string filter;
    Counter messages;
    Counter payload_bytes;
  };

  // The filters are valid and not shared.
  explicit TopicCounters(std::span<const std::string> filters);

  void Count(const mqtt::MessageView& message);
  [[nodiscard]] std::span<const Row> rows() const { return rows_; }

 private:
  std::vector<Row> rows_;
};

}  // namespace tern::session
