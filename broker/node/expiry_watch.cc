#include "broker/node/expiry_watch.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <system_error>

#include "broker/net/tls/pem.h"
#include "broker/sink/tls_files.h"
#include "storage/base/log.h"

namespace tern::node {
namespace {

std::string DescribeValidity(const tls::Validity& validity, std::int64_t now_s) {
  using google::protobuf::util::TimeUtil;
  const auto format = [](std::int64_t time_s) {
    return TimeUtil::ToString(TimeUtil::SecondsToTimestamp(time_s));
  };
  if (validity.not_after_s == 0) return " is missing";
  if (now_s < validity.not_before_s) return " is not valid before " + format(validity.not_before_s);
  return (validity.not_after_s < now_s ? " expired at " : " expires at ") +
         format(validity.not_after_s);
}

}  // namespace

void ExpiryWatch::Configure(const config::Settings& started, const config::Settings& current,
                            Layers layers) {
  layers_ = std::move(layers);
  paths_.clear();
  const auto add_pair = [this](const char* type, const std::string& name, const auto& files) {
    AddFile({type, name, "tls.ca"}, files.ca);
    AddFile({type, name, "tls.cert"}, files.cert);
  };
  if (!started.cluster.seeds.empty()) add_pair("cluster", "", started.cluster.tls);
  if (!started.auth.http.url.empty())
    AddFile({"auth", "", "http.ca_file"}, started.auth.http.ca_file);
  for (const config::Hook& each : started.hooks) add_pair("hook", each.name, each.tls);
  for (const config::Bridge& each : current.bridges) add_pair("bridge", each.name, each.tls);
  for (const config::Sink& each : current.sinks) {
    for (const auto& [setting, path] : sink::ListTlsFiles(each)) {
      AddFile({"sink", each.source.name, setting}, path);
    }
  }
  std::erase_if(files_, [this](const auto& file) {
    return std::ranges::none_of(paths_, [&](const auto& use) { return use.second == file.first; });
  });
  Poll();
}

void ExpiryWatch::AddFile(Use use, const std::string& path) {
  if (path.empty()) return;
  paths_[std::move(use)] = path;
  const auto [entry, is_new] = files_.try_emplace(path, path);
  if (is_new) ReadDates(path, entry->second);
}

// An unreadable file keeps its previous dates. Whoever uses the file reports that error.
void ExpiryWatch::ReadDates(const std::string& path, File& file) {
  if (std::error_code ignored; std::filesystem::is_other(path, ignored)) return;  // A pipe blocks.
  std::string problem;
  const std::vector<tls::X509Ptr> certificates = tls::ReadCaCertificates(path, problem);
  const std::vector<tls::CrlPtr> crls = tls::ReadRevocationLists(path, problem);
  if (certificates.empty() && crls.empty()) return;
  file.crls = tls::ListValidities(crls);
  file.certificates = tls::ListValidities(certificates);
  if (tls::IsPublicTrustStore(certificates)) file.certificates.clear();
}

void ExpiryWatch::Poll() {
  const std::int64_t now_s = std::time(nullptr);
  std::map<Use, tls::Validity> found;
  const auto add = [&](const Use& use, const std::vector<tls::Validity>& validities) {
    if (!validities.empty()) found[use] = tls::FindMostUrgent(validities, now_s);
  };
  for (const auto& [address, layer] : layers_) {
    for (const auto& [setting, all] : layer->validities()) add({"listener", address, setting}, all);
  }
  for (auto& [path, file] : files_) {
    if (file.watch.Changed()) ReadDates(path, file);
  }
  for (const auto& [use, path] : paths_) {
    const File& file = files_.at(path);
    add(use, use.setting.contains("crl") ? file.crls : file.certificates);
  }
  {
    const std::scoped_lock lock(mutex_);
    most_urgent_.swap(found);
  }
  LogExpiring(now_s);
}

// Once a day, and again when it has expired.
void ExpiryWatch::LogExpiring(std::int64_t now_s) {
  const std::int64_t day = now_s / 86'400;
  std::map<std::string, std::int64_t> before = std::exchange(logged_days_, {});
  for (const admin::NodeFacts::Expiry& each : ListExpiring()) {
    const std::string key = each.subject_type + each.subject + each.text;
    logged_days_[key] = day;
    if (before[key] == day) continue;
    log::Warn("a certificate or CRL must be renewed",
              {{"type", each.subject_type}, {"name", each.subject}, {"problem", each.text}});
  }
}

std::vector<admin::NodeFacts::Expiry> ExpiryWatch::ListExpiring() const {
  using Urgency = tls::Validity::Urgency;
  const std::int64_t now_s = std::time(nullptr);
  std::vector<admin::NodeFacts::Expiry> expiring;
  const std::scoped_lock lock(mutex_);
  for (const auto& [use, validity] : most_urgent_) {
    const Urgency urgency = validity.GetUrgency(now_s);
    if (urgency == Urgency::kNone) continue;
    expiring.push_back(
        {use.type, use.name,
         "the " + validity.name + " in " + use.setting + DescribeValidity(validity, now_s),
         urgency == Urgency::kCritical});
  }
  return expiring;
}

void ExpiryWatch::RegisterMetrics(admin::Metrics& metrics) const {
  metrics.AddCollector([this](admin::Metrics& collected) {
    const std::scoped_lock lock(mutex_);
    for (const auto& [use, validity] : most_urgent_) {
      const admin::Labels labels{{"type", use.type}, {"name", use.name}, {"setting", use.setting}};
      const auto end_s = static_cast<double>(validity.not_after_s);
      const double lifetime_s = end_s - static_cast<double>(validity.not_before_s);
      collected.AddGauge("ternmq_tls_expiry_timestamp_seconds",
                         "Expiry of the setting's certificate, CA or CRL that most urgently needs "
                         "renewal, in seconds since the Unix epoch.",
                         labels, [end_s] { return end_s; });
      collected.AddGauge("ternmq_tls_lifetime_seconds",
                         "Length of the validity period that ends at "
                         "ternmq_tls_expiry_timestamp_seconds.",
                         labels, [lifetime_s] { return lifetime_s; });
    }
  });
}

}  // namespace tern::node
