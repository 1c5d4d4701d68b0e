#include "broker/store/leader/stream_pager.h"

#include "storage/base/damage.h"

namespace tern::replica {
namespace {

// What a scan costs besides its bytes.
constexpr std::size_t kScanOverheadBytes = 2048;

}  // namespace

void SendStreamReply(LeaderContext& context, CallKey call, streams::Reply reply) {
  reply.id = call.id;
  reply.message_ms = context.message_ms;
  context.events.OnStreamReply(call.handle(),
                               std::make_shared<const streams::Reply>(std::move(reply)));
}

void StreamPager::Read(streams::call::Read read, Done done, std::vector<std::uint64_t> offsets) {
  runnable_.emplace_back(
      std::make_shared<StreamScan>(std::move(read), std::move(offsets), context_.message_ms),
      std::move(done));
}

void StreamPager::Run(std::int64_t& budget) {
  while (!runnable_.empty() && budget > 0) {
    auto [scan, done] = std::move(runnable_.front());
    runnable_.pop_front();
    const StreamLog& log = context_.state->streams().GetLog(scan->key());
    if (log.Scan(*scan)) {
      budget -= static_cast<std::int64_t>(scan->scanned_bytes() + kScanOverheadBytes);
      done(*scan);
      continue;
    }
    context_.output.page_reads.push_back(
        {.session = {}, .last = log.stored_end() - 1, .stream = scan});
    in_tables_.emplace(std::move(scan), std::move(done));
  }
}

void StreamPager::TakePage(const Status& status, const std::shared_ptr<StreamScan>& scan) {
  auto waiting = in_tables_.extract(scan);
  if (!waiting) return;
  const bool was_deleted =
      context_.node.catalog->FindStream(scan->key().id) == nullptr ||
      scan->from().offset < context_.state->streams().GetLog(scan->key()).first().offset;
  if (!status.ok() && !was_deleted) {
    ExitOnError(ExitCode::kFailure, "cannot read a stream; exiting", status);
  }
  context_.store_counters.pages.Add();
  runnable_.emplace_back(scan, std::move(waiting.mapped()));
}

void StreamPager::Clear() {
  runnable_.clear();
  in_tables_.clear();
}

}  // namespace tern::replica
