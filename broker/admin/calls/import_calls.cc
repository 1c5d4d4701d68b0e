// What a restore writes, over the ways of clients (StoreClient).
#include <openssl/sha.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/bridge_import.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/retained.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/mqtt/topic.h"
#include "broker/session/deliver/inflight.h"
#include "broker/store/leader/subscriber_lists.h"
#include "broker/streams/definitions/validation.h"
#include "broker/streams/subscription.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

constexpr std::size_t kRetainedAtOnce = 200;
constexpr int kSessionsMax = 500;
// Of one request. Each takes about 32 bytes in the log.
constexpr std::uint64_t kSkippedPositionsMax = std::uint64_t{8} * session::kQueueNumbered.count;

Outcome Problem(const std::string& sentence) {
  return {Kind::kInvalid, sentence};
}

Outcome ReadSubscriptions(const v1::StoredSession& session, StoreClient::Import& import) {
  for (const v1::Subscription& kept : session.subscriptions()) {
    if (const char* rule = mqtt::TopicFilterRule(kept.filter())) {
      return Problem(std::string("filter: ") + rule);
    }
    if (kept.qos() > 2) return Problem("qos: expected 0, 1 or 2");
    session::Subscription subscription = replica::ParseSubscription(kept.filter());
    subscription.options.qos = static_cast<mqtt::QoS>(kept.qos());
    subscription.options.no_local = kept.no_local();
    subscription.options.retain_as_published = kept.retain_as_published();
    // The client has had them.
    subscription.options.retain_handling = session::RetainHandling::kDoNotSend;
    subscription.options.identifier = kept.subscription_identifier();
    import.subscriptions.push_back(std::move(subscription));
    const auto& times_us = kept.position().times_us();
    if (times_us.empty()) continue;
    if (!streams::MayNameStream(kept.filter()) ||
        std::cmp_greater(times_us.size(), streams::kStreamPartitionsMax)) {
      return Problem("position: expected one time for each partition of a stream");
    }
    import.positions.push_back({kept.filter(), { times_us.begin(), times_us.end() }});
  }
  return {};
}

Outcome TooLarge() {
  return {Kind::kTooLarge, "a message exceeds this broker's mqtt.max_packet_size"};
}

Outcome LedElsewhere() {
  return {Kind::kUnavailable, "the store leader changed; import these sessions again"};
}

Outcome ReadQueued(const v1::StoredMessage& message, std::uint32_t max_packet_size,
                   StoreClient::Import::Queued& queued) {
  queued.packet_id = static_cast<std::uint16_t>(message.packet_id());
  if (message.packet_id() > UINT16_MAX) return Problem("packet_id: expected 0 to 65535");
  if (message.received()) return {};
  if (const std::string problem = ProblemOf(message); !problem.empty()) return Problem(problem);
  queued.group = message.group();
  if (message.has_group() &&
      !(mqtt::IsShared(queued.group) && mqtt::ValidTopicFilter(queued.group))) {
    return Problem("group: expected $share/NAME/FILTER");
  }
  const mqtt::MessageView view = ViewOf(message);
  if (!FitsIntoPacket(view, max_packet_size)) return TooLarge();
  if (view.payload.size() >= replica::BodyOptions().shared_bytes_min) {
    queued.payload.bytes = SharedBytes::Copy(view.payload);
    SHA256(view.payload.data(), view.payload.size(), queued.payload.digest.data());
  }
  const bool large = view.payload.size() > mqtt::kInlinePayloadMax;
  queued.message = session::MessageRef(view, large ? queued.payload.bytes : SharedBytes());
  queued.qos = view.qos;
  queued.retain = message.retain();
  queued.identifiers = {message.subscription_identifiers().begin(),
                        message.subscription_identifiers().end()};
  return {};
}

Outcome ReadImport(const v1::SessionImport& request, std::uint32_t max_packet_size,
                   StoreClient::Import& import) {
  const v1::StoredSession& session = request.session();
  if (session.client_id().empty() || session.client_id().size() > mqtt::kMaxStringSize) {
    return Problem("client_id: expected 1 to 65535 bytes");
  }
  if (session.session_expiry_s() == 0) return Problem("session_expiry_s: must be greater than 0");
  import.claim.client_id = SharedText(session.client_id());
  import.claim.user_name = session.user_name();
  import.claim.expiry_s = session.session_expiry_s();
  import.claim.clean_start = !request.goes_on();
  if (Outcome read = ReadBridgeClaim(session, import.claim); !read.done()) return read;
  for (const v1::StoredMessage& message : request.queued()) {
    const Outcome read = ReadQueued(message, max_packet_size, import.queued.emplace_back());
    if (!read.done()) return read;
  }
  if (request.goes_on()) return {};
  for (const std::uint32_t packet_id : session.received_packet_ids()) {
    if (packet_id == 0 || packet_id > UINT16_MAX) {
      return Problem("received_packet_ids: expected 1 to 65535");
    }
    import.received.push_back(static_cast<std::uint16_t>(packet_id));
  }
  return ReadSubscriptions(session, import);
}

// A tenant's session holds nothing from outside the tenant.
Outcome CheckSessionTenant(const NodeCalls& node, const v1::SessionImport& request) {
  const std::string& client_id = request.session().client_id();
  if (node.LacksTenant(client_id)) return Problem("client_id: its tenant does not exist");
  const std::string_view tenant = node.SplitClientId(client_id).tenant;
  if (tenant.empty()) return {};
  for (const v1::Subscription& subscription : request.session().subscriptions()) {
    if (tenancy::SplitSubscription(subscription.filter()).tenant != tenant) {
      return Problem("filter: it lies outside the session's tenant");
    }
  }
  for (const v1::StoredMessage& message : request.queued()) {
    if ((!message.received() && tenancy::SplitTopic(message.topic()).tenant != tenant) ||
        (message.has_group() && tenancy::SplitSubscription(message.group()).tenant != tenant)) {
      return Problem("queued: a message lies outside the session's tenant");
    }
  }
  return {};
}

// How many queue positions replica::SessionImport skips, at most, to restore packet identifiers.
std::uint64_t CountSkippedPositions(const std::vector<StoreClient::Import>& imports) {
  constexpr std::uint64_t kFirst = session::kQueueNumbered.first;
  constexpr std::uint64_t kCount = session::kQueueNumbered.count;
  std::uint64_t skipped = 0;
  for (const StoreClient::Import& import : imports) {
    std::uint64_t next = 1;
    for (const StoreClient::Import::Queued& queued : import.queued) {
      if (queued.packet_id >= kFirst && queued.packet_id < kFirst + kCount) {
        const std::uint64_t gap = (queued.packet_id - kFirst + kCount - next % kCount) % kCount;
        skipped += gap;
        next += gap;
      } else if (!queued.message) {
        continue;
      }
      ++next;
    }
  }
  return skipped;
}

// Adds a row to `answer` for each session. A replaced session must not hand its shared groups'
// messages to other members, because the import brings them back.
Outcome PrepareReplacement(NodeCalls& node, const v1::ImportSessionsRequest& request,
                           v1::ImportSessionsResponse& answer) {
  using Entry = std::pair<std::string, bool>;
  std::vector<Entry> clients;
  for (const v1::SessionImport& each : request.sessions()) {
    clients.emplace_back(each.session().client_id(), each.goes_on());
  }
  const auto prepare = [](replica::ShardLoop& loop,
                          const Entry& client) -> std::optional<v1::ImportedSession> {
    const auto& [client_id, goes_on] = client;
    const replica::ShardView& leader = loop.view().OfClient(client_id);
    if (!leader.leads()) return std::nullopt;
    v1::ImportedSession row;
    if (goes_on) return row;
    if (leader.FindSession(client_id) != nullptr) row.set_replaced(true);
    if (leader.ConnectionOf(client_id)) row.set_disconnected(true);
    loop.store().EditShardOf(client_id).DropGroupMessages(client_id);
    return row;
  };
  const auto rows = AskPerClient(node.store(), std::move(clients), prepare, &Entry::first);
  if (!rows) return TooSlow();
  answer.Clear();
  for (const auto& row : *rows) {
    if (!row) return LedElsewhere();
    *answer.add_sessions() = *row;
  }
  return {};
}

// A will that waits would be published when its session is replaced. To resume that cancels it.
Outcome CancelWills(NodeCalls& node, const std::vector<std::string>& clients) {
  const auto make_claim = [](replica::ShardLoop& loop,
                             const std::string& client_id) -> std::optional<session::ClaimRequest> {
    const replica::SessionRecord* const record = loop.view().FindSession(client_id);
    if (record == nullptr || record->will == nullptr || record->connected()) return std::nullopt;
    session::ClaimRequest resume;
    resume.client_id = SharedText(client_id);
    resume.user_name = record->user_name;
    resume.expiry_s = record->expiry_s;
    return resume;
  };
  auto claims = AskPerClient(node.store(), clients, make_claim);
  if (!claims) return TooSlow();
  std::vector<StoreClient::Import> imports;
  for (auto& claim : *claims) {
    if (claim) imports.emplace_back().claim = *std::move(claim);
  }
  return NodeProblem(ImportSessions(node, std::move(imports)));
}

// One outcome for each import, in their order.
std::vector<Outcome> ImportOrAppend(NodeCalls& node, std::vector<StoreClient::Import> imports) {
  std::vector<Outcome> outcomes(imports.size());
  std::vector<StoreClient::Import> claimed;
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < imports.size(); ++i) {
    if (imports[i].claim.bridge && !imports[i].claim.clean_start) {
      outcomes[i] = AppendToBridge(node, std::move(imports[i]));
    } else {
      claimed.push_back(std::move(imports[i]));
      positions.push_back(i);
    }
  }
  const std::vector<Outcome> imported = ImportSessions(node, std::move(claimed));
  for (std::size_t i = 0; i < imported.size(); ++i) outcomes[positions[i]] = imported[i];
  return outcomes;
}

// Nothing after a loss of leadership: the proposals may be lost, and a follower lags.
std::optional<v1::ImportedSession> ReadImportedSize(const replica::ShardLoop& loop,
                                                    const std::string& client_id) {
  if (!loop.view().OfClient(client_id).leads()) return std::nullopt;
  const replica::SessionRecord* const record = loop.view().FindSession(client_id);
  v1::ImportedSession size;
  if (record == nullptr) return size;
  size.set_queued(static_cast<std::uint32_t>(record->queue.messages().size()));
  if (record->bridge != nullptr) size.set_dropped(record->queue.dropped());
  return size;
}

Outcome ImportOwnSessions(NodeCalls& node, const v1::ImportSessionsRequest& request,
                          v1::ImportSessionsResponse& answer) {
  if (request.sessions_size() > kSessionsMax) {
    return Problem("sessions: expected at most " + std::to_string(kSessionsMax));
  }
  std::vector<StoreClient::Import> imports(static_cast<std::size_t>(request.sessions_size()));
  std::vector<std::string> clients;
  std::vector<std::string> begun;
  for (const v1::SessionImport& each : request.sessions()) {
    clients.push_back(each.session().client_id());
    if (!each.goes_on() && !each.session().has_bridge()) begun.push_back(clients.back());
    Outcome read = ReadImport(each, node.max_packet_size(), imports[clients.size() - 1]);
    if (read.done()) read = CheckSessionTenant(node, each);
    if (!read.done()) {
      return {read.kind(), "session of " + clients.back() + ": " + read.sentence()};
    }
  }
  if (CountSkippedPositions(imports) > kSkippedPositionsMax) {
    return {Kind::kTooLarge,
            "too many packet identifiers to restore at once; send fewer sessions per request"};
  }
  if (Outcome allowed = CheckBridgeImports(node, imports); !allowed.done()) return allowed;
  if (Outcome ready = PrepareReplacement(node, request, answer); !ready.done()) return ready;
  if (Outcome cancelled = CancelWills(node, begun); !cancelled.done()) return cancelled;
  const std::vector<Outcome> imported = ImportOrAppend(node, std::move(imports));
  if (Outcome problem = NodeProblem(imported); !problem.done()) return problem;
  const auto queued = AskPerClient(node.store(), clients, &ReadImportedSize);
  if (!queued) return TooSlow();
  for (std::size_t i = 0; i < clients.size(); ++i) {
    const std::optional<v1::ImportedSession>& size = (*queued)[i];
    if (!size) return LedElsewhere();
    v1::ImportedSession& session = *answer.mutable_sessions(static_cast<int>(i));
    session.MergeFrom(*size);
    session.set_problem(imported[i].sentence());
  }
  return {};
}

Outcome ImportRetained(NodeCalls& node, const v1::ImportRetainedRequest& request,
                       v1::ImportRetainedResponse& /*response*/) {
  for (const v1::StoredMessage& message : request.messages()) {
    if (const std::string problem = ProblemOf(message); !problem.empty()) return Problem(problem);
    if (Outcome writable = node.CheckWritable(message.topic()); !writable.done()) return writable;
    if (message.payload().empty()) return Problem("payload: a retained message must not be empty");
    if (!FitsIntoPacket(ViewOf(message), node.max_packet_size())) return TooLarge();
  }
  std::vector<mqtt::MessageView> some;
  for (const v1::StoredMessage& message : request.messages()) {
    // No error: a backup has the value of a state topic that is not reserved.
    if (node.IsBridgeStateTopic(message.topic())) {
      log::Info("skipped an imported retained message on a bridge's state topic",
                {{"topic", message.topic()}});
      continue;
    }
    some.push_back(ViewOf(message));
    some.back().retain = true;
    if (some.size() < kRetainedAtOnce) continue;
    if (Outcome set = SetRetained(node, some); !set.done()) return set;
    some.clear();
  }
  return SetRetained(node, some);
}

Outcome ImportSessionsAnywhere(const Cluster& cluster, const v1::ImportSessionsRequest& request,
                               v1::ImportSessionsResponse& response) {
  std::vector<std::string> client_ids;
  for (const auto& each : request.sessions()) client_ids.push_back(each.session().client_id());
  std::map<std::string, std::vector<int>> groups;
  if (Outcome found = GroupByLeader(cluster, client_ids, groups); !found.done()) return found;
  // This spares a copy of the payloads.
  if (groups.size() == 1) {
    return cluster.CallNode(groups.begin()->first, rpc::ImportSessions, request, response);
  }
  while (response.sessions_size() < request.sessions_size()) response.add_sessions();
  for (const auto& [node, indices] : groups) {
    v1::ImportSessionsRequest part;
    for (const int index : indices) *part.add_sessions() = request.sessions(index);
    v1::ImportSessionsResponse imported;
    Outcome outcome = cluster.CallNode(node, rpc::ImportSessions, part, imported);
    if (!outcome.done()) return outcome;
    for (int i = 0; const int index : indices) {
      response.mutable_sessions(index)->Swap(imported.mutable_sessions(i++));
    }
  }
  return {};
}

Outcome OutcomeOf(StoreClient::Imported imported) {
  switch (imported) {
    case StoreClient::Imported::kDone:
      return {};
    case StoreClient::Imported::kRefused:
      return {
          Kind::kConflict,
          "the client connected during the import, or the session exceeds mqtt.max_subscriptions"};
    case StoreClient::Imported::kNotHere:
      break;
  }
  return LedElsewhere();
}

}  // namespace

std::vector<Outcome> ImportSessions(NodeCalls& node, std::vector<StoreClient::Import> imports) {
  using Batch = Countdown<std::vector<Outcome>>;
  const std::size_t count = imports.size();
  if (count == 0) return {};
  // On the loop of the client. All are under way at once, so that they share the log's syncs.
  auto begin = [&client = node.client(), count,
                imports = std::move(imports)](auto promise) mutable {
    const auto batch =
        std::make_shared<Batch>(Batch{std::move(promise), count, std::vector<Outcome>(count)});
    for (std::size_t i = 0; i < count; ++i) {
      const auto done = [batch, i](StoreClient::Imported imported) {
        batch->answer[i] = OutcomeOf(imported);
        batch->FinishOne();
      };
      if (client.ImportSession(std::move(imports[i]), done)) continue;
      batch->answer[i] = {Kind::kUnavailable, "too many session changes in progress; retry later"};
      batch->FinishOne();
    }
  };
  auto outcomes = Await<std::vector<Outcome>>(node.client().loop(), std::move(begin));
  return outcomes ? *std::move(outcomes) : std::vector<Outcome>(count, TooSlow());
}

Outcome NodeProblem(const std::vector<Outcome>& imported) {
  for (const Outcome& outcome : imported) {
    if (!outcome.done() && outcome.kind() != Kind::kConflict) return outcome;
  }
  return {};
}

// In JSON a message takes a third more than as a packet; others may be with it.
std::size_t LongestImport(const config::Mqtt& settings) {
  return std::max<std::size_t>(kBodyBytesMax, settings.max_packet_size / 3 * 4 + (2U << 20U));
}

Outcome GroupByLeader(const Cluster& cluster, const std::vector<std::string>& client_ids,
                      std::map<std::string, std::vector<int>>& groups) {
  std::vector<std::string> leaders;
  Outcome found = cluster.FindClientLeaders(client_ids, leaders);
  for (int i = 0; const std::string& leader : leaders) groups[leader].push_back(i++);
  return found;
}

void AddImportCalls(NodeCalls& node, Cluster& cluster) {
  const std::size_t bytes_max = LongestImport(node.settings());
  cluster.Add(rpc::ImportSessions, node.Bind(ImportOwnSessions), ImportSessionsAnywhere)
      .body_bytes_max = bytes_max;
  cluster.Add(rpc::ImportRetained, node.Bind(ImportRetained)).body_bytes_max = bytes_max;
}

}  // namespace tern::admin
