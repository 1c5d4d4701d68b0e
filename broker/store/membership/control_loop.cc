#include "broker/store/membership/control_loop.h"

#include <utility>

#include "broker/store/forward/shard_streams.h"
#include "cluster/snapshot/frame.h"
#include "cluster/wire/raft_message.h"

namespace tern::replica {
namespace {

constexpr std::uint64_t kControlTurnMs = 50;

// The number of a shard loop, `range.loops` for the control thread, or one more for its link
// monitor. The first loop gets disk reports, notices, routes and whatever is invalid.
std::size_t ChooseThread(const life::ShardRange& range, const peer::Frame& frame) {
  const auto of_group = [&range](raft::GroupId group) {
    return group == directory::kGroup ? range.loops : range.LoopOf(group.raw() - 1);
  };
  if (frame.kind == wire::kRaftFrame) return of_group(wire::PeekGroup(frame.bytes));
  if (frame.kind == wire::kStreamFrame) {
    return range.LoopOf(ShardStreams::ShardOf(stream::PeekStream(frame.bytes)));
  }
  if (frame.kind == wire::kLifeFrame) return life::DecodeDiskReport(frame.bytes) ? 0 : range.loops;
  if (frame.kind == life::kProbeFrame) return range.loops + 1;
  if (frame.kind != snapshot::kSnapshotFrame) return 0;
  const std::optional<snapshot::Frame> decoded = snapshot::DecodeFrame(frame.bytes);
  return decoded ? of_group(decoded->group) : 0;
}

}  // namespace

ControlLoop::ControlLoop(life::MemberOptions options, const Environment& environment)
    : splitter_(environment.channel, environment.shards.loops + 2,
                std::bind_front(&ChooseThread, environment.shards)),
      channel_(splitter_.part(environment.shards.loops)),
      lease_(environment.lease),
      loop_(0, "control", environment.loop),
      transport_(channel_, MakeTransportOptions()),
      controller_(std::move(options),
                  {std::bind_front(&wire::GroupTransport::SendLife, &transport_),
                   environment.on_lease, environment.wake_store, environment.shards.loops}),
      links_(controller_.options(), splitter_.part(environment.shards.loops + 1),
             [this](std::function<void()> task) { loop_.PostCall(std::move(task)); }) {
  loop_.AddTurnHook(*this);
}

wire::GroupTransport::Options ControlLoop::MakeTransportOptions() {
  wire::GroupTransport::Options options;
  options.post = [this](peer::Batch batch) {
    loop_.PostCall([this, own = std::move(batch)] {
      if (links_.connectivity().IsQuarantined(own.from().node)) return;
      transport_.Receive(own, std::bind_front(&group::Host::Step, hosting_->host()));
    });
  };
  options.on_life = [this](const std::string& node, const SharedBytes& bytes) {
    controller_.Receive(node, bytes, lease_.NowMs());
  };
  options.on_snapshot = [this](raft::Message message) { transfers_->Send(std::move(message)); };
  return options;
}

void ControlLoop::Attach(const ShardHosting& shards) {
  hosting_ = shards.MakeDirectoryHosting(loop_, transport_);
  transfers_ = std::make_unique<snapshot::Transfers>(
      channel_, transport_, *hosting_->host(),
      [this](std::function<void()> task) { loop_.PostCall(std::move(task)); });
}

void ControlLoop::AddGroup(std::unique_ptr<group::Machine> machine) {
  hosting_->AddDirectory(std::move(machine));
  controller_.Attach(*hosting_->host());
}

void ControlLoop::SetReplica(raft::ReplicaId replica, const std::string& node) {
  loop_.PostCall(
      [this, replica, node] { transport_.SetReplica(directory::kGroup, replica, node); });
}

bool ControlLoop::OnTurn(std::uint64_t now_ms) {
  hosting_->Receive(now_ms);
  const std::uint64_t lease_ms = lease_.NowMs();
  links_.Turn(controller_.view(), controller_.GetCondition(), lease_ms);
  controller_.SetConnectivity(links_.connectivity());
  controller_.Turn(lease_ms);
  transfers_->Turn(lease_ms);
  hosting_->Submit();
  transport_.Flush();
  if (!controller_.IsSteady()) loop_.ArmAfter(timer_, kControlTurnMs);
  return false;
}

}  // namespace tern::replica
