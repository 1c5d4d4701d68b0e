// The admin API's calls to a StreamHandler.

#include <algorithm>

#include "broker/store/leader/stream_handler.h"
#include "broker/streams/subscription.h"

namespace tern::replica {
namespace {

// Bounds the work of one ListReaders.
constexpr std::size_t kListedReadersMax = 1000;

}  // namespace

streams::Reply StreamHandler::Describe(const streams::call::Describe& describe) const {
  streams::Reply reply;
  if (!context_.leads) return reply;
  for (const auto& [id, stream] : context_.node.catalog->definitions().streams) {
    if (describe.stream != 0 && describe.stream != id) continue;
    for (const std::uint32_t partition : ListPartitions(stream)) {
      const streams::PartitionKey key{id, partition};
      const StreamLog& log = GetLog(key);
      reply.partitions.push_back(
          {key, log.first(), log.end(), std::ranges::binary_search(trimmer_.full(), key),
           log.kept().size(), log.kept_bytes(), log.removed_count(),
           log.first().time_us - EstimateTimeUs(context_, log.first()), log.head().lead_us});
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
                   BarrierProposal{reply_with(log.end().offset - log.first().offset +
                                              log.kept().size() - log.removed_count())});
  } else if (WorkQueue* const queue = FindStartedQueue(purge.key)) {
    queue->Restart(streams::kNever, {}, reply_with(queue->Describe().lag));
  } else {
    SendStreamReply(context_, call);
  }
}

void StreamHandler::Serve(CallKey call, const streams::call::Retry& retry) {
  const streams::Queue* const queue = catalog_->FindQueue(retry.key.id);
  if (queue == nullptr) return SendStreamReply(context_, call);
  const streams::PartitionKey key{queue->stream, retry.key.partition};
  const streams::call::Read read{.key = {queue->dead_letters(), key.partition},
                                 .from = {retry.from_offset},
                                 .before_offset = retry.before_offset,
                                 .filter = retry.filter};
  pager_.Read({.key = key, .from = {trimmer_.GetNeeds(key).oldest}, .records_max = 0},
              [this, call, retry, read](const StreamScan& needed) {
                const StreamLog& log = GetLog(needed.key());
                const std::uint64_t used = log.end().bytes - needed.next().bytes + log.kept_bytes();
                pager_.ReadToCopy(
                    read, std::bind_front(&StreamHandler::RetryPage, this, call, retry, used));
              });
}

void StreamHandler::RetryPage(CallKey call, const streams::call::Retry& retry,
                              std::uint64_t used_bytes, const StreamScan& scan) {
  const streams::Queue* const queue = catalog_->FindQueue(retry.key.id);
  if (queue == nullptr) return SendStreamReply(context_, call);
  // Retried records must neither displace unfinished ones nor make the stream refuse publishes.
  const streams::Stream& stream = *catalog_->FindStream(queue->stream);
  const std::uint64_t bytes_max = stream.retention.max_bytes / stream.partitions / 8 * 7;
  // Before that, a dead letter cannot be passed over. An expired one dies again in the queue.
  const bool is_upgraded = context_.state->streams().is_upgraded();
  AppendEntry move{.targets = {{queue->stream, retry.key.partition}},
                   .cause = AppendEntry::Cause::kRetry,
                   .moved_from = queue->dead_letters(),
                   .only_for = queue->id};
  RemoveRecordsEntry deleted{scan.key()};
  streams::Reply reply{.next = {scan.from().offset}};
  streams::Record record;
  for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
    if (!record.reason.contains(retry.reason)) continue;
    const bool died_of_expiry = !queue->is_sink && record.reason == "expired";
    move.message.expiry_s = streams::CountSecondsLeft(
        died_of_expiry ? 0 : record.details.original_expires_at_ms, context_.message_ms);
    if (retry.deletes) {
      deleted.offsets.push_back(record.position.offset);
    } else if (move.message.expiry_s == 0 && is_upgraded) {
      ++reply.expired;
      continue;
    } else if (used_bytes != 0 && used_bytes + record.encoded.size() > bytes_max) {
      reply.next.offset = record.position.offset;
      break;
    } else {
      used_bytes += record.encoded.size();
      appender_.Move(record, move);
    }
    ++reply.count;
  }
  if (!deleted.offsets.empty()) proposals_.Add(deleted, OtherProposal{});
  reply.has_more =
      reply.next.offset < std::min(GetLog(scan.key()).end().offset, retry.before_offset);
  if (!is_upgraded) reply.next = {};
  appender_.Await([this, call, reply] { SendStreamReply(context_, call, reply); });
}

void StreamHandler::Serve(CallKey call, const streams::call::ListReaders& list) {
  const auto& readers = context_.state->streams().readers();
  streams::Reply reply;
  std::size_t seen = 0;
  SessionId previous;
  for (auto reader = readers.lower_bound({SessionId(list.from_session), {}});
       reader != readers.end(); ++reader, ++seen) {
    const auto& [id, text] = reader->first;
    if (std::exchange(previous, id) != id && seen >= kListedReadersMax) {
      reply.has_more = true;
      reply.count = id.raw();
      break;
    }
    const streams::Stream* const stream = streams::ResolveSubscription(*catalog_, text).stream;
    const SessionRecord* const session = context_.state->sessions().FindSession(id);
    if (stream == nullptr || stream->id != list.stream || session == nullptr) continue;
    reply.readers.push_back(
        {session->client_id, text, session->connected(), reader->second.position});
  }
  SendStreamReply(context_, call, std::move(reply));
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
