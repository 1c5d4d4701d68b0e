#include "broker/store/loop/store_link.h"

#include <optional>
#include <utility>

#include "broker/net/task.h"
#include "broker/store/loop/batches.h"

namespace tern::replica {
namespace {

// So many the reactor carries out itself while the store sleeps. A CONNECT then costs no wake-up:
// measured, 58 us instead of 67, and 93 instead of 151 when clients come one by one.
constexpr std::size_t kBriefRequests = 4;

template <typename Function>
std::unique_ptr<net::Task> MakeTask(Function function) {
  return std::make_unique<net::CallTask<Function>>(std::move(function));
}

}  // namespace

StoreLink::StoreLink(net::Loop& reactor, net::Loop& worker, RequestSink& store,
                     admission::PressureGauge* pressure)
    : reactor_(reactor), worker_(worker), store_(store), pressure_(pressure) {
  reactor.AddTurnHook(*this);
}

void StoreLink::UseGroupCommit(GroupCommit& group_commit) {
  group_commit_ = &group_commit;
  filter_.emplace(group_commit.options());
  acknowledgement_filter_.emplace(group_commit.options());
}

void StoreLink::CountSporadic(const request::Publish& publish) {
  if (!filter_ || publish.to.kind() != routing::Destination::Kind::kShard) return;
  if (filter_->IsSporadic(publish.ticket, reactor_.now_ns())) ++delayable_.publishes;
}

void StoreLink::FinishedWithSlack(net::ConnectionHandle connection, std::uint64_t sequence,
                                  std::uint32_t slack) {
  if (acknowledgement_filter_ &&
      acknowledgement_filter_->MayWait(connection, slack, reactor_.now_ns())) {
    ++delayable_.acknowledgements;
  }
  requests_.emplace_back(request::Finished{connection, sequence});
}

void StoreLink::Submit(Request&& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) CountSporadic(*publish);
  if (const auto* const append = std::get_if<request::Append>(&request)) {
    if (filter_ && filter_->IsSporadic(append->ticket, reactor_.now_ns())) ++delayable_.publishes;
  }
  if (const auto* const write = std::get_if<request::SetRetained>(&request)) {
    if (write->ticket.number != 0) store_.AnnounceRetainedWrite();
    const mqtt::MessageView& message = write->message->view();
    if (message.qos == mqtt::QoS::k0 && pressure_ != nullptr) {
      retained_bytes_ += static_cast<std::int64_t>(sizeof(Request) + message.topic.size() +
                                                   message.payload.size());
    }
  }
  requests_.push_back(std::move(request));
}

bool StoreLink::OnTurn(std::uint64_t now_ms) {
  (void)now_ms;
  Post();
  return false;
}

void StoreLink::Post() {
  if (requests_.empty()) return;
  const bool brief = requests_.size() <= kBriefRequests;
  GroupCommit::Delayable delayable = std::exchange(delayable_, {});
  if (delayable.total() != requests_.size()) delayable = {};
  const std::int64_t bytes = std::exchange(retained_bytes_, 0);
  if (bytes != 0) pressure_->AddRetainedInTransit(bytes);
  // The batch may outlive this link.
  auto task = MakeTask(
      [&store = store_, pressure = pressure_, bytes, batch = TakeBatch(requests_)]() mutable {
        VisitBatch(batch, [&](Request& request) { store.Submit(std::move(request)); });
        if (bytes != 0) pressure->AddRetainedInTransit(-bytes);
      });
  if (group_commit_ != nullptr) {
    group_commit_->Post(std::move(task), delayable, brief);
  } else if (brief) {
    worker_.PostBrief(std::move(task));
  } else {
    worker_.Post(std::move(task));
  }
}

void EventLink::AddReactor(net::Loop& loop, session::StoreEvents& events) {
  if (peers_.empty()) first_ = loop.id();
  peers_.push_back({&loop, &events, {}});
}

void EventLink::Flush() {
  for (Peer& peer : peers_) {
    if (peer.batch.empty()) continue;
    UnshareMessages(peer.batch);
    peer.loop->PostCall([events = peer.events, batch = TakeBatch(peer.batch)]() mutable {
      VisitBatch(batch, [events](Event& event) { DispatchEvent(event, *events); });
    });
  }
}

void EventLink::WakeReactors() {
  for (Peer& peer : peers_) peer.loop->PostCall([] {});
}

void EventLink::Submit(Event&& event) {
  PeerOf(event.connection).batch.push_back(std::move(event));
}

}  // namespace tern::replica
