// Tables in a folder of their own, for as long as a test takes.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/table/engine.h"

namespace tern::replica {

class TableRig {
 public:
  TableRig();
  ~TableRig();
  TableRig(const TableRig&) = delete;
  TableRig& operator=(const TableRig&) = delete;

  [[nodiscard]] table::Engine& engine() { return *engine_; }
  // All rows of a shard: table, key, value.
  using Rows = std::vector<std::pair<table::Table, table::Row>>;
  [[nodiscard]] Rows AllRows(table::ShardId shard) const;

 private:
  std::filesystem::path folder_;
  std::unique_ptr<table::Engine> engine_;
};

}  // namespace tern::replica
