#include "cluster/snapshot/sender.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/base/log.h"

namespace tern::snapshot {

Sender::Sender(peer::Channel& channel, group::Host& host, const Options& options,
               std::function<void()> wake)
    : channel_(channel), host_(host), options_(options), wake_(std::move(wake)) {}

void Sender::Send(raft::Message message, std::string node) {
  // A core that has heard of nothing for long asks once more: what was under way is given up.
  std::erase_if(transfers_, [&](const auto& one) {
    const bool same = one->wanted.group == message.group && one->wanted.to == message.to;
    if (same) Withdraw(*one);
    return same;
  });
  ++last_;
  transfers_.push_back(std::make_unique<Transfer>(
      Transfer{last_, std::move(message), std::move(node), group::IoTask(host_.run_io(), wake_)}));
  if (transfers_.back()->node.empty()) Pause(*transfers_.back());
  wake_();
}

void Sender::Mend(const std::string& node, raft::GroupId id, const StateMark& wanted) {
  const group::HostedGroup* const group = host_.Find(id);
  if (group == nullptr || !group->Leads() || group->Mends()) return;
  const bool at_it = std::ranges::any_of(transfers_, [&](const auto& one) {
    return one->wanted.group == id && one->wanted.to == wanted.replica &&
           one->stage != Stage::kSent;  // Who asks has nothing of it, and it will not come.
  });
  if (at_it) return;
  std::optional<raft::Message> offer = group->OfferTo(wanted.replica, wanted.index);
  if (!offer) return host_.HastenCheckpoint();
  Send(*std::move(offer), node);
  transfers_.back()->mends = true;
}

void Sender::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  under_way_ = 0;
  served_.clear();
  for (const auto& transfer : transfers_) {
    if (!IsUnderWay(*transfer)) continue;
    ++under_way_;
    served_.insert(transfer->node);
  }
  std::erase_if(transfers_, [this](const auto& one) { return !Advance(*one); });
  counters_.wanted.Set(static_cast<std::int64_t>(transfers_.size()));
}

bool Sender::IsAwaited(const Transfer& transfer) const {
  const group::HostedGroup* const group = host_.Find(transfer.wanted.group);
  if (group == nullptr || group->core().GetStatus().term != transfer.wanted.term) return false;
  const raft::Progress* const member = group->core().tracker().Find(transfer.wanted.to);
  return member != nullptr && (transfer.mends || member->state() == raft::ProgressState::kSnapshot);
}

bool Sender::Advance(Transfer& transfer) {
  if (!IsAwaited(transfer)) {
    Withdraw(transfer);
    return false;
  }
  if (transfer.stage == Stage::kPausing) {
    if (now_ms_ < transfer.until_ms) return true;
    Report(transfer, raft::SnapshotReport::kFailed);
    return false;
  }
  if (transfer.stage == Stage::kWaiting) {
    // Its turn comes; the core must not take that for a failure.
    Report(transfer, raft::SnapshotReport::kProgress);
    // No node waits for the transfers to another, which never end if that one's disk hangs.
    if (under_way_ >= options_.at_once && served_.contains(transfer.node)) return true;
    ++under_way_;
    served_.insert(transfer.node);
    transfer.source = std::make_shared<Source>(host_.tables(), transfer.id, transfer.wanted,
                                               options_.frame_bytes);
    Read(transfer);
  }
  if (!Repeat(transfer)) return true;
  if (transfer.stage == Stage::kReading) {
    const auto status = transfer.task.Take();
    if (!status) return true;
    if (!status->ok()) {
      log::Error("cannot read a snapshot for a follower",
                 {{"group", transfer.wanted.group.raw()}, {"error", status->sentence()}});
      Pause(transfer);
      return true;
    }
    transfer.stage = Stage::kQueueing;
  }
  if (transfer.stage == Stage::kQueueing) Queue(transfer);
  if (transfer.stage == Stage::kSent) AskIfSilent(transfer);
  return true;
}

void Sender::Read(Transfer& transfer) {
  transfer.stage = Stage::kReading;
  transfer.task.Begin([source = transfer.source] { return source->Next(); });
}

// While the lane has no room it is tried in each turn; OnRoom() asks for one.
void Sender::Queue(Transfer& transfer) {
  const SharedBytes& frame = transfer.source->frame();
  const peer::SendResult result = Put(transfer, frame);
  if (result == peer::SendResult::kFull) return;
  if (result == peer::SendResult::kDown) return Rewind(transfer);
  if (result != peer::SendResult::kQueued) return Pause(transfer);
  if (transfer.frames++ > 0) transfer.kept.push_back(frame);
  if (transfer.kept.size() > options_.pieces_kept) transfer.kept.pop_front();
  transfer.broken_ms.reset();
  Report(transfer, raft::SnapshotReport::kProgress);
  if (!transfer.source->last()) return Read(transfer);
  counters_.sent.Add();
  transfer.stage = Stage::kSent;
  transfer.until_ms = now_ms_ + options_.silence_ms;
  transfer.source.reset();
}

peer::SendResult Sender::Put(const Transfer& transfer, const SharedBytes& frame) {
  const std::shared_ptr<peer::Link> link = channel_.Find(transfer.node);
  if (!link) return peer::SendResult::kDown;
  const peer::SendResult result = link->Send(kLane, kSnapshotFrame, frame);
  if (result != peer::SendResult::kQueued) return result;
  link->Flush(kLane);
  counters_.bytes.Add(frame.size());
  return result;
}

void Sender::Rewind(Transfer& transfer) {
  if (transfer.kept.empty()) return Pause(transfer);
  if (!transfer.broken_ms) transfer.broken_ms = now_ms_;
  const ResumePoint point{transfer.wanted.term, transfer.frames - 1 - transfer.kept.size()};
  transfer.again = transfer.kept;
  transfer.again.push_front(EncodeResume(transfer.wanted.group, transfer.id, point));
}

bool Sender::Repeat(Transfer& transfer) {
  for (; !transfer.again.empty(); transfer.again.pop_front()) {
    const peer::SendResult result = Put(transfer, transfer.again.front());
    if (result == peer::SendResult::kQueued) continue;
    if (now_ms_ < *transfer.broken_ms + kResumeWithinMs) {
      Report(transfer, raft::SnapshotReport::kProgress);
    } else if (result != peer::SendResult::kFull) {
      Pause(transfer);
    }
    return false;
  }
  return true;
}

void Sender::AskIfSilent(Transfer& transfer) {
  if (now_ms_ < transfer.until_ms) return;
  transfer.until_ms = now_ms_ + options_.silence_ms;
  transfer.is_asked = true;
  const ResumePoint end{transfer.wanted.term, transfer.frames - 1};
  static_cast<void>(Put(transfer, EncodeResume(transfer.wanted.group, transfer.id, end)));
}

void Sender::Hear(const std::string& node, const Frame& frame) {
  const auto found = std::find_if(transfers_.begin(), transfers_.end(), [&](const auto& one) {
    return one->id == frame.transfer && one->node == node && one->wanted.group == frame.group;
  });
  if (found == transfers_.end()) return;
  Transfer& transfer = **found;
  if (transfer.stage == Stage::kPausing) return;
  transfer.until_ms = now_ms_ + options_.silence_ms;
  if (frame.type == FrameType::kTaking) Report(transfer, raft::SnapshotReport::kProgress);
  // Then it has probably installed the snapshot. If not, it rejects the core's next probe.
  const bool was_asked = std::exchange(transfer.is_asked, false);
  if (frame.type == FrameType::kRefused && !was_asked) {
    MaybeHastenCheckpoint();
    return Pause(transfer);
  }
  if (frame.type == FrameType::kTaking) return;
  Report(transfer, raft::SnapshotReport::kDelivered);
  transfers_.erase(found);
  checkpoint_backoff_ms_ = 0;
}

// A newer snapshot may fit, if data has been deleted meanwhile. A checkpoint writes all groups of
// the host, so they share one backoff.
void Sender::MaybeHastenCheckpoint() {
  if (now_ms_ < hastened_ms_ + checkpoint_backoff_ms_) return;
  host_.HastenCheckpoint();
  hastened_ms_ = now_ms_;
  checkpoint_backoff_ms_ = std::min(2 * std::max(checkpoint_backoff_ms_, options_.retry_ms),
                                    options_.checkpoint_backoff_max_ms);
}

void Sender::LaneDown(const std::string& node) {
  for (const auto& one : transfers_) {
    if (one->node == node && IsUnderWay(*one)) Rewind(*one);
  }
}

void Sender::Pause(Transfer& transfer) {
  counters_.failed.Add();
  transfer.stage = Stage::kPausing;
  transfer.until_ms = now_ms_ + options_.retry_ms;
  transfer.kept.clear();
  transfer.again.clear();
  transfer.source.reset();
}

// If it does not get there, the next offer says the same.
void Sender::Withdraw(const Transfer& transfer) {
  if (!transfer.source && transfer.again.empty()) return;
  static_cast<void>(
      Put(transfer, EncodeFrame(FrameType::kWithdrawn, transfer.wanted.group, transfer.id)));
}

void Sender::Report(const Transfer& transfer, raft::SnapshotReport report) {
  // What ended may have to be followed by something; progress has no consequences.
  raft::Core* const core = host_.Core(transfer.wanted.group);
  if (core != nullptr) core->ReportSnapshot(transfer.wanted.to, report);
}

void Sender::Stop() {
  transfers_.clear();
}

}  // namespace tern::snapshot
