// The hooks of one node, shared by its reactors. README.md explains the design.
//
//   hook::Hooks hooks(std::move(definitions), settings.mqtt);
//   auth::Authority authority(settings.auth, access, nullptr, hooks.MakeLoginProvider());
//   sessions_environment.hooks = &hooks;
//   ... join the reactors ...
//   hooks.Stop();
//
// It must outlive the Authority and all Sessions. Without definitions it does and costs nothing.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/auth/provider.h"
#include "broker/config/hook_settings.h"
#include "broker/config/settings.h"
#include "broker/hook/backend.h"
#include "broker/hook/status.h"
#include "storage/base/counter.h"

namespace tern::hook {

class Service;

struct Definition {
  config::Hook settings;
  std::unique_ptr<Backend> backend;
};

class Hooks {
 public:
  using Clock = std::uint64_t (*)() noexcept;  // monotonic nanoseconds

  // Hooks are asked in the order of `definitions`. Changed messages must keep to `limits`.
  Hooks(std::vector<Definition> definitions, const config::Mqtt& limits, Clock clock = nullptr);
  ~Hooks();
  Hooks(const Hooks&) = delete;
  Hooks& operator=(const Hooks&) = delete;

  // For auth::Authority. Null if no hook authenticates.
  [[nodiscard]] std::unique_ptr<auth::Provider> MakeLoginProvider();

  // Before the reactors start: `dropped` events report the growth of `counter` under `reason`, a
  // static text. Sessions add their own counters. The counter must last while a reactor runs.
  void WatchDrops(std::string_view reason, const Counter& counter);

  // Any thread. One element per hook, in their order.
  [[nodiscard]] std::vector<Status> GetStatus() const;
  // Any thread; for a reload.
  void ClearCaches();

  // Call it after the reactors have ended and before they are destroyed. Waits at most `flush` for
  // queued events to be sent, then destroys the backends. GetStatus() still works afterwards.
  void Stop(std::chrono::milliseconds flush = std::chrono::seconds(1));

  [[nodiscard]] std::size_t size() const noexcept { return services_.size(); }

 private:
  friend class Link;

  struct DropWatch {
    std::string_view reason;
    std::vector<const Counter*> counters;
    std::uint64_t reported = 0;
  };

  // Once a second, on one reactor: reports drops and retries events.
  void Tick();

  std::vector<std::unique_ptr<Service>> services_;
  std::vector<DropWatch> drops_;
  bool has_ticker_ = false;
};

}  // namespace tern::hook
