#include "broker/store/leader/stream_shares.h"

#include <algorithm>
#include <utility>

#include "broker/tenancy/usage/share.h"

namespace tern::replica {

std::int64_t StreamShares::Run() {
  const streams::Catalog& catalog = *context_.node.catalog;
  for (auto next = partitions_.begin(); next != partitions_.end();) {
    const auto partition = next++;
    if (catalog.FindStream(partition->first.id) != nullptr) continue;
    Charge(partition->second, {});
    partitions_.erase(partition);
  }
  std::int64_t deadline_ms = INT64_MAX;
  if (partitions_.empty() && !context_.node.shared.ledger.has_tenants()) return deadline_ms;
  for (const auto& [key, tenants] : context_.state->streams().tenant_spans()) {
    const streams::Stream* const stream = catalog.FindStream(key.id);
    if (stream == nullptr || stream->role == streams::Stream::Role::kDeadLetters ||
        !stream->is_global()) {
      continue;
    }
    Partition& partition = partitions_[key];
    const std::uint64_t progress = ComputeProgress(key);
    if (progress == partition.progress) continue;
    // A burst is counted before the trimmer sees it.
    const std::uint64_t end_bytes = context_.state->streams().GetLog(key).end().bytes;
    if (context_.now_ms < partition.next_count_ms &&
        end_bytes - partition.end_bytes < stream->retention.max_bytes / stream->partitions / 32) {
      deadline_ms = std::min(deadline_ms, partition.next_count_ms);
      continue;
    }
    partition.progress = progress;
    partition.end_bytes = end_bytes;
    // A count takes about a microsecond per tenant.
    partition.next_count_ms = context_.now_ms + 10 + std::ssize(tenants) / 4;
    Count(*stream, key, partition);
  }
  return deadline_ms;
}

std::uint64_t StreamShares::ComputeProgress(streams::PartitionKey key) const {
  std::uint64_t progress = context_.node.catalog->definitions().revision;
  const auto mix = [&progress](std::uint64_t value) { progress = progress * 1'000'003 + value; };
  const StreamLog& log = context_.state->streams().GetLog(key);
  mix(context_.node.shared.ledger.stored_quota_sum());
  mix(log.first().offset);
  mix(log.end().offset);
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    const WorkQueue& queue = queues_.at({id, key.partition});
    mix(queue.GetNextOffset());
    mix(queue.jobs().all().size());
  }
  return progress;
}

void StreamShares::Count(const streams::Stream& stream, streams::PartitionKey key,
                         Partition& partition) {
  const StreamState& state = context_.state->streams();
  const bool charges_history = stream.role == streams::Stream::Role::kPlain &&
                               stream.retention.max_age_ms != streams::kNever;
  // Then no tenant may displace another's records, not even by writing to a single partition.
  const bool holds_all_quotas =
      context_.node.shared.ledger.stored_quota_sum() <= stream.retention.max_bytes;
  const bool needs_all =
      (charges_history && holds_all_quotas) ||
      (stream.refuses_when_full && context_.node.catalog->ListConsumers(key.id).empty());
  Backlog backlog = CountBacklog(key);
  Bytes charged;
  for (const auto& [tenant, spans] : state.tenant_spans().at(key)) {
    const TenantSpans::Bounds all = spans.SumFrom(state.GetLog(key).first().offset);
    TenantSpans::Bounds& needed = backlog[tenant];
    const std::uint64_t bytes = std::max(needed.at_least, charges_history ? all.at_least : 0);
    if (bytes != 0) charged.emplace_hint(charged.end(), tenant, bytes);
    if (needs_all) needed = all;
  }
  Charge(partition, std::move(charged));
  if (!stream.refuses_when_full && !holds_all_quotas) backlog.clear();
  Divide(backlog, stream.retention.max_bytes / stream.partitions, key, partition);
}

StreamShares::Backlog StreamShares::CountBacklog(streams::PartitionKey key) const {
  Backlog backlog;
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    const WorkQueue& queue = queues_.at({id, key.partition});
    const std::uint64_t next_offset = queue.GetNextOffset();
    for (const auto& [tenant, spans] : context_.state->streams().tenant_spans().at(key)) {
      const std::uint64_t open = queue.jobs().tenants().Get(tenant).bytes;
      const TenantSpans::Bounds rest = spans.SumFrom(next_offset);
      TenantSpans::Bounds& most = backlog[tenant];
      most = {std::max(most.at_least, open + rest.at_least),
              std::max(most.at_most, open + rest.at_most)};
    }
  }
  return backlog;
}

void StreamShares::Divide(const Backlog& backlog, std::uint64_t limit_bytes,
                          streams::PartitionKey key, Partition& partition) {
  const std::uint64_t share_max = limit_bytes - limit_bytes / 4;
  std::vector<std::pair<std::uint64_t, std::string_view>> holders;
  std::uint64_t total = 0;
  partition.excess_bytes = 0;
  for (const auto& [tenant, bytes] : backlog) {
    holders.emplace_back(bytes.at_most, tenant);
    total += std::min(bytes.at_most, share_max);
    partition.excess_bytes += bytes.at_most - std::min(bytes.at_most, share_max);
  }
  std::ranges::sort(holders, std::greater());
  holders.resize(std::min(holders.size(), streams::kRefusedTenantsMax));
  partition.flags.clear();
  for (const auto& [bytes, tenant] : holders) {
    if (!tenancy::ExceedsShare(bytes, total, limit_bytes)) break;
    partition.flags.push_back(streams::MakeTenantFlag(key, tenant));
  }
}

void StreamShares::Charge(Partition& partition, Bytes bytes) {
  Bytes changes = bytes;  // modulo 2^64
  for (const auto& [tenant, before] : partition.charged) changes[tenant] -= before;
  for (const auto& [tenant, change] : changes) {
    if (change == 0) continue;
    if ((charged_[tenant] += change) == 0) charged_.erase(tenant);
    context_.tenant_counts->FindOrAdd(tenant);  // The UsageCollector then asks.
  }
  partition.charged = std::move(bytes);
}

std::uint64_t StreamShares::GetChargedBytes(std::string_view tenant) const {
  const auto found = charged_.find(tenant);
  return found == charged_.end() ? 0 : found->second;
}

std::uint64_t StreamShares::GetExcessBytes(streams::PartitionKey key) const {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? 0 : found->second.excess_bytes;
}

void StreamShares::AddFlags(std::vector<streams::PartitionKey>& flagged) const {
  for (const auto& [key, partition] : partitions_) {
    flagged.insert(flagged.end(), partition.flags.begin(), partition.flags.end());
  }
}

}  // namespace tern::replica
