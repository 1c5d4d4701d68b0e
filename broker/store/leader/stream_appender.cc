#include "broker/store/leader/stream_appender.h"

#include <utility>

#include "broker/store/leader/commit_pacer.h"
#include "broker/store/leader/stream_pager.h"

namespace tern::replica {
namespace {

// No append overtakes one that waits for its body.
constexpr OrderKey kAppendOrder(OrderBy::kAppend, 0);

}  // namespace

void StreamAppender::Append(const request::Append& request, const Source& source) {
  if (request.ticket.number == 0) {
    // Nothing slows a publisher of QoS 0 down, so what waits for the log needs a bound.
    if (context_.node.is_disk_full) return context_.counters.Drop(session::DropReason::kDiskFull);
    if (proposals_.is_backlogged() ||
        body_writer_.IsBacklogged(request.message->view().payload.size())) {
      return context_.counters.Drop(session::DropReason::kHandoffFull);
    }
  }
  CommitPacer* const pacer = context_.node.options.pacer;
  const bool may_wait = request.number.source == SourceId(0) && pacer != nullptr &&
                        pacer->ShouldDelay(request.ticket);
  ProposeRequest(request, source, AppendProposal{request.ticket},
                 may_wait ? group::Urgency::kLazy : group::Urgency::kNow);
}

void StreamAppender::AppendFor(std::uint32_t waiter, const request::Append& request,
                               const Source& source) {
  ProposeRequest(request, source, AppendProposal{{}, waiter}, group::Urgency::kNow);
}

void StreamAppender::ProposeRequest(const request::Append& request, const Source& source,
                                    Proposal&& proposal, group::Urgency urgency) {
  entry_.message = request.message->view();
  entry_.targets.assign(request.targets.begin(), request.targets.end());
  entry_.time_us = GetTimeUs();
  entry_.source = source;
  // The last entry of its message, however many enqueues a leader has made of that.
  if (source.number != 0) entry_.source.number = (source.number + 1) * kEntriesOfMessageMax - 1;
  Propose(entry_, request.message->shared_payload(), std::move(proposal), urgency);
}

void StreamAppender::Move(const streams::Record& record, AppendEntry entry) {
  entry.message.expiry_s = std::exchange(entry.message, record.message).expiry_s;
  entry.time_us = GetTimeUs();
  entry.moved_end = record.GetEnd();
  const bool is_copy = record.original_time_us != 0;
  entry.original_time_us = is_copy ? record.original_time_us : record.position.time_us;
  entry.details.original_lead_us = entry.original_time_us - record.GetOriginalTimeUs();
  Propose(entry, {}, OtherProposal{});
}

void StreamAppender::Keep(const streams::Record& record, streams::PartitionKey key) {
  AppendEntry entry{.targets = {key}, .cause = AppendEntry::Cause::kKeep};
  entry.message.topic = record.message.topic;
  entry.message.payload = record.encoded;
  Propose(entry, {}, OtherProposal{});
}

void StreamAppender::Import(const streams::Record& record, streams::PartitionKey key) {
  AppendEntry entry{.message = record.message,
                    .targets = {key},
                    .time_us = record.position.time_us,
                    .cause = AppendEntry::Cause::kImport,
                    .only_for = record.only_for,
                    .reason = record.reason,
                    .original_time_us = record.original_time_us,
                    .details = record.details};
  if (entry.details.original_expires_at_ms != streams::kNever) {
    entry.details.original_expires_at_ms += context_.message_ms;
  }
  Propose(entry, {}, OtherProposal{});
}

void StreamAppender::Await(std::function<void()> done) {
  body_writer_.Propose(UnpinEntry{}, 0, {&kAppendOrder, 1}, BarrierProposal{std::move(done)});
}

void StreamAppender::Propose(AppendEntry& entry, const SharedBytes& shared_payload,
                             Proposal&& proposal, group::Urgency urgency) {
  entry.body = 0;
  if (context_.node.format < life::kUpgradesStreams) entry.details = {};
  if (body_writer_.IsLarge(entry.message.payload.size())) {
    entry.body = body_writer_.Add(SharePayload(entry.message, shared_payload), /*resident=*/true);
    entry.message.payload = {};
  } else if (!body_writer_.is_holding()) [[likely]] {
    return proposals_.Add(entry, std::move(proposal), urgency);
  }
  body_writer_.Propose(entry, entry.body, {&kAppendOrder, 1}, std::move(proposal));
}

std::uint64_t StreamAppender::GetTimeUs() {
  if (time_us_ == 0) time_us_ = ReadWallTimeUs(context_);
  return time_us_;
}

}  // namespace tern::replica
