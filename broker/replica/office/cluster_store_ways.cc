// The ways of clients and messages: to the section that they are for, and from one to another.
#include <algorithm>
#include <utility>

#include "broker/replica/leader/floor_selection.h"
#include "broker/replica/leader/placement.h"
#include "broker/replica/office/cluster_store.h"

namespace tern::replica {

// What the sections answer, on its way to the clients of this node. What its stores have asked in
// their own name ends here.
class ClusterStore::Clients final : public session::StoreEvents {
 public:
  explicit Clients(ClusterStore& store) : store_(store), clients_(store.parts_.clients) {}

  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) override {
    clients_.OnClaimed(connection, answer);
  }
  void OnTakenOver(net::ConnectionHandle connection) override { clients_.OnTakenOver(connection); }
  void OnEnded(net::ConnectionHandle connection) override {
    const auto ending = store_.ending_.find(connection);
    if (ending != store_.ending_.end()) {
      if (--*ending->second == 0) store_.ending_.erase(ending);
      return;
    }
    store_.client_sections_.erase(connection);
    store_.migration_.splitter().Forget(connection);
    clients_.OnEnded(connection);
  }
  void OnSubscribed(net::ConnectionHandle connection,
                    std::span<const mqtt::Reason> codes) override {
    clients_.OnSubscribed(connection, codes);
  }
  void OnUnsubscribed(net::ConnectionHandle connection,
                      std::span<const mqtt::Reason> codes) override {
    clients_.OnUnsubscribed(connection, codes);
  }
  void OnPublished(session::Ticket ticket, bool matched) override {
    if (IsOurs(ticket.connection)) return store_.TakeAnswer(ticket.number);
    if (!store_.migration_.splitter().AbsorbAnswer(ticket)) clients_.OnPublished(ticket, matched);
  }
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) override {
    if (IsOurs(ticket.connection)) return store_.TakeAnswer(ticket.number);
    clients_.OnRetainedSet(ticket, reason);
  }
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override {
    if (IsOurs(ticket.connection)) return store_.TakeAnswer(ticket.number, version);
    clients_.OnRetainedStored(ticket, version);
  }
  void OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) override {
    store_.floors_.TakeResponse(ticket.number, floor);
  }
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) override {
    clients_.OnQos2Released(connection, packet_id, reason);
  }
  void OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) override {
    clients_.OnDelivery(connection, delivery);
  }
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) override {
    clients_.OnRelease(connection, sequence);
  }
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override {
    if (store_.scanner_.TakePage(connection, scan, messages, next)) return;
    if (!IsOurs(connection)) return clients_.OnRetainedPage(connection, scan, messages, next);
    const std::uint32_t section = Feeder::ShardOf(scan) % store_.sections();
    store_.sections_[section]->store().TakePage(scan, messages, next);
  }

 private:
  [[nodiscard]] bool IsOurs(net::ConnectionHandle connection) const {
    return connection == StoreOf(store_.self_);
  }

  ClusterStore& store_;
  session::StoreEvents& clients_;
};

std::unique_ptr<session::StoreEvents> ClusterStore::MakeClients() {
  return std::make_unique<Clients>(*this);
}

StoreProxy& ClusterStore::ProxyOf(net::ConnectionHandle connection) const {
  if (sections_.size() == 1) return sections_.front()->proxy();
  const auto found = client_sections_.find(connection);
  return sections_[found == client_sections_.end() ? 0 : found->second]->proxy();
}

Section& ClusterStore::SectionOfClient(std::string_view client_id) const {
  return *sections_[layout().SetOfClient(client_id)];
}

std::string ClusterStore::LeaderOf(std::string_view client_id) const {
  return GetShardLeader(ShardOf(client_id, environment_.record.shards));
}

std::string ClusterStore::GetShardLeader(std::uint32_t shard) const {
  const Section& section = *sections_[shard % sections()];
  return section.leads() ? environment_.name : section.leader();
}

net::ConnectionHandle ClusterStore::ConnectionOf(std::string_view client_id) const {
  return SectionOfClient(client_id).proxy().ConnectionOf(client_id);
}

void ClusterStore::Claim(session::ClaimRequest request) {
  if (!neighbours_->AwaitsPlaceOf(request.connection)) return PassClaim(std::move(request));
  const auto kept = std::make_shared<session::ClaimRequest>(std::move(request));
  neighbours_->AwaitMessagesOf(kept->connection, [this, kept] { PassClaim(std::move(*kept)); });
}

void ClusterStore::PassClaim(session::ClaimRequest request) {
  const std::uint32_t section = layout().SetOfClient(request.client_id);
  if (sections() > 1) client_sections_[request.connection] = section;
  sections_[section]->proxy().Claim(std::move(request));
}

void ClusterStore::Subscribe(net::ConnectionHandle connection,
                             std::vector<session::Subscription> subscriptions) {
  floors_.FinishNow(connection);  // Keeps the connection's requests in order.
  std::vector<std::string> filters = ListReplayedFilters(subscriptions);
  if (filters.empty() || !OrdersRetained()) {
    return ProxyOf(connection).Subscribe(connection, std::move(subscriptions));
  }
  floors_.Read(
      connection, std::move(filters),
      [this, connection, waiting = std::move(subscriptions)](session::RetainedFloor floor) mutable {
        AttachFloor(std::move(floor), waiting);
        ProxyOf(connection).Subscribe(connection, std::move(waiting));
      });
}

void ClusterStore::ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) {
  std::vector<std::string> copy(filters.begin(), filters.end());
  if (copy.empty()) copy.emplace_back("#");
  floors_.Read(ticket.connection, std::move(copy),
               [this, ticket](const session::RetainedFloor& floor) {
                 parts_.clients.OnRetainedFloor(ticket, floor);
               });
}

void ClusterStore::FlushFloorReads(std::uint64_t now_ms) {
  floors_.Expire(now_ms);
  if (!floors_.has_unsent()) return;
  floors_.Flush(layout(), now_ms, [this](std::uint32_t set, std::uint64_t number) {
    sections_[set]->proxy().ReadRetainedFloor({StoreOf(self_), number});
  });
}

// Whoever comes next with this identifier, on any node, publishes after this connection.
void ClusterStore::End(const session::EndRequest& request) {
  scanner_.Cancel(request.connection);
  floors_.FinishNow(request.connection);
  neighbours_->AwaitMessagesOf(
      request.connection, [this, request] { ProxyOf(request.connection).End(request); },
      EndElsewhere(request.connection));
}

std::shared_ptr<std::size_t> ClusterStore::EndElsewhere(net::ConnectionHandle connection) {
  const StoreProxy* const home = &ProxyOf(connection);
  std::vector<StoreProxy*> others;
  for (const auto& section : sections_) {
    StoreProxy* const proxy = &section->proxy();
    if (proxy != home && proxy->Knows(connection)) others.push_back(proxy);
  }
  if (others.empty()) return nullptr;
  const auto left = std::make_shared<std::size_t>(others.size());
  ending_[connection] = left;
  for (StoreProxy* const proxy : others) proxy->End({connection, false, {}, 0});
  return left;
}

void ClusterStore::Publish(routing::Destination to, const mqtt::MessageView& message,
                           const SharedBytes& shared_payload, const session::Origin& origin,
                           std::span<const session::SlotPick> slots, routing::Stamp stamp,
                           session::Ticket ticket) {
  const bool of_store = ticket.number != 0 && !ticket.connection;
  const Source item = of_store ? sections_[SectionOf(ticket)]->store().ItemOf(ticket) : Source();
  if (to.kind() == routing::Destination::Kind::kNode) {
    return neighbours_->Publish(NodeNumber(to.number()), message, origin, slots, stamp, ticket,
                                item, shared_payload);
  }
  const std::uint32_t section = session::SectionOf(to);
  StoreProxy& proxy = sections_[section]->proxy();
  const Names groups = NamesOf(slots, stamp, [](const auto& pick) { return pick.shared(); });
  Unmatched unmatched{groups.views};
  // Matched before its filters were known here.
  unmatched.every_group = session::IsCatchAll(to);
  // Without `had`, a catch-all gives a group that has an ephemeral member picked a second copy.
  if (sections() == 1 && !(unmatched.every_group && logs_ephemeral_picks_))
    return proxy.PublishUnmatched(message, origin, unmatched, ticket, {}, shared_payload);
  Names had = NamesOf(slots, stamp, [](const session::SlotPick& pick) {
    return pick.member == session::SlotPick::kSomebodyElse;
  });
  // A group that was picked when its filter was still known here.
  if (of_store && unmatched.every_group) {
    had.Add(sections_[SectionOf(ticket)]->store().GroupsWithItem(ticket));
  }
  unmatched.had = had.views;
  unmatched.plain =
      std::ranges::count(slots, session::SlotPick::kEverybody, &session::SlotPick::member) != 0;
  if (of_store) {
    return proxy.PublishUnmatched(message, origin, unmatched, AskFor(ticket),
                                  {item.number, item.oldest, item.id}, shared_payload);
  }
  const StoreProxy& home = ProxyOf(origin.connection);
  if (&home != &proxy && home.Owns(origin.connection)) proxy.Remember(origin.connection);
  proxy.PublishUnmatched(message, origin, unmatched, ticket, {}, shared_payload);
}

void ClusterStore::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                               session::Ticket ticket) {
  StoreProxy& proxy = sections_[layout().SetOfRetained(message.topic)]->proxy();
  if (message.qos == mqtt::QoS::k0) {
    const StoreProxy& home = ProxyOf(ticket.connection);
    if (home.Owns(ticket.connection)) {
      // The connection's end must follow a write that is not answered, too: the client's will and
      // its next connection may write the same topic (G4, G7).
      if (&home != &proxy) proxy.Remember(ticket.connection);
      return proxy.SetRetainedOnce(message, ticket, shared_payload);
    }
  }
  proxy.SetRetained(message, ticket, {}, shared_payload);
}

void ClusterStore::ReportRetainedUsage(std::uint64_t now_ms) {
  const std::vector<std::uint8_t> report = retained_usage_.TakeReport(now_ms);
  if (report.empty()) return;
  const SharedBytes bytes = SharedBytes::Copy(report);
  for (const auto& [number, node] : nodes_) {
    if (number != self_) transport_->SendNotice(node.name, bytes);
  }
}

template <typename IsWanted>
ClusterStore::Names ClusterStore::NamesOf(std::span<const session::SlotPick> slots,
                                          routing::Stamp stamp, const IsWanted& is_wanted) const {
  std::vector<std::string> found;
  for (const session::SlotPick& pick : slots) {
    if (!is_wanted(pick)) continue;
    std::string name = parts_.index.GroupAt(pick.slot, stamp);
    if (!name.empty()) found.push_back(std::move(name));
  }
  Names names;
  names.Add(std::move(found));
  return names;
}

// ---- What one section asks another --------------------------------------------------------------

session::Ticket ClusterStore::AskFor(const session::Ticket& ticket) {
  asked_[++last_asked_] = ticket;
  return {StoreOf(self_), last_asked_};
}

void ClusterStore::TakeAnswer(std::uint64_t number, const session::RetainedVersion& version) {
  const auto asked = asked_.extract(number);
  if (!asked) return;
  const session::Ticket& ticket = asked.mapped();
  if (version.known()) sections_[SectionOf(ticket)]->store().SetRetainedVersion(ticket, version);
  reached_.push_back(ticket);
}

void ClusterStore::PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                                   const SharedBytes& shared_payload, const session::Origin& origin,
                                   std::span<const std::string_view> groups, const Source& source,
                                   const session::Ticket& ticket) {
  sections_[section]->proxy().PublishUnmatched(
      message, origin, {groups, false, {}, false}, AskFor(ticket),
      {source.number, source.oldest, source.id}, shared_payload);
}

void ClusterStore::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                          const Source& source, const session::Ticket& ticket) {
  StoreProxy& proxy = sections_[layout().SetOfRetained(message.topic)]->proxy();
  proxy.SetRetained(message, AskFor(ticket), {source.number, source.oldest, source.id},
                    shared_payload);
}

void ClusterStore::ScanRetained(std::uint32_t scan, std::string_view filter,
                                std::string_view cursor, std::uint32_t count) {
  scanner_.Scan(layout(), StoreOf(self_), scan, filter, cursor, count);
}

std::string ClusterStore::GroupName(routing::Slot group) const {
  return parts_.index.GroupAt(group, parts_.index.Now());
}

}  // namespace tern::replica
