#include "tests/sim/cluster/retention_run.h"

#include <array>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "tests/sim/cluster/actor.h"
#include "tests/sim/cluster/retention_checker.h"
#include "tests/sim/cluster/stream_faults.h"
#include "tests/sim/cluster/stream_plan.h"

namespace tern::sim::cluster {
namespace {

// Its rate does not depend on the length of a step, so that the streams are full only at times.
class JobPublisher final : public mqtt::Client {
 public:
  JobPublisher(mqtt::Stage& stage, Rng rng, std::vector<mqtt::Message>& refused,
               std::function<void(const mqtt::Message&)> watch)
      : Client(stage, rng, "jobs", /*durable=*/true),
        pause_max_(rng_.Between(60, 300) * kMillisecond),
        refused_(refused),
        watch_(std::move(watch)) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kUp && Client::Idle(); }

 private:
  void Act() override {
    if (state_ == State::kAway) Connect();
    for (const Outgoing& out : flow_) {
      if (!out.received) watch_(out.message);
    }
    if (state_ != State::kUp || stage_.draining()) return;
    if (flow_.size() >= window_ || stage_.now() < next_) return;
    next_ = stage_.now() + rng_.Below(pause_max_);
    std::string topic = "k/" + std::to_string(rng_.Below(3));
    topic += "/" + std::to_string(rng_.Below(2));
    Publish(topic, static_cast<int>(rng_.Below(3)));
    if (!flow_.empty() && !flow_.back().received) watch_(flow_.back().message);
  }
  void OnAbandoned(const Outgoing& out) override { refused_.push_back(out.message); }

  const Micros pause_max_;
  std::vector<mqtt::Message>& refused_;
  const std::function<void(const mqtt::Message&)> watch_;  // of an unanswered message
  Micros next_ = 0;
};

}  // namespace

void RetentionRun::AddRetentionClients(const mqtt::Pace& pace) {
  if (auditor_ == nullptr) return;
  mqtt::Stage& stage = *this;
  const auto watch = [this](const mqtt::Message& message) {
    std::vector<const streams::Stream*> matched;
    for (std::size_t place = 0; place < count(); ++place) {
      if (At(place) == nullptr || !At(place)->serves()) continue;
      const auto catalog = At(place)->catalogs().Get();
      catalog->Match(message.topic, matched);
      for (const streams::Stream* const stream : matched) {
        if (catalog->IsFull({stream->id, stream->PartitionOf(message.topic)})) {
          story.maybe_refused.insert(message);
        }
      }
    }
  };
  clients_.push_back(std::make_unique<JobPublisher>(stage, choices_.Fork(), refused_, watch));
  auto subscriber = std::make_unique<Actor>(stage, choices_.Fork(), "jobs-watcher", true);
  subscriber->Wants("k/#");
  clients_.push_back(std::move(subscriber));
  const auto add = [&](const std::string& role, const ConsumerOptions& consumer) {
    auto client = std::make_unique<StreamConsumer>(
        stage, choices_.Fork(), consumer.source + "-" + role, consumer, pace, auditor_->history());
    if (consumer.is_member) members_.push_back(client.get());
    clients_.push_back(std::move(client));
  };
  for (const auto& [id, stream] : auditor_->definitions().streams) {
    if (stream.role == streams::Stream::Role::kOfQueue) continue;
    add("reader", {.source = stream.name, .is_durable = choices_.Chance(0.7)});
  }
  for (const auto& [id, queue] : auditor_->definitions().queues) {
    for (int number = 0; number < 3; ++number) {
      add(std::to_string(number), {.source = queue.name,
                                   .filter = queue.filter,
                                   .is_member = true,
                                   .holds_jobs = number != 0});
    }
  }
}

void RetentionRun::MaybeOperate() {
  if (auditor_ == nullptr || now_ < next_operation_) return;
  next_operation_ = now_ + choices_.Below(kSecond);
  if (choices_.Chance(0.15)) return ChangeDefinitions();
  Node* const node = At(choices_.Below(count()));
  if (node == nullptr || !node->serves()) return;
  const auto& queues = auditor_->definitions().queues;
  const auto chosen = static_cast<std::ptrdiff_t>(choices_.Below(queues.size()));
  CallShard(*node, std::next(queues.begin(), chosen)->second);
}

void RetentionRun::ChangeDefinitions() {
  streams::Definitions next = options().each.streams;
  ++next.revision;
  for (const auto& [id, stream] : auditor_->definitions().streams) {
    const streams::Retention& lowest = stream.retention;
    streams::Retention& retention = next.streams.at(id).retention;
    retention.max_bytes = choices_.Between(lowest.max_bytes, 2 * lowest.max_bytes);
    if (lowest.max_age_ms == streams::kNever) continue;
    retention.max_age_ms = choices_.Between(lowest.max_age_ms, 2 * lowest.max_age_ms);
  }
  for (const auto& [id, queue] : auditor_->definitions().queues) {
    streams::Queue& changed = next.queues.at(id);
    DrawAttempts(choices_, changed);
    changed.prefetch = static_cast<std::uint32_t>(choices_.Chance(0.5) ? choices_.Below(8) : 0);
  }
  Tell(mqtt::Kind::kTrouble, "operator", "changes the definitions");
  DefineStreams(next);
}

void RetentionRun::CallShard(Node& node, const streams::Queue& queue) {
  const streams::Stream& stream = auditor_->definitions().streams.at(queue.stream);
  const auto partition = static_cast<std::uint32_t>(choices_.Below(stream.partitions));
  streams::Call call{++calls_, stream.ShardOf(partition, options().shards)};
  std::string text;
  if (choices_.Chance(0.15)) {
    const streams::call::Purge purges[] = {{{queue.id, partition}, /*is_queue=*/true},
                                           {{queue.stream, partition}},
                                           {{queue.dead_letters(), partition}}};
    const std::size_t chosen = choices_.Below(std::size(purges));
    call.body = purges[chosen];
    text = std::string("purges the ") + std::array{"jobs", "stream", "dead letters"}[chosen];
  } else {
    streams::call::Retry retry = DrawRetry(queue, partition, node.catalogs().has_format_13());
    auditor_->AllowRetry(retry);
    text = retry.deletes ? "deletes dead letters" : "retries dead letters";
    PlantStreamFault(options().each.fault, retry);
    call.body = std::move(retry);
  }
  Tell(mqtt::Kind::kTrouble, "operator",
       text + " of " + queue.name + ":" + std::to_string(partition));
  node.CallStream(std::move(call));
}

streams::call::Retry RetentionRun::DrawRetry(const streams::Queue& queue, std::uint32_t partition,
                                             bool may_select) {
  const auto& letters = auditor_->GetPartition({queue.dead_letters(), partition});
  streams::call::Retry retry{{queue.id, partition}, letters.records.size()};
  if (!may_select) return retry;
  retry.deletes = choices_.Chance(0.4);
  if (choices_.Chance(0.3)) retry.filter = "k/1/+";
  if (choices_.Chance(0.3)) retry.reason = "failed";
  if (choices_.Chance(0.3) && !letters.stored.empty()) {
    retry.from_offset = choices_.Between(*letters.stored.begin(), *letters.stored.rbegin());
    retry.before_offset = choices_.Between(retry.from_offset + 1, retry.before_offset);
  }
  return retry;
}

void RetentionRun::SettleRetention(Micros quiet) {
  if (auditor_ == nullptr) return;
  AwaitPartitions(&RetentionRun::CheckRoom, quiet);
  for (StreamConsumer* const member : members_) member->StopHolding();
  Drain(quiet);
  AwaitPartitions(&RetentionRun::CheckLimits, quiet);
}

// A shard may be between two leaders even now.
void RetentionRun::AwaitPartitions(PartitionCheck check, Micros patience) {
  std::vector<mqtt::Verdict> found;
  for (const Micros end = now_ + patience; now_ < end; Step()) {
    found.clear();
    for (const auto& [id, lowest] : auditor_->definitions().streams) {
      const streams::Stream& stream = options().each.streams.streams.at(id);
      for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
        const char* const kind = (this->*check)(stream, {id, partition});
        if (kind == nullptr) continue;
        found.push_back({"G11", kind, stream.name + ":" + std::to_string(partition)});
      }
    }
    if (found.empty()) return;
  }
  unsettled_.insert(unsettled_.end(), found.begin(), found.end());
}

const char* RetentionRun::CheckRoom(const streams::Stream& stream,
                                    streams::PartitionKey key) const {
  const std::uint64_t share = stream.retention.max_bytes / stream.partitions;
  if (auditor_->CountUnfinishedBytes(key) > share / 2) return nullptr;
  const StreamAuditor::Partition& partition = auditor_->GetPartition(key);
  std::uint64_t bytes = 0;
  for (const std::uint64_t offset : partition.stored) bytes += partition.records[offset].bytes;
  if (bytes > share) return "stays full";
  for (std::size_t place = 0; place < count(); ++place) {
    const Node* const node = At(place);
    if (node != nullptr && node->serves() && node->catalogs().Get()->IsFull(key)) {
      return "still refuses";
    }
  }
  return nullptr;
}

const char* RetentionRun::CheckLimits(const streams::Stream& stream,
                                      streams::PartitionKey key) const {
  if (auditor_->CountUnfinishedBytes(key) != 0) return "job unfinished";
  const StreamAuditor::Partition& partition = auditor_->GetPartition(key);
  const bool keeps_records = stream.role != streams::Stream::Role::kOfQueue &&
                             stream.retention.max_age_ms == streams::kNever;
  for (const std::uint64_t offset : partition.stored) {
    if (!keeps_records || partition.records[offset].hidden_at != UINT64_MAX) return "not trimmed";
  }
  return CheckRoom(stream, key);
}

std::vector<mqtt::Verdict> RetentionRun::JudgeRetention() const {
  if (auditor_ == nullptr) return {};
  std::vector<mqtt::Verdict> verdicts = auditor_->verdicts();
  verdicts.insert(verdicts.end(), unsettled_.begin(), unsettled_.end());
  for (mqtt::Verdict& verdict : CheckRetention(*auditor_, story, refused_)) {
    verdicts.push_back(std::move(verdict));
  }
  return verdicts;
}

void RetentionRun::CountRetention(mqtt::RetentionTallies& tallies) const {
  if (auditor_ == nullptr) return;
  const mqtt::RetentionTallies& run = auditor_->tallies();
  tallies.refused += refused_.size();
  tallies.kept += run.kept;
  tallies.lost += run.lost;
  tallies.purged += run.purged;
  tallies.aged += run.aged;
  tallies.retried += run.retried;
  tallies.removed += run.removed;
  tallies.behind_clock += run.behind_clock;
}

}  // namespace tern::sim::cluster
