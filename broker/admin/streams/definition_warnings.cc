#include "broker/admin/streams/definition_warnings.h"

#include <algorithm>

#include "broker/admin/calls/ask.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

// Returns the verb of the warning, or null if no page of the list is affected.
template <typename Request, typename Response>
const char* ProbeList(const Cluster& cluster, rpc::Method<Request, Response> list,
                      const std::string& filter, ScanClock::time_point deadline,
                      const auto& is_affected) {
  Request request;
  request.set_filter(filter);
  while (ScanClock::now() < deadline) {
    Response page;
    if (!cluster.Call(list, request, page).done()) break;
    if (is_affected(page)) return "has";
    if (page.next().empty()) return nullptr;
    request.set_cursor(page.next());
  }
  return "may have";
}

bool ServesAllTenants(const streams::Stream& stream) {
  return std::ranges::any_of(stream.filters, [](const std::string& filter) {
    return filter.starts_with("$tenant/+/") || filter == "$tenant/#";
  });
}

}  // namespace

std::string ExplainUndersizedStream(const streams::Stream& stream, std::uint64_t stored_quota_sum) {
  if (!ServesAllTenants(stream) || stream.refuses_when_full ||
      stored_quota_sum <= stream.retention.max_bytes) {
    return {};
  }
  return "the tenants' max_stored_bytes add up to more than the max_bytes of " + stream.name +
         ", so one tenant can displace the others' messages; lower the quotas or enlarge it";
}

std::vector<std::string> FindDefinitionWarnings(const Cluster& cluster,
                                                const streams::Definitions& before,
                                                const streams::Definitions& after,
                                                std::uint64_t stored_quota_sum) {
  const auto deadline = ScanClock::now() + kPatience;
  const auto probe_subscriptions = [&](const std::string& filter, const auto& is_affected) {
    return ProbeList(cluster, rpc::ListSubscriptions, filter, deadline, [&](const auto& page) {
      return std::any_of(page.subscriptions().begin(), page.subscriptions().end(), is_affected);
    });
  };
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& subject, const char* verb, const char* rest) {
    if (verb != nullptr) warnings.push_back(subject + verb + rest);
  };
  for (const std::string prefix : {"$stream/", "$queue/"}) {
    if (!before.streams.empty() || after.streams.empty()) break;
    const std::string subject = prefix + " is now reserved, and ";
    warn(subject, probe_subscriptions(prefix + '#', [](const auto&) { return true; }),
         " subscriptions; they are kept, but clients can no longer publish there");
    warn(subject,
         ProbeList(cluster, rpc::ListRetained, prefix + '#', deadline,
                   [](const auto& page) { return !page.topics().empty(); }),
         " retained messages; they are kept, but clients can no longer read or replace them");
  }
  for (const auto& [id, queue] : after.queues) {
    if (id <= before.last_id || queue.is_sink) continue;
    const std::string group = "$share/" + queue.name + '/' + queue.filter;
    const auto has_qos0 = [&](const auto& one) { return one.filter() == group && one.qos() == 0; };
    const std::string subject = tenancy::SplitSubscription(group).local + " is now a queue, and ";
    warn(subject, probe_subscriptions(group, has_qos0),
         " members with QoS 0; they receive nothing until they subscribe with QoS 1");
    if (queue.starts_at_latest || !before.streams.contains(queue.stream)) continue;
    warn(subject,
         probe_subscriptions(group, [&](const auto& one) { return one.filter() == group; }),
         " members; they receive the stream's whole history, including what the group has already "
         "handled. Purge the queue to stop that; start: latest avoids it");
  }
  for (const auto& [id, stream] : after.streams) {
    const auto old = before.streams.find(id);
    if (!ServesAllTenants(stream) || (old != before.streams.end() && old->second == stream))
      continue;
    if (std::string text = ExplainUndersizedStream(stream, stored_quota_sum); !text.empty()) {
      warnings.push_back(std::move(text));
    }
    if (stream.role != streams::Stream::Role::kPlain) continue;
    if (stream.retention.max_age_ms != streams::kNever) {
      warnings.push_back("the history of " + stream.name +
                         " counts towards the max_stored_bytes of its tenants");
    } else if (!stream.refuses_when_full) {
      warnings.push_back("one tenant can displace the history of all from " + stream.name +
                         "; with max_age, it counts towards their max_stored_bytes");
    }
  }
  return warnings;
}

}  // namespace tern::admin
