#include "tests/sim/cluster/unrepaired.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/store/routes/peer_stream.h"
#include "broker/store/state/batch.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/message_fields.h"
#include "cluster/life/link_probe.h"
#include "cluster/life/words.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/stream_port.h"
#include "storage/base/fields.h"
#include "tests/sim/cluster/stream_faults.h"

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

void LeaveOutOfProbe(Fault fault, peer::Frame& frame) {
  life::LinkProbe probe = *life::DecodeLinkProbe(frame.bytes.bytes());
  if (fault == Fault::kDownUnreported) probe.ended = {};
  if (fault == Fault::kNoServingSet) probe.states.clear();
  for (life::LinkState& state : probe.states) {
    if (fault == Fault::kLinksUntold) state.good_links.set();
    if (fault == Fault::kPeerDisksLookSlow) state.condition.has_hung_disk = true;
  }
  frame.bytes = life::EncodeLinkProbe(probe);
}

void ReplaceDiskLatency(std::uint32_t latency_ms, peer::Frame& frame) {
  auto word = life::DecodeWord(frame.bytes);
  auto* const report = word ? std::get_if<life::DiskReport>(&*word) : nullptr;
  if (report == nullptr) return;
  report->latency_ms = latency_ms;
  frame.bytes = life::EncodeWord(*report);
}

// Whether the routes of a shard are removed from a record. `term` is that of the leadership
// that the record has announced for the set, or 0.
using RouteChooser = std::function<bool(std::uint32_t set, std::uint64_t term)>;

// Copies a record of routes and messages, without the routes that are chosen.
struct RecordCopier final : replica::PeerRecordHandler {
  explicit RecordCopier(RouteChooser chooser) : must_remove(std::move(chooser)) {}

  void OnRoutesBegin(replica::RouteOwner owner, std::uint64_t term) override {
    if (owner.is_shard()) removes[owner] = must_remove(owner.shard(), term);
    replica::EncodeRoutesBegin(out, owner, term);
  }
  void OnRoute(replica::RouteOwner owner, const replica::Route& route) override {
    if (owner.is_shard() && !removes.contains(owner)) {
      removes[owner] = must_remove(owner.shard(), 0);
    }
    if (removes[owner]) {
      has_removed = true;
    } else {
      replica::EncodeRoute(out, owner, route);
    }
  }
  void OnRoutesEnd(replica::RouteOwner owner) override { replica::EncodeRoutesEnd(out, owner); }
  void OnMessage(const replica::Envelope& envelope, const tern::mqtt::MessageView& message,
                 const SharedBytes&) override {
    replica::EncodeEnvelope(out, envelope);
    replica::Write(out, message);
  }

  RouteChooser must_remove;
  std::map<replica::RouteOwner, bool> removes;
  FieldWriter out;
  bool has_removed = false;
};

void RemoveShardRoutes(peer::Frame& frame, const RouteChooser& must_remove) {
  if (frame.kind != wire::kStreamFrame) return;
  auto decoded = stream::Decode(frame.bytes);
  auto* const record = decoded ? std::get_if<stream::Record>(&*decoded) : nullptr;
  if (record == nullptr || record->stream != replica::PeerStream::kId) return;
  replica::BodyEnvironment environment;
  replica::BodyReceiver bodies(environment);
  RecordCopier copier(must_remove);
  const auto content = replica::DecodePeerRecord(record->bytes.bytes(), bodies, copier);
  if (content == replica::PeerRecordContent::kInvalid || !copier.has_removed) return;
  // A record is never empty. This operation only requests the acknowledgement.
  if (copier.out.text().empty()) copier.OnRoutesEnd(replica::RouteOwner::Node());
  record->bytes = SharedBytes::Copy(copier.out.Take());
  frame.bytes = stream::Encode(*decoded);
}

// The first record of a stream of requests repeats those that are unanswered
// (broker/store/forward/FORMAT.md). Its scans are changed to match nothing.
void LeaveOutRepeatedScans(peer::Frame& frame) {
  auto decoded = stream::Decode(frame.bytes);
  auto* const record = decoded ? std::get_if<stream::Record>(&*decoded) : nullptr;
  if (record == nullptr || record->stream.raw() % 2 != 0 || record->number.raw() != 1) return;
  std::string bytes(AsText(record->bytes.bytes()));
  for (std::size_t at = 0; (at = bytes.find(kMergedScanFilter, at)) != std::string::npos;) {
    bytes[at] = 'x';
  }
  record->bytes = SharedBytes::Copy(AsBytes(bytes));
  frame.bytes = stream::Encode(*decoded);
}

}  // namespace

void LeaveOut(Fault fault, peer::Frame& frame) {
  if (frame.kind == wire::kLifeFrame && fault == Fault::kStallUnannounced &&
      life::DecodeDiskReport(frame.bytes)) {
    frame.bytes = life::EncodeWord(life::DiskReport{life::DecodeDiskReport(frame.bytes)->node});
  }
  if (frame.kind == life::kProbeFrame) LeaveOutOfProbe(fault, frame);
  if (frame.kind == wire::kLifeFrame) LeaveOutOfQuestion(fault, frame);
  if (frame.kind == wire::kLifeFrame && fault == Fault::kPeerDisksLookSlow)
    ReplaceDiskLatency(UINT32_MAX, frame);
  if (frame.kind == wire::kLifeFrame && fault == Fault::kPeerDisksLookFast)
    ReplaceDiskLatency(0, frame);
  if (frame.kind == wire::kStreamFrame && fault == Fault::kScanNotRepeated) {
    LeaveOutRepeatedScans(frame);
  }
  if (fault == Fault::kRoutesUnrestored) {
    RemoveShardRoutes(frame, [](std::uint32_t, std::uint64_t term) { return term != 0; });
  }
}

void OldRouteFilter::Apply(const std::string& sender, peer::Frame& frame) {
  RemoveShardRoutes(frame, [&](std::uint32_t set, std::uint64_t term) {
    Leadership& newest = newest_[set];
    if (term > newest.term) newest = {sender, term};
    return sender != newest.node;
  });
}

void HastyRoutes::Changed(std::string_view share, std::string_view filter) {
  is_new_ = true;
  routes_.Changed(share, filter);
}

void HastyRoutes::Await(net::ConnectionHandle connection) {
  if (std::exchange(is_new_, false) && known_only_) return routes_.Await(connection);
  reactor_.PostCall([this, connection] { sessions_->events().OnRoutesKnown(connection); });
}

void HastyStoreLink::SetRetained(const tern::mqtt::MessageView& message,
                                 const SharedBytes& shared_payload, session::Ticket ticket) {
  StoreLink::SetRetained(message, shared_payload, {});
  if (ticket.number == 0) return;
  reactor_.PostCall(
      [this, ticket] { sessions_->events().OnRetainedSet(ticket, tern::mqtt::Reason::kSuccess); });
}

void UnfencedStoreLink::Submit(replica::Request&& request) {
  if (std::holds_alternative<replica::request::Publish>(request)) {
    return publishes_.Submit(std::move(request));
  }
  if (auto* const end = std::get_if<replica::request::End>(&request))
    end->end.has_published = false;
  StoreLink::Submit(std::move(request));
}

SharedBytes RewriteEntries(const SharedBytes& command,
                           const std::function<void(replica::ShardEntry&)>& change) {
  const replica::BatchReader batch(command.bytes());
  FieldWriter out;
  std::vector<std::size_t> ends;
  replica::WriteBatchHeader(out);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    replica::ShardEntry entry;
    TERN_CHECK(replica::DecodeEntry(batch[i], entry).ok(), "a leader proposes valid entries");
    change(entry);
    out.Append(replica::EncodeEntry(entry));
    ends.push_back(out.text().size());
  }
  replica::WriteBatchTrailer(out, ends);
  return SharedBytes::Copy(out.Take());
}

raft::Refusal CarelessGroups::Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                                      group::Tag first_tag, group::Urgency urgency) {
  const auto change = [&](replica::ShardEntry& entry) {
    PlantStreamFault(fault_, entry);
    auto* const enqueue = std::get_if<replica::EnqueueEntry>(&entry.fields);
    if (fault_ == Fault::kOutboxUnnumbered && enqueue != nullptr) enqueue->source = {};
    if (fault_ == Fault::kLeadersTime) entry.time_ms = clock_.now_ms();
    if ((fault_ == Fault::kLocalLimits &&
         std::holds_alternative<replica::LimitsEntry>(entry.fields)) ||
        (fault_ == Fault::kStatesUncompared &&
         std::holds_alternative<replica::CompareEntry>(entry.fields))) {
      entry.fields = replica::AcknowledgeEntry{};  // which changes nothing
    }
  };
  std::vector<SharedBytes> changed;
  for (const SharedBytes& command : commands) changed.push_back(RewriteEntries(command, change));
  return ShardGroups::Propose(shard, changed, first_tag, urgency);
}

}  // namespace tern::sim::cluster
