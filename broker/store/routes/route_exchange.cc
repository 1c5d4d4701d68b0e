#include "broker/store/routes/route_exchange.h"

#include <algorithm>

#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Records of QoS 0 are acknowledged when one of these is reached.
constexpr std::size_t kDelayedRecordsMax = 64;
constexpr std::size_t kDelayedBytesMax = std::size_t{1} << 20;
constexpr std::uint64_t kAcknowledgeDelayMs = 20;

}  // namespace

// The two streams of a peer. Dispatches and acknowledges what it sends.
class RouteExchange::Peer final : private PeerRecordHandler {
 public:
  Peer(RouteExchange& owner, NodeNumber node, const std::string& name, std::uint64_t incarnation)
      : owner_(owner),
        port_(*owner.environment_.port),
        node_(node),
        name_(name),
        outgoing_(port_, name, owner.incarnation_, ++owner.last_epoch_, incarnation),
        bodies_(owner.environment_.bodies) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] PeerStream& outgoing() { return outgoing_; }

  void ReceiveRecord(const stream::Record& record, std::uint64_t now_ms) {
    bodies_.BeginRecord(record.number.raw());
    const PeerRecordContent content = DecodePeerRecord(record.bytes.bytes(), bodies_, *this);
    if (content == PeerRecordContent::kInvalid) {
      log::Error("cannot decode a route update from a peer", {{"node", name_}});
    }
    port_.Applied(name_, PeerStream::kId, record.number, /*tell=*/false);
    if (delayed_records_++ == 0) delayed_since_ms_ = now_ms;
    delayed_bytes_ += record.bytes.size();
    if (content != PeerRecordContent::kOnlyQos0 || delayed_records_ >= kDelayedRecordsMax ||
        delayed_bytes_ >= kDelayedBytesMax) {
      SendAcknowledgement();
    }
  }

  void MaybeSendAcknowledgement(std::uint64_t now_ms) {
    if (delayed_records_ > 0 && now_ms >= delayed_since_ms_ + kAcknowledgeDelayMs) {
      SendAcknowledgement();
    }
  }

 private:
  void SendAcknowledgement() {
    port_.Tell(name_, PeerStream::kId);
    delayed_records_ = delayed_bytes_ = 0;
  }

  void OnRoutesBegin(RouteOwner owner, std::uint64_t term) override {
    if (owner_.table_.ReceiveBegin(node_, owner, term) && owner_.environment_.led) {
      owner_.environment_.led(owner.shard(), name_, term);
    }
  }
  void OnRoute(RouteOwner owner, const Route& route) override {
    owner_.table_.ReceiveRoute(node_, owner, route);
  }
  void OnRoutesEnd(RouteOwner owner) override {
    if (owner.is_shard()) return owner_.table_.ReceiveEnd(node_, owner.shard());
    if (!owner_.Heard(node_)) owner_.states_[node_.raw()] = PeerState::kHeard;
  }
  void OnMessage(const Envelope& envelope, const mqtt::MessageView& message,
                 const SharedBytes& shared_payload) override {
    owner_.forwarder_.Deliver(envelope, message, shared_payload);
  }

  RouteExchange& owner_;
  wire::StreamPort& port_;
  const NodeNumber node_;
  const std::string name_;
  PeerStream outgoing_;
  BodyReceiver bodies_;
  std::size_t delayed_records_ = 0;  // received, and not acknowledged yet
  std::size_t delayed_bytes_ = 0;
  std::uint64_t delayed_since_ms_ = 0;
};

RouteExchange::RouteExchange(const Environment& environment)
    : environment_(environment),
      table_(environment.table),
      advertiser_(environment.index, table_, environment.slice_items),
      forwarder_({environment.index, environment.publisher, environment.frames,
                  environment.counters, environment.bodies, environment.delivered,
                  environment.published, environment.self}) {}

RouteExchange::~RouteExchange() = default;

void RouteExchange::Begin(std::uint64_t incarnation) {
  while (!peers_.empty()) Remove(peers_.begin()->first);
  incarnation_ = incarnation;
  table_.BeginIncarnation(incarnation);
}

void RouteExchange::Add(NodeNumber node, const std::string& name, std::uint64_t incarnation,
                        bool up) {
  Remove(node);
  const stream::Receiver receiver(PeerStream::kId, stream::Term(incarnation_), {},
                                  stream::Receiver::Memory::kEvery);
  environment_.port->Listen(name, PeerStream::kId, receiver, *this);
  const auto& peer = peers_[node] = std::make_unique<Peer>(*this, node, name, incarnation);
  advertiser_.AddPeer(node, peer->outgoing());
  forwarder_.AddPeer(node, peer->outgoing());
  if (up) advertiser_.MarkPeerUp(node);
}

void RouteExchange::SetUp(NodeNumber node) {
  if (node == environment_.self) return table_.MarkSelfUp();
  advertiser_.MarkPeerUp(node);
}

void RouteExchange::Remove(NodeNumber node) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  states_[node.raw()] = PeerState::kUnheard;
  environment_.port->Resign(peer->second->name(), PeerStream::kId);
  forwarder_.RemovePeer(node);
  advertiser_.RemovePeer(node);
  table_.RemovePeer(node);
  peers_.erase(peer);
}

void RouteExchange::Flush(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  table_.Sweep();
  advertiser_.SendSlices(now_ms);
  forwarder_.Flush(now_ms);
  for (const auto& [node, peer] : peers_) {
    peer->MaybeSendAcknowledgement(now_ms);
    std::atomic<PeerState>& state = states_[node.raw()];
    if (state == PeerState::kHeard && advertiser_.IsSynced(node)) state = PeerState::kSynced;
  }
}

void RouteExchange::ReleaseWaiters(std::uint64_t now_ms) {
  advertiser_.ReleaseBarriers(now_ms);
  forwarder_.ReleaseWaiters();
}

void RouteExchange::Take(const std::string& name, const stream::Record& record) {
  const auto peer = std::ranges::find_if(
      peers_, [&name](const auto& each) { return each.second->name() == name; });
  if (peer == peers_.end()) return;
  peer->second->ReceiveRecord(record, now_ms_);
}

}  // namespace tern::replica
