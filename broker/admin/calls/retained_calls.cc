// Retained messages, in the order of their topics: what a subscriber would get.
#include <utility>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/retained.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/auth/publisher.h"
#include "broker/mqtt/topic.h"
#include "broker/routing/filter_pattern.h"
#include "storage/base/fields.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// Messages of one page of the store; the tree bounds the steps to them.
constexpr std::uint32_t kSliceTopics = 100;
// Larger payloads are for subscribers: one answer is in memory as a whole, several times over.
constexpr std::size_t kPayloadBytesMax = std::size_t{16} << 20;

std::string AsString(std::span<const std::uint8_t> bytes) {
  return std::string(AsText(bytes));
}

template <typename Shown>
void ShowHead(const mqtt::MessageView& message, Shown& shown) {
  shown.set_topic(std::string(message.topic));
  shown.set_qos(static_cast<std::uint32_t>(message.qos));
  if (message.expiry_s != mqtt::kNoExpiry) shown.set_expires_in_s(message.expiry_s);
  shown.set_publisher(std::string(auth::ReadPublisher(message.publisher).client_id));
}

struct TopicSlice {
  std::vector<v1::RetainedTopic> topics;
  std::optional<std::string> next;
};

TopicSlice ReadTopics(const StoreClient::RetainedPage& page) {
  TopicSlice slice;
  for (const session::MessageRef& message : page.messages) {
    v1::RetainedTopic& shown = slice.topics.emplace_back();
    ShowHead(message->view(), shown);
    shown.set_payload_bytes(static_cast<std::uint32_t>(message->view().payload.size()));
  }
  slice.next = page.next;
  return slice;
}

Outcome ListRetained(NodeCalls& node, const v1::ListRetainedRequest& request,
                     v1::ListRetainedResponse& answer) {
  const std::string filter =
      request.filter().empty() ? tenancy::QualifyTopic(request.tenant(), "#") : request.filter();
  if (const char* rule = mqtt::TopicFilterRule(filter)) {
    return {Kind::kInvalid, std::string("filter: ") + rule};
  }
  if (mqtt::IsShared(node.SplitTopic(filter).local)) {
    return {Kind::kInvalid, "filter: a shared subscription filter cannot match retained messages"};
  }
  const auto place = ParseCursor(request.cursor());
  if (!place) return RejectCursor();
  std::optional<std::string> from = AsString(*place);
  const bool adds_tenants = request.filter().empty() && request.tenant().empty() &&
                            node.GetAccounts()->reserves_tenant_prefix;
  const RetainedRange range{filter, adds_tenants ? "$tenant/#" : "", !request.tenant().empty()};

  Page page(request.limit());
  while (from) {
    const std::uint32_t wanted = page.wanted();
    if (wanted == 0) break;
    auto slice = range.Scan(node, *from, std::min(wanted, kSliceTopics), ReadTopics);
    if (!slice) return TooSlow();
    if (adds_tenants) {
      std::erase_if(slice->topics, [](const v1::RetainedTopic& row) {
        return tenancy::SplitTopic(row.topic()).local.starts_with('$');
      });
    }
    page.Took(slice->topics.size());
    for (v1::RetainedTopic& topic : slice->topics) answer.add_topics()->Swap(&topic);
    from = std::move(slice->next);
  }
  if (from) answer.set_next(CursorText(AsBytes(*from)));
  return {};
}

// A retained message on its way from the loop: a large payload is shared, not copied there.
struct Found {
  v1::RetainedMessage shown;  // with a small payload
  SharedBytes payload;
  bool there = false;
};

Found ReadValue(const StoreClient::RetainedPage& page) {
  Found found;
  if (page.messages.empty()) return found;
  const session::MessageRef& message = page.messages.front();
  found.there = true;
  const mqtt::MessageView& view = message->view();
  ShowHead(view, found.shown);
  found.payload = message->shared_payload();
  if (!found.payload) found.shown.set_payload(AsString(view.payload));
  ShowProperties(view.properties, found.shown);
  return found;
}

Outcome NoMessage(const std::string& topic) {
  return {Kind::kNotFound, "no retained message found for topic " + topic};
}

// A topic name is a filter that matches this topic alone.
Outcome Get(NodeCalls& node, const std::string& topic, v1::RetainedMessage& answer) {
  if (mqtt::TopicNameRule(topic) != nullptr) return NoMessage(topic);
  auto found = ScanRetained(node, topic, {}, 1, ReadValue);
  if (!found) return TooSlow();
  if (!found->there) return NoMessage(topic);
  answer.Swap(&found->shown);
  if (found->payload.size() > kPayloadBytesMax) {
    return {Kind::kTooLarge,
            "the payload has " + std::to_string(found->payload.size()) +
                " bytes, too many for the admin API; subscribe to the topic to read it"};
  }
  if (found->payload) answer.set_payload(AsString(found->payload.bytes()));
  return {};
}

// The state of another broker's bridge, like a presence event, may be left over.
bool IsWrittenByBroker(NodeCalls& node, const std::string& topic) {
  const bool is_statistic =
      topic.starts_with("$SYS/broker/") && !topic.starts_with("$SYS/broker/connection/");
  return is_statistic || node.IsBridgeStateTopic(topic);
}

Outcome PurgeRetained(NodeCalls& node, const v1::PurgeRetainedRequest& request,
                      v1::PurgeRetainedResponse& answer) {
  if (request.filter().empty()) return {Kind::kInvalid, "filter: is required; # matches all"};
  v1::ListRetainedRequest list;
  list.set_filter(request.filter());
  list.set_cursor(request.cursor());
  list.set_tenant(request.tenant());
  v1::ListRetainedResponse page;
  if (Outcome listed = ListRetained(node, list, page); !listed.done()) return listed;
  std::vector<mqtt::MessageView> deletions;
  for (const v1::RetainedTopic& row : page.topics()) {
    if (!IsWrittenByBroker(node, row.topic())) deletions.push_back(MakeDeletion(row.topic()));
  }
  answer.set_deleted(static_cast<std::uint32_t>(deletions.size()));
  answer.set_next(page.next());
  return SetRetained(node, deletions);
}

Outcome DeleteRetained(NodeCalls& node, const std::string& topic) {
  if (IsWrittenByBroker(node, topic)) {
    return {
        Kind::kInvalid,
        "topic: the broker reports its statistics or the state of one of its bridges there; only "
        "the broker writes it"};
  }
  v1::RetainedMessage before;
  const Outcome there = Get(node, topic, before);
  if (!there.done() && there.kind() != Kind::kTooLarge) return there;
  const mqtt::MessageView deletion = MakeDeletion(topic);
  return SetRetained(node, std::span(&deletion, 1));
}

}  // namespace

void RetainedRange::AdjustCursor(bool is_second, std::optional<std::string>& next) const {
  if (next && is_in_tenant) {
    // The store's cursor is the next topic of all, which may be another tenant's.
    const std::string& filter = is_second ? second : first;
    std::string prefix = filter.substr(0, filter.find('/', tenancy::kPrefix.size()) + 1);
    routing::ToInnerSpelling(prefix);
    if (*next < prefix) next = prefix;
    if (!next->starts_with(prefix)) next.reset();
  }
  if (is_second && next) next->insert(0, 1, kSecondScan);
  if (!is_second && !next && !second.empty()) next.emplace(1, kSecondScan);
}

Outcome SetRetained(NodeCalls& node, std::span<const mqtt::MessageView> messages) {
  if (messages.empty()) return {};
  std::vector<session::MessageRef> copies;
  for (const mqtt::MessageView& message : messages) {
    const bool large = message.payload.size() > mqtt::kInlinePayloadMax;
    copies.emplace_back(message, large ? SharedBytes::Copy(message.payload) : SharedBytes());
  }
  // The answer is an error if that of any message is.
  auto begin = [&client = node.client(), copies = std::move(copies)](auto promise) {
    const auto all = std::make_shared<Countdown<mqtt::Reason>>(
        Countdown<mqtt::Reason>{std::move(promise), copies.size(), mqtt::Reason::kSuccess});
    const auto done = [all](mqtt::Reason result) {
      if (mqtt::IsError(result)) all->answer = result;
      all->FinishOne();
    };
    for (const session::MessageRef& copy : copies) {
      if (!client.SetRetained(copy, done)) done(mqtt::Reason::kServerBusy);
    }
  };
  const auto reason = Await<mqtt::Reason>(node.client().loop(), std::move(begin));
  if (!reason) return TooSlow();
  if (!mqtt::IsError(*reason)) return {};
  return {Kind::kUnavailable,
          "the broker rejected the request: " + std::string(mqtt::Name(*reason))};
}

void AddRetainedCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ListRetained, node.Bind(ListRetained));
  cluster.Add(rpc::GetRetained, [&node](const auto& request, auto& response) {
    return Get(node, request.topic(), response);
  });
  cluster.Add(rpc::DeleteRetained, [&node](const auto& request, auto&) {
    return DeleteRetained(node, request.topic());
  });
  cluster.Add(rpc::PurgeRetained, node.Bind(PurgeRetained));
}

}  // namespace tern::admin
