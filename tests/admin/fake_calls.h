// The table of the admin service with calls that tests see through: GetClient and ListClients
// answer from a list, Publish remembers, all others are not there.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "broker/admin/api/call_table.h"

namespace tern::admin {

struct FakeCalls {
  std::vector<std::string> clients = {"a", "b/c"};
  std::vector<std::string> published;  // "topic payload"; calls may run at once
  std::mutex published_mutex;
  std::function<void()> during_publish = {};  // on the thread of the call

  // Refers to this.
  [[nodiscard]] const CallTable& Table();

  CallTable table = {};  // filled by Table()
};

}  // namespace tern::admin
