// What applying costs: one durable message from the log into a queue and out again, with the log's
// entries as a leader makes them (acknowledgements together, so many a turn).
#include <benchmark/benchmark.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/store/state/shard.h"

namespace tern::replica {
namespace {

using Bytes = std::vector<std::uint8_t>;

// Sessions that are sent to one after the other, as from many publishers.
class Queues {
 public:
  explicit Queues(std::uint64_t sessions) {
    for (std::uint64_t i = 0; i < sessions; ++i) {
      const std::string client = "client-" + std::to_string(i);
      OpenEntry open;
      open.client_id = client;
      open.connection = ConnectionId(i + 1);
      open.expiry_s = 1000;
      open.window = 1000;
      Apply({1, open});
      sessions_.push_back(applied_.session);
    }
  }

  void Apply(const ShardEntry& entry) { Apply(EncodeEntry(entry)); }
  void Apply(const Bytes& bytes) {
    if (!shard_.Apply(std::span<const std::uint8_t>(bytes), applied_).ok()) std::abort();
  }
  [[nodiscard]] SessionId Session(std::uint64_t i) const { return sessions_[i % sessions_.size()]; }

 private:
  Shard shard_{ShardLimits{}};
  Applied applied_;
  std::vector<SessionId> sessions_;
};

// Argument: sessions; messages that are acknowledged by one entry.
void EnqueueAndAcknowledge(benchmark::State& state) {
  const auto sessions = static_cast<std::uint64_t>(state.range(0));
  const auto together = static_cast<std::uint64_t>(state.range(1));
  Queues queues(sessions);
  const std::string payload(200, 'x');
  mqtt::MessageView message;
  message.topic = "plant/7/sensor/12";
  message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  message.qos = mqtt::QoS::k1;
  // Encoding is the leader's work; numbers go on, so rounds are made beforehand and the queues of
  // a round are empty at its end.
  std::vector<Bytes> entries;
  std::vector<std::uint64_t> next(sessions, 1);
  std::uint64_t at = 0;
  const auto make = [&] {
    entries.clear();
    for (int batch = 0; batch < 64; ++batch) {
      AcknowledgeEntry acknowledge;
      for (std::uint64_t i = 0; i < together; ++i, ++at) {
        EnqueueEntry enqueue;
        enqueue.message = message;
        enqueue.targets.push_back({queues.Session(at), mqtt::QoS::k1, false, {}, {}});
        entries.push_back(EncodeEntry({1, enqueue}));
        acknowledge.items.push_back(
            {queues.Session(at), next[at % sessions]++, AcknowledgeEntry::What::kFinished});
      }
      entries.push_back(EncodeEntry({1, acknowledge}));
    }
  };
  std::uint64_t messages = 0;
  while (state.KeepRunningBatch(static_cast<benchmark::IterationCount>(64 * together))) {
    state.PauseTiming();
    make();
    state.ResumeTiming();
    for (const Bytes& entry : entries) queues.Apply(entry);
    messages += 64 * together;
  }
  state.SetItemsProcessed(static_cast<std::int64_t>(messages));
}
BENCHMARK(EnqueueAndAcknowledge)->Args({1, 1})->Args({1, 32})->Args({1000, 32})->Args({60000, 32});

}  // namespace
}  // namespace tern::replica

BENCHMARK_MAIN();
