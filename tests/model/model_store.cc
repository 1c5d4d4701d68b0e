// MemoryStore as a tested store: it does everything at once.

#include "tests/model/memory_store.h"
#include "tests/store/contract/tested_store.h"

namespace tern::replica {

namespace {

class ModelStore final : public TestedStore {
 public:
  explicit ModelStore(const Environment& environment)
      : store_({environment.events, environment.index, environment.settings, environment.publisher,
                environment.frames, environment.counters}) {}

  session::Store& store() override { return store_; }
  session::Subscribers& subscribers() override { return store_; }
  const StoreCounters& store_counters() const override { return store_.store_counters(); }
  void Advance(std::int64_t now_ms) override { store_.Advance(now_ms); }
  std::optional<std::int64_t> NextDeadline() const override { return store_.NextDeadline(); }
  void Settle() override {}

 private:
  MemoryStore store_;
};

}  // namespace

std::unique_ptr<TestedStore> MakeModelStore(const TestedStore::Environment& environment) {
  return std::make_unique<ModelStore>(environment);
}

}  // namespace tern::replica
