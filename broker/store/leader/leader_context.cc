#include "broker/store/leader/leader_context.h"

#include <functional>
#include "broker/auth/access_decision.h"
#include "broker/auth/accounts.h"
#include "broker/auth/read_rules.h"
#include "broker/auth/tenant_access.h"
#include "broker/store/leader/outbox_sender.h"
#include "broker/store/state/will_owner.h"

namespace tern::replica {
namespace {

bool IsLockedOut(const auth::Accounts* accounts, const SessionRecord& record) {
  if (accounts == nullptr || record.user_name.empty()) return false;
  const auth::Names names = auth::ResolveTenant(accounts, {record.user_name, record.client_id});
  const auth::User* const user = auth::FindUser(accounts, names);
  return (user != nullptr && user->disabled) || auth::IsUserBanned(*accounts, names);
}

// Empty, too, if the session's rights are not known here.
std::string EncodeReadRules(const auth::Gate& gate, const SessionRecord& record,
                            std::string_view filter) {
  std::shared_ptr<const auth::Identity> identity;
  if (record.identity != nullptr) {
    if (!DecodeOwner(AsBytes(*record.identity), record.client_id, identity).ok()) return {};
  } else if ((gate.restricted() || gate.has_tenants()) && gate.DecidesByName()) {
    identity = auth::MakeIdentityFromNames(record.user_name, record.client_id);
  } else {
    return {};
  }
  return session::EncodeScope(
      auth::ListReadRules(*gate.access(), gate.accounts(), *identity, filter));
}

}  // namespace

LeaderContext::LeaderContext(NodeContext& node_context, std::uint32_t number)
    : node(node_context),
      settings(node.settings),
      counters(node.counters),
      shard(number),
      history(std::max<std::size_t>(16, node.options.history_clients / node.map.capacity)),
      lists(node.index, shard, node.map.shards,
            {std::bind_front(&LeaderContext::MakeScope, this),
             [this](const RouteKey& route) { ReportRoute(route, /*is_repeat=*/false); },
             [this](const RouteKey& route) {
               if (node.before_route_removal) node.before_route_removal(shard, route);
             },
             [this](std::uint32_t subscriptions) {
               return subscriptions > node.options.routes_before_template &&
                      !node.nodes.is_standalone() && node.format >= life::kHasRouteTemplates;
             }}),
      publisher(session::DestinationOf(shard, session::SectionName::kSelf), node.index,
                static_cast<routing::SharedStrategy>(settings.shared_subscriptions.strategy),
                node.options.seed + shard, node.outbox, counters),
      retained({settings.retain_max_messages, settings.retain_max_bytes}) {
  publisher.TraceWith(tracer);
  if (node.map.CountRetainedShards() == 1 || !node.map.HoldsRetained(shard)) return;
  node.shared.retained_budget.Configure(node.map,
                                        {settings.retain_max_messages, settings.retain_max_bytes});
  retained.ShareBudget(node.shared.retained_budget, shard);
}

// The peers of a new leader get all routes anyway. The first thread may know of a peer before this
// one does.
void LeaderContext::ReportRoute(const RouteKey& route, bool is_repeat) {
  if (!leads || node.nodes.is_standalone()) return;
  output.route_changes.push_back(
      {std::string(route.share), std::string(route.filter), is_repeat, route.id_level});
}

void LeaderContext::RecordDrop(std::string_view client_id, session::DropReason reason,
                               std::string_view topic, std::uint64_t count) {
  if (node.shared.ledger.has_tenants()) tenant_counts->AddDrops(client_id, count);
  history.RecordDrop(client_id, session::Direction::kToClient, reason, topic,
                     static_cast<std::uint64_t>(now_ms), count);
}

void LeaderContext::RecordDisconnect(std::string_view client_id, session::DisconnectReason cause) {
  const bool is_lost = cause == session::DisconnectReason::kNodeLost;
  history.RecordDisconnect(
      client_id,
      {static_cast<std::uint64_t>(now_ms), cause,
       is_lost
           ? "its node was found to have failed at that time; the connection may have ended earlier"
           : "its node was shut down or drained"});
}

std::string LeaderContext::MakeScope(const LedSession& session, std::string_view filter) const {
  const auth::Gate* const gate = node.gate;
  if (gate == nullptr) return {};
  const SessionRecord* record = state->sessions().FindSession(session.id);
  if (record == nullptr || record->bridge != nullptr) return {};
  std::string scope = EncodeReadRules(*gate, *record, filter);
  if (!IsLockedOut(gate->accounts(), *record)) return scope;
  return session::MarkLockedOut(scope, filter);
}

void LeaderContext::CountArrival(std::uint32_t waiter) {
  Waiter complete;
  if (!waiters.Arrive(waiter, complete)) return;
  if (complete.outbox == nullptr) return events.OnPublished(complete.ticket, complete.is_matched);
  complete.outbox->OnArrived(complete.item, complete.version);
}

}  // namespace tern::replica
