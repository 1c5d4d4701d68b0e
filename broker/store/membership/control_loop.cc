#include "broker/store/membership/control_loop.h"

#include <utility>

#include "cluster/wire/raft_message.h"

namespace tern::replica {
namespace {

constexpr std::uint64_t kControlTurnMs = 50;

// Disk reports are for the store thread, which chooses the shards' leaders.
bool IsControlFrame(const peer::Frame& frame) {
  if (frame.kind == wire::kLifeFrame) return !life::DecodeDiskReport(frame.bytes);
  return frame.kind == wire::kRaftFrame && wire::PeekGroup(frame.bytes) == directory::kGroup;
}

}  // namespace

ControlLoop::ControlLoop(life::MemberOptions options, const Environment& environment)
    : channel_(environment.channel),
      lease_(environment.lease),
      loop_(0, "control", environment.loop),
      transport_(channel_, MakeTransportOptions()),
      controller_(std::move(options),
                  {std::bind_front(&wire::GroupTransport::SendLife, &transport_),
                   environment.on_lease, [&store = environment.store] { store.PostCall([] {}); }}) {
  loop_.AddTurnHook(*this);
}

wire::GroupTransport::Options ControlLoop::MakeTransportOptions() {
  wire::GroupTransport::Options options;
  options.owns_lanes = false;
  options.on_life = [this](const std::string& node, const SharedBytes& bytes) {
    controller_.Receive(node, bytes, lease_.NowMs());
  };
  options.on_snapshot = [this](raft::Message message) { transfers_->Send(std::move(message)); };
  return options;
}

void ControlLoop::Attach(const ShardHosting& shards, snapshot::Transfers& shard_transfers) {
  hosting_ = shards.MakeDirectoryHosting(loop_, transport_);
  snapshot::Transfers::Options options;
  options.owns_lanes = false;
  transfers_ = std::make_unique<snapshot::Transfers>(
      channel_, transport_, *hosting_->host(),
      [this](std::function<void()> task) { loop_.PostCall(std::move(task)); }, options);
  shard_transfers.Delegate(directory::kGroup, *transfers_);
}

void ControlLoop::AddGroup(std::unique_ptr<group::Machine> machine) {
  hosting_->AddDirectory(std::move(machine));
  controller_.Attach(*hosting_->host());
}

void ControlLoop::TakeFrames(peer::Batch& batch) {
  peer::Batch own = batch.Extract(IsControlFrame);
  if (own.frames().empty()) return;
  loop_.PostCall([this, own = std::move(own)] {
    transport_.Receive(own, std::bind_front(&group::Host::Step, hosting_->host()));
  });
}

void ControlLoop::SetReplica(raft::ReplicaId replica, const std::string& node) {
  loop_.PostCall(
      [this, replica, node] { transport_.SetReplica(directory::kGroup, replica, node); });
}

bool ControlLoop::OnTurn(std::uint64_t now_ms) {
  hosting_->Receive(now_ms);
  const std::uint64_t lease_ms = lease_.NowMs();
  controller_.Turn(lease_ms);
  transfers_->Turn(lease_ms);
  hosting_->Submit();
  transport_.Flush();
  loop_.ArmAfter(timer_, kControlTurnMs);
  return false;
}

}  // namespace tern::replica
