#include "broker/replica/office/neighbours.h"

#include <algorithm>
#include <iterator>

#include "broker/replica/leader/store_leader.h"
#include "broker/replica/office/backlog.h"
#include "broker/replica/office/operation_writer.h"
#include "broker/replica/shard/message_fields.h"
#include "broker/routing/dollar_filter.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

using routing::Destination;

constexpr stream::StreamId kStream{1};

// Operations of a record; FORMAT.md has their fields.
enum class WordKind : std::uint8_t {
  kBegin = 1,
  kRoute = 2,
  kEnd = 3,
  kMessage = 4,
  kItem = 5,
};

constexpr std::uint8_t kPlainFlag = 1;

// Records of QoS 0 that are confirmed at once; until then their sender keeps them.
constexpr std::size_t kUntoldRecords = 64;
constexpr std::size_t kUntoldBytes = std::size_t{1} << 20;
constexpr std::uint64_t kUntoldMs = 20;

// An outbox's items are deduplicated by their highest number, so they keep their order.
constexpr BodySender::Key kOutboxKeys = std::uint64_t{1} << 32U;

Destination NodeAt(NodeNumber node) {
  return Destination::Node(node.raw());
}

// How many members of a group, or (1 or 0) whether anybody of a filter, is at destinations that
// `counts` says.
template <typename Counts>
routing::SharedDestination Sum(const routing::EnumeratedFilter& filter, const Counts& counts) {
  routing::SharedDestination sum;
  for (const Destination destination : filter.destinations) {
    if (counts(destination)) sum.total = 1;
  }
  for (const routing::SharedDestination& members : filter.group) {
    if (!counts(members.destination)) continue;
    sum.connected += members.connected;
    sum.total += members.total;
  }
  return sum;
}

bool SamePlace(net::ConnectionHandle a, net::ConnectionHandle b) {
  return a.reactor() == b.reactor() && a.slot() == b.slot();
}

}  // namespace

Neighbours::Neighbours(const Environment& environment)
    : environment_(environment),
      old_routes_(environment.index, environment.slice_items),
      stores_(environment.sections) {
  for (std::uint32_t section = 0; section < stores_.size(); ++section) SetCatchAll(section);
}

Neighbours::~Neighbours() = default;

// ---- Nodes ------------------------------------------------------------------------------------

void Neighbours::Begin(std::uint64_t incarnation) {
  while (!nodes_.empty()) Remove(nodes_.begin()->first);
  incarnation_ = incarnation;
  // While this node was not one of them the store may have been asked for more.
  for (std::uint32_t section = 0; section < stores_.size(); ++section) {
    stores_[section].telling = stores_[section].told_all = false;
    SetCatchAll(section);
  }
}

void Neighbours::Add(NodeNumber number, const std::string& name, std::uint64_t incarnation,
                     bool up) {
  Node& node = nodes_[number];
  node.id = ++last_id_;
  node.name = name;
  node.incarnation = incarnation;
  node.up = up;
  node.store_terms.assign(stores_.size(), 0);
  environment_.port.Listen(
      name, kStream,
      stream::Receiver(kStream, stream::Term(incarnation_), {}, stream::Receiver::Memory::kEvery),
      *this);
  node.stream = std::make_unique<wire::OutStream>(environment_.port, name, kStream,
                                                  stream::Writer{incarnation_, node.id},
                                                  stream::Term(incarnation));
  BodyEnvironment& bodies = environment_.bodies;
  node.sender = std::make_unique<BodySender>(*node.stream, bodies);
  node.receiver = std::make_unique<BodyReceiver>(bodies);
  Tell(node, Whose::Node());
  for (std::uint32_t section = 0; section < stores_.size(); ++section) {
    if (stores_[section].in_office) Tell(node, Whose::Store(section));
  }
}

void Neighbours::SetUp(NodeNumber number) {
  const auto found = nodes_.find(number);
  if (found != nodes_.end()) found->second.up = true;
}

void Neighbours::Remove(NodeNumber number) {
  const auto found = nodes_.find(number);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  environment_.port.Resign(node.name, kStream);
  // Its clients are gone, so nobody there waits for what is not confirmed.
  node.sender->Close();
  for (const Unconfirmed& each : node.unconfirmed) Complete(each);
  nodes_.erase(found);
  old_routes_.Doubt(NodeAt(number));
  old_routes_.Sweep(NodeAt(number));
}

void Neighbours::ProcessEnded(NodeNumber number, std::uint64_t incarnation) {
  const auto found = nodes_.find(number);
  if (found == nodes_.end() || found->second.incarnation != incarnation) return;
  found->second.ended = true;
}

bool Neighbours::Heard(NodeNumber number) const {
  const auto found = nodes_.find(number);
  return found != nodes_.end() && found->second.heard;
}

bool Neighbours::Acquainted(NodeNumber number) const {
  return Heard(number) && nodes_.at(number).stream->answered() >= nodes_.at(number).full_set;
}

// ---- What this node wants ---------------------------------------------------------------------

bool Neighbours::WriteRoute(FieldWriter& out, Whose whose, const routing::EnumeratedFilter& filter,
                            bool even_none) const {
  const routing::SharedDestination wanted = Sum(filter, [whose](Destination destination) {
    return whose.of_store() ? destination == StoreLeader::Self(whose.section())
                            : destination.kind() == Destination::Kind::kReactor;
  });
  if (wanted.total == 0 && !even_none) return false;
  out.Put(static_cast<std::uint8_t>(WordKind::kRoute));
  out.Put(whose.raw());
  out.PutText(filter.share);
  out.PutText(filter.filter);
  out.Put(wanted.connected);
  out.Put(wanted.total);
  return true;
}

// All that there is, between a beginning and an end.
void Neighbours::Tell(Node& node, Whose whose) {
  FieldWriter& out = node.stream->out();
  out.Put(static_cast<std::uint8_t>(WordKind::kBegin));
  out.Put(whose.raw());
  out.Put(whose.of_store() ? stores_[whose.section()].term : std::uint64_t{0});
  node.telling[whose] = {};
  TellSlice(node, whose);
}

// The next one waits for its answer, so the other node's turns are as short as these.
void Neighbours::TellSlice(Node& node, Whose whose) {
  FieldWriter& out = node.stream->out();
  routing::EnumerateCursor& cursor = node.telling.at(whose);
  // Most of the index is other nodes' and sections', and passing that over costs little.
  constexpr int kLooksMax = 16;
  Slice slice(environment_.slice_items);
  const auto tell = [&](const routing::EnumeratedFilter& each) {
    if (WriteRoute(out, whose, each, false)) slice.Spend(1);
    node.stream->Operation();
  };
  for (int looks = 0; looks < kLooksMax && !slice.spent() && !cursor.done; ++looks) {
    environment_.index.Enumerate(cursor, environment_.slice_items, tell);
  }
  if (cursor.done) {
    node.telling.erase(whose);
    out.Put(static_cast<std::uint8_t>(WordKind::kEnd));
    out.Put(whose.raw());
    if (!whose.of_store()) node.full_set = node.stream->last();
  }
  node.last_slice = node.stream->last();
}

void Neighbours::RouteChanged(std::string_view share, std::string_view filter) {
  Change(Whose::Node(), share, filter);
}

void Neighbours::StoreRouteChanged(std::uint32_t section, std::string_view share,
                                   std::string_view filter) {
  if (stores_[section].in_office) Change(Whose::Store(section), share, filter);
}

void Neighbours::Change(Whose whose, std::string_view share, std::string_view filter) {
  if (nodes_.empty()) return;
  FieldWriter route;
  environment_.index.Look(share, filter, [&](const routing::EnumeratedFilter& found) {
    WriteRoute(route, whose, found, true);
  });
  if (route.text().empty()) WriteRoute(route, whose, {share, filter, {}, {}, {}}, true);
  for (auto& [number, node] : nodes_) {
    node.stream->Append(AsBytes(route.text()));
    node.stream->Operation();
  }
}

void Neighbours::Await(std::function<void()> known) {
  Barrier barrier;
  for (auto& [number, node] : nodes_) {
    // One that joins accepts nothing before it has been told everything.
    const bool counts = node.up || node.stream->answered() >= node.full_set;
    if (!counts) continue;
    if (node.stream->answered() < node.stream->last()) AskWhetherThere(node);
    barrier.awaited.emplace_back(node.id, node.stream->last());
  }
  barrier.known = std::move(known);
  barrier.since_ms = now_ms_;
  if (barriers_.empty() && Arrived(barrier)) return barrier.known();
  barriers_.push_back(std::move(barrier));
}

void Neighbours::AwaitMessagesOf(net::ConnectionHandle connection, std::function<void()> there,
                                 const Left& others) {
  Barrier barrier;
  barrier.connection = connection;
  if (others != nullptr) barrier.others.push_back(others);
  for (auto& [number, node] : nodes_) {
    if (node.sender->IsHeld(BodySender::GetKey(connection))) {
      barrier.others.push_back(AwaitHeldMessages(node, connection));
      continue;
    }
    const auto last = std::find_if(
        node.unconfirmed.rbegin(), node.unconfirmed.rend(),
        [connection](const Unconfirmed& each) { return each.ticket.connection == connection; });
    if (last == node.unconfirmed.rend()) continue;
    barrier.awaited.emplace_back(node.id, last->record);
    if (last->ticket.number == 0) AskWhetherThere(node);
  }
  for (const Barrier& end : ends_) {
    if (!SamePlace(end.connection, connection)) continue;
    barrier.awaited.insert(barrier.awaited.end(), end.awaited.begin(), end.awaited.end());
    barrier.others.insert(barrier.others.end(), end.others.begin(), end.others.end());
  }
  if (!AwaitsPlaceOf(connection) && Arrived(barrier)) return there();
  barrier.known = std::move(there);
  ends_.push_back(std::move(barrier));
}

Neighbours::Left Neighbours::AwaitHeldMessages(Node& node, net::ConnectionHandle connection) {
  const auto left = std::make_shared<std::size_t>(1);
  node.sender->Hold(BodySender::GetKey(connection), {}, [&node, left](const Operation&) {
    AskWhetherThere(node);
    node.unconfirmed.push_back({node.stream->last(), {}, left});
  });
  return left;
}

bool Neighbours::AwaitsPlaceOf(net::ConnectionHandle connection) const {
  return std::ranges::any_of(
      ends_, [connection](const Barrier& end) { return SamePlace(end.connection, connection); });
}

bool Neighbours::Arrived(const Barrier& barrier) const {
  // A new route has to be known to whoever may publish; a message is for clients, who are gone.
  const bool of_messages = static_cast<bool>(barrier.connection);
  if (!std::ranges::all_of(barrier.others, [](const Left& left) { return *left == 0; })) {
    return false;
  }
  return std::ranges::all_of(barrier.awaited, [&](const auto& awaited) {
    return std::ranges::none_of(nodes_, [&](const auto& entry) {
      const Node& node = entry.second;
      return node.id == awaited.first && node.stream->answered() < awaited.second &&
             !(of_messages && node.ended);
    });
  });
}

// ---- The store's office -----------------------------------------------------------------------

void Neighbours::SetCatchAll(std::uint32_t section) {
  Store& store = stores_[section];
  const bool on = !store.in_office && !store.told_all;
  if (std::exchange(store.catch_all, on) == on) return;
  for (const std::string_view filter : {std::string_view("#"), routing::kAllDollarTopics}) {
    environment_.index.Apply(on ? routing::Change::Add(filter, StoreLeader::CatchAll(section))
                                : routing::Change::Remove(filter, StoreLeader::CatchAll(section)));
  }
}

void Neighbours::OfficeBegins(std::uint32_t section, std::uint64_t term) {
  Store& store = stores_[section];
  store.in_office = true;
  // If not, another one has begun after it, which this node will hear of.
  if (term >= store.term) {
    store.term = term;
    store.telling = store.told_all = false;
    old_routes_.Doubt(StoreLeader::Elsewhere(section));
    old_routes_.Sweep(StoreLeader::Elsewhere(section));
  }
  SetCatchAll(section);
  for (auto& [number, node] : nodes_) Tell(node, Whose::Store(section));
}

void Neighbours::OfficeEnds(std::uint32_t section) {
  stores_[section].in_office = false;
  SetCatchAll(section);
  // Its filters are leaving the index. With an end, the others would take a part for the whole.
  for (auto& [number, node] : nodes_) node.telling.erase(Whose::Store(section));
}

// ---- Messages ---------------------------------------------------------------------------------

std::vector<std::string> Neighbours::GroupsOf(std::span<const session::SlotPick> slots,
                                              routing::Stamp stamp) const {
  std::vector<std::string> groups;
  for (const session::SlotPick& pick : slots) {
    if (!pick.shared()) continue;
    std::string group = environment_.index.GroupAt(pick.slot, stamp);
    if (!group.empty()) groups.push_back(std::move(group));
  }
  return groups;
}

void Neighbours::Publish(NodeNumber number, const mqtt::MessageView& message,
                         const session::Origin& origin, std::span<const session::SlotPick> slots,
                         routing::Stamp stamp, session::Ticket ticket, const Source& item,
                         const SharedBytes& shared_payload) {
  const auto found = nodes_.find(number);
  if (found == nodes_.end()) {
    // It was there when the message was matched.
    if (ticket.number != 0) environment_.published(ticket);
    return;
  }
  Node& node = found->second;
  if (message.qos == mqtt::QoS::k0 && node.sender->GetBacklog(shared_payload) > kBacklogMax) {
    environment_.counters.Drop(session::DropReason::kHandoffFull);
    return;
  }
  const bool plain = std::ranges::any_of(slots, [](const auto& pick) { return !pick.shared(); });
  const std::vector<std::string> groups = GroupsOf(slots, stamp);
  const BodyEnvironment& bodies = environment_.bodies;
  const std::size_t inline_max = bodies.enabled ? bodies.limits.chunk_bytes : SIZE_MAX;
  const BodySender::Key key =
      item.oldest == 0 ? BodySender::GetKey(origin.connection) : kOutboxKeys + item.id.raw();
  const bool waits = message.payload.size() > inline_max || node.sender->IsHeld(key);
  OperationWriter held;
  FieldWriter& out = waits ? held : node.stream->out();
  if (item.oldest == 0) {
    out.Put(static_cast<std::uint8_t>(WordKind::kMessage));
  } else {
    out.Put(static_cast<std::uint8_t>(WordKind::kItem));
    out.Put(item.id.raw());
    out.Put(item.number);
  }
  out.Put(origin.connection.raw());
  out.Put(origin.client_hash);
  out.Put(static_cast<std::uint8_t>(plain ? kPlainFlag : 0U));
  out.Put(static_cast<std::uint32_t>(groups.size()));
  for (const std::string& group : groups) out.PutText(group);
  if (!waits) {
    Write(out, message);
    TrackMessage(node, ticket, origin.connection, message.qos);
    return node.stream->Operation();
  }
  held.DetachAbove(inline_max);
  held.PutMessage(message, shared_payload);
  node.sender->Hold(key, held.TakeOperation(),
                    [&node, ticket, publisher = origin.connection,
                     qos = message.qos](const Operation& operation) {
                      TrackMessage(node, ticket, publisher, qos);
                      node.sender->Write(operation);
                    });
}

void Neighbours::TrackMessage(Node& node, const session::Ticket& ticket,
                              net::ConnectionHandle publisher, mqtt::QoS qos) {
  if (ticket.number != 0) {
    node.unconfirmed.push_back({node.stream->next(), ticket});
    if (qos == mqtt::QoS::k0) AskWhetherThere(node);
  } else if (publisher) {
    Remember(node, publisher);
  }
}

bool Neighbours::TakeItem(const Source& item) {
  if (item.oldest == 0) return true;
  std::uint64_t& newest = items_[item.id];
  if (item.number <= newest) return false;
  newest = item.number;
  return true;
}

void Neighbours::Remember(Node& node, net::ConnectionHandle connection) {
  const std::uint64_t record = node.stream->next();
  if (!node.unconfirmed.empty()) {
    const Unconfirmed& last = node.unconfirmed.back();
    if (last.record == record && last.ticket.connection == connection) return;
  }
  node.unconfirmed.push_back({record, {connection, 0}});
}

// An end that was told before says nothing new. One that is still to come will do as well.
void Neighbours::AskWhetherThere(Node& node) {
  if (node.telling.contains(Whose::Node())) return;
  node.stream->out().Put(static_cast<std::uint8_t>(WordKind::kEnd));
  node.stream->out().Put(Whose::Node().raw());
}

void Neighbours::Confirm(Node& node) {
  while (!node.unconfirmed.empty()) {
    const Unconfirmed first = node.unconfirmed.front();
    if (first.record > node.stream->answered() && !node.ended) return;
    Complete(first);
    node.unconfirmed.pop_front();
  }
}

void Neighbours::Complete(const Unconfirmed& message) const {
  if (message.ticket.number != 0) environment_.published(message.ticket);
  if (message.left != nullptr) *message.left = 0;
}

void Neighbours::Flush(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  old_routes_.Turn();
  for (auto& [number, node] : nodes_) {
    if (node.TakesSlice()) TellSlice(node, node.telling.begin()->first);
    node.sender->Flush(now_ms);
    Confirm(node);
    if (node.untold.records > 0 && now_ms >= node.untold.since_ms + kUntoldMs) TellTaken(node);
  }
  while (!barriers_.empty() && Arrived(barriers_.front())) {
    const auto known = std::move(barriers_.front().known);
    barrier_seconds_.Observe(static_cast<double>(now_ms - barriers_.front().since_ms) * 1e-3);
    barriers_.pop_front();
    known();
  }
  const auto arrived = std::stable_partition(ends_.begin(), ends_.end(),
                                             [this](const Barrier& end) { return !Arrived(end); });
  const std::vector<Barrier> over(std::make_move_iterator(arrived),
                                  std::make_move_iterator(ends_.end()));
  ends_.erase(arrived, ends_.end());
  for (const Barrier& end : over) end.known();
}

bool Neighbours::busy() const {
  return old_routes_.busy() ||
         std::ranges::any_of(nodes_, [](const auto& entry) { return entry.second.TakesSlice(); });
}

// ---- What other nodes say ---------------------------------------------------------------------

void Neighbours::Take(const std::string& name, const stream::Record& record) {
  const auto found =
      std::ranges::find_if(nodes_, [&](const auto& entry) { return entry.second.name == name; });
  if (found == nodes_.end()) return;
  Node& node = found->second;
  node.ended = false;
  node.receiver->BeginRecord(record.number.raw());
  const Content content = Read(found->first, node, record.bytes.bytes());
  if (content == Content::kUnreadable) {
    log::Error("cannot decode a route update from a peer", {{"node", name}});
  }
  environment_.port.Applied(name, kStream, record.number, /*tell=*/false);
  Untold& untold = node.untold;
  if (untold.records == 0) untold.since_ms = now_ms_;
  untold.bytes += record.bytes.size();
  const bool many = ++untold.records >= kUntoldRecords || untold.bytes >= kUntoldBytes;
  if (many || content != Content::kQos0) TellTaken(node);
}

void Neighbours::TellTaken(Node& node) {
  environment_.port.Tell(node.name, kStream);
  node.untold = {};
}

Neighbours::Content Neighbours::Read(NodeNumber number, Node& node,
                                     std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  Content content = Content::kQos0;
  while (in.ok() && in.left() > 0) {
    const auto raw_kind = in.Get<std::uint8_t>();
    const auto kind = static_cast<WordKind>(raw_kind);
    if (kind == WordKind::kMessage || kind == WordKind::kItem) {
      if (ReadMessage(in, node, kind == WordKind::kItem) != mqtt::QoS::k0)
        content = Content::kAwaited;
      continue;
    }
    content = Content::kAwaited;
    if (node.receiver->ReadOperation(raw_kind, in)) continue;
    if (kind == WordKind::kRoute) {
      ReadRoute(in, number, node);
    } else if (kind == WordKind::kBegin) {
      const Whose whose = ReadWhose(in);
      const auto term = in.Get<std::uint64_t>();
      if (in.ok()) ReadBegin(whose, term, node);
    } else if (kind == WordKind::kEnd) {
      const Whose whose = ReadWhose(in);
      if (in.ok()) ReadEnd(whose, node);
    } else {
      in.Demand(false);
    }
  }
  return in.Complete() ? content : Content::kUnreadable;
}

Neighbours::Whose Neighbours::ReadWhose(FieldReader& in) const {
  const Whose whose(in.Get<std::uint8_t>());
  in.Demand(whose.raw() != 0 && (!whose.of_store() || whose.section() < stores_.size()));
  return whose;
}

void Neighbours::ReadBegin(Whose whose, std::uint64_t term, Node& node) {
  if (!whose.of_store()) return;
  const std::uint32_t section = whose.section();
  Store& store = stores_[section];
  node.store_terms[section] = term;
  store.term = std::max(store.term, term);
  if (!Believes(node, section)) return;
  store.telling = true;
  store.told_all = false;
  SetCatchAll(section);
  old_routes_.Doubt(StoreLeader::Elsewhere(section));
  if (environment_.led) environment_.led(section, node.name, term);
}

void Neighbours::ReadEnd(Whose whose, Node& node) {
  if (!whose.of_store()) {
    node.heard = true;
    return;
  }
  const std::uint32_t section = whose.section();
  Store& store = stores_[section];
  if (!Believes(node, section) || !std::exchange(store.telling, false)) return;
  old_routes_.Sweep(StoreLeader::Elsewhere(section));
  store.told_all = true;
  SetCatchAll(section);
}

void Neighbours::ReadRoute(FieldReader& in, NodeNumber number, const Node& node) {
  const Whose whose = ReadWhose(in);
  const std::string_view share = in.GetText();
  const std::string_view filter = in.GetText();
  const auto connected = in.Get<std::uint32_t>();
  const auto total = in.Get<std::uint32_t>();
  in.Demand(!filter.empty() && connected <= total);
  if (!in.ok()) return;
  if (whose.of_store() && !Believes(node, whose.section())) return;
  const Destination destination =
      whose.of_store() ? StoreLeader::Elsewhere(whose.section()) : NodeAt(number);
  const routing::ChangeResult placed = environment_.index.Apply(
      !share.empty() ? routing::Change::Shared(share, filter, destination, connected, total)
      : total != 0   ? routing::Change::Add(filter, destination)
                     : routing::Change::Remove(filter, destination));
  if (total != 0 && placed.status == routing::ChangeStatus::kDone) {
    old_routes_.Keep(destination, placed.slot);
  }
}

mqtt::QoS Neighbours::ReadMessage(FieldReader& in, Node& node, bool is_item) {
  Source item;
  if (is_item) {
    item.id = SourceId(in.Get<std::uint64_t>());
    item.number = item.oldest = in.Get<std::uint64_t>();
    in.Demand(item.id.raw() != 0 && item.number != 0);
  }
  session::Origin origin;
  origin.connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  origin.client_hash = in.Get<std::uint32_t>();
  bool plain = (in.Get<std::uint8_t>() & kPlainFlag) != 0;
  std::vector<routing::Slot> groups;
  for (std::uint32_t left = in.GetCount(2); left > 0; --left) {
    const std::string_view group = in.GetText();
    const std::size_t slash = group.find('/');
    in.Demand(slash != std::string_view::npos);
    if (!in.ok()) return mqtt::QoS::k0;
    environment_.index.Look(
        group.substr(0, slash), group.substr(slash + 1),
        [&groups](const routing::EnumeratedFilter& found) { groups.push_back(found.slot); });
  }
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, node.receiver.get(), message);
  if (!in.ok()) return mqtt::QoS::k0;
  // Members of groups were picked by this leader, whoever an earlier one picked.
  if (is_item) plain = TakeItem(item) && plain;
  session::Publication publication(message, payload, origin, environment_.frames);
  environment_.publisher.PublishShare(publication, {Destination::Kind::kReactor, plain, groups},
                                      {});
  return message.qos;
}

}  // namespace tern::replica
