#include "tests/sim/cluster/stream_plan.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/cluster/canary.h"
#include "tests/sim/cluster/stream_consumer.h"

namespace tern::sim::cluster {
namespace {

streams::Stream DrawStream(Rng& rng, streams::Id id, std::string name, std::uint32_t shards) {
  streams::Stream stream{.id = id, .name = std::move(name)};
  stream.partitions = static_cast<std::uint32_t>(rng.Between(1, 4));
  stream.first_shard = static_cast<std::uint32_t>(rng.Below(shards));
  stream.uid = id;
  stream.retention.max_bytes = 1U << 30U;
  return stream;
}

void AddQueue(const streams::Queue& queue, streams::Definitions& definitions) {
  streams::Stream dead = definitions.streams.at(queue.stream);
  dead.id = dead.uid = definitions.last_id = queue.dead_letters();
  dead.name = queue.name + std::string(streams::kDeadSuffix);
  dead.role = streams::Stream::Role::kDeadLetters;
  dead.filters.clear();
  definitions.streams[dead.id] = dead;
  definitions.queues[queue.id] = queue;
}

void DefineQueue(Rng& rng, streams::Queue queue, streams::Definitions& definitions) {
  queue.orders_by_topic = rng.Chance(0.5);
  DrawAttempts(rng, queue);
  AddQueue(queue, definitions);
}

}  // namespace

void DrawAttempts(Rng& rng, streams::Queue& queue) {
  // A timeout that outlasts the run excuses no second delivery, and frees no forgotten job.
  queue.ack_timeout_ms = rng.Chance(0.5) ? 3'600'000 : rng.Between(500, 3000);
  queue.attempts = static_cast<std::uint32_t>(rng.Between(1, 5));
  queue.retry_min_ms = rng.Between(1, 200);
  queue.retry_max_ms = 1000;
}

Plan AddStreams(Plan plan) {
  Rng rng(plan.seed ^ 0x73747265616d73ULL);
  // So that the first fault meets records and jobs.
  plan.first_trouble += 2 * kSecond;
  plan.length += 2 * kSecond;
  streams::Definitions& definitions = plan.streams;
  definitions.revision = 1;
  streams::Stream& all = definitions.streams[1] = DrawStream(rng, 1, "all", plan.shards);
  all.filters = {"n/#", "n/+/0", "r/#", "w/#", "x/#"};
  streams::Stream& own = definitions.streams[4] = DrawStream(rng, 4, "own", plan.shards);
  own.role = streams::Stream::Role::kOfQueue;
  own.filters = {rng.Chance(0.8) ? "n/#" : "w/#"};
  DefineQueue(rng, {.id = 2, .name = "part", .stream = all.id, .filter = "n/+/1"}, definitions);
  DefineQueue(rng, {.id = 4, .name = "own", .stream = own.id, .filter = own.filters[0]},
              definitions);
  own.refuses_when_full = true;
  return plan;
}

Plan AddRetention(Plan plan) {
  plan = AddStreams(plan);
  Rng rng(plan.seed ^ 0x726574656e74ULL);
  plan.length += 4 * kSecond;
  plan.has_jumping_clocks = rng.Chance(0.5);
  streams::Definitions& definitions = plan.limited_streams;
  for (const auto& [id, name] : {std::pair<streams::Id, const char*>{6, "small"}, {11, "tight"}}) {
    streams::Stream& stream = definitions.streams[id] = DrawStream(rng, id, name, plan.shards);
    stream.partitions = 1 + stream.partitions % 2;
    stream.filters = {"k/#"};
    stream.refuses_when_full = rng.Chance(0.5);
  }
  definitions.streams[11].role = streams::Stream::Role::kOfQueue;
  DefineQueue(rng, {.id = 7, .name = "some", .stream = 6, .filter = "k/+/1"}, definitions);
  if (rng.Chance(0.3)) {
    DefineQueue(rng, {.id = 9, .name = "every", .stream = 6, .filter = "k/#"}, definitions);
  }
  DefineQueue(rng, {.id = 11, .name = "tight", .stream = 11, .filter = "k/#"}, definitions);
  for (auto& [id, stream] : definitions.streams) {
    if (stream.role == streams::Stream::Role::kDeadLetters) stream.refuses_when_full = false;
    // A record has about 75 bytes.
    stream.retention.max_bytes = rng.Between(400, 1600) * stream.partitions;
    if (rng.Chance(0.3)) stream.retention.max_age_ms = rng.Between(500, 3000);
  }
  return plan;
}

streams::Definitions CollectDefinitions(const Plan& plan) {
  streams::Definitions all = plan.streams;
  all.streams.insert(plan.limited_streams.streams.begin(), plan.limited_streams.streams.end());
  all.queues.insert(plan.limited_streams.queues.begin(), plan.limited_streams.queues.end());
  all.last_id = std::max(all.last_id, plan.limited_streams.last_id);
  if (all.revision == 0 || !plan.has_lasting_faults) return all;
  for (std::size_t place = 0; place < plan.nodes + plan.joiners; ++place) {
    const streams::Id id = all.last_id + 1;
    const std::string name = NameCanaryQueue(place);
    all.streams[id] = {.id = id,
                       .name = name,
                       .role = streams::Stream::Role::kOfQueue,
                       .partitions = plan.shards,
                       .uid = id,
                       .filters = {name + "/#"},
                       .retention = {.max_bytes = 1U << 30U}};
    // A job is given out only after the end of the one before it is committed.
    AddQueue({.id = id,
              .name = name,
              .stream = id,
              .filter = name + "/#",
              .orders_by_topic = true,
              .ack_timeout_ms = 3'600'000,
              .attempts = 1000},
             all);
  }
  return all;
}

void AddConsumers(mqtt::Stage& stage, Rng& rng, const Plan& plan, StreamHistory& history,
                  std::vector<std::unique_ptr<mqtt::Client>>& clients) {
  if (plan.streams.streams.empty()) return;
  const auto add = [&](const std::string& role, const ConsumerOptions& options) {
    clients.push_back(std::make_unique<StreamConsumer>(
        stage, rng.Fork(), options.source + "-" + role, options, plan.pace, history));
  };
  add("final", {.source = "all", .waits_for_end = true, .qos = tern::mqtt::QoS::k0});
  add("durable", {.source = "all", .is_durable = true});
  add("ephemeral", {.source = "all", .filter = "n/+/0"});
  add("latest",
      {.source = "all", .filter = "n/#", .is_durable = rng.Chance(0.5), .starts_at_latest = true});
  for (const auto& [id, queue] : plan.streams.queues) {
    add("reader", {.source = plan.streams.streams.at(queue.dead_letters()).name});
    for (auto number = rng.Between(2, 4); number > 0; --number) {
      add(std::to_string(number), {.source = queue.name,
                                   .filter = queue.filter,
                                   .is_member = true,
                                   .uses_share = rng.Chance(0.25),
                                   .is_durable = rng.Chance(0.5)});
    }
  }
}

}  // namespace tern::sim::cluster
