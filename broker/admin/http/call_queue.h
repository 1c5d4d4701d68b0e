// Decides which API calls run, so that no tenant takes the workers or the connections of another
// or of the operators. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace tern::admin::http {

// An owner is a tenant, or empty for the operators. A call is named by a number that grows.
class CallQueue {
 public:
  // For the operators, and as many for all tenants together. A tenant gets another worker only
  // while more are free than it has, and tenants take turns.
  static constexpr std::size_t kWorkers = 4;
  // Of one owner: calls that wait, run or are being answered.
  static constexpr std::size_t kOpenMax = 32;

  // False: the owner has too many.
  [[nodiscard]] bool Add(const std::string& owner, std::uint64_t call);
  // Returns a waiting call that may run now.
  [[nodiscard]] std::optional<std::uint64_t> StartNext();
  // The call neither waits nor runs any more.
  void Finish(const std::string& owner, std::uint64_t call);
  // The connection of a finished call is closed.
  void Remove(const std::string& owner, std::uint64_t call);

 private:
  struct Calls {
    std::set<std::uint64_t> open;
    std::set<std::uint64_t> waiting;
    std::set<std::uint64_t> running;
  };

  std::map<std::string, Calls> owners_;
  std::string last_tenant_;  // that got a worker
};

}  // namespace tern::admin::http
