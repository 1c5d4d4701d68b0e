// The admin API's calls to a StreamHandler.

#include <algorithm>

#include "broker/store/leader/stream_handler.h"

namespace tern::replica {

streams::Reply StreamHandler::Describe(const streams::call::Describe& describe) const {
  streams::Reply reply;
  if (!context_.leads) return reply;
  for (const auto& [id, stream] : context_.node.catalog->definitions().streams) {
    if (describe.stream != 0 && describe.stream != id) continue;
    for (const std::uint32_t partition : ListPartitions(stream)) {
      const streams::PartitionKey key{id, partition};
      reply.partitions.push_back({key, GetLog(key).first(), GetLog(key).end(),
                                  std::ranges::binary_search(trimmer_.full(), key)});
    }
  }
  for (const auto& [key, queue] : queues_) {
    const QueuePosition* const position = context_.state->streams().FindQueue(key);
    if (position == nullptr || !queue.is_defined()) continue;
    if (describe.stream != 0 && describe.stream != position->stream) continue;
    reply.queues.push_back(queue.Describe());
    if (describe.lists_jobs) reply.queues.back().jobs = position->ListJobs();
  }
  return reply;
}

WorkQueue* StreamHandler::FindStartedQueue(streams::PartitionKey key) {
  const auto found = queues_.find(key);
  const bool has_started = found != queues_.end() && found->second.is_defined() &&
                           context_.state->streams().FindQueue(key) != nullptr;
  return has_started ? &found->second : nullptr;
}

void StreamHandler::Serve(CallKey call, const streams::call::Describe& describe) {
  SendStreamReply(context_, call, Describe(describe));
}

void StreamHandler::Serve(CallKey call, const streams::call::Purge& purge) {
  const auto reply_with = [this, call](std::uint64_t count) {
    return [this, call, count] { SendStreamReply(context_, call, {.count = count}); };
  };
  if (!purge.is_queue) {
    const StreamLog& log = GetLog(purge.key);
    proposals_.Add(TrimStreamEntry{purge.key, log.end(), /*is_purge=*/true},
                   BarrierProposal{reply_with(log.end().offset - log.first().offset)});
  } else if (WorkQueue* const queue = FindStartedQueue(purge.key)) {
    queue->Restart(streams::kNever, {}, reply_with(queue->Describe().lag));
  } else {
    SendStreamReply(context_, call);
  }
}

void StreamHandler::Serve(CallKey call, const streams::call::Retry& retry) {
  const streams::Queue* const queue = catalog_->FindQueue(retry.key.id);
  if (queue == nullptr) return SendStreamReply(context_, call);
  const AppendEntry entry{.targets = {{queue->stream, retry.key.partition}},
                          .cause = AppendEntry::Cause::kRetry,
                          .moved_from = queue->dead_letters(),
                          .only_for = queue->id};
  const streams::call::Read read{.key = {queue->dead_letters(), retry.key.partition},
                                 .before_offset = retry.before_offset};
  // `used`: the bytes that the stream's consumers need. Retried records must not displace them.
  const streams::Stream& stream = *catalog_->FindStream(queue->stream);
  const std::uint64_t bytes_max = stream.refuses_when_full
                                      ? streams::kNever
                                      : stream.retention.max_bytes / stream.partitions / 8 * 7;
  const auto move_page = [this, call, entry, read, bytes_max](std::uint64_t used,
                                                              const StreamScan& scan) {
    std::uint64_t count = 0;
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record); ++count) {
      if (used != 0 && used + record.encoded.size() > bytes_max) break;
      used += record.encoded.size();
      appender_.Move(record, entry);
    }
    appender_.Await([this, call, read, count] {
      const StreamLog& log = GetLog(read.key);
      const bool has_more = log.first().offset < std::min(log.end().offset, read.before_offset);
      SendStreamReply(context_, call, {.has_more = has_more, .count = count});
    });
  };
  const streams::PartitionKey key = entry.targets.front();
  pager_.Read({.key = key, .from = {trimmer_.GetOldestNeeded(key)}, .records_max = 0},
              [this, read, move_page](const StreamScan& needed) {
                const std::uint64_t used = GetLog(needed.key()).end().bytes - needed.next().bytes;
                pager_.Read(read, std::bind_front(move_page, used));
              });
}

void StreamHandler::Serve(CallKey call, const streams::call::Import& import) {
  // No publish comes between these entries, so the records get consecutive offsets.
  const auto first = std::make_shared<std::uint64_t>();
  appender_.Await([this, first, key = import.key] { *first = GetLog(key).end().offset; });
  streams::Record record;
  for (auto rest = import.records.bytes(); streams::TakeRecord(rest, record);) {
    appender_.Import(record, import.key);
  }
  appender_.Await([this, call, first, key = import.key] {
    const streams::Position& end = GetLog(key).end();
    SendStreamReply(context_, call, {.next = end, .count = end.offset - *first});
  });
}

void StreamHandler::Serve(CallKey call, const streams::call::SetQueue& set) {
  WorkQueue* const queue = FindStartedQueue(set.key);
  if (queue == nullptr) return SendStreamReply(context_, call);
  queue->Restart(set.next_offset, set.jobs,
                 [this, call] { SendStreamReply(context_, call, {.count = 1}); });
}

}  // namespace tern::replica
