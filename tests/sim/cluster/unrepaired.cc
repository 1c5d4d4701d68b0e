#include "tests/sim/cluster/unrepaired.h"

#include <utility>
#include <variant>
#include <vector>

#include "broker/replica/shard/entry.h"
#include "cluster/life/words.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/stream_port.h"
#include "storage/base/fields.h"

namespace tern::sim::cluster {
namespace {

void LeaveOutOfQuestion(Fault fault, peer::Frame& frame) {
  auto word = life::DecodeWord(frame.bytes);
  auto* const question = word ? std::get_if<directory::LeaseQuestion>(&*word) : nullptr;
  if (question == nullptr) return;
  if (fault == Fault::kLinksUntold) question->unreachable.clear();
  if (fault == Fault::kLagUntold) question->applied = question->applied.Next(1000);
  frame.bytes = life::EncodeWord(*word);
}

void ReplaceDiskLatency(std::uint32_t latency_ms, peer::Frame& frame) {
  auto word = life::DecodeWord(frame.bytes);
  auto* const report = word ? std::get_if<life::DiskReport>(&*word) : nullptr;
  if (report == nullptr) return;
  report->latency_ms = latency_ms;
  frame.bytes = life::EncodeWord(*report);
}

// Of a record that begins with all filters of the store (broker/replica/office/FORMAT.md).
void LeaveOutRoutes(peer::Frame& frame) {
  constexpr std::uint8_t kBegin = 1, kRoute = 2, kOfStore = 2;
  auto decoded = stream::Decode(frame.bytes);
  auto* const record = decoded ? std::get_if<stream::Record>(&*decoded) : nullptr;
  if (record == nullptr || record->stream != stream::StreamId(1)) return;
  const std::span<const std::uint8_t> bytes = record->bytes.bytes();
  FieldReader in(bytes);
  if (in.Get<std::uint8_t>() != kBegin || in.Get<std::uint8_t>() != kOfStore) return;
  static_cast<void>(in.Get<std::uint64_t>());
  FieldWriter kept;
  kept.Append(bytes.first(bytes.size() - in.left()));
  while (in.Get<std::uint8_t>() == kRoute) {
    static_cast<void>(in.Get<std::uint8_t>());
    static_cast<void>(in.GetText());
    static_cast<void>(in.GetText());
    static_cast<void>(in.Get<std::uint64_t>());
  }
  kept.Append(bytes.last(in.left() + 1));
  record->bytes = SharedBytes::Copy(kept.Take());
  frame.bytes = stream::Encode(*decoded);
}

}  // namespace

void LeaveOut(Fault fault, peer::Frame& frame) {
  if (frame.kind == wire::kLifeFrame) LeaveOutOfQuestion(fault, frame);
  if (frame.kind == wire::kLifeFrame && fault == Fault::kPeerDisksLookSlow)
    ReplaceDiskLatency(UINT32_MAX, frame);
  if (frame.kind == wire::kLifeFrame && fault == Fault::kPeerDisksLookFast)
    ReplaceDiskLatency(0, frame);
  if (frame.kind == wire::kStreamFrame && fault == Fault::kRoutesUnrestored) LeaveOutRoutes(frame);
}

void HastyRoutes::Changed(std::string_view share, std::string_view filter) {
  is_new_ = true;
  routes_.Changed(share, filter);
}

void HastyRoutes::Await(net::ConnectionHandle connection) {
  if (std::exchange(is_new_, false) && known_only_) return routes_.Await(connection);
  reactor_.PostCall([this, connection] { sessions_->OnRoutesKnown(connection); });
}

void HastyStoreLink::SetRetained(const tern::mqtt::MessageView& message,
                                 const SharedBytes& shared_payload, session::Ticket ticket) {
  StoreLink::SetRetained(message, shared_payload, {});
  if (ticket.number == 0) return;
  reactor_.PostCall(
      [this, ticket] { sessions_->OnRetainedSet(ticket, tern::mqtt::Reason::kSuccess); });
}

raft::Refusal CarelessGroups::Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                                      group::Tag first_tag, group::Urgency urgency) {
  std::vector<SharedBytes> changed(commands.begin(), commands.end());
  for (SharedBytes& command : changed) {
    replica::ShardEntry entry;
    if (!replica::DecodeEntry(command.bytes(), entry).ok()) continue;
    auto* const enqueue = std::get_if<replica::EnqueueEntry>(&entry.fields);
    if (fault_ == Fault::kOutboxUnnumbered && enqueue != nullptr) enqueue->source = {};
    if (fault_ == Fault::kLeadersTime) entry.time_ms = clock_.now_ms();
    command = SharedBytes::Copy(replica::EncodeEntry(entry));
  }
  return ShardGroups::Propose(shard, changed, first_tag, urgency);
}

}  // namespace tern::sim::cluster
