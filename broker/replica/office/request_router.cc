#include "broker/replica/office/request_router.h"

#include <algorithm>
#include <iterator>

#include "broker/replica/leader/floor_selection.h"

namespace tern::replica {

// Shared groups, as "share/filter".
struct RequestRouter::Names {
  void Add(std::vector<std::string> names) {
    std::ranges::move(names, std::back_inserter(texts));
    views.assign(texts.begin(), texts.end());
  }
  std::vector<std::string> texts;
  std::vector<std::string_view> views;
};

// Passes events on to the clients, except the responses to local leaders and to the router itself.
class RequestRouter::Events final : public session::StoreEvents {
 public:
  explicit Events(RequestRouter& router) : router_(router), clients_(router.environment_.clients) {}

  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) override {
    clients_.OnClaimed(connection, answer);
  }
  void OnTakenOver(net::ConnectionHandle connection) override { clients_.OnTakenOver(connection); }
  void OnEnded(net::ConnectionHandle connection) override {
    const auto ending = router_.ending_.find(connection);
    if (ending != router_.ending_.end()) {
      if (--*ending->second == 0) router_.ending_.erase(ending);
      return;
    }
    router_.home_sets_.erase(connection);
    router_.splitter_->Forget(connection);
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
    if (IsOurs(ticket.connection)) return router_.CompleteWrapped(ticket.number);
    if (!router_.splitter_->AbsorbAnswer(ticket)) clients_.OnPublished(ticket, matched);
  }
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) override {
    if (IsOurs(ticket.connection)) return router_.CompleteWrapped(ticket.number);
    clients_.OnRetainedSet(ticket, reason);
  }
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override {
    if (IsOurs(ticket.connection)) return router_.CompleteWrapped(ticket.number, version);
    clients_.OnRetainedStored(ticket, version);
  }
  void OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) override {
    router_.floors_.TakeResponse(ticket.number, floor);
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
    if (router_.scanner_.TakePage(connection, scan, messages, next)) return;
    if (!IsOurs(connection)) return clients_.OnRetainedPage(connection, scan, messages, next);
    const std::size_t section = Feeder::ShardOf(scan) % router_.sets_.size();
    router_.sets_[section]->store().TakePage(scan, messages, next);
  }

 private:
  [[nodiscard]] bool IsOurs(net::ConnectionHandle connection) const {
    return connection == StoreOf(router_.environment_.self);
  }

  RequestRouter& router_;
  session::StoreEvents& clients_;
};

RequestRouter::RequestRouter(const Environment& environment)
    : environment_(environment),
      events_(std::make_unique<Events>(*this)),
      scanner_(
          environment.self,
          [this](std::uint32_t set) -> StoreProxy& { return sets_[set]->proxy(); }, *events_),
      floors_(environment.counters) {}

void RequestRouter::Attach(Neighbours& neighbours, PublishSplitter& splitter, Sets sets,
                           const ShardLayout& layout) {
  neighbours_ = &neighbours;
  splitter_ = &splitter;
  sets_ = sets;
  layout_ = layout;
}

void RequestRouter::SwitchSets(Sets sets, const ShardLayout& layout) {
  const Sets founding = std::exchange(sets_, sets);
  layout_ = layout;
  for (std::uint32_t set = 0; set < founding.size(); ++set) {
    founding[set]->proxy().MoveClients(
        [this, set](net::ConnectionHandle connection, std::string_view client_id) -> StoreProxy& {
          if (client_id.empty()) return sets_[set]->proxy();
          const std::uint32_t shard = layout_.ShardOfClient(client_id);
          home_sets_[connection] = shard;
          return sets_[shard]->proxy();
        });
  }
  // What the founding leaders have asked of other sets.
  wrapped_.clear();
  scanner_.Clear();
  floors_.Restart();
}

void RequestRouter::SetFeatures(bool orders_retained, bool logs_ephemeral_picks) {
  if (orders_retained) orders_retained_.Set(1);
  logs_ephemeral_picks_ = logs_ephemeral_picks;
}

void RequestRouter::CompleteForwarded(const session::Ticket& ticket) {
  if (ticket.connection) return environment_.clients.OnPublished(ticket, true);
  completed_.push_back(ticket);
}

void RequestRouter::Flush(std::uint64_t now_ms) {
  FlushFloorReads(now_ms);
  for (const session::Ticket& ticket : std::exchange(completed_, {})) {
    sets_[SectionOf(ticket)]->store().Reached(ticket);
  }
}

void RequestRouter::DropRequests() {
  for (const auto& [connection, left] : std::exchange(ending_, {})) *left = 0;
  wrapped_.clear();
  home_sets_.clear();
  scanner_.Clear();
  floors_.Clear();
}

StoreProxy& RequestRouter::GetHomeProxy(net::ConnectionHandle connection) const {
  if (sets_.size() == 1) return sets_.front()->proxy();
  const auto found = home_sets_.find(connection);
  return sets_[found == home_sets_.end() ? 0 : found->second]->proxy();
}

void RequestRouter::Claim(session::ClaimRequest request) {
  if (!neighbours_->AwaitsPlaceOf(request.connection)) return PassClaim(std::move(request));
  const auto kept = std::make_shared<session::ClaimRequest>(std::move(request));
  neighbours_->AwaitMessagesOf(kept->connection, [this, kept] { PassClaim(std::move(*kept)); });
}

void RequestRouter::PassClaim(session::ClaimRequest request) {
  const std::uint32_t section = layout_.SetOfClient(request.client_id);
  if (sets_.size() > 1) home_sets_[request.connection] = section;
  sets_[section]->proxy().Claim(std::move(request));
}

void RequestRouter::Subscribe(net::ConnectionHandle connection,
                              std::vector<session::Subscription> subscriptions) {
  floors_.FinishNow(connection);  // Keeps the connection's requests in order.
  std::vector<std::string> filters = ListReplayedFilters(subscriptions);
  if (filters.empty() || !OrdersRetained()) {
    return GetHomeProxy(connection).Subscribe(connection, std::move(subscriptions));
  }
  floors_.Read(
      connection, std::move(filters),
      [this, connection, waiting = std::move(subscriptions)](session::RetainedFloor floor) mutable {
        AttachFloor(std::move(floor), waiting);
        GetHomeProxy(connection).Subscribe(connection, std::move(waiting));
      });
}

void RequestRouter::ReadRetainedFloor(session::Ticket ticket,
                                      std::span<const std::string> filters) {
  std::vector<std::string> copy(filters.begin(), filters.end());
  if (copy.empty()) copy.emplace_back("#");
  floors_.Read(ticket.connection, std::move(copy),
               [this, ticket](const session::RetainedFloor& floor) {
                 environment_.clients.OnRetainedFloor(ticket, floor);
               });
}

void RequestRouter::FlushFloorReads(std::uint64_t now_ms) {
  floors_.Expire(now_ms);
  if (!floors_.has_unsent()) return;
  floors_.Flush(layout_, now_ms, [this](std::uint32_t set, std::uint64_t number) {
    sets_[set]->proxy().ReadRetainedFloor({StoreOf(environment_.self), number});
  });
}

// The client's next connection, on any node, must not overtake this one's messages (G4).
void RequestRouter::End(const session::EndRequest& request) {
  scanner_.Cancel(request.connection);
  floors_.FinishNow(request.connection);
  neighbours_->AwaitMessagesOf(
      request.connection, [this, request] { GetHomeProxy(request.connection).End(request); },
      EndInOtherSets(request.connection));
}

std::shared_ptr<std::size_t> RequestRouter::EndInOtherSets(net::ConnectionHandle connection) {
  const StoreProxy* const home = &GetHomeProxy(connection);
  std::vector<StoreProxy*> others;
  for (const auto& section : sets_) {
    StoreProxy* const proxy = &section->proxy();
    if (proxy != home && proxy->Knows(connection)) others.push_back(proxy);
  }
  if (others.empty()) return nullptr;
  auto left = std::make_shared<std::size_t>(others.size());
  ending_[connection] = left;
  for (StoreProxy* const proxy : others) proxy->End({connection, false, {}, 0});
  return left;
}

void RequestRouter::Publish(routing::Destination to, const mqtt::MessageView& message,
                            const SharedBytes& shared_payload, const session::Origin& origin,
                            std::span<const session::SlotPick> slots, routing::Stamp stamp,
                            session::Ticket ticket) {
  const bool of_store = ticket.number != 0 && !ticket.connection;
  const Source item = of_store ? sets_[SectionOf(ticket)]->store().ItemOf(ticket) : Source();
  if (to.kind() == routing::Destination::Kind::kNode) {
    return neighbours_->Publish(NodeNumber(to.number()), message, origin, slots, stamp, ticket,
                                item, shared_payload);
  }
  const std::uint32_t section = session::SectionOf(to);
  StoreProxy& proxy = sets_[section]->proxy();
  const Names groups = NameGroups(slots, stamp, [](const auto& pick) { return pick.shared(); });
  Unmatched unmatched{groups.views};
  // Matched before its filters were known here.
  unmatched.every_group = session::IsCatchAll(to);
  // Without `had`, a catch-all gives a group that has an ephemeral member picked a second copy.
  if (sets_.size() == 1 && !(unmatched.every_group && logs_ephemeral_picks_))
    return proxy.PublishUnmatched(message, origin, unmatched, ticket, {}, shared_payload);
  Names had = NameGroups(slots, stamp, [](const session::SlotPick& pick) {
    return pick.member == session::SlotPick::kSomebodyElse;
  });
  // A group that was picked when its filter was still known here.
  if (of_store && unmatched.every_group) {
    had.Add(sets_[SectionOf(ticket)]->store().GroupsWithItem(ticket));
  }
  unmatched.had = had.views;
  unmatched.plain =
      std::ranges::count(slots, session::SlotPick::kEverybody, &session::SlotPick::member) != 0;
  if (of_store) {
    return proxy.PublishUnmatched(message, origin, unmatched, WrapTicket(ticket),
                                  {item.number, item.oldest, item.id}, shared_payload);
  }
  const StoreProxy& home = GetHomeProxy(origin.connection);
  if (&home != &proxy && home.Owns(origin.connection)) proxy.Remember(origin.connection);
  proxy.PublishUnmatched(message, origin, unmatched, ticket, {}, shared_payload);
}

void RequestRouter::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                                session::Ticket ticket) {
  StoreProxy& proxy = sets_[layout_.SetOfRetained(message.topic)]->proxy();
  if (message.qos == mqtt::QoS::k0) {
    const StoreProxy& home = GetHomeProxy(ticket.connection);
    if (home.Owns(ticket.connection)) {
      // The connection's end must follow a write that is not answered, too: the client's will and
      // its next connection may write the same topic (G4, G7).
      if (&home != &proxy) proxy.Remember(ticket.connection);
      return proxy.SetRetainedOnce(message, ticket, shared_payload);
    }
  }
  proxy.SetRetained(message, ticket, {}, shared_payload);
}

template <typename IsWanted>
RequestRouter::Names RequestRouter::NameGroups(std::span<const session::SlotPick> slots,
                                               routing::Stamp stamp,
                                               const IsWanted& is_wanted) const {
  std::vector<std::string> found;
  for (const session::SlotPick& pick : slots) {
    if (!is_wanted(pick)) continue;
    std::string name = environment_.index.GroupAt(pick.slot, stamp);
    if (!name.empty()) found.push_back(std::move(name));
  }
  Names names;
  names.Add(std::move(found));
  return names;
}

session::Ticket RequestRouter::WrapTicket(const session::Ticket& ticket) {
  wrapped_[++last_wrapped_] = ticket;
  return {StoreOf(environment_.self), last_wrapped_};
}

void RequestRouter::CompleteWrapped(std::uint64_t number, const session::RetainedVersion& version) {
  const auto asked = wrapped_.extract(number);
  if (!asked) return;
  const session::Ticket& ticket = asked.mapped();
  if (version.known()) sets_[SectionOf(ticket)]->store().SetRetainedVersion(ticket, version);
  completed_.push_back(ticket);
}

void RequestRouter::PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                                    const SharedBytes& shared_payload,
                                    const session::Origin& origin,
                                    std::span<const std::string_view> groups, const Source& source,
                                    const session::Ticket& ticket) {
  sets_[section]->proxy().PublishUnmatched(
      message, origin, {groups, false, {}, false}, WrapTicket(ticket),
      {source.number, source.oldest, source.id}, shared_payload);
}

void RequestRouter::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           const Source& source, const session::Ticket& ticket) {
  StoreProxy& proxy = sets_[layout_.SetOfRetained(message.topic)]->proxy();
  proxy.SetRetained(message, WrapTicket(ticket), {source.number, source.oldest, source.id},
                    shared_payload);
}

void RequestRouter::ScanRetained(std::uint32_t scan, std::string_view filter,
                                 std::string_view cursor, std::uint32_t count) {
  scanner_.Scan(layout_, StoreOf(environment_.self), scan, filter, cursor, count);
}

std::string RequestRouter::GroupName(routing::Slot group) const {
  return environment_.index.GroupAt(group, environment_.index.Now());
}

}  // namespace tern::replica
