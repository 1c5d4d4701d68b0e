#include "broker/store/leader/stream_shares.h"

#include <algorithm>
#include <utility>

#include "broker/tenancy/usage/share.h"

namespace tern::replica {
namespace {

std::uint64_t Scale(std::uint64_t bytes, std::uint64_t numerator, std::uint64_t denominator) {
  __extension__ using Product = unsigned __int128;
  return static_cast<std::uint64_t>(Product{bytes} * numerator / denominator);
}

}  // namespace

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
    mix(queue.GetServedBytes());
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
  Backlog backlog = CountBacklog(key, partition);
  Bytes charged;
  for (const auto& [tenant, needed] : backlog) {
    if (needed.at_least != 0) charged.emplace_hint(charged.end(), tenant, needed.at_least);
  }
  if (needs_all) backlog.clear();
  for (const auto& [tenant, spans] : state.tenant_spans().at(key)) {
    const TenantSpans::Bounds all = spans.SumFrom(state.GetLog(key).first().offset);
    if (charges_history && all.at_least != 0) {
      charged[tenant] = std::max(charged[tenant], all.at_least);
    }
    if (needs_all) backlog[tenant] = all;
  }
  Charge(partition, std::move(charged));
  if (!stream.refuses_when_full && !holds_all_quotas) backlog.clear();
  Divide(backlog, stream.retention.max_bytes / stream.partitions, key, partition);
}

StreamShares::Bytes StreamShares::TakeArrivals(streams::PartitionKey key,
                                               Partition& partition) const {
  Bytes before = std::exchange(partition.added, {});
  const std::uint64_t old_end =
      std::exchange(partition.end_offset, context_.state->streams().GetLog(key).end().offset);
  Bytes arrivals;
  for (const auto& [tenant, spans] : context_.state->streams().tenant_spans().at(key)) {
    const std::uint64_t added = spans.added_bytes();
    partition.added.emplace_hint(partition.added.end(), tenant, added);
    // The count starts anew after the tenant's last record is trimmed. Then all its spans are new.
    arrivals[tenant] =
        std::max(added - std::min(added, before[tenant]), spans.SumFrom(old_end).at_least);
  }
  return arrivals;
}

StreamShares::Backlog StreamShares::CountBacklog(streams::PartitionKey key,
                                                 Partition& partition) const {
  const Bytes arrivals = TakeArrivals(key, partition);
  std::map<streams::Id, Consumer> known = std::exchange(partition.consumers, {});
  Backlog backlog;
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    Consumer& consumer = partition.consumers[id];
    if (const auto found = known.find(id); found != known.end()) {
      consumer = std::move(found->second);
      for (const auto& [tenant, bytes] : arrivals) consumer.waiting.Add(tenant, bytes);
    }
    for (const auto& [tenant, bytes] : Advance(consumer, queues_.at({id, key.partition}),
                                               context_.state->streams().tenant_spans().at(key))) {
      TenantSpans::Bounds& most = backlog[tenant];
      most = {std::max(most.at_least, bytes.at_least), std::max(most.at_most, bytes.at_most)};
    }
  }
  return backlog;
}

// Invariant: the consumer's charges add up to what it has not reached, within the bounds of the
// spans. That also covers what GetServedBytes() misses: trimming, a filter, a seek, a new leader.
StreamShares::Backlog StreamShares::Advance(Consumer& consumer, const WorkQueue& queue,
                                            const StreamState::SpansByTenant& tenants) {
  const std::uint64_t next_offset = queue.GetNextOffset();
  std::vector<std::pair<std::string_view, std::uint64_t>> unreached;
  TenantSpans::Bounds sum;
  for (const auto& [tenant, spans] : tenants) {
    const std::uint64_t open = queue.jobs().unreached().Get(tenant).bytes;
    const TenantSpans::Bounds rest = spans.SumFrom(next_offset);
    unreached.emplace_back(tenant, open + rest.at_least);
    sum = {sum.at_least + open + rest.at_least, sum.at_most + open + rest.at_most};
  }
  tenancy::FairBacklog<std::string>& waiting = consumer.waiting;
  const std::uint64_t charged = waiting.total();
  const std::uint64_t served_before = std::exchange(consumer.served_bytes, queue.GetServedBytes());
  if (charged < sum.at_least) {
    for (const auto& [tenant, bytes] : unreached) {
      waiting.Add(tenant, Scale(bytes, sum.at_least - charged, sum.at_least));
    }
  } else {
    const std::uint64_t served = std::max(consumer.served_bytes, served_before) - served_before;
    waiting.Serve(
        std::clamp(served, charged - std::min(charged, sum.at_most), charged - sum.at_least),
        [](const auto&...) {});
  }

  Backlog backlog;
  for (const auto& [tenant, bytes] : waiting.charges()) {
    backlog[tenant] = {bytes, Scale(bytes, sum.at_most, waiting.total())};
  }
  for (const auto& [tenant, amount] : queue.jobs().reached().all()) {
    backlog[tenant].at_least += amount.bytes;
    backlog[tenant].at_most += amount.bytes;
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
    auto& charged = charged_[tenant];
    charged += change;
    if (charged == 0) charged_.erase(tenant);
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
