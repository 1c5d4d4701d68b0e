#include "broker/replica/office/shard_observer.h"

#include <utility>

#include "cluster/life/record.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

ShardObserver::ShardObserver(Environment environment) : environment_(std::move(environment)) {
  StoreLeader& leader = environment_.set.store();
  leader.Observe(*this);
  leader.lists().Observe(BindSerially(&Neighbours::StoreRouteChanged));
  leader.lists().ObserveSubscribes(BindSerially(&Neighbours::RepeatRoute));
  // This cannot wait, but it changes nothing while Section::CanRunOnWorker() is true.
  leader.lists().ObserveRemovals([this](std::string_view share, std::string_view filter) {
    environment_.neighbours.KeepOwnRoute(environment_.number, share, filter);
  });
}

SubscriberLists::Changed ShardObserver::BindSerially(Advertise advertise) const {
  const auto call = std::bind_front(advertise, &environment_.neighbours, environment_.number);
  return [call](std::string_view share, std::string_view filter) {
    if (!WorkerPool::IsForked()) return call(share, filter);
    WorkerPool::RunSerially(
        [call, share = std::string(share), filter = std::string(filter)] { call(share, filter); });
  };
}

void ShardObserver::OnCompared(std::uint32_t shard, raft::LogIndex index, const Applied& applied) {
  WorkerPool::RunSerially([this, shard, index, hash = *applied.hash, slice = applied.slice] {
    environment_.transfers.Compare(raft::GroupId(shard + 1ULL), index, hash, slice);
  });
}

void ShardObserver::AwaitRoutes(const std::function<void()>& done) {
  WorkerPool::RunSerially([this, done] { environment_.neighbours.Await(done); });
}

SharedBytes ShardObserver::FindPayload(std::size_t size) const {
  const SharedBytes own = environment_.set.proxy().FindUnansweredPayload(size);
  return own ? own : environment_.bodies.FindComplete(size);
}

bool ShardObserver::PublishToMember(NodeNumber node, std::string_view group,
                                    session::Publication& publication, const Source& item,
                                    const session::Ticket& ticket) {
  environment_.neighbours.PublishToMember(node, group, publication, item, ticket);
  return true;
}

}  // namespace tern::replica
