#include "tests/store/state/table_rig.h"

#include <gtest/gtest.h>
#include <stdlib.h>

namespace tern::replica {

using table::Table;

TableRig::TableRig() {
  std::string name = (std::filesystem::temp_directory_path() / "ternmq-shard-XXXXXX").string();
  folder_ = mkdtemp(name.data());
  table::Options options;
  options.folder = folder_ / "tables";
  options.identity = {7};
  options.memory_bytes = 8ULL << 20U;
  options.free_bytes_min = 0;
  const Status status = table::Engine::Open(options, engine_);
  EXPECT_TRUE(status.ok()) << status.sentence();
}

TableRig::~TableRig() {
  engine_.reset();
  std::filesystem::remove_all(folder_);
}

TableRig::Rows TableRig::AllRows(table::ShardId shard) const {
  Rows rows;
  for (auto at = static_cast<unsigned>(Table::kSessions);
       at <= static_cast<unsigned>(Table::kShard); ++at) {
    const auto table = static_cast<Table>(at);
    const Status status =
        engine_->Scan(shard, table, [&](std::string_view key, std::string_view value) {
          rows.push_back({table, {std::string(key), std::string(value)}});
          return Status();
        });
    EXPECT_TRUE(status.ok()) << status.sentence();
  }
  return rows;
}

}  // namespace tern::replica
