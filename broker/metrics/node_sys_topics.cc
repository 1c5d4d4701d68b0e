// Which counters of which thread make up which value under $SYS/broker/. The names are Mosquitto's,
// and only those are here whose meaning is the same; deploy/docs/monitoring.md lists
// what is left out.

#include <algorithm>
#include <array>
#include <string>

#include "broker/admin/handlers/overview_service.h"
#include "broker/config/version.h"
#include "broker/metrics/node_metrics.h"

namespace tern::metrics {

namespace {

using session::DropReason;

// A sum of gauges that different threads write may be read half-way through a change.
std::uint64_t NotNegative(std::int64_t value) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(value, 0));
}

// What Mosquitto counts as dropped: a limit of queues or of what is under way was reached.
std::uint64_t DroppedByLimits(const session::Counters& counters) {
  std::uint64_t sum = 0;
  for (const DropReason reason :
       {DropReason::kSlowSubscriber, DropReason::kQueueFull, DropReason::kHandoffFull}) {
    sum += counters.dropped[static_cast<std::size_t>(reason)].Value();
  }
  return sum;
}

std::uint64_t Sum(const std::array<Counter, 3>& by_qos) {
  std::uint64_t sum = 0;
  for (const Counter& counter : by_qos) sum += counter.Value();
  return sum;
}

// Reads of one sum over all loops, to be used for a value and for its load.
template <typename Items, typename ReadOne>
admin::SysTopics::ReadCount SumOver(const Items& items, ReadOne read_one) {
  return [&items, read_one] {
    std::uint64_t sum = 0;
    for (const auto& item : items) sum += read_one(*item);
    return sum;
  };
}

void AddSysClients(const NodeSources& node, admin::SysTopics& topics) {
  const auto gauge = [node](Gauge session::Counters::*which) {
    std::int64_t sum = 0;
    for (const auto& sessions : node.sessions) sum += (sessions->counters().*which).Value();
    return sum;
  };
  const auto connected = [gauge] { return NotNegative(gauge(&session::Counters::connected)); };
  topics.AddCount("clients/expired", [node] {
    return node.store.shared().Sum(&replica::StoreCounters::sessions_expired);
  });
  if (node.cluster != nullptr) {
    topics.AddCount("node/clients/connected", connected);
    node.overview.AddClusterSysTopics(topics);
    return;
  }
  // Every client has a session: one that ends with its connection, or one that the store keeps.
  const auto total = [node, gauge] {
    return NotNegative(gauge(&session::Counters::ephemeral) +
                       node.store.shared().Sum(&replica::StoreCounters::sessions));
  };
  const auto disconnected = [connected, total] {
    const std::uint64_t all = total();
    return all - std::min(all, connected());
  };
  topics.AddCount("clients/total", total);
  topics.AddHighest("clients/maximum", total);
  topics.AddCount("clients/connected", connected);
  topics.AddCount("clients/active", connected);
  topics.AddCount("clients/disconnected", disconnected);
  topics.AddCount("clients/inactive", disconnected);
}

void AddSysTraffic(const NodeSources& node, admin::SysTopics& topics) {
  const auto add = [&topics](const std::string& count_name, const std::string& load_name,
                             const admin::SysTopics::ReadCount& read) {
    topics.AddCount(count_name, read);
    topics.AddLoad(load_name, read);
  };
  const auto of_sessions = [node](auto read) { return SumOver(node.sessions, read); };
  add("publish/messages/received", "publish/received",
      of_sessions([](const auto& sessions) { return Sum(sessions.counters().received); }));
  const auto sent = of_sessions([](const auto& sessions) { return Sum(sessions.counters().sent); });
  add("publish/messages/sent", "publish/sent", sent);
  add("messages/received", "messages/received", of_sessions([](const auto& sessions) {
        return sessions.counters().packets_received.Value();
      }));
  const auto control_sent = SumOver(node.reactors, [](const auto& reactor) {
    return reactor.counters().control_packets_out.Value();
  });
  add("messages/sent", "messages/sent", [sent, control_sent] { return sent() + control_sent(); });
  topics.AddCount("publish/bytes/received", of_sessions([](const auto& sessions) {
                    return sessions.counters().payload_bytes_received.Value();
                  }));
  topics.AddCount("publish/bytes/sent", of_sessions([](const auto& sessions) {
                    return sessions.counters().payload_bytes_sent.Value();
                  }));
  const auto dropped =
      of_sessions([](const auto& sessions) { return DroppedByLimits(sessions.counters()); });
  add("publish/messages/dropped", "publish/dropped", [node, dropped] {
    auto sum = dropped();
    for (const auto& each : node.store.all()) sum += DroppedByLimits(each->counters());
    return sum;
  });
  add("bytes/received", "bytes/received", SumOver(node.reactors, [](const auto& reactor) {
        return reactor.counters().bytes_in.Value();
      }));
  add("bytes/sent", "bytes/sent", SumOver(node.reactors, [](const auto& reactor) {
        return reactor.counters().bytes_out.Value();
      }));
  topics.AddLoad("connections", of_sessions([](const auto& sessions) {
                   return sessions.counters().connect_accepted.Value() +
                          sessions.counters().connect_refused.Value();
                 }));
  topics.AddLoad("sockets", [node] {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < node.acceptor.listeners(); ++i) {
      sum += node.acceptor.listener_counters(i).accepted.Value();
    }
    return sum;
  });
}

}  // namespace

admin::SysTopics MakeSysTopics(const NodeSources& node, std::chrono::seconds interval) {
  admin::SysTopics topics(interval, /*is_retained=*/node.cluster == nullptr);
  topics.AddText("version", "ternmq version " + std::string(config::Version()));
  topics.AddUptime("uptime");
  AddSysClients(node, topics);
  AddSysTraffic(node, topics);
  const auto resident = [node] { return NotNegative(node.memory_watch.used_bytes().Value()); };
  topics.AddCount("heap/current", resident);
  topics.AddHighest("heap/maximum", resident);
  if (node.cluster != nullptr) return topics;
  const auto stored = [node] {
    std::int64_t sum = node.store.shared().Sum(&replica::StoreCounters::retained) +
                       node.store.shared().Sum(&replica::StoreCounters::queued);
    for (const auto& sessions : node.sessions) sum += sessions->counters().queued.Value();
    return NotNegative(sum);
  };
  topics.AddCount("store/messages/count", stored);
  topics.AddCount("messages/stored", stored);
  topics.AddCount("subscriptions/count", [node] {
    std::int64_t sum = node.store.shared().Sum(&replica::StoreCounters::subscriptions);
    for (const auto& sessions : node.sessions) sum += sessions->counters().subscriptions.Value();
    return NotNegative(sum);
  });
  topics.AddCount("retained messages/count", [node] {
    return NotNegative(node.store.shared().Sum(&replica::StoreCounters::retained));
  });
  return topics;
}

}  // namespace tern::metrics
