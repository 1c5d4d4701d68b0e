#include "broker/store/retained/retained_scanner.h"

#include <algorithm>
#include <utility>

#include "broker/store/retained/retained_view.h"

namespace tern::replica {
namespace {

// Set in the numbers that are given here. A client's own numbers stay far below.
constexpr std::uint32_t kScannerNumberBit = 1U << 31U;
// What a merged page cannot hold is fetched again, so a client gets more than one shard would send.
// A durable session's page becomes one log entry and keeps the usual size.
constexpr std::size_t kClientPageBytes = 4 * RetainedView::kPageBytes;

// Topics are spread evenly. With half as many again as its share, a shard seldom ends the page
// early.
std::uint32_t GetCountPerShard(std::uint32_t count, std::uint32_t shards) {
  const std::uint32_t share = (count + shards - 1) / shards;
  return std::min(count, share + share / 2 + 2);
}

}  // namespace

RetainedScanner::RetainedScanner(NodeNumber self, SendScan send, session::StoreEvents& events,
                                 std::uint32_t loop, std::uint32_t loops)
    : store_(StoreOf(self)),
      send_(std::move(send)),
      events_(events),
      loops_(loops),
      last_number_(loop) {}

std::optional<std::uint32_t> RetainedScanner::FindLoop(net::ConnectionHandle connection,
                                                       std::uint32_t number) const {
  if (connection == store_ || (number & kScannerNumberBit) == 0) return std::nullopt;
  return (number & ~kScannerNumberBit) % loops_;
}

void RetainedScanner::Scan(const ShardMap& layout, request::ScanRetained request) {
  const std::uint32_t shards = layout.CountRetainedShards();
  if (shards == 1) return send_(0, std::move(request));
  const net::ConnectionHandle connection = request.connection;
  if (last_number_ + loops_ >= kScannerNumberBit) last_number_ %= loops_;
  last_number_ += loops_;
  // A proxy searches a connection's unanswered requests one by one, and a store may have thousands.
  // So each of its scans has a handle of its own.
  const bool is_store = connection == store_;
  const net::ConnectionHandle sender =
      is_store ? net::ConnectionHandle(store_.reactor(), store_.slot(), last_number_) : connection;
  PendingScan& scan = scans_[sender];
  scan = {};
  scan.asker = connection;
  scan.asker_number = request.scan;
  scan.number = last_number_ | kScannerNumberBit;
  request.connection = sender;
  request.scan = scan.number;
  if (ShardMap::IsExactFilter(request.filter))
    return Ask(layout.ShardOfRetained(request.filter), request);
  scan.merger.emplace(request.count, is_store ? RetainedView::kPageBytes : kClientPageBytes);
  scan.layout = layout;
  request.count = GetCountPerShard(request.count, shards);
  scan.request = std::move(request);
  AskNextShards(scan);
}

void RetainedScanner::Ask(std::uint32_t shard, const request::ScanRetained& request) {
  request::ScanRetained part{request.connection, request.scan, request.count, request.filter,
                             request.cursor};
  if (const auto* const version = session::FindVersion(request.floor, shard))
    part.floor = {*version};
  send_(shard, std::move(part));
}

void RetainedScanner::AskNextShards(PendingScan& scan) {
  for (; scan.next_shard < scan.layout.shards && scan.in_flight < kShardsInFlightMax;
       ++scan.next_shard) {
    if (!scan.layout.HoldsRetained(scan.next_shard)) continue;
    ++scan.in_flight;
    Ask(scan.next_shard, scan.request);
  }
}

bool RetainedScanner::TakePage(net::ConnectionHandle connection, std::uint32_t number,
                               std::span<const session::MessageRef> messages,
                               const std::optional<std::string>& next) {
  if (!FindLoop(connection, number)) return false;
  const auto found = scans_.find(connection);
  if (found == scans_.end() || found->second.number != number) return true;  // Given up.
  if (PendingScan& scan = found->second; scan.merger) {
    scan.merger->Add(messages, next);
    --scan.in_flight;
    AskNextShards(scan);
    if (scan.in_flight > 0) return true;
  }
  // The asker may scan again at once.
  const PendingScan done = std::move(found->second);
  scans_.erase(found);
  if (done.merger) {
    const RetainedStore::Page& page = done.merger->page();
    events_.OnRetainedPage(done.asker, done.asker_number, page.messages, page.next);
  } else {
    events_.OnRetainedPage(done.asker, done.asker_number, messages, next);
  }
  return true;
}

}  // namespace tern::replica
