// A Writer between a real store and a scripted target, on virtual time (G12).

#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/sink/writer.h"
#include "tests/session/stream_rig.h"

namespace tern::sink {

// Rejects the payloads that begin with `rejected`, and defers those that begin with `deferred`. It
// cannot encode those that begin with "?", and those that begin with "-" lack a value.
struct ScriptedDatabase : Target {
  struct Data {
    std::vector<std::string> rows;
    std::vector<std::uint64_t> times_us;
    std::optional<Cursor> cursor;

    void DeleteFrom(std::uint64_t time_us) {
      for (std::size_t i = rows.size(); i-- > 0;) {
        if (times_us[i] < time_us) continue;
        rows.erase(rows.begin() + static_cast<std::ptrdiff_t>(i));
        times_us.erase(times_us.begin() + static_cast<std::ptrdiff_t>(i));
      }
    }
  };

  Result Open() override { return is_away ? Result{Result::Kind::kRetry, "away"} : Result(); }
  [[nodiscard]] bool keeps_cursor() const override { return has_cursors; }
  Result LoadCursor(const CursorKey& /*key*/, std::optional<Cursor>& cursor) override {
    cursor = data.cursor;
    return Open();
  }
  void ClearBatch() override { batch.clear(); }
  std::optional<Refusal> Add(const Item& item) override {
    const std::string_view payload = AsText(item.message.payload);
    if (payload.starts_with('?')) return Refusal{"no\nvalue\xff"};
    if (payload.starts_with('-')) return Refusal{"missing", true};
    batch.emplace_back(payload, item.time_us);
    return std::nullopt;
  }
  Result Probe() override {
    for (const auto& [payload, time_us] : batch) {
      if (payload.starts_with(rejected)) return {Result::Kind::kRejected, "bad"};
      if (payload.starts_with(deferred)) return {Result::Kind::kDeferred, "no partition"};
      if (payload == poison) return {Result::Kind::kRetry, "status 500"};
    }
    return batch.size() > size_max ? Result{Result::Kind::kRetry, "timeout"} : Open();
  }
  Result Write(const CursorMove& move) override {
    if (!batch.empty()) sizes.push_back(batch.size());
    if (!failure.ok() && !commits_anyway) return failure;
    const auto mark = [](const std::optional<Cursor>& one) {
      return one.value_or(Cursor()).mark();
    };
    if (has_cursors && mark(data.cursor) != mark(move.from)) return {Result::Kind::kMoved};
    Result result = Probe();
    const auto sent = batch;
    move.meanwhile();
    if (after_write) after_write();
    if (!result.ok()) return result;
    for (const auto& [payload, time_us] : sent) {
      data.rows.push_back(payload);
      data.times_us.push_back(time_us);
    }
    if (has_cursors) data.cursor = move.to;
    return failure;
  }
  [[nodiscard]] std::string DescribeBatch() const override { return {}; }

  Data data;
  std::vector<std::pair<std::string, std::uint64_t>> batch;
  std::vector<std::size_t> sizes;  // of all attempts
  Result failure;
  std::function<void()> after_write;
  bool commits_anyway = false;
  bool has_cursors = true;
  bool is_away = false;
  char rejected = '!';
  char deferred = '<';
  std::string poison = "poison";
  std::size_t size_max = SIZE_MAX;
};

class SinkWriter : public session::StreamRig {
 protected:
  SinkWriter() {
    defined.streams.erase(2);
    queue() = {.id = 2, .name = "q", .stream = 1, .filter = "s/0", .is_sink = true};
    settings.source = {.name = "q", .filter = "s/0", .stream = "s"};
    settings.batch_messages = 8;
    rig.store().first().store().node().on_sink_reply = [this](const auto& reply) {
      writer->TakeReply(reply);
    };
    Define();
    Restart();
  }
  ~SinkWriter() override {
    rig.store().first().store().node().on_sink_reply = [](const auto&) {};
  }

  // The calls of the old writer's last step are lost.
  void Restart() {
    calls.clear();
    writer.emplace(Writer::Environment{
        settings, target, shared,
        [this](streams::Call&& call) { calls.push_back(std::move(call)); },
        [] { return static_cast<std::int64_t>(session::Rig::ReadClock() / 1000); }, &ReadWallUs,
        ++restarts << 32U});
    Assign();
  }
  void Assign(bool leads = true) {
    writer->Assign(*rig.store().shared().catalog_source.Get(), {leads});
  }
  // False if the writer is idle.
  bool Step() {
    for (streams::Call& call : std::exchange(calls, {})) {
      rig.store().first().store().router().CallStream(replica::SinksOf({}), std::move(call));
    }
    rig.Settle();
    const auto now_ms = static_cast<std::int64_t>(session::Rig::ReadClock() / 1'000'000);
    return writer->Step() <= now_ms || !calls.empty();
  }
  void RunFor(int ms, int step_ms = 50) {
    for (; ms >= 0; ms -= step_ms) {
      while (Step()) {
      }
      if (ms > 0) Pass(step_ms);
    }
  }
  void SetPaused(bool is_paused) {
    queue().is_paused = is_paused;
    Define();
    Assign();
  }
  void Seek(std::uint64_t offset) {
    CallLeader(streams::call::SetQueue{{2}, offset});
    RunFor(0);
  }
  void RetryAll() { CallLeader(streams::call::Retry{{2}, streams::kNever}); }
  PartitionState GetState() { return writer->ListStates().at(0); }
  const replica::QueuePosition& position() { return *state().FindQueue({2}); }

  config::Sink settings;
  ScriptedDatabase target;
  WriterShared shared;
  std::vector<streams::Call> calls;
  std::optional<Writer> writer;
  std::uint64_t restarts = 0;
};

}  // namespace tern::sink
