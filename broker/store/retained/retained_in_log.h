// Retained values that are proposed and not applied, by topic: which of them readers still wait
// for, and how much more there will be when all of them are applied.
//
// What a topic costs counts twice at most: what readers see of it, and what its last entry brings.
// Pure. Home: the worker.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "broker/store/retained/retained_store.h"

namespace tern::replica {

class RetainedInLog {
 public:
  struct Topic {
    std::uint32_t entries = 0;
    std::uint64_t seen = 0;     // entries with older numbers change nothing
    std::uint64_t awaited = 0;  // the last entry that readers see only when it is applied
    // What its value costs (0: there is none) for readers now, and when all is applied.
    std::uint64_t cost = 0;
    std::uint64_t cost_to_come = 0;
  };

  // Null: no write is in the log.
  [[nodiscard]] Topic* Find(std::string_view topic);
  // The same, made if need be; its value costs `cost` now.
  Topic& FindOrMake(std::string_view topic, std::uint64_t cost);
  void SetCosts(Topic& topic, std::uint64_t cost, std::uint64_t cost_to_come);
  // An entry of the topic has been applied.
  void Applied(std::string_view topic);
  // None will be.
  void clear();

  // What there will be beyond what readers see.
  [[nodiscard]] const RetainedStore::More& to_come() const { return to_come_; }

 private:
  std::unordered_map<std::string, Topic> topics_;
  RetainedStore::More to_come_;
};

}  // namespace tern::replica
