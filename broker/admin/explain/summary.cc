#include "broker/admin/explain/summary.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <vector>

#include "broker/mqtt/topic.h"
#include "broker/session/reserved_ids.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using google::protobuf::util::TimeUtil;

constexpr const char* kPartialAnswer =
    "The answer is partial: a node or a shard's leader did not respond. ";

std::string FormatSeconds(const google::protobuf::Timestamp& time) {
  return TimeUtil::ToString(TimeUtil::SecondsToTimestamp(time.seconds()));
}

// Empty, or sentences with a leading blank.
std::string DescribeLastEnds(const v1::ClientReport& client) {
  std::string text;
  if (client.has_last_disconnect()) {
    const v1::ConnectionEnd& end = client.last_disconnect();
    text +=
        client.state() == "connected" ? " Its previous connection ended at " : " It last left at ";
    text += FormatSeconds(end.time()) + ": " + end.detail() + ".";
    if (client.state() == "absent" && end.session_expiry_s() != 0 &&
        end.time().seconds() + end.session_expiry_s() <= TimeUtil::GetCurrentTime().seconds()) {
      text += " Its session has expired: the expiry interval was " +
              CountNoun(end.session_expiry_s(), "second") + ".";
    }
  }
  const v1::ConnectionEnd& refusal = client.last_refusal();
  if (client.has_last_refusal()) {
    text += " It was last refused at " + FormatSeconds(refusal.time()) + ": " + refusal.detail();
    text += refusal.setting().empty() ? "." : " (" + refusal.setting() + ").";
  }
  return text;
}

// Empty, or a sentence with a leading blank.
std::string DescribeNamesakes(const v1::ClientReport& client) {
  std::string places;
  for (const std::string& tenant : client.found_in()) {
    places += places.empty() ? "" : ", ";
    places += tenant == tenancy::kGlobal ? "among the global clients" : "in tenant " + tenant;
  }
  return places.empty() ? places
                        : " A client with this identifier is known " + places + "; ask there.";
}

// Empty, or a sentence with a leading blank.
std::string DescribeStuckSession(const v1::ClientReport& client) {
  if (!client.stuck()) return {};
  return " Its session is stuck: it keeps disconnecting without acknowledging the same message" +
         (client.stuck_topic().empty() ? "" : ", on topic " + client.stuck_topic()) +
         "; 'ternctl sessions skip' discards that message.";
}

std::string DescribeAbsence(bool is_partial) {
  return is_partial ? "was not found on the nodes that responded."
                    : "is not connected and has no durable session.";
}

// Empty if the publisher is connected, or nothing speaks against its next login.
std::string DescribeLoginDoubt(const v1::ClientReport& publisher) {
  if (publisher.client_id().empty() || publisher.state() == "connected") return {};
  const v1::ConnectionEnd& refusal = publisher.last_refusal();
  if (publisher.has_last_refusal() && refusal.time() > publisher.last_disconnect().time()) {
    return publisher.client_id() +
           " was refused when it last tried to connect: " + refusal.detail() + ". ";
  }
  if (publisher.has_session() || publisher.has_last_disconnect()) return {};
  return "No client " + publisher.client_id() + " is known" +
         (publisher.found_in().empty() ? "." : " here.") + DescribeNamesakes(publisher) + " ";
}

std::string DescribeNearestMiss(const v1::ExplainMessageResponse& response) {
  if (response.near_misses().empty()) return {};
  const v1::NearMiss& miss = response.near_misses(0);
  const std::string whose = response.has_subscriber() ? "" : " of " + miss.client_id();
  return " The nearest filter is " + miss.filter() + whose + ": " + miss.difference() + ".";
}

std::string DescribeUnmatchedSubscriber(const v1::ExplainMessageResponse& response) {
  const v1::ClientReport& client = response.subscriber();
  std::string text = client.client_id() + " would not get it: ";
  if (!client.found_in().empty()) {
    return client.client_id() + " has no connection or session here." + DescribeLastEnds(client) +
           DescribeNamesakes(client);
  }
  if (client.state() == "absent") {
    const bool is_partial = !response.missing().empty();
    return (is_partial ? client.client_id() + " " : text + "it ") + DescribeAbsence(is_partial) +
           DescribeLastEnds(client);
  }
  // Only filters of the topic's tenant can be near misses.
  const bool has_subscriptions = !response.near_misses().empty() ||
                                 client.session().subscriptions() != 0 ||
                                 client.connection().subscriptions() != 0;
  text += !has_subscriptions ? "it has no subscription."
                             : "none of its subscriptions matches." + DescribeNearestMiss(response);
  if (!client.mount_point().empty())
    text += " It sees only topics under its mount point " + client.mount_point() + ".";
  if (const auto& refusal = client.last_refusal();
      refusal.detail().starts_with("subscription to ")) {
    text += " At " + FormatSeconds(refusal.time()) + " it was refused a " + refusal.detail() + ".";
  }
  std::string denied;
  for (const std::string& name : client.denied_streams())
    denied += (denied.empty() ? "" : ", ") + name;
  if (!denied.empty())
    text += " It lacks read access to " + denied + ", so it cannot subscribe there.";
  if (!client.has_may_read() || client.may_read().allowed()) return text;
  if (client.may_read().detail().ends_with("outside the client's tenant")) {
    return text + " The topic lies outside the client's tenant.";
  }
  return text + " A subscription may have been refused, because reading is " +
         client.may_read().detail() + ".";
}

std::string DescribeSubscriber(const v1::ExplainMessageResponse& response) {
  if (response.recipients().empty()) return DescribeUnmatchedSubscriber(response);
  // A copy of its own settles the question, unless that is dropped.
  const auto rank = [](const v1::Recipient& row) {
    return std::pair(row.outcome() != "dropped", !mqtt::IsShared(row.filters(0)));
  };
  const v1::Recipient& row =
      *std::max_element(response.recipients().begin(), response.recipients().end(),
                        [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (row.outcome() == "dropped") {
    return row.client_id() + " would not get it: " + row.detail() + ".";
  }
  const std::string qos = " with QoS " + std::to_string(row.qos());
  std::string text = row.outcome() == "sent" ? "It would be sent to " + row.client_id() + qos + "."
                                             : "It would be queued for " + row.client_id() + qos +
                                                   ": " + row.detail() + ".";
  text += DescribeStuckSession(response.subscriber());
  if (!mqtt::IsShared(row.filters(0))) return text;
  return text + " But its subscription " + row.filters(0) +
         " is shared, so another member may get the message instead.";
}

std::string DescribeAllSubscribers(const v1::ExplainMessageResponse& response,
                                   std::uint32_t dropped_outside_tenant) {
  std::vector<std::string> parts;
  const auto add = [&parts](std::uint32_t count, const char* what) {
    if (count != 0) parts.push_back(what + CountNoun(count, "subscriber"));
  };
  add(response.sent(), "sent to ");
  add(response.queued(), "queued for ");
  add(response.dropped(), "dropped for ");
  if (!response.groups().empty()) {
    parts.push_back((response.more_groups() ? "offered to more than " : "offered to ") +
                    CountNoun(static_cast<std::uint64_t>(response.groups_size()), "shared group"));
  }
  if (response.outside_tenant() != 0)
    parts.push_back("passed to " + CountNoun(response.outside_tenant(), "subscriber") +
                    " outside the tenant");
  add(dropped_outside_tenant, "dropped outside the tenant for ");
  for (const std::string_view kind : {"stream", "queue", "sink"}) {
    const auto count = std::count_if(
        response.streams().begin(), response.streams().end(),
        [kind](const auto& row) { return row.kind() == kind && row.outcome() == "kept"; });
    if (count != 0)
      parts.push_back((kind == "sink" ? "kept for " : "kept in ") +
                      CountNoun(static_cast<std::uint64_t>(count), kind));
  }
  if (parts.empty()) {
    return (response.missing().empty() ? "No subscription matches the topic."
                                       : "The others have no matching subscription.") +
           DescribeNearestMiss(response);
  }
  std::string text = "It would be " + parts.front();
  for (std::size_t i = 1; i < parts.size(); ++i) {
    text += (i + 1 == parts.size() ? " and " : ", ") + parts[i];
  }
  return text + ".";
}

}  // namespace

std::string CountNoun(std::uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

std::string SummarizeMessage(const v1::ExplainMessageResponse& response,
                             std::uint32_t dropped_outside_tenant) {
  const v1::ClientReport& publisher = response.publisher();
  std::string text;
  if (publisher.has_may_publish() && !publisher.may_publish().allowed()) {
    const std::string who =
        publisher.client_id().empty() ? "user " + publisher.user_name() : publisher.client_id();
    text = "Nobody would get it, because publishing as " + who + " is " +
           publisher.may_publish().detail() + ".";
  } else if (!response.refusal().empty()) {
    text = "Nobody would get it, because " + response.refusal() + ".";
  } else {
    text = (response.missing().empty() ? DescribeLoginDoubt(publisher) : "") +
           (response.has_subscriber() ? DescribeSubscriber(response)
                                      : DescribeAllSubscribers(response, dropped_outside_tenant));
  }
  return response.missing().empty() ? text : kPartialAnswer + text;
}

std::string SummarizeClient(const v1::ExplainClientResponse& response) {
  const v1::ClientReport& client = response.client();
  std::string text = client.client_id();
  if (!client.found_in().empty() && !client.has_session() && client.state() != "connected") {
    text = DescribeNamesakes(client).substr(1) + " Here, " + text;
  }
  if (text.starts_with(session::kBridgeSessionPrefix) && client.has_session()) {
    text += " is the session of a bridge, with " +
            CountNoun(client.session().queued(), "queued message") +
            ". Its connection, and what the remote broker refused, are in the list of bridges.";
  } else if (client.has_connection()) {
    text += " is connected to " + client.connection().node() + " since " +
            FormatSeconds(client.connection().connected_at()) + ".";
  } else if (client.state() == "connected") {
    text += " is connected to a node that did not respond.";
  } else if (client.has_session()) {
    text += " is offline, and its session has " +
            CountNoun(client.session().queued(), "queued message") + ".";
  } else {
    text += " " + DescribeAbsence(!response.missing().empty());
  }
  text += DescribeStuckSession(client);
  const std::string ends = DescribeLastEnds(client);
  if (!client.client_id().starts_with(session::kBridgeSessionPrefix)) {
    text += ends.empty()
                ? " No disconnect or refusal is on record. A node forgets them when it restarts."
                : ends;
  }
  if (client.has_session() || client.state() == "connected") text += DescribeNamesakes(client);
  if (!client.drops().empty()) {
    const v1::DroppedMessages& last = client.drops(0);
    text += last.direction() == "to_client" ? " A message for it" : " A message from it";
    if (!last.topic().empty()) text += " with the topic " + last.topic();
    text += " was last dropped at " + FormatSeconds(last.time()) + " (" + last.reason() + ").";
  }
  return response.missing().empty() ? text : kPartialAnswer + text;
}

}  // namespace tern::admin
