#include "broker/admin/streams/durable_readers.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/streams/reader_position.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::size_t kShownReadersMax = 100;
// Each is a search in a partition, and the console polls.
constexpr std::size_t kOffsetSearchesMax = 1024;

class DurableReaderList {
 public:
  DurableReaderList(NodeCalls& node, const StreamStatus& status, const streams::Stream& stream)
      : node_(node), status_(status), stream_(stream) {}

  v1::StreamReaders Fetch() {
    std::vector<streams::Call> calls;
    calls.reserve(node_.store().shards());
    for (std::uint32_t shard = 0; shard < node_.store().shards(); ++shard) {
      calls.push_back({0, shard, streams::call::ListReaders{stream_.id}});
    }
    const auto deadline = ScanClock::now() + kStreamStatusTimeout;
    while (!calls.empty() && ScanClock::now() < deadline) {
      const std::vector<streams::Call> sent = std::exchange(calls, {});
      std::vector<streams::ReaderStatus> readers;
      const std::vector<StreamReply> pages = CallShards(node_, sent, kStreamStatusTimeout);
      for (std::size_t i = 0; i < pages.size(); ++i) {
        if (pages[i] == nullptr) {
          list_.set_partial(true);
          continue;
        }
        readers.insert(readers.end(), pages[i]->readers.begin(), pages[i]->readers.end());
        if (!pages[i]->has_more) continue;
        calls.push_back(
            {0, sent[i].shard, streams::call::ListReaders{stream_.id, pages[i]->count}});
      }
      SearchOffsets(readers);
      for (const streams::ReaderStatus& reader : readers) Add(reader);
      KeepWorst();
    }
    if (!calls.empty()) list_.set_partial(true);
    return std::move(list_);
  }

 private:
  using Kind = streams::ReaderStart::Kind;
  using Search = std::tuple<std::uint32_t, Kind, std::uint64_t>;  // partition, kind and time

  // A position of format 12, or from before a restore, has no offsets.
  void SearchOffsets(const std::vector<streams::ReaderStatus>& readers) {
    std::vector<streams::Call> calls;
    std::vector<Search> searches;
    for (const streams::ReaderStatus& reader : readers) {
      const auto starts = streams::DecodePosition(reader.position, stream_).partitions;
      for (std::uint32_t partition = 0; partition < stream_.partitions; ++partition) {
        const streams::ReaderStart& start = starts[partition];
        const Search search{partition, start.kind, start.time_us};
        if (start.kind == Kind::kExact || offsets_.size() == kOffsetSearchesMax ||
            !offsets_.try_emplace(search).second) {
          continue;
        }
        searches.push_back(search);
        calls.push_back({0, stream_.ShardOf(partition, status_.catalog->shards()),
                         streams::call::Read{.key = {stream_.id, partition},
                                             .from = {.time_us = start.time_us},
                                             .records_max = 0,
                                             .is_by_time = start.kind == Kind::kTime}});
      }
    }
    if (calls.empty()) return;
    const auto replies = CallShards(node_, std::move(calls), kStreamStatusTimeout);
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (replies[i] != nullptr) offsets_[searches[i]] = replies[i]->next.offset;
    }
  }

  void Add(const streams::ReaderStatus& reader) {
    const streams::ReaderPosition position = streams::DecodePosition(reader.position, stream_);
    v1::StreamReader& row = *list_.add_worst();
    list_.set_count(list_.count() + 1);
    row.set_client_id(reader.client_id);
    row.set_subscription(reader.subscription);
    row.set_connected(reader.is_connected);
    row.set_lost(position.lost);
    for (std::uint32_t partition = 0; partition < stream_.partitions; ++partition) {
      const streams::PartitionStatus& part = *status_.Find(stream_, partition);
      const streams::ReaderStart& start = position.partitions[partition];
      std::uint64_t offset = start.offset;
      if (start.kind == Kind::kExact) {
        row.set_lost(row.lost() + part.first.offset - std::min(part.first.offset, offset));
      } else if (const auto found = offsets_.find({partition, start.kind, start.time_us});
                 found != offsets_.end() && found->second.has_value()) {
        offset = found->second.value_or(0);
      } else {
        list_.set_partial(true);
        continue;
      }
      row.set_lag_messages(row.lag_messages() + part.end.offset -
                           std::clamp(offset, part.first.offset, part.end.offset));
    }
  }

  void KeepWorst() {
    auto& rows = *list_.mutable_worst();
    std::sort(rows.pointer_begin(), rows.pointer_end(),
              [](const v1::StreamReader* a, const v1::StreamReader* b) {
                return std::forward_as_tuple(b->lost(), b->lag_messages(), a->client_id()) <
                       std::forward_as_tuple(a->lost(), a->lag_messages(), b->client_id());
              });
    while (std::cmp_greater(rows.size(), kShownReadersMax)) rows.RemoveLast();
  }

  NodeCalls& node_;
  const StreamStatus& status_;
  const streams::Stream& stream_;
  std::map<Search, std::optional<std::uint64_t>> offsets_;
  v1::StreamReaders list_;
};

}  // namespace

v1::StreamReaders FetchDurableReaders(NodeCalls& node, const StreamStatus& status,
                                      const streams::Stream& stream) {
  return DurableReaderList(node, status, stream).Fetch();
}

}  // namespace tern::admin
