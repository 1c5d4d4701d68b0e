#include "broker/admin/calls/traces.h"

#include <algorithm>
#include <utility>

namespace tern::admin {

Traces::Traces(net::Loop& loop, std::function<void(const Set&)> use)
    : loop_(loop), use_(std::move(use)), timer_(*this) {}

std::uint64_t Traces::Start(const Owner& owner, std::shared_ptr<session::Trace> trace,
                            std::chrono::seconds duration) {
  Tidy();
  std::size_t running = 0;
  std::size_t in_tenants = 0;
  std::size_t running_events = trace->events_max();
  std::size_t events = running_events;
  for (const Known& known : known_) {
    if (known.running && !known.owner.empty()) ++in_tenants;
    if (known.owner != owner) continue;
    events += known.trace->events_max();
    if (!known.running) continue;
    ++running;
    running_events += known.trace->events_max();
  }
  const std::size_t events_max = owner.empty() ? SIZE_MAX : kEventsPerTenantMax;
  if (running >= kRunningMax || running_events > events_max) return 0;
  if (!owner.empty() && running > 0 && in_tenants >= kRunningInTenantsMax) return 0;
  while (events > events_max ||
         std::cmp_greater_equal(std::ranges::count(known_, owner, &Known::owner), kKnownMax)) {
    const auto ended = std::ranges::find_if(
        known_, [&](const Known& known) { return known.owner == owner && !known.running; });
    events -= ended->trace->events_max();
    known_.erase(ended);
  }
  const std::uint64_t ends_ms =
      loop_.now_ms() + static_cast<std::uint64_t>(duration.count()) * 1000;
  const std::uint64_t number = ++last_numbers_[owner];
  known_.push_back({owner, number, std::move(trace), ends_ms, true});
  Tidy();
  return number;
}

Traces::Found Traces::Find(const Owner& owner, std::uint64_t number) const {
  const auto found = std::ranges::find_if(
      known_, [&](const Known& known) { return known.owner == owner && known.number == number; });
  if (found == known_.end()) return {};
  return {found->trace, found->running && !found->trace->full()};
}

bool Traces::Stop(const Owner& owner, std::uint64_t number) {
  const bool there = std::erase_if(known_, [&](const Known& known) {
                       return known.owner == owner && known.number == number;
                     }) > 0;
  Tidy();
  return there;
}

void Traces::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;
  Tidy();
}

void Traces::Tidy() {
  const std::uint64_t now_ms = loop_.now_ms();
  Set running;
  std::uint64_t next_ms = UINT64_MAX;
  for (Known& known : known_) {
    if (known.running && (now_ms >= known.ends_ms || known.trace->full())) {
      known.running = false;
      known.ends_ms = now_ms;
    }
    if (known.running) running.push_back(known.trace);
    next_ms = std::min(next_ms, known.ends_ms + (known.running ? 0 : kReadableMs));
  }
  std::erase_if(known_, [&](const Known& known) {
    return !known.running && now_ms >= known.ends_ms + kReadableMs;
  });
  if (next_ms != UINT64_MAX) loop_.timers().Arm(timer_, next_ms);
  // Whatever ends makes them fewer, whatever begins more.
  if (running.size() != std::exchange(told_, running.size())) use_(running);
}

}  // namespace tern::admin
