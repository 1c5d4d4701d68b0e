#include "broker/admin/explain/topic_match.h"

#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/admin/calls/ask.h"
#include "broker/admin/explain/client_inspection.h"
#include "broker/admin/explain/match_result.h"
#include "broker/admin/explain/refusal.h"
#include "broker/admin/streams/shard_rpc.h"
#include "broker/session/client_rights.h"
#include "broker/session/streams/stream_access.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using session::Forecast;

// Clients and subscriptions in one turn. A client is never split, so its limit bounds the excess.
constexpr std::size_t kMatchStepsPerTurn = 400;
// Of slow durable clients, per node. Further ones are reported as if they kept up.
constexpr int kSlowConnectionsMax = 1000;

// Under the mount point site/, the filter # matches site and site/, which have no local name.
bool IsMountPointItself(const session::Client& client, std::string_view topic) {
  return !client.mount.Contains(topic) && client.mount.Contains(std::string(topic) + "/x");
}

class ConnectedSubscriber final : public MatchedSubscriber {
 public:
  ConnectedSubscriber(const session::Client& client, const auth::Gate& gate, std::string_view topic)
      : client_(client), gate_(gate), topic_(topic) {}

  [[nodiscard]] Facts GetFacts() const override {
    return {session::GetView(client_).value_or(session::ClientView()).user_name, true, false};
  }
  [[nodiscard]] bool MayRead() const override {
    return gate_.Authorize(*session::GetIdentity(client_), auth::Action::kReceive, topic_);
  }
  [[nodiscard]] bool MayUseStream(std::string_view subscription) const override {
    return session::HasStreamAccess(gate_, *session::GetIdentity(client_), subscription);
  }
  void ExplainReadAccess(v1::Recipient& row) const override {
    WriteAccessDecision(
        auth::ExplainAccess(gate_, *session::GetIdentity(client_), auth::Action::kReceive, topic_),
        *row.mutable_may_read());
  }
  [[nodiscard]] session::Forecast Forecast(mqtt::QoS qos) const override {
    return client_.outbound.ForecastDelivery(qos, topic_);
  }

 private:
  const session::Client& client_;
  const auth::Gate& gate_;
  const std::string_view topic_;
};

class ConnectionMatch {
 public:
  ConnectionMatch(NodeCalls& node, const v1::ExplainMessageRequest& query)
      : result_(query, GetCatalog(node)) {}

  // On the reactor. Returns true at its last client; the next call starts on another reactor.
  bool MatchSlice(session::Sessions& sessions) {
    const auto clients = sessions.clients();
    for (std::size_t steps = 0; slot_ < clients.size(); ++slot_) {
      if (++steps > kMatchStepsPerTurn) return false;
      if (clients[slot_] != nullptr) steps += Visit(*clients[slot_], sessions.gate());
    }
    slot_ = 0;
    return true;
  }

  void WriteResult(v1::MatchTopicResponse& response) {
    result_.WritePart(response);
    response.mutable_connections()->Swap(&durable_);
  }

 private:
  // Returns the number of subscriptions that it compared.
  std::size_t Visit(session::Client& client, const auth::Gate& gate) {
    const v1::ExplainMessageRequest& query = result_.query();
    if (!query.to().empty() && client.client_id() != query.to()) return 0;
    const std::optional<session::ClientView> view = session::GetView(client);
    if (!view) return 0;
    if (view->durable) ReportDurable(client, gate);
    session::EphemeralSubscriptions* const subscriptions = client.subscriptions.get();
    if (subscriptions == nullptr || IsMountPointItself(client, query.topic())) return 0;
    for (std::uint32_t place = 0; place < subscriptions->places(); ++place) {
      if (const auto each = subscriptions->At(place)) {
        result_.AddSubscription(view->client_id, each->text, each->subscriber.qos(),
                                each->subscriber.no_local());
      }
    }
    if (result_.EndSubscriptions(view->client_id)) {
      result_.EndClient(view->client_id, ConnectedSubscriber(client, gate, query.topic()));
    }
    return subscriptions->places();
  }

  void ReportDurable(const session::Client& client, const auth::Gate& gate) {
    const bool drops_qos0 =
        client.outbound.ForecastDelivery(mqtt::QoS::k0, {}) == Forecast::kSlowSubscriber;
    const bool is_hidden = IsMountPointItself(client, result_.query().topic());
    if (!client.is_own_bridge &&
        ((!drops_qos0 && !is_hidden) || durable_.size() >= kSlowConnectionsMax))
      return;
    v1::ConnectionFacts& facts = *durable_.Add();
    facts.set_client_id(std::string(client.client_id()));
    facts.set_drops_qos0(drops_qos0);
    if (is_hidden)
      facts.mutable_may_read()->set_detail("denied: the topic is outside its mount point");
    if (!client.is_own_bridge) return;
    WriteAccessDecision(auth::ExplainAccess(gate, *session::GetIdentity(client),
                                            auth::Action::kReceive, result_.query().topic()),
                        *facts.mutable_may_read());
  }

  MatchResult result_;
  google::protobuf::RepeatedPtrField<v1::ConnectionFacts> durable_;
  std::size_t slot_ = 0;
};

// Follows PublishHandler::DeliverCopy() and Shard::Push().
class StoredSubscriber final : public MatchedSubscriber {
 public:
  struct Sources {
    const replica::ShardView& shard;
    const auth::Gate& gate;
    const config::Mqtt& settings;
    std::string_view topic;
    const v1::ConnectionFacts& connection;
    std::int64_t now_ms;  // of the store's loop
    LackOfRoom lack;
  };
  StoredSubscriber(const replica::SessionRecord& record, const Sources& sources)
      : record_(record), sources_(sources) {}

  [[nodiscard]] Facts GetFacts() const override { return {record_.user_name, is_served(), true}; }

  [[nodiscard]] bool MayRead() const override {
    if (record_.bridge != nullptr || sources_.connection.has_may_read()) {
      return !sources_.connection.has_may_read() || sources_.connection.may_read().allowed();
    }
    if (!sources_.gate.restricted() && !sources_.gate.has_tenants() && record_.identity == nullptr)
      return true;
    const auto identity = GetSessionIdentity(sources_.gate, record_);
    return identity == nullptr ||
           sources_.gate.Authorize(*identity, auth::Action::kReceive, sources_.topic);
  }

  [[nodiscard]] bool MayUseStream(std::string_view subscription) const override {
    const auto identity =
        record_.bridge == nullptr ? GetSessionIdentity(sources_.gate, record_) : nullptr;
    return identity == nullptr || session::HasStreamAccess(sources_.gate, *identity, subscription);
  }

  void ExplainReadAccess(v1::Recipient& row) const override {
    if (record_.bridge == nullptr && !sources_.connection.has_may_read()) {
      const auto identity = GetSessionIdentity(sources_.gate, record_);
      if (identity == nullptr) return;
      WriteAccessDecision(
          auth::ExplainAccess(sources_.gate, *identity, auth::Action::kReceive, sources_.topic),
          *row.mutable_may_read());
    } else if (sources_.connection.has_may_read()) {
      *row.mutable_may_read() = sources_.connection.may_read();
    }
  }

  [[nodiscard]] session::Forecast Forecast(mqtt::QoS qos) const override {
    const replica::MessageList& messages = record_.queue.messages();
    if (qos == mqtt::QoS::k0 && !QueuesQos0()) {
      if (!is_served()) return Forecast::kOffline;
      return sources_.connection.drops_qos0() ? Forecast::kSlowSubscriber : Forecast::kSent;
    }
    if (sources_.lack.on_disk) return Forecast::kDiskFull;
    if (sources_.lack.in_tenant) return Forecast::kTenantFull;
    // The size of the message is not known, so it is taken to be the average of the queue.
    const std::uint64_t cost =
        messages.empty() ? 0 : record_.queue.waiting_bytes() / messages.size();
    const replica::QueueLimits limits = sources_.shard.state().GetQueueLimits(record_);
    if (record_.queue.IsFullFor(sources_.topic, limits, cost) && !HasExpiredHead()) {
      return limits.when_full == config::QueueFull::kRejectNewest ? Forecast::kQueueFull
                                                                  : Forecast::kReplacesOldest;
    }
    return is_served() && messages.size() < record_.window ? Forecast::kSent : Forecast::kQueued;
  }

 private:
  // A bridge holds its session without a window while the remote broker is away.
  [[nodiscard]] bool is_served() const { return record_.connected() && record_.window != 0; }

  // A full queue first removes expired messages. Only the oldest waiting one is looked at.
  [[nodiscard]] bool HasExpiredHead() const {
    const auto oldest = record_.queue.messages().At(record_.in_flight_max());
    return oldest && oldest->expires_at_ms != replica::kNeverMs &&
           oldest->sequence > record_.queue.sent_up_to() &&
           sources_.shard.MessageLoopTime(oldest->expires_at_ms) <= sources_.now_ms;
  }

  [[nodiscard]] bool QueuesQos0() const {
    if (record_.bridge != nullptr) return record_.bridge->claim().queue.keep_qos0;
    return sources_.settings.queue_qos0 &&
           (!record_.connected() || record_.queue.messages().size() > record_.window);
  }

  const replica::SessionRecord& record_;
  const Sources sources_;
};

class SessionMatch {
 public:
  SessionMatch(NodeCalls& node, const v1::MatchTopicRequest& request)
      : node_(node),
        result_(request.query(), GetCatalog(node)),
        lack_(FindLackOfRoom(node, request.query())) {
    for (const v1::ConnectionFacts& facts : request.connections()) {
      connections_[facts.client_id()].MergeFrom(facts);
    }
  }

  // On each loop in turn. Returns true after its last shard.
  bool MatchSlice(const replica::StoreView& store) {
    std::size_t steps = 0;
    if (std::exchange(loop_, &store) != &store) shard_ = store.range().first;
    for (; shard_ < store.shards(); shard_ = store.range().GetNext(shard_), resume_at_.clear()) {
      // A follower may lag, or be about to delete its replica.
      if (!store.OfShard(shard_).leads()) continue;
      if (!MatchShard(store.OfShard(shard_), steps)) return false;
      led_shards_.insert(shard_);
      const v1::ExplainMessageRequest& query = result_.query();
      // With QoS 0 it is still delivered.
      if (query.retain() && query.qos() != 0 &&
          store.OfShard(shard_).ExceedsRetainedShare(query.topic(), query.payload_bytes())) {
        exceeds_share_ = true;
      }
    }
    return true;
  }

  void WriteResult(v1::MatchTopicResponse& response) const {
    result_.WritePart(response);
    if (exceeds_share_) {
      response.mutable_result()->set_refusal(
          "the tenant has used up its share of the retained store");
    }
    response.set_shards(node_.store().shards());
    response.mutable_led_shards()->Add(led_shards_.begin(), led_shards_.end());
  }

 private:
  // Returns false if the turn's work is done first.
  bool MatchShard(const replica::ShardView& shard, std::size_t& steps) {
    if (const std::string& only = result_.query().to(); !only.empty()) {
      if (const auto* record = shard.state().sessions().FindClient(only)) Visit(shard, *record);
      return true;
    }
    const auto& all = shard.state().sessions().all();
    for (auto at = all.lower_bound(resume_at_); at != all.end(); ++at) {
      if (steps > kMatchStepsPerTurn) {
        resume_at_ = at->first;
        return false;
      }
      steps += 1 + at->second->subscriptions.size();
      Visit(shard, *at->second);
    }
    return true;
  }

  void Visit(const replica::ShardView& shard, const replica::SessionRecord& record) {
    for (const auto& [text, kept] : record.subscriptions) {
      result_.AddSubscription(record.client_id, text, kept.options.qos, kept.options.no_local);
    }
    if (!result_.EndSubscriptions(record.client_id)) return;
    const auto found = connections_.find(record.client_id);
    const v1::ConnectionFacts& connection =
        found == connections_.end() ? v1::ConnectionFacts::default_instance() : found->second;
    replica::ShardLoop& home = node_.store().OfShard(shard_);
    result_.EndClient(
        record.client_id,
        StoredSubscriber(record,
                         {shard, home.gate(), node_.settings(), result_.query().topic(), connection,
                          static_cast<std::int64_t>(home.loop().now_ms()), lack_}));
  }

  NodeCalls& node_;
  MatchResult result_;
  const LackOfRoom lack_;
  bool exceeds_share_ = false;
  std::map<std::string, v1::ConnectionFacts> connections_;
  std::set<std::uint32_t> led_shards_;
  const replica::StoreView* loop_ = nullptr;
  std::uint32_t shard_ = 0;
  std::string resume_at_;
};

}  // namespace

Outcome MatchTopic(NodeCalls& node, const v1::MatchTopicRequest& request,
                   v1::MatchTopicResponse& response) {
  if (request.query().limit() == 0 || request.query().qos() > 2) {
    return {Outcome::Kind::kInvalid, "the query lacks a limit or a valid QoS"};
  }
  const auto deadline = ScanClock::now() + kPatience;
  if (request.sessions()) {
    const auto match = std::make_shared<SessionMatch>(node, request);
    for (const auto& each : node.store().all()) {
      const auto slice = [match, &view = each->view()] { return match->MatchSlice(view); };
      if (!RunSlices(each->loop(), deadline, slice)) return TooSlow();
    }
    match->WriteResult(response);
    return {};
  }
  const auto match = std::make_shared<ConnectionMatch>(node, request.query());
  for (const auto& sessions : node.reactors()) {
    const auto slice = [match, of = sessions.get()] { return match->MatchSlice(*of); };
    if (!RunSlices(sessions->reactor(), deadline, slice)) return TooSlow();
  }
  match->WriteResult(response);
  return {};
}

}  // namespace tern::admin
