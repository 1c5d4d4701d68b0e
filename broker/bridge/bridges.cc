#include "broker/bridge/bridges.h"

#include <functional>
#include <utility>

#include "broker/bridge/bridge.h"
#include "broker/session/sessions.h"
#include "storage/base/log.h"

namespace tern::bridge {

Bridges::Bridges(std::span<session::Sessions* const> reactors, Environment environment)
    : environment_(std::move(environment)) {
  for (session::Sessions* sessions : reactors) hosts_.push_back({sessions, {}});
}

Bridges::~Bridges() = default;

// Always the same reactor: only from there can a restarted bridge take its session over.
Bridges::Host& Bridges::FindHost(const std::string& name) {
  return hosts_[std::hash<std::string>{}(name) % hosts_.size()];
}

void Bridges::Apply(std::span<const config::Bridge> definitions) {
  const std::scoped_lock lock(mutex_);
  std::map<std::string, Entry> removed = std::exchange(entries_, {});
  for (const config::Bridge& definition : definitions) {
    const auto old = removed.extract(definition.name);
    auto monitor = old.empty() ? std::make_shared<Monitor>(definition.name, environment_.lease)
                               : old.mapped().monitor;
    entries_.emplace(definition.name, Entry{definition, monitor});
    if (!old.empty() && old.mapped().definition == definition) continue;
    if (!old.empty()) log::Info("bridge changed and restarts", {{"bridge", definition.name}});
    Host& host = FindHost(definition.name);
    host.sessions->reactor().PostCall([this, &host, definition, monitor = std::move(monitor)] {
      std::shared_ptr<Bridge>& bridge = host.running[definition.name];
      bridge = std::make_shared<Bridge>(definition, *host.sessions, environment_, monitor);
      bridge->Start();
    });
  }
  for (const auto& entry : removed) {
    log::Info("bridge removed; its queue stays until 'ternctl bridge delete'",
              {{"bridge", entry.first}});
    Host& host = FindHost(entry.first);
    host.sessions->reactor().PostCall([&host, name = entry.first] { host.running.erase(name); });
  }
}

std::vector<Bridges::Entry> Bridges::List() const {
  const std::scoped_lock lock(mutex_);
  std::vector<Entry> entries;
  entries.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) entries.push_back(entry);
  return entries;
}

}  // namespace tern::bridge
