#include "broker/store/loop/store_link.h"

#include <utility>

#include "broker/store/loop/batches.h"

namespace tern::replica {
namespace {

// Nothing wakes a reactor when the routes that its gate waits for arrive.
constexpr std::uint64_t kGatePollMs = 2;
// Acknowledgements in one request. A remote leader gets all of them in one record.
constexpr std::uint32_t kRunMax = 128;

}  // namespace

StoreLink::StoreLink(net::Loop& reactor, ShardLoops& store, admission::PressureGauge* pressure)
    : reactor_(reactor),
      store_(store),
      shared_(store.shared()),
      range_(store.first().view().range()),
      pressure_(pressure),
      chooser_(shared_.map, /*has_peers=*/store.first().cluster() != nullptr),
      batches_(range_.loops) {
  reactor.AddTurnHook(*this);
}

void StoreLink::UseGroupCommit() {
  filter_.emplace(store_.first().group_commit().options());
  acknowledgement_filter_.emplace(store_.first().group_commit().options());
}

template <typename Kind>
StoreLink::OpenBatch& StoreLink::Acknowledge(net::ConnectionHandle connection,
                                             std::uint64_t sequence) {
  const std::uint32_t shard = chooser_.FindHome(connection);
  OpenBatch& batch = batches_[range_.LoopOf(shard)];
  Kind* const run =
      batch.requests.empty() ? nullptr : std::get_if<Kind>(&batch.requests.back().request);
  if (run != nullptr && run->connection == connection && run->sequence + run->count == sequence &&
      run->count < kRunMax) {
    ++run->count;
    ++batch.merged;
  } else {
    batch.requests.emplace_back(shard, Kind{connection, sequence});
  }
  ++unposted_;
  return batch;
}

void StoreLink::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  Acknowledge<request::Received>(connection, sequence);
}

void StoreLink::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  auto& requests = batches_[range_.LoopOf(chooser_.FindHome(connection))].requests;
  auto* const run =
      requests.empty() ? nullptr : std::get_if<request::ReleaseQos2>(&requests.back().request);
  if (run == nullptr || run->connection != connection || run->packet_id + run->count != packet_id ||
      run->count == kRunMax || !gate_.empty()) {
    return RequestSink::ReleaseQos2(connection, packet_id);
  }
  ++run->count;
  ++unposted_;
}

void StoreLink::FinishedWithSlack(net::ConnectionHandle connection, std::uint64_t sequence,
                                  std::uint32_t slack) {
  OpenBatch& batch = Acknowledge<request::Finished>(connection, sequence);
  if (acknowledgement_filter_ &&
      acknowledgement_filter_->MayWait(connection, slack, reactor_.now_ns())) {
    ++batch.delayable.acknowledgements;
  }
}

void StoreLink::Submit(Request&& request) {
  if (!gate_.MustHold(request)) [[likely]] {
    return Route(std::move(request));
  }
  if (gate_.Hold(std::move(request))) return;
  ++batches_.front().dropped;
  ++unposted_;
}

void StoreLink::Route(Request&& request) {
  chooser_.Route(std::move(request),
                 [this](std::uint32_t shard, Request&& routed) { Add(shard, std::move(routed)); });
}

bool StoreLink::IsSporadic(std::uint32_t shard, const Request& request) {
  if (!filter_ || shard == kToPeers) return false;
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    return filter_->IsSporadic(publish->ticket, reactor_.now_ns());
  }
  const auto* const append = std::get_if<request::Append>(&request);
  return append != nullptr && filter_->IsSporadic(append->ticket, reactor_.now_ns());
}

void StoreLink::Add(std::uint32_t shard, Request&& request) {
  OpenBatch& batch = batches_[range_.LoopOf(shard)];
  if (IsSporadic(shard, request)) ++batch.delayable.publishes;
  if (const auto* const write = std::get_if<request::SetRetained>(&request)) {
    if (write->ticket.number != 0) shared_.NoteVersionedWrite();
    const mqtt::MessageView& message = write->message->view();
    if (message.qos == mqtt::QoS::k0 && pressure_ != nullptr) {
      batch.retained_bytes += static_cast<std::int64_t>(sizeof(Request) + message.topic.size() +
                                                        message.payload.size());
    }
  }
  PrefetchAppend(batch.requests);
  batch.requests.emplace_back(shard, std::move(request));
  ++unposted_;
}

bool StoreLink::OnTurn(std::uint64_t now_ms) {
  gate_.Release(kSliceItems, now_ms, [this](Request&& request) { Route(std::move(request)); });
  Post();
  if (gate_.empty()) return false;
  reactor_.ArmAfter(gate_timer_, kGatePollMs);
  return gate_.busy();
}

void StoreLink::Post() {
  const std::uint64_t generation = shared_.generation;
  const bool has_ended = generation != generation_;
  if (has_ended) [[unlikely]] {
    gate_.Clear([this](Request&& request) { Route(std::move(request)); });
  }
  if (unposted_ != 0) {
    const bool is_brief = std::exchange(unposted_, 0) <= kBriefRequests;
    for (std::uint32_t loop = 0; loop < range_.loops; ++loop) {
      PostBatch(*store_.all()[loop], batches_[loop], is_brief);
    }
  }
  if (!has_ended) return;
  generation_ = generation;
  chooser_.OrphanAll();
}

void StoreLink::PostBatch(ShardLoop& to, OpenBatch& open, bool is_brief) {
  if (open.requests.empty() && open.dropped == 0) return;
  GroupCommit::Delayable delayable = std::exchange(open.delayable, {});
  if (delayable.total() != open.requests.size() + std::exchange(open.merged, 0)) delayable = {};
  const std::int64_t bytes = std::exchange(open.retained_bytes, 0);
  if (bytes != 0) pressure_->AddRetainedInTransit(bytes);
  RequestBatch batch{generation_, TakeBatch(open.requests), std::exchange(open.dropped, 0)};
  // The batch may outlive this link.
  auto task = MakeTask([&to, pressure = pressure_, bytes, own = std::move(batch)]() mutable {
    to.Receive(own);
    own.requests.clear();  // Here, because the shards now share its messages.
    if (bytes != 0) pressure->AddRetainedInTransit(-bytes);
  });
  to.group_commit().Post(std::move(task), delayable, is_brief);
}

}  // namespace tern::replica
