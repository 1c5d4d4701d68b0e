// A session store as tests drive it, by hand and in one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/routing/index.h"
#include "broker/session/observe/counters.h"
#include "broker/session/route/publisher.h"
#include "broker/session/store.h"
#include "broker/store/leader/store_counters.h"

namespace tern::replica {

class TestedStore {
 public:
  struct Environment {
    session::StoreEvents& events;
    routing::Index& index;
    const config::Mqtt& settings;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
  };

  virtual ~TestedStore() = default;

  [[nodiscard]] virtual session::Store& store() = 0;
  [[nodiscard]] virtual session::Subscribers& subscribers() = 0;
  [[nodiscard]] virtual const StoreCounters& store_counters() const = 0;
  virtual void Advance(std::int64_t now_ms) = 0;
  // When its loop would advance it though nothing is asked.
  [[nodiscard]] virtual std::optional<std::int64_t> NextDeadline() const = 0;
  // Does all that was asked for and all that comes of it.
  virtual void Settle() = 0;
};

using MakeTestedStore =
    std::function<std::unique_ptr<TestedStore>(const TestedStore::Environment&)>;

// The store that this program's tests are about; each program defines it once.
std::unique_ptr<TestedStore> MakeStoreUnderTest(const TestedStore::Environment& environment);
// The slow, obvious model.
std::unique_ptr<TestedStore> MakeModelStore(const TestedStore::Environment& environment);

}  // namespace tern::replica
