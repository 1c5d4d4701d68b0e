#include "tools/ternbench/population.h"

#include <string>
#include <utility>

namespace tern::bench {

Places::Places(const Settings& settings)
    : publish(ResolveAll(settings.publish_hosts.empty() ? settings.hosts : settings.publish_hosts)),
      subscribe(
          ResolveAll(settings.subscribe_hosts.empty() ? settings.hosts : settings.subscribe_hosts)),
      shift(settings.cross ? 1 : 0) {}

std::uint64_t SendersOfRun(const Settings& settings) {
  if (HasFlows(settings)) return std::uint64_t{settings.flows} * settings.publishers;
  return settings.scenario == Scenario::kIdle ? 0 : settings.clients;
}

namespace {

constexpr std::uint32_t kDurableExpirySeconds = 3600;

ConnectOptions OptionsFor(const Settings& settings, char role, std::uint64_t number) {
  ConnectOptions options;
  options.client_id = "tb-" + RunName(settings) + "-" + role + std::to_string(number);
  options.version = settings.version;
  options.user = settings.user;
  options.password = settings.password;
  if (settings.durable) {
    // 3.1.1 has one flag for both; what an earlier run left under this name is wanted by nobody.
    options.clean = settings.version == Version::k5 && settings.scenario != Scenario::kReconnect;
    options.session_expiry_s = kDurableExpirySeconds;
  }
  return options;
}

std::string FlowTopic(const Settings& settings, std::uint64_t flow) {
  return settings.prefix + "/" + RunName(settings) + "/" + std::to_string(flow);
}

std::vector<std::string> PublisherTopics(const Settings& settings, std::uint64_t flow,
                                         unsigned publisher) {
  std::vector<std::string> topics;
  for (unsigned i = 0; i < settings.topics; ++i) {
    topics.push_back(FlowTopic(settings, flow) + "/" + std::to_string(publisher) + "/" +
                     std::to_string(i));
  }
  return topics;
}

std::vector<std::string> FlowFilters(const Settings& settings, std::uint64_t flow) {
  if (!settings.replay.empty()) return {settings.replay};
  std::vector<std::string> filters;
  if (settings.wildcard) {
    filters.push_back(FlowTopic(settings, flow) + "/+/+");
  } else {
    for (unsigned i = 0; i < settings.publishers; ++i) {
      for (std::string& topic : PublisherTopics(settings, flow, i)) {
        filters.push_back(std::move(topic));
      }
    }
  }
  if (settings.shared) {
    for (std::string& filter : filters) filter.insert(0, "$share/tb/");
  }
  return filters;
}

void AddFlow(Scene& scene, const Places& places, std::uint64_t number, Population& population) {
  const Settings& settings = scene.settings;
  const std::uint64_t first_publisher = number * settings.publishers;
  const std::uint64_t first_subscriber = number * settings.subscribers;
  auto flow = std::make_unique<Flow>(static_cast<std::uint32_t>(first_publisher * settings.topics),
                                     settings.topics, settings.shared);
  const unsigned copies = settings.shared && settings.subscribers > 0 ? 1 : settings.subscribers;
  for (unsigned i = 0; i < settings.publishers; ++i) {
    const std::uint64_t global = first_publisher + i;
    auto publisher = std::make_unique<Publisher>(
        scene, places.ForPublisher(global), OptionsFor(settings, 'p', global),
        PublisherTopics(settings, number, i), static_cast<std::uint32_t>(global * settings.topics),
        copies);
    population.senders.push_back({publisher.get(), global});
    flow->Add(std::move(publisher));
  }
  for (unsigned i = 0; i < settings.subscribers; ++i) {
    const std::uint64_t global = first_subscriber + i;
    flow->Add(std::make_unique<Subscriber>(scene, places.ForSubscriber(global),
                                           OptionsFor(settings, 's', global),
                                           FlowFilters(settings, number), *flow));
    population.to_open.push_back(flow->Subscribers().back().get());
  }
  for (const auto& publisher : flow->Publishers()) population.to_open.push_back(publisher.get());
  population.flows.push_back(std::move(flow));
}

void AddClient(Scene& scene, const Places& places, std::uint64_t number, Population& population) {
  const Settings& settings = scene.settings;
  ConnectOptions options = OptionsFor(settings, 'c', number);
  const Endpoint& place = places.ForPublisher(number);
  const std::string topic = FlowTopic(settings, number);
  if (settings.scenario == Scenario::kIdle) {
    auto client = std::make_unique<IdleClient>(scene, place, std::move(options), topic);
    population.to_open.push_back(client.get());
    population.others.push_back(std::move(client));
  } else if (settings.scenario == Scenario::kReconnect) {
    auto client = std::make_unique<ReturningClient>(scene, place, std::move(options), topic);
    population.to_open.push_back(client.get());
    population.senders.push_back({client.get(), number});
    population.others.push_back(std::move(client));
  } else if (settings.scenario == Scenario::kSubscribe) {
    auto client = std::make_unique<SubscribeClient>(scene, place, std::move(options), topic);
    population.to_open.push_back(client.get());
    population.senders.push_back({client.get(), number});
    population.others.push_back(std::move(client));
  } else {
    auto client = std::make_unique<ConnectSlot>(scene, place, std::move(options), topic);
    population.senders.push_back({client.get(), number});
    population.others.push_back(std::move(client));
  }
}

}  // namespace

Population Populate(Scene& scene, const Places& places, unsigned part, unsigned parts) {
  Population population;
  const bool flows = HasFlows(scene.settings);
  const std::uint64_t count = flows ? scene.settings.flows : scene.settings.clients;
  for (std::uint64_t number = part; number < count; number += parts) {
    if (flows) {
      AddFlow(scene, places, number, population);
    } else {
      AddClient(scene, places, number, population);
    }
  }
  return population;
}

}  // namespace tern::bench
