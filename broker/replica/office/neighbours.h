// What the nodes of a cluster tell each other beside the store: who wants which filter, and
// messages for clients without a session.
//
//   index changed -> RouteChanged -> stream to each node -> its index (destination: this node)
//   publish matched another node -> Publish -> stream -> its reactors
//   SUBACK waits (Await) until all nodes that may accept a publish have what was told before (G3)
//
// Whoever publishes with QoS 1 or 2 is answered when the node has the message or is down, however
// long that takes: with an earlier answer the client could go on elsewhere and overtake it, and
// if this node died it would be lost (G3, G4). For the same reason the end of a connection waits
// for what it has published (AwaitMessagesOf). A process that has ended has no clients either, and
// is not waited for until it is declared down (ProcessEnded).
//
// One numbered stream to each node, so a route is there before a message that came after it, and a
// broken connection loses nothing. Records with nothing but messages of QoS 0 are confirmed many at
// once, as a confirmation costs both nodes about as much as the record: whoever waits for one says
// so (AskWhetherThere). A node that leads a section of the store tells its durable
// filters as well; until a node has them all, everything that is published there goes to that
// section (its catch-all).
//
// Only a message with a large payload falls out of that order: it waits in the BodySender, with the
// later messages of its publisher or outbox.
//
// The index is the only memory of routes: what is told is looked up there at that moment, so it
// does not matter in which order threads report their changes, or that all routes are told in
// slices with changes in between. Home: the worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/leader/node_lives.h"
#include "broker/replica/leader/slice.h"
#include "broker/replica/office/body_receiver.h"
#include "broker/replica/office/body_sender.h"
#include "broker/replica/office/old_routes.h"
#include "broker/routing/index.h"
#include "broker/session/publisher.h"
#include "broker/session/store.h"
#include "cluster/wire/out_stream.h"
#include "storage/base/histogram.h"

namespace tern::replica {

class Neighbours final : private wire::Taker {
 public:
  struct Environment {
    NodeNumber self;
    wire::StreamPort& port;
    routing::Index& index;
    session::Publisher& publisher;  // of the worker's loop
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
    BodyEnvironment& bodies;
    // The answer to a ticket of Publish(); may come from within it.
    std::function<void(const session::Ticket& ticket)> published;
    // A node has told that it leads a section of the store, in the newest office that was heard of.
    std::function<void(std::uint32_t section, const std::string& node, std::uint64_t term)> led =
        {};
    std::uint32_t sections = 1;
    std::size_t slice_items = kSliceItems;
  };

  explicit Neighbours(const Environment& environment);
  ~Neighbours() override;

  // This node's life: what it writes is of this incarnation. Ends what was before.
  void Begin(std::uint64_t incarnation);
  // A node that lives, and whether it may accept publishes already.
  void Add(NodeNumber node, const std::string& name, std::uint64_t incarnation, bool up);
  void SetUp(NodeNumber node);
  void Remove(NodeNumber node);
  // Nobody listens at the address of this life of it any more, so nobody there waits for messages.
  // Its routes stay until it is removed: should it live behind something that refuses for it, it
  // hears of them. Of an earlier life that is no news.
  void ProcessEnded(NodeNumber node, std::uint64_t incarnation);
  // It has told all that it wants.
  [[nodiscard]] bool Heard(NodeNumber node) const;
  // And has confirmed all that this one wants.
  [[nodiscard]] bool Acquainted(NodeNumber node) const;
  // The filters of every section of the store are known here.
  [[nodiscard]] bool KnowsStores() const {
    return std::ranges::none_of(stores_, &Store::catch_all);
  }

  // The office of a section: begun here (all its filters are in the index), or about to end.
  void OfficeBegins(std::uint32_t section, std::uint64_t term);
  void OfficeEnds(std::uint32_t section);

  // A loop of this node, or a section that is led here, has another wish about a filter or group.
  void RouteChanged(std::string_view share, std::string_view filter);
  void StoreRouteChanged(std::uint32_t section, std::string_view share, std::string_view filter);
  // Calls `known` when all nodes that count have what was told so far; perhaps at once.
  void Await(std::function<void()> known);
  // Calls `there` when what this connection has published is on the nodes that it is for, or they
  // are down, and nothing is left of `others`, if it is there; perhaps at once. Of connections that
  // had the same place on their reactor one after the other, in that order: the store knows them by
  // it.
  using Left = std::shared_ptr<const std::size_t>;
  void AwaitMessagesOf(net::ConnectionHandle connection, std::function<void()> there,
                       const Left& others = nullptr);
  // Whether somebody waits who had that place before.
  [[nodiscard]] bool AwaitsPlaceOf(net::ConnectionHandle connection) const;

  // `stamp`: when the slots were matched. `item`: of the outbox that the message comes out of, if
  // it does: clients that share nothing get it from one leader of the store only.
  void Publish(NodeNumber node, const mqtt::MessageView& message, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket, const Source& item = {},
               const SharedBytes& shared_payload = {});
  // Whether clients of this node are to get this item now, which is the newest of its outbox from
  // then on; false: they had it.
  [[nodiscard]] bool TakeItem(const Source& item);

  void Flush(std::uint64_t now_ms);
  // It has left something for the next turn, which should come at once.
  [[nodiscard]] bool busy() const;

  // Any thread: how long those that waited for routes did.
  [[nodiscard]] const Histogram& barrier_seconds() const { return barrier_seconds_; }

 private:
  // Whose filters they are: a node's own clients', or a section's.
  class Whose {
   public:
    static constexpr Whose Node() { return Whose(1); }
    static constexpr Whose Store(std::uint32_t section) {
      return Whose(static_cast<std::uint8_t>(2 + section));
    }
    explicit constexpr Whose(std::uint8_t raw) : raw_(raw) {}
    [[nodiscard]] constexpr std::uint8_t raw() const { return raw_; }
    [[nodiscard]] constexpr bool of_store() const { return raw_ >= 2; }
    [[nodiscard]] constexpr std::uint32_t section() const { return raw_ - 2U; }
    constexpr bool operator<(const Whose& other) const { return raw_ < other.raw_; }

   private:
    std::uint8_t raw_;
  };

  struct Unconfirmed {
    std::uint64_t record;
    session::Ticket ticket;                  // number 0: nobody waits for an answer
    std::shared_ptr<std::size_t> left = {};  // of a barrier; set to 0 with the confirmation
  };
  // Records of another node that are not confirmed yet, as nobody there waits for that.
  struct Untold {
    std::size_t records = 0;
    std::size_t bytes = 0;
    std::uint64_t since_ms = 0;
  };
  struct Node {
    std::uint64_t id;  // never again for another stream
    std::string name;
    std::uint64_t incarnation;
    bool up = false;
    bool heard = false;
    bool ended = false;                   // its process, as long as nothing comes from it
    std::uint64_t full_set = UINT64_MAX;  // the record that ends what it is told first
    std::map<Whose, routing::EnumerateCursor> telling;  // what is begun and not ended
    std::uint64_t last_slice = 0;  // the record of it that has to be answered before the next one
    std::vector<std::uint64_t> store_terms;  // of its offices, by section; 0: it has none
    std::unique_ptr<wire::OutStream> stream;
    std::unique_ptr<BodySender> sender;
    std::unique_ptr<BodyReceiver> receiver;
    std::deque<Unconfirmed> unconfirmed;
    Untold untold;

    [[nodiscard]] bool TakesSlice() const {
      return !telling.empty() && stream->answered() >= last_slice;
    }
  };
  struct Barrier {
    std::uint64_t since_ms = 0;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> awaited;  // id of a stream, record
    std::function<void()> known;
    net::ConnectionHandle connection;  // whose end it is
    std::vector<Left> others;
  };

  void Take(const std::string& name, const stream::Record& record) override;
  enum class Content : std::uint8_t { kUnreadable, kAwaited, kQos0 };
  [[nodiscard]] Content Read(NodeNumber number, Node& node, std::span<const std::uint8_t> bytes);
  void ReadRoute(FieldReader& in, NodeNumber number, const Node& node);
  mqtt::QoS ReadMessage(FieldReader& in, Node& node, bool is_item);
  void TellTaken(Node& node);

  // Groups as "share/filter".
  [[nodiscard]] std::vector<std::string> GroupsOf(std::span<const session::SlotPick> slots,
                                                  routing::Stamp stamp) const;
  void Tell(Node& node, Whose whose);
  void TellSlice(Node& node, Whose whose);
  // False: there was nothing to write.
  bool WriteRoute(FieldWriter& out, Whose whose, const routing::EnumeratedFilter& filter,
                  bool even_none) const;
  void Change(Whose whose, std::string_view share, std::string_view filter);
  // What this node knows of a section.
  struct Store {
    bool catch_all = false;
    bool in_office = false;  // here
    std::uint64_t term = 0;  // of the newest office that has told its filters
    bool telling = false;    // on another node: it has begun to, and not ended
    bool told_all = false;
  };
  [[nodiscard]] Whose ReadWhose(FieldReader& in) const;
  // Whether this node takes what `node` says of a section.
  [[nodiscard]] bool Believes(const Node& node, std::uint32_t section) const {
    return node.store_terms[section] != 0 && node.store_terms[section] == stores_[section].term;
  }
  void ReadBegin(Whose whose, std::uint64_t term, Node& node);
  void ReadEnd(Whose whose, Node& node);
  // Everything that is published here goes to a section while its filters are not known.
  void SetCatchAll(std::uint32_t section);
  // The open record has a message that is to be confirmed.
  static void TrackMessage(Node& node, const session::Ticket& ticket,
                           net::ConnectionHandle publisher, mqtt::QoS qos);
  // Reaches 0 when the connection's held messages are confirmed.
  [[nodiscard]] static Left AwaitHeldMessages(Node& node, net::ConnectionHandle connection);
  // That a message without a ticket is under way.
  static void Remember(Node& node, net::ConnectionHandle connection);
  // The confirmation of what `node` was sent comes at once, even if it is all of QoS 0.
  static void AskWhetherThere(Node& node);
  void Confirm(Node& node);
  void Complete(const Unconfirmed& message) const;
  [[nodiscard]] bool Arrived(const Barrier& barrier) const;

  const Environment environment_;
  OldRoutes old_routes_;
  std::uint64_t incarnation_ = 0;
  std::uint64_t last_id_ = 0;
  std::map<NodeNumber, Node> nodes_;
  std::deque<Barrier> barriers_;
  std::vector<Barrier> ends_;                // of connections
  std::vector<Store> stores_;                // by section
  std::map<SourceId, std::uint64_t> items_;  // the newest that clients here had
  std::uint64_t now_ms_ = 0;
  Histogram barrier_seconds_;
};

}  // namespace tern::replica
