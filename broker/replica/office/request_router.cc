#include "broker/replica/office/request_router.h"

#include <algorithm>
#include <iterator>

#include "broker/replica/leader/floor_selection.h"
#include "storage/base/check.h"

namespace tern::replica {
namespace {

// Null unless the request is a publish or a retained write.
net::ConnectionHandle GetPublisher(const StoreRequest& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    return publish->origin.connection;
  const auto* const write = std::get_if<request::SetRetained>(&request);
  return write == nullptr ? net::ConnectionHandle() : write->ticket.connection;
}

}  // namespace

// Shared groups, as "share/filter".
struct RequestRouter::Names {
  void Add(std::vector<std::string> names) {
    std::ranges::move(names, std::back_inserter(texts));
    views.assign(texts.begin(), texts.end());
  }
  std::vector<std::string> texts;
  std::vector<std::string_view> views;
};

RequestRouter::RequestRouter(const Environment& environment)
    : environment_(environment),
      scanner_(
          environment.self,
          [this](std::uint32_t set, request::ScanRetained&& scan) {
            sets_[set]->Forward(std::move(scan));
          },
          events()),
      floors_(environment.counters) {}

void RequestRouter::Attach(std::vector<ShardSet*> sets, const ShardLayout& layout) {
  sets_ = std::move(sets);
  layout_ = layout;
}

void RequestRouter::Attach(Neighbours& neighbours, Sections sections, const ShardLayout& layout) {
  neighbours_ = &neighbours;
  sections_ = sections;
  Attach(ListSets(sections), layout);
}

bool RequestRouter::NeedsRetainedFloor() const {
  if (is_clustered()) return true;
  return std::ranges::any_of(sets_,
                             [](ShardSet* set) { return set->store().NeedsRetainedFloor(); });
}

void RequestRouter::AnnounceRetainedWrite() {
  if (!is_clustered()) sets_.front()->store().AnnounceRetainedWrite();
}

void RequestRouter::CompleteForwarded(const session::Ticket& ticket) {
  if (ticket.connection) return environment_.clients.OnPublished(ticket, true);
  completed_.push_back(ticket);
}

void RequestRouter::Flush(std::uint64_t now_ms) {
  FlushFloorReads(now_ms);
  CompleteLeaderRequests();
}

void RequestRouter::CompleteLeaderRequests() {
  for (const session::Ticket& ticket : std::exchange(completed_, {})) {
    StoreLeader& leader = sets_[SectionOf(ticket)]->store();
    if (leader.leads()) leader.outbox().Complete(ticket);
  }
}

void RequestRouter::DropRequests() {
  for (const auto& [connection, left] : std::exchange(ending_, {})) *left = 0;
  wrapped_.clear();
  orphans_ = std::exchange(home_sets_, {});
  scanner_.Clear();
  floors_.Clear();
}

std::uint32_t RequestRouter::FindHome(net::ConnectionHandle connection) const {
  if (sets_.size() == 1) return 0;
  const auto found = home_sets_.find(connection);
  return found == home_sets_.end() ? 0 : found->second;
}

RequestSender RequestRouter::ClassifySender(net::ConnectionHandle connection,
                                            std::uint32_t to) const {
  if (!is_clustered()) return RequestSender::kThisSet;  // Only a proxy needs to know.
  const std::uint32_t home = FindHome(connection);
  if (!std::as_const(*sections_[home]).proxy().Owns(connection)) return RequestSender::kNoSession;
  return home == to ? RequestSender::kThisSet : RequestSender::kOtherSet;
}

void RequestRouter::Submit(StoreRequest&& request) {
  if (has_only_local_leader())
    return sets_.front()->Submit(std::move(request), RequestSender::kThisSet);
  // Its client may have reconnected elsewhere, and this must not follow its newer messages (G4).
  if (!orphans_.empty() && orphans_.contains(GetPublisher(request))) [[unlikely]] {
    return environment_.counters.Drop(session::DropReason::kLeaderChanged);
  }
  std::visit([this](auto& kind) { Route(kind); }, request);
}

void RequestRouter::Route(request::Claim& request) {
  if (!is_clustered() || !neighbours_->AwaitsPlaceOf(request.claim->connection))
    return PassClaim(std::move(request));
  const std::shared_ptr<session::ClaimRequest> kept = std::move(request.claim);
  neighbours_->AwaitMessagesOf(kept->connection,
                               [this, kept] { PassClaim(request::Claim(std::move(*kept))); });
}

void RequestRouter::PassClaim(request::Claim request) {
  const std::uint32_t section = layout_.SetOfClient(request.claim->client_id);
  home_sets_[request.claim->connection] = section;
  sets_[section]->Forward(std::move(request));
}

void RequestRouter::Route(request::Subscribe& request) {
  const net::ConnectionHandle connection = request.connection;
  std::vector<session::Subscription>& subscriptions = request.subscriptions;
  floors_.FinishNow(connection);  // Keeps the connection's requests in order.
  std::vector<std::string> filters = ListReplayedFilters(subscriptions);
  if (filters.empty() || !NeedsRetainedFloor()) {
    return GetHomeSet(connection).Forward(std::move(request));
  }
  ReadFloor(
      connection, std::move(filters),
      [this, connection, waiting = std::move(subscriptions)](session::RetainedFloor floor) mutable {
        AttachFloor(std::move(floor), waiting);
        GetHomeSet(connection).Forward(request::Subscribe{connection, std::move(waiting)});
      });
}

void RequestRouter::Route(request::Unsubscribe& request) {
  floors_.FinishNow(request.connection);
  ShardSet& set = GetHomeSet(request.connection);
  set.Forward(std::move(request));
}

void RequestRouter::Route(request::ScanRetained& request) {
  scanner_.Scan(layout_, request.connection, request.scan, request.filter, request.cursor,
                request.count);
}

void RequestRouter::Route(request::ReadRetainedFloor& request) {
  if (request.filters.empty()) request.filters.emplace_back("#");
  ReadFloor(request.ticket.connection, std::move(request.filters),
            [this, ticket = request.ticket](const session::RetainedFloor& floor) {
              environment_.clients.OnRetainedFloor(ticket, floor);
            });
}

void RequestRouter::ReadFloor(net::ConnectionHandle connection, std::vector<std::string> filters,
                              FloorReader::Done done) {
  floors_.Read(connection, std::move(filters), std::move(done));
  if (!is_clustered()) FlushFloorReads(/*now_ms=*/0);  // Local sets respond at once.
}

void RequestRouter::FlushFloorReads(std::uint64_t now_ms) {
  floors_.Expire(now_ms);
  if (!floors_.has_unsent()) return;
  floors_.Flush(layout_, now_ms, [this](std::uint32_t set, std::uint64_t number) {
    sets_[set]->Forward(request::ReadRetainedFloor{{StoreOf(environment_.self), number}, {}});
  });
}

// The client's next connection, on any node, must not overtake this one's messages (G4).
void RequestRouter::Route(request::End& request) {
  const session::EndRequest& end = request.end;
  scanner_.Cancel(end.connection);
  floors_.FinishNow(end.connection);
  // Local sets take all earlier requests in this turn.
  if (!is_clustered()) return GetHomeSet(end.connection).Forward(request);
  neighbours_->AwaitMessagesOf(
      end.connection, [this, end] { GetHomeSet(end.connection).Forward(request::End{end}); },
      EndInOtherSets(end.connection));
}

std::shared_ptr<std::size_t> RequestRouter::EndInOtherSets(net::ConnectionHandle connection) {
  const StoreProxy* const home = &sections_[FindHome(connection)]->proxy();
  std::vector<StoreProxy*> others;
  for (const auto& section : sections_) {
    StoreProxy* const proxy = &section->proxy();
    if (proxy != home && proxy->Knows(connection)) others.push_back(proxy);
  }
  if (others.empty()) return nullptr;
  auto left = std::make_shared<std::size_t>(others.size());
  ending_[connection] = left;
  for (StoreProxy* const proxy : others) proxy->Forward(request::End{{connection, false, {}, 0}});
  return left;
}

void RequestRouter::Publish(routing::Destination to, const mqtt::MessageView& message,
                            const SharedBytes& shared_payload, const session::Origin& origin,
                            std::span<const session::SlotPick> slots, routing::Stamp stamp,
                            session::Ticket ticket) {
  TERN_CHECK(!WorkerPool::IsForked(), "workers publish to their own shard only");
  const bool of_store = ticket.number != 0 && !ticket.connection;
  const Source item =
      of_store ? sets_[SectionOf(ticket)]->store().outbox().GetItem(ticket) : Source();
  if (to.kind() == routing::Destination::Kind::kNode) {
    return neighbours_->Publish(NodeNumber(to.number()), message, origin, slots, stamp, ticket,
                                item, shared_payload);
  }
  const std::uint32_t section = session::SectionOf(to);
  if (!is_clustered()) {  // The slots are valid for that leader, which saves a second match.
    return sets_[section]->store().PublishMatched(message, shared_payload, origin, slots, stamp,
                                                  of_store ? WrapTicket(ticket) : ticket, item);
  }
  StoreProxy& proxy = sections_[section]->proxy();
  const Names groups = NameGroups(slots, stamp, [](const auto& pick) { return pick.shared(); });
  Unmatched unmatched{groups.views};
  // Matched before its filters were known here.
  unmatched.every_group = session::IsCatchAll(to);
  // Without `had`, a catch-all gives a group that has an ephemeral member picked a second copy.
  if (sets_.size() == 1 && !unmatched.every_group)
    return proxy.Forward(
        request::ForwardPublish{message, shared_payload, origin, unmatched, ticket});
  Names had = NameGroups(slots, stamp, [](const session::SlotPick& pick) {
    return pick.member == session::SlotPick::kSomebodyElse;
  });
  // A group that was picked when its filter was still known here.
  if (of_store && unmatched.every_group) {
    had.Add(sets_[SectionOf(ticket)]->store().outbox().ListPickedGroups(ticket));
  }
  unmatched.had = had.views;
  unmatched.plain =
      std::ranges::count(slots, session::SlotPick::kEverybody, &session::SlotPick::member) != 0;
  if (of_store) {
    return proxy.Forward(request::ForwardPublish{message,
                                                 shared_payload,
                                                 origin,
                                                 unmatched,
                                                 WrapTicket(ticket),
                                                 {item.number, item.oldest, item.id}});
  }
  if (ClassifySender(origin.connection, section) == RequestSender::kOtherSet) {
    proxy.Remember(origin.connection);
  }
  proxy.Forward(request::ForwardPublish{message, shared_payload, origin, unmatched, ticket});
}

void RequestRouter::Route(request::Publish& request) {
  const auto is_plain = [](const session::SlotPick& pick) {
    return pick.member == session::SlotPick::kEverybody;
  };
  if (request.to.kind() != routing::Destination::Kind::kShard || session::IsCatchAll(request.to) ||
      !std::ranges::all_of(request.slots, is_plain)) {
    // It must not overtake the client's earlier messages, in whichever set the member is (G4).
    if (!is_clustered()) std::ranges::for_each(sets_, &ShardSet::RunQueued);
    return Publish(request.to, request.message->view(), request.message->shared_payload(),
                   request.origin, request.slots, request.stamp, request.ticket);
  }
  const std::uint32_t set = session::SectionOf(request.to);
  const RequestSender sender = ClassifySender(request.origin.connection, set);
  sets_[set]->Submit(std::move(request), sender);
}

void RequestRouter::Route(request::ReceiveQos2& request) {
  ShardSet& set = GetHomeSet(request.origin.connection);
  set.Submit(std::move(request), RequestSender::kThisSet);
}

void RequestRouter::Route(request::SetRetained& request) {
  const std::uint32_t set = layout_.SetOfRetained(request.message->view().topic);
  const RequestSender sender = ClassifySender(request.ticket.connection, set);
  sets_[set]->Submit(std::move(request), sender);
}

EventSink::Relay RequestRouter::ChooseRelay(const StoreEvent& event) const {
  // The router's own requests, whose generations vary (RetainedScanner).
  if (event.connection.slot() == StoreOf(environment_.self).slot()) return Relay::kUnordered;
  const bool may_intercept = std::holds_alternative<event::Ended>(event.body) ||
                             std::holds_alternative<event::RetainedPage>(event.body);
  return may_intercept ? Relay::kInOrder : Relay::kBatched;
}

void RequestRouter::Submit(StoreEvent&& event) {
  const auto intercept = [&](auto& body) { return this->Intercept(event.connection, body); };
  if (!std::visit(intercept, event.body)) environment_.clients.Submit(std::move(event));
}

bool RequestRouter::Intercept(net::ConnectionHandle connection, event::Ended& /*event*/) {
  if (const auto ending = ending_.find(connection); ending != ending_.end()) {
    if (--*ending->second == 0) ending_.erase(ending);
    return true;
  }
  home_sets_.erase(connection);
  orphans_.erase(connection);
  return false;
}

bool RequestRouter::Intercept(net::ConnectionHandle connection, event::Published& event) {
  return CompleteWrapped({connection, event.ticket});
}

bool RequestRouter::Intercept(net::ConnectionHandle connection, event::RetainedSet& event) {
  return CompleteWrapped({connection, event.ticket});
}

bool RequestRouter::Intercept(net::ConnectionHandle connection, event::RetainedStored& event) {
  return CompleteWrapped({connection, event.ticket}, event.version);
}

bool RequestRouter::Intercept(net::ConnectionHandle /*connection*/, event::RetainedFloor& event) {
  floors_.TakeResponse(event.ticket, event.floor);
  return true;
}

bool RequestRouter::Intercept(net::ConnectionHandle connection, event::RetainedPage& event) {
  if (scanner_.TakePage(connection, event.scan, event.messages, event.next)) return true;
  if (connection != StoreOf(environment_.self)) return false;
  event.UnshareMessages();  // The two sets may run on different workers.
  sets_[Feeder::ShardOf(event.scan) % sets_.size()]->store().TakePage(event.scan, event.messages,
                                                                      event.next);
  return true;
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

bool RequestRouter::CompleteWrapped(const session::Ticket& wrapped,
                                    const session::RetainedVersion& version) {
  if (wrapped.connection != StoreOf(environment_.self)) return false;
  if (const auto asked = wrapped_.extract(wrapped.number)) {
    const session::Ticket& ticket = asked.mapped();
    if (version.known())
      sets_[SectionOf(ticket)]->store().outbox().SetRetainedVersion(ticket, version);
    completed_.push_back(ticket);
  }
  return true;
}

void RequestRouter::PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                                    const SharedBytes& shared_payload,
                                    const session::Origin& origin,
                                    std::span<const std::string_view> groups, const Source& source,
                                    const session::Ticket& ticket) {
  sets_[section]->Forward(request::ForwardPublish{message,
                                                  shared_payload,
                                                  origin,
                                                  {groups, false, {}, false},
                                                  WrapTicket(ticket),
                                                  {source.number, source.oldest, source.id}});
}

void RequestRouter::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           const Source& source, const session::Ticket& ticket) {
  sets_[layout_.SetOfRetained(message.topic)]->Forward(request::ForwardRetained{
      message, shared_payload, WrapTicket(ticket), {source.number, source.oldest, source.id}});
}

// The ticket's number names both shards. Any response to it is as good as another.
void RequestRouter::ReadPicks(std::uint32_t shard, std::uint32_t asker) {
  const std::uint64_t number = std::uint64_t{asker} * layout_.shards + shard + 1;
  sets_[shard]->Forward(request::ReadPicks{{StoreOf(environment_.self), number}, asker});
}

bool RequestRouter::Intercept(net::ConnectionHandle /*connection*/, event::Picks& event) {
  const auto shard = static_cast<std::uint32_t>((event.ticket - 1) % layout_.shards);
  sets_[(event.ticket - 1) / layout_.shards]->store().TakePicks(shard, event.picks);
  return true;
}

void RequestRouter::ScanRetained(std::uint32_t scan, std::string_view filter,
                                 std::string_view cursor, std::uint32_t count) {
  WorkerPool::RunSerially(
      [this, scan, filter = std::string(filter), cursor = std::string(cursor), count] {
        scanner_.Scan(layout_, StoreOf(environment_.self), scan, filter, cursor, count);
      });
}

}  // namespace tern::replica
