// The read-only API calls that list what a node's password, SCRAM, ACL and ban files contain.
//
// They show what is in force, not what is on disk, and never a hash or a key.
#pragma once

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "broker/admin/calls/node_calls.h"
#include "broker/admission/ban_list.h"
#include "broker/config/settings.h"

namespace tern::admin {

// The entries of limits.ban_file as last loaded. Any thread.
class FileBans {
 public:
  using Entries = std::vector<admission::BanEntry>;

  void Set(Entries entries) {
    auto loaded = std::make_shared<const Entries>(std::move(entries));
    const std::scoped_lock lock(mutex_);
    entries_.swap(loaded);
  }
  [[nodiscard]] std::shared_ptr<const Entries> Get() const {
    const std::scoped_lock lock(mutex_);
    return entries_;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const Entries> entries_ = std::make_shared<const Entries>();
};

// `node` and `bans` outlive the cluster's calls.
void AddFileCalls(NodeCalls& node, const config::Settings& settings, const FileBans& bans,
                  Cluster& cluster);

}  // namespace tern::admin
