// Serves what needs proof that this node still leads its shard (rule 8): scans of retained
// messages, floors for new subscriptions (G7), and responses to retained writes that are not
// logged.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/read_index_queue.h"
#include "broker/store/leader/retained_writer.h"

namespace tern::replica {

class RetainedReader {
 public:
  RetainedReader(LeaderContext& context, RetainedWriter& writer)
      : context_(context), writer_(writer) {}

  void Scan(const request::ScanRetained& request);
  void ReadFloor(const session::Ticket& ticket);
  // Requests a read index for all that waits.
  void Flush();
  void StepDown() {
    queue_.Clear();
    delayed_pages_.clear();
  }
  [[nodiscard]] std::int64_t GetNextDeadline() const {
    return delayed_pages_.empty() ? INT64_MAX : delayed_pages_.begin()->first;
  }
  [[nodiscard]] ReadIndexQueue& queue() { return queue_; }

 private:
  // Calls `read` with `argument` if this leadership lasts until a quorum has confirmed it.
  template <typename Argument>
  void RunConfirmed(void (RetainedReader::*read)(const Argument&), const Argument& argument);
  void SendPage(const request::ScanRetained& request);
  void SendFloor(const session::Ticket& ticket);
  void SendVersions(const std::vector<RetainedWriter::Answer>& answers);

  LeaderContext& context_;
  RetainedWriter& writer_;
  ReadIndexQueue queue_;
  std::multimap<std::int64_t, Event> delayed_pages_;  // by when they are due; see RecentWrites
};

}  // namespace tern::replica
