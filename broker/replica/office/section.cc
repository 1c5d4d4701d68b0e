#include "broker/replica/office/section.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/replica/office/backlog.h"
#include "broker/replica/office/events.h"
#include "broker/replica/office/requests.h"
#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Of the first section; the others' follow. Number 1 is the neighbours'.
constexpr std::uint32_t kRequests = 2;
constexpr std::uint32_t kEvents = 3;
// Added in a cluster with more than one shard.
constexpr std::uint32_t kPerShardStreams = 64;
constexpr std::size_t kKeptRequestsMax = 1024;
constexpr std::size_t kKeptRequestBytes = std::size_t{32} << 10U;

std::uint32_t GetStreamOffset(const Section::Environment& environment) {
  return 2 * environment.number + (environment.is_per_shard ? kPerShardStreams : 0);
}

}  // namespace

// To the store of this node. What is asked is done at one point of the turn: answers come at once,
// and the proxy must not be in the middle of something.
class Section::WayHere final : public StoreProxy::Way {
 public:
  WayHere(StoreLeader& store, BodyCounters& counters) : store_(store), bodies_(counters) {}
  void Send(const Operation& request) override {
    store_.MarkActive();
    asked_.Append(request.bytes);
    for (const SharedBytes& body : request.bodies) bodies_.Attach(body);
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes&) override { return asked_.text().size(); }
  void Run() {
    if (asked_.text().empty()) return;
    FieldWriter requests = std::exchange(asked_, {});
    const bool readable = ExecuteRequests(AsBytes(requests.text()), store_, &bodies_);
    TERN_CHECK(readable, "what this node wrote it can read");
    if (busy() || requests.text().size() > kKeptRequestBytes) return;
    asked_ = std::move(requests);
    asked_.Clear();
  }
  [[nodiscard]] bool busy() const { return !asked_.text().empty(); }
  // The store leads no more: the next one is asked all of it.
  void Forget() {
    asked_.Clear();
    bodies_.Clear();
  }

 private:
  StoreLeader& store_;
  FieldWriter asked_;
  BodyReceiver bodies_;
};

class Section::WayThere final : public StoreProxy::Way {
 public:
  WayThere(StoreLeader& store, wire::StreamPort& port, const std::string& node,
           stream::StreamId requests, const stream::Writer& writer, std::uint64_t term,
           BodyEnvironment& bodies)
      : store_(store),
        node_(node),
        stream_(port, node, requests, writer, stream::Term(term)),
        sender_(stream_, bodies) {
    // The leader may step down and lead again in the same term. The connections as they were first
    // resumed would then get their deliveries twice (G2).
    stream_.ForbidFullRepeat();
  }
  // The proxy has sent its large bodies ahead, unless it repeats the request for a new leader.
  void Send(const Operation& request) override {
    store_.MarkActive();
    if (!sender_.MustHold(kAllRequests, request)) return sender_.Write(request);
    sender_.Send(kAllRequests, request);
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes& payload) override {
    return sender_.GetBacklog(payload);
  }
  [[nodiscard]] BodySender* body_sender() override {
    store_.MarkActive();
    return &sender_;
  }
  void Flush(std::uint64_t now_ms) { sender_.Flush(now_ms); }
  [[nodiscard]] bool broken() const { return stream_.broken(); }
  [[nodiscard]] const std::string& node() const { return node_; }

 private:
  static constexpr BodySender::Key kAllRequests = UINT64_MAX;

  StoreLeader& store_;
  const std::string node_;
  wire::OutStream stream_;
  BodySender sender_;
};

Section::Section(const Environment& environment)
    : environment_(environment),
      requests_(kRequests + GetStreamOffset(environment)),
      events_(kEvents + GetStreamOffset(environment)),
      proxy_(environment.self, clients_, environment.counters, environment.slice_items,
             environment.backlog_max),
      event_bodies_(environment.bodies) {
  proxy_.DetachAbove(environment.bodies.limits.chunk_bytes);
}

Section::~Section() = default;

void Section::Attach(StoreLeader& store, Neighbours& neighbours) {
  store_ = &store;
  neighbours_ = &neighbours;
  here_ = std::make_unique<WayHere>(store, environment_.bodies.counters);
}

// ---- Turns ------------------------------------------------------------------------------------

void Section::Submit(StoreRequest&& request, StoreProxy::Sender sender) {
  if (!environment_.load.is_collecting()) return proxy().Submit(request, sender);
  environment_.load.AddItems(environment_.number, 1);
  queued_requests_.emplace_back(std::move(request), sender);
}

void Section::SubmitQueuedRequests() {
  for (const auto& [request, sender] : queued_requests_) proxy_.Submit(request, sender);
  queued_requests_.clear();
  if (queued_requests_.capacity() > kKeptRequestsMax) queued_requests_.shrink_to_fit();
}

void Section::RunQueued() {
  SubmitQueuedRequests();
  for (const auto& [name, record] : queued_records_) HandleRecord(name, record);
  queued_records_.clear();
}

// A leader that has been deposed writes to the route table when a subscription ends.
bool Section::CanRunOnWorker() const {
  return store_->CanRunOnWorker() &&
         (!store_->leads() || neighbours_->IsLedHere(environment_.number));
}

void Section::RunLeader() {
  here_->Run();
  store_->ServeConfirmedReads();
  store_->FlushShards();
}

void Section::Run(bool has_lease) {
  ServeWhenStoresAreKnown();
  ServeDeferredNodes();
  proxy_.ContinueResume();
  here_->Run();
  store_->ServeConfirmedReads();
  if (!store_->leads()) return;
  // Without a lease this node may have been declared down, and SUBACKs no longer wait for it to
  // learn their routes. It can still lead shards, so their outboxes must wait (G1).
  store_->KnowRoutes(has_lease && KnowsRoutes());
  OpenDoorsWhenAllAreHere();
}

void Section::Flush(std::uint64_t now_ms) {
  const std::size_t chunk_bytes = environment_.bodies.limits.chunk_bytes;
  for (auto& [number, node] : nodes_) {
    if (node.events == nullptr) continue;
    node.events->Flush(now_ms);
    // Answers to the chunks of a body make room for the next ones.
    if (node.events->GetBacklog({}) >= chunk_bytes) store_->MarkActive();
  }
  if (there_ == nullptr) return;
  there_->Flush(now_ms);
  if (there_->GetBacklog({}) >= chunk_bytes) store_->MarkActive();
  // The store there has left its office and begun another one in the same term.
  if (there_->broken()) Approach(there_->node());
}

bool Section::busy() const {
  return here_->busy() || proxy_.CanContinueResume();
}

void Section::Take(const std::string& name, const stream::Record& record) {
  store_->MarkActive();
  if (environment_.load.is_collecting()) {
    environment_.load.AddBytes(environment_.number, record.bytes.size());
    queued_records_.emplace_back(name, record);
  } else {
    HandleRecord(name, record);
  }
  // The sender of a body waits for the answers to its chunks.
  if (record.bytes.size() < environment_.bodies.limits.chunk_bytes) {
    return environment_.port.AnswerLater(name, record);
  }
  environment_.port.Applied(name, record.stream, record.number);
}

void Section::HandleRecord(const std::string& name, const stream::Record& record) {
  if (ReadRecord(name, record)) return;
  log::Error("cannot decode a session store message from a peer", {{"node", name}});
}

bool Section::ReadRecord(const std::string& name, const stream::Record& record) {
  if (record.stream == events_) {
    event_bodies_.BeginRecord(record.number.raw());
    return ReadEvents(record.bytes.bytes(), proxy_, &event_bodies_);
  }
  BodyReceiver* bodies = nullptr;
  for (const auto& [number, node] : nodes_) {
    if (node.name == name) bodies = node.request_bodies.get();
  }
  if (bodies != nullptr) bodies->BeginRecord(record.number.raw());
  return ExecuteRequests(record.bytes.bytes(), *store_, bodies);
}

// ---- Offices ----------------------------------------------------------------------------------

void Section::Leave() {
  proxy_.SetWay(nullptr);
  if (there_ != nullptr) environment_.port.Resign(there_->node(), events_);
  there_.reset();
  event_bodies_.Clear();
}

std::string Section::leader() const {
  return there_ == nullptr ? std::string() : there_->node();
}

void Section::Follow(const std::string& node, std::uint64_t term) {
  if (term <= term_) return;
  RunQueued();  // It is from and for the previous leader.
  Leave();
  term_ = term;
  environment_.port.Listen(
      node, events_,
      stream::Receiver(events_, stream::Term(term), {}, stream::Receiver::Memory::kEvery), *this);
  // The directory's leader may be followed before it has the shard.
  if (environment_.is_per_shard) store_->NoteRemoteLeader();
  Approach(node);
  log::Info("following a new store leader",
            {{"section", environment_.number}, {"node", node}, {"term", term}});
}

void Section::Approach(const std::string& name) {
  const std::string node = name;  // It may be of what ends here.
  proxy_.SetWay(nullptr);
  there_.reset();
  there_ = std::make_unique<WayThere>(*store_, environment_.port, node, requests_,
                                      stream::Writer{incarnation_, ++last_epoch_}, term_,
                                      environment_.bodies);
  proxy_.SetWay(there_.get());
}

bool Section::Expect(std::uint64_t term) {
  if (term < term_) return false;
  if (term > term_) Leave();
  term_ = term;
  return there_ == nullptr;
}

void Section::Lead() {
  if (std::exchange(leads_, true)) return;
  log::Info("became store leader", {{"section", environment_.number}, {"term", term_}});
  neighbours_->OfficeBegins(environment_.number, term_);
  ServeWhenStoresAreKnown();
}

// What a node publishes that knows no filters yet comes to all sections, and only the first one
// that has members of a shared group may choose one (G2).
void Section::ServeWhenStoresAreKnown() {
  if (!leads_ || serves_ || there_ != nullptr || !neighbours_->KnowsStores()) return;
  serves_ = true;
  for (auto& [number, node] : nodes_) Serve(number, node);
  proxy_.SetWay(here_.get());
}

void Section::Resign() {
  if (!std::exchange(leads_, false)) return;
  log::Info("lost store leadership", {{"section", environment_.number}, {"term", term_}});
  serves_ = false;
  // The next leader may have been heard of before the groups knew.
  if (there_ == nullptr) proxy_.SetWay(nullptr);
  here_->Forget();
  neighbours_->OfficeEnds(environment_.number);
  for (auto& [number, node] : nodes_) {
    if (node.events != nullptr) environment_.port.Resign(node.name, requests_);
    node.events.reset();
    node.request_bodies.reset();
  }
}

void Section::ServeDeferredNodes() {
  if (!std::exchange(has_deferred_nodes_, false) || !serves_) return;
  for (auto& [number, node] : nodes_) {
    if (number != environment_.self && node.events == nullptr) Serve(number, node);
  }
}

void Section::Serve(NodeNumber number, Node& node) {
  node.resumed = false;
  if (number == environment_.self) return;
  if (store_->IsLosing(number)) {
    has_deferred_nodes_ = true;
    return;
  }
  const stream::Term term(term_);
  environment_.port.Listen(node.name, requests_,
                           stream::Receiver(requests_, term, {}, stream::Receiver::Memory::kEvery),
                           *this);
  node.events = std::make_unique<EventStream>(environment_.port, node.name, events_,
                                              stream::Writer{incarnation_, ++last_epoch_}, term,
                                              environment_.bodies);
  node.request_bodies = std::make_unique<BodyReceiver>(environment_.bodies);
}

// Whoever leads right after a start may not have been told them yet. Two sections whose members of
// a shared group are not known would each choose one (G2).
bool Section::KnowsRoutes() const {
  return neighbours_->KnowsStores() && std::ranges::all_of(nodes_, [this](const auto& entry) {
           const auto& [number, node] = entry;
           return !node.up || number == environment_.self || neighbours_->Heard(number);
         });
}

void Section::OpenDoorsWhenAllAreHere() {
  const bool all = serves_ && std::ranges::all_of(nodes_, [](const auto& entry) {
                     return !entry.second.up || entry.second.resumed;
                   });
  if (all) store_->OpenDoors();
}

// ---- Nodes ------------------------------------------------------------------------------------

void Section::Begin(NodeNumber number, const std::string& name) {
  Node& node = nodes_[number];
  node = {};
  node.name = name;
  if (serves_) Serve(number, node);
}

void Section::End(NodeNumber number) {
  const auto ended = nodes_.extract(number);
  if (serves_ && !ended.empty() && number != environment_.self) {
    environment_.port.Resign(ended.mapped().name, requests_);
  }
}

void Section::Resumed(NodeNumber number) {
  const auto found = nodes_.find(number);
  if (found != nodes_.end()) found->second.resumed = true;
}

void Section::EndLife() {
  Leave();
  proxy_.Forget();
  term_ = 0;
}

}  // namespace tern::replica
