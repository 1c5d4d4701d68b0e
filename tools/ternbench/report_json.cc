#include <nlohmann/json.hpp>

#include "tools/ternbench/report.h"

namespace tern::bench {
namespace {

using Json = nlohmann::ordered_json;

Json SettingsJson(const Settings& settings) {
  Json json;
  json["scenario"] = Name(settings.scenario);
  json["hosts"] = settings.hosts;
  if (!settings.publish_hosts.empty()) json["publish_hosts"] = settings.publish_hosts;
  if (!settings.subscribe_hosts.empty()) json["subscribe_hosts"] = settings.subscribe_hosts;
  json["cross"] = settings.cross;
  json["mqtt"] = settings.version == Version::k5 ? "5.0" : "3.1.1";
  json["tls"] = settings.tls.enabled;
  if (HasFlows(settings)) {
    json["groups"] = settings.flows;
    json["publishers"] = settings.publishers;
    json["subscribers"] = settings.subscribers;
    json["topics"] = settings.topics;
    json["qos"] = settings.qos;
    json["subscriber_qos"] = settings.subscriber_qos;
    json["payload_bytes"] = settings.payload_bytes;
    json["retain"] = settings.retain;
    json["wildcard"] = settings.wildcard;
    json["shared"] = settings.shared;
  } else {
    json["clients"] = settings.clients;
    json["with_subscription"] = settings.with_subscription;
    json["unsubscribe"] = settings.unsubscribe;
  }
  json["durable"] = settings.durable;
  json["window"] = settings.window;
  json["rate"] = settings.rate;
  json["seconds"] = settings.seconds;
  json["warmup_s"] = settings.warmup_s;
  json["count"] = settings.count;
  json["threads"] = settings.threads;
  json["seed"] = settings.seed;
  json["pids"] = settings.pids;
  return json;
}

Json LatencyJson(const Histogram& latency) {
  if (latency.Count() == 0) return nullptr;
  const auto us = [](double nanoseconds) { return nanoseconds / 1000; };
  const auto quantile = [&](double fraction) {
    return us(static_cast<double>(latency.Quantile(fraction)));
  };
  return {{"count", latency.Count()},   {"min", us(static_cast<double>(latency.Min()))},
          {"mean", us(latency.Mean())}, {"p50", quantile(0.5)},
          {"p90", quantile(0.9)},       {"p99", quantile(0.99)},
          {"p99.9", quantile(0.999)},   {"max", us(static_cast<double>(latency.Max()))}};
}

Json SampleJson(const std::optional<ProcessSample>& sample) {
  if (!sample) return nullptr;
  return {{"cpu_s", sample->cpu_s},
          {"rss_bytes", sample->rss_bytes},
          {"anon_bytes", sample->anon_bytes}};
}

Json BrokerJson(const Settings& settings, const Result& result) {
  if (!result.broker_at_end) return nullptr;
  const Cost cost = CostOf(settings, result);
  Json json{{"cpu_s", cost.broker_cpu_s},
            {"cpu_us_per_work", cost.broker_us_per_work},
            {"at_start", SampleJson(result.broker_at_start)},
            {"set_up", SampleJson(result.broker_set_up)},
            {"at_end", SampleJson(result.broker_at_end)}};
  if (settings.scenario == Scenario::kIdle) {
    json["rss_bytes_per_connection"] = cost.rss_per_connection;
    json["anon_bytes_per_connection"] = cost.anon_per_connection;
  }
  return json;
}

Json FaultsJson(const Result& result) {
  const Faults& faults = result.faults;
  return {{"lost", faults.lost},
          {"repeated", faults.repeated},
          {"out_of_order", faults.out_of_order},
          {"wrong_payload", faults.wrong_payload},
          {"stray_acks", faults.stray_acks}};
}

}  // namespace

std::string ReportJson(const Settings& settings, const Result& result) {
  const double interval = result.interval_s;
  Json json;
  json["label"] = settings.label;
  json["machine"] = MachineText();
  json["build"] = BuildText();
  json["settings"] = SettingsJson(settings);
  json["passed"] = Passed(settings, result);
  json["interrupted"] = result.interrupted;
  json["interval_s"] = interval;
  json["work"] = {
      {"unit", WorkName(settings)},
      {"count", Work(settings, result)},
      {"per_second", interval > 0 ? static_cast<double>(Work(settings, result)) / interval : 0.0}};
  json["published"] = result.published;
  json["acknowledged"] = result.acknowledged;
  json["delivered"] = result.delivered;
  json["requests"] = result.requests;
  json["connected"] = result.connected;
  json["published_in_all"] = result.published_in_all;
  json["delivered_in_all"] = result.delivered_in_all;
  json["latency_us"] = LatencyJson(result.latency);
  json["broker"] = BrokerJson(settings, result);
  json["own"] = {{"cpu_s", result.own_cpu_s},
                 {"cpu_us_per_work", CostOf(settings, result).own_us_per_work}};
  json["faults"] = FaultsJson(result);
  json["failed_tries"] = result.failed_tries;
  json["stalls"] = result.stalls;
  json["backlog"] = result.backlog;
  json["errors"] = result.errors;
  return json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace tern::bench
