// Rows, one or a page of them.
#include <rocksdb/db.h>

#include "storage/base/check.h"
#include "storage/table/parts.h"

namespace tern::table {

Status Engine::Get(ShardId shard, Table table, std::string_view key, std::string& value) const {
  const std::string row = RowKey(shard, parts_->GenerationOf(shard), table, key);
  return parts_->Translate(parts_->db->Get(rocksdb::ReadOptions(), row, &value), "cannot be read");
}

Status Engine::ReadPage(ShardId shard, const PageRequest& request, std::vector<Row>& rows,
                        std::string& next) const {
  TERN_CHECK(request.rows_max > 0, "a page has room for a row");
  rows.clear();
  next.clear();
  const std::uint32_t generation = parts_->GenerationOf(shard);
  const std::string end = request.before.empty()
                              ? AfterPrefix(RowKey(shard, generation, request.table, {}))
                              : RowKey(shard, generation, request.table, request.before);
  const rocksdb::Slice end_slice(end);
  rocksdb::ReadOptions read;
  read.iterate_upper_bound = &end_slice;
  const std::unique_ptr<rocksdb::Iterator> it(parts_->db->NewIterator(read));
  std::size_t bytes = 0;
  for (it->Seek(RowKey(shard, generation, request.table, request.from)); it->Valid(); it->Next()) {
    rocksdb::Slice key = it->key();
    key.remove_prefix(kRowPrefixBytes);
    bytes += key.size() + it->value().size();
    if (rows.size() == request.rows_max || (bytes > request.bytes_max && !rows.empty())) {
      next = key.ToString();
      break;
    }
    rows.push_back({key.ToString(), it->value().ToString()});
  }
  if (it->status().ok()) return {};
  rows.clear();
  next.clear();
  return parts_->Translate(it->status(), "cannot be read");
}

Status Engine::Scan(ShardId shard, Table table, const Visit& visit, std::string_view from,
                    std::string_view before) const {
  const std::string prefix = RowKey(shard, parts_->GenerationOf(shard), table, {});
  const std::string begin = prefix + std::string(from);
  const std::string end = before.empty() ? AfterPrefix(prefix) : prefix + std::string(before);
  const rocksdb::Slice end_slice(end);
  rocksdb::ReadOptions read;
  read.iterate_upper_bound = &end_slice;
  read.fill_cache = false;  // it is read once
  // No readahead_size: it would allocate a buffer for each level-0 file. The kernel reads ahead.
  const std::unique_ptr<rocksdb::Iterator> it(parts_->db->NewIterator(read));
  for (it->Seek(begin); it->Valid(); it->Next()) {
    rocksdb::Slice key = it->key();
    key.remove_prefix(kRowPrefixBytes);
    Status status = visit({key.data(), key.size()}, {it->value().data(), it->value().size()});
    if (!status.ok()) return status;
  }
  return parts_->Translate(it->status(), "cannot be read");
}

}  // namespace tern::table
