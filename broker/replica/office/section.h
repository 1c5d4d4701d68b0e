// One section of the store as this node has it: its leader here, or the way to the node that leads.
//
//   reactors -> StoreProxy -> WayHere  -> StoreLeader of this node
//                          -> WayThere -> stream -> the leader's node
//   StoreLeader -> RouteEvent() -> StoreProxy, or a stream to the client's node
//
// What a node does between coming to lead a section and leading it no more is an office; its term
// rises from one office to the next, whichever nodes have them. Home: the worker.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/replica/leader/store_leader.h"
#include "broker/replica/office/backlog.h"
#include "broker/replica/office/body_receiver.h"
#include "broker/replica/office/event_stream.h"
#include "broker/replica/office/neighbours.h"
#include "broker/replica/office/serial_events.h"
#include "broker/replica/office/store_proxy.h"
#include "broker/replica/office/turn_load.h"
#include "cluster/wire/out_stream.h"
#include "cluster/wire/stream_port.h"

namespace tern::replica {

class Section final : public ShardSet, private wire::Taker {
 public:
  struct Environment {
    std::uint32_t number;
    NodeNumber self;
    wire::StreamPort& port;
    EventSink& clients;  // of this node
    session::Counters& counters;
    std::size_t slice_items;
    BodyEnvironment& bodies;
    TurnLoad& load;
    bool is_per_shard = false;
    std::size_t backlog_max = kBacklogMax;
  };

  // Set in the terms of a shard that has elections of its own.
  static constexpr std::uint64_t kPerShardTermBit = std::uint64_t{1} << 62U;

  explicit Section(const Environment& environment);
  ~Section() override;

  // What its leader here answers, whosever client it is.
  [[nodiscard]] EventSink& answers() { return answers_; }
  // Before the first turn.
  void Attach(StoreLeader& store, Neighbours& neighbours);

  // Nodes that live, this one too.
  void Begin(NodeNumber node, const std::string& name);
  void SetUp(NodeNumber node) { nodes_[node].up = true; }
  void End(NodeNumber node);
  // Every connection of a node has been resumed.
  void Resumed(NodeNumber node);

  // This node's life has begun: what it writes is of this incarnation.
  void BeginLife(std::uint64_t incarnation) { incarnation_ = incarnation; }
  // It is over: nobody is connected here, and no office is known.
  void EndLife();

  // Offices that this node hears of; older ones than it knows change nothing. Follow(): of another
  // node, whose way begins. Expect(): of this one, which the store may take up: Lead(). False: it
  // is over.
  void Follow(const std::string& node, std::uint64_t term);
  [[nodiscard]] bool Expect(std::uint64_t term);
  void Lead();
  void Resign();
  [[nodiscard]] std::uint64_t term() const { return term_; }
  [[nodiscard]] bool leads() const { return leads_; }
  // The node that leads it; empty: this one, or nobody.
  [[nodiscard]] std::string leader() const;

  // ShardSet. Requests go to the proxy. The records of other nodes wait for RunQueued() too.
  void Submit(StoreRequest&& request, RequestSender sender) override;
  void Forward(LeaderRequest&& request) override { proxy().Forward(std::move(request)); }
  void RunQueued() override;
  [[nodiscard]] bool CanRunOnWorker() const override;
  void RunLeader() override;

  // What was asked of the store here since the last turn.
  void Run(bool has_lease);
  // The end of a turn.
  void Flush(std::uint64_t now_ms);
  // Answers have let requests go that the store here has not seen yet: Run() is due.
  [[nodiscard]] bool busy() const;

  [[nodiscard]] StoreLeader& store() override { return *store_; }
  // After the queued requests.
  [[nodiscard]] StoreProxy& proxy() {
    SubmitQueuedRequests();
    return proxy_;
  }
  [[nodiscard]] const StoreProxy& proxy() const { return proxy_; }

 private:
  class WayHere;
  class WayThere;
  struct Node {
    std::string name;
    bool up = false;
    // While the section is led here:
    std::unique_ptr<EventStream> events;
    std::unique_ptr<BodyReceiver> request_bodies;
    bool resumed = false;
  };

  void Take(const std::string& name, const stream::Record& record) override;
  void SubmitQueuedRequests();
  // From the local leader to the client's node.
  void RouteEvent(StoreEvent&& event);
  void DeliverEvent(StoreEvent& event);
  void SendEvent(StoreEvent&& event);
  void HandleRecord(const std::string& name, const stream::Record& record);
  [[nodiscard]] bool ReadRecord(const std::string& name, const stream::Record& record);
  // Begins a new row of requests with all that the leader has to know.
  void Approach(const std::string& name);
  // Leaves the office before.
  void Leave();
  void ServeWhenStoresAreKnown();
  // Defers a node while the connections of its previous incarnation are being ended.
  void Serve(NodeNumber number, Node& node);
  void ServeDeferredNodes();
  [[nodiscard]] bool KnowsRoutes() const;
  void OpenDoorsWhenAllAreHere();

  const Environment environment_;
  const stream::StreamId requests_;
  const stream::StreamId events_;
  StoreLeader* store_ = nullptr;
  Neighbours* neighbours_ = nullptr;
  SerialEvents clients_{environment_.clients};
  StoreProxy proxy_;
  EventHandler<Section, &Section::RouteEvent> answers_{*this};
  EventHandler<Section, &Section::SendEvent> remote_events_{*this};
  SerialEvents serial_remote_events_{remote_events_};
  std::vector<std::pair<StoreRequest, StoreProxy::Sender>> queued_requests_;
  std::vector<std::pair<std::string, stream::Record>> queued_records_;  // with their node
  BodyReceiver event_bodies_;
  std::map<NodeNumber, Node> nodes_;
  std::unique_ptr<WayHere> here_;
  std::unique_ptr<WayThere> there_;  // null: it is led here or nowhere
  std::uint64_t incarnation_ = 0;
  std::uint64_t term_ = 0;        // of the newest office that this node knows of
  std::uint64_t last_epoch_ = 0;  // of the streams that this node writes
  bool has_deferred_nodes_ = false;
  bool leads_ = false;
  bool serves_ = false;  // and takes requests
};

}  // namespace tern::replica
