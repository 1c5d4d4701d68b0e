#include "broker/hook/hooks.h"

#include <algorithm>
#include <utility>

#include "broker/hook/login_provider.h"
#include "broker/hook/service.h"

namespace tern::hook {

namespace {

std::uint64_t ReadSteadyNs() noexcept {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::nanoseconds>(
                                        std::chrono::steady_clock::now().time_since_epoch())
                                        .count());
}

}  // namespace

Hooks::Hooks(std::vector<Definition> definitions, const config::Mqtt& limits, Clock clock) {
  for (Definition& definition : definitions) {
    services_.push_back(std::make_unique<Service>(std::move(definition), limits,
                                                  clock != nullptr ? clock : &ReadSteadyNs));
  }
}

// All backends end before any service does: a login goes from one hook's thread to the next hook.
Hooks::~Hooks() {
  Stop({});
}

std::unique_ptr<auth::Provider> Hooks::MakeLoginProvider() {
  std::vector<Service*> asked;
  for (const auto& service : services_) {
    if (service->settings().authenticate) asked.push_back(service.get());
  }
  if (asked.empty()) return nullptr;
  return std::make_unique<LoginProvider>(std::move(asked));
}

void Hooks::WatchDrops(std::string_view reason, const Counter& counter) {
  auto watch = std::find_if(drops_.begin(), drops_.end(),
                            [reason](const DropWatch& other) { return other.reason == reason; });
  if (watch == drops_.end()) watch = drops_.insert(watch, DropWatch{reason, {}, 0});
  watch->counters.push_back(&counter);
}

void Hooks::Tick() {
  std::vector<Event> events;
  for (DropWatch& watch : drops_) {
    std::uint64_t total = 0;
    for (const Counter* counter : watch.counters) total += counter->Value();
    if (total == watch.reported) continue;
    Event& event = events.emplace_back();
    event.kind = Event::Kind::kDropped;
    event.reason = watch.reason;
    event.count = total - std::exchange(watch.reported, total);
  }
  for (const auto& service : services_) {
    if (!events.empty() && service->Observes(Event::Kind::kDropped)) service->Observe(events);
    service->RetryEvents();
  }
}

std::vector<Status> Hooks::GetStatus() const {
  std::vector<Status> all;
  all.reserve(services_.size());
  for (const auto& service : services_) all.push_back(service->GetStatus());
  return all;
}

void Hooks::ClearCaches() {
  for (const auto& service : services_) service->ClearCaches();
}

void Hooks::Stop(std::chrono::milliseconds flush) {
  const auto until = std::chrono::steady_clock::now() + flush;
  for (const auto& service : services_) service->Stop(until);
}

}  // namespace tern::hook
