#include "cluster/snapshot/receiver.h"

#include <iterator>
#include <utility>

#include "cluster/wire/raft_message.h"
#include "storage/base/log.h"

namespace tern::snapshot {

Receiver::Receiver(peer::Channel& channel, const wire::GroupTransport& transport, group::Host& host,
                   const Options& options, std::function<void()> wake)
    : channel_(channel),
      transport_(transport),
      host_(host),
      options_(options),
      wake_(std::move(wake)) {}

bool Receiver::Take(const std::string& node, const Frame& frame) {
  if (frame.type == FrameType::kOffer) {
    TakeOffer(node, frame);
  } else if (frame.type == FrameType::kResume) {
    TakeResume(node, frame);
  } else if (Transfer* const transfer = Find(node, frame); transfer && !transfer->whole) {
    if (frame.type != FrameType::kWithdrawn) return TakePiece(*transfer, frame);
    transfer->over = true;
  }
  return true;
}

// What comes after a refusal was sent before the leader heard of it.
Receiver::Transfer* Receiver::Find(const std::string& node, const Frame& frame) {
  const auto found = transfers_.find(frame.group);
  if (found == transfers_.end()) return nullptr;
  Transfer& transfer = found->second;
  return transfer.node == node && transfer.id == frame.transfer && !transfer.over ? &transfer
                                                                                  : nullptr;
}

void Receiver::TakeOffer(const std::string& node, const Frame& frame) {
  auto message = wire::DecodeMessage(frame.body);
  const group::HostedGroup* const group = host_.Find(frame.group);
  if (!message || message->type != raft::MessageType::kSnapshot || message->group != frame.group ||
      group == nullptr || message->to != group->core().config().self ||
      transport_.NodeOf(message->group, message->from) != node) {
    return Refuse(node, frame);
  }
  if (!host_.Needs(*message)) {
    // The core says what it has, or that it follows a newer leader.
    const TransferId id = frame.transfer;
    host_.Step(*std::move(message));
    return Say(node, FrameType::kTaken, frame.group, id);
  }
  // An older transfer of the group gives way, and the new one has to come again when it is gone.
  const auto older = transfers_.find(frame.group);
  if (older != transfers_.end() && !older->second.whole) older->second.over = true;
  if (older != transfers_.end() || host_.Installing(frame.group) ||
      transfers_.size() >= options_.at_once) {
    return Refuse(node, frame);
  }
  log::Info(
      "receiving a snapshot",
      {{"group", frame.group.raw()}, {"node", node}, {"entry", message->snapshot->index.raw()}});
  transfers_.emplace(frame.group, Transfer{node, frame.group, frame.transfer, *std::move(message),
                                           group::IoTask(host_.run_io(), wake_)});
}

void Receiver::TakeResume(const std::string& node, const Frame& frame) {
  Transfer* const transfer = Find(node, frame);
  if (transfer == nullptr) return Refuse(node, frame);
  if (transfer->whole) return;
  const ResumePoint point = ResumePointOf(frame);
  if (point.term != transfer->message.term || point.pieces > transfer->pieces) {
    return Refuse(*transfer);
  }
  transfer->repeated = transfer->pieces - point.pieces;
  if (std::exchange(transfer->broken_ms, std::nullopt)) counters_.resumed.Add();
}

bool Receiver::TakePiece(Transfer& transfer, const Frame& frame) {
  // The lane was open again before the leader heard that it broke: this lies behind a gap.
  if (transfer.broken_ms) return true;
  if (transfer.repeated > 0) {
    --transfer.repeated;
    return true;
  }
  if (transfer.task.Busy()) return false;
  ++transfer.pieces;
  const auto bytes = frame.body.bytes();
  if (transfer.chunk.empty() && frame.type == FrameType::kEnd) {
    Write(transfer, std::make_shared<SharedBytes>(frame.body), bytes);
    return true;
  }
  if (transfer.chunk.size() + bytes.size() > options_.chunk_bytes_max) {
    Refuse(transfer);
    return true;
  }
  transfer.chunk.insert(transfer.chunk.end(), bytes.begin(), bytes.end());
  if (frame.type == FrameType::kEnd) {
    const auto whole =
        std::make_shared<const std::vector<std::uint8_t>>(std::exchange(transfer.chunk, {}));
    Write(transfer, whole, *whole);
  }
  return true;
}

void Receiver::Write(Transfer& transfer, std::shared_ptr<const void> owner,
                     std::span<const std::uint8_t> chunk) {
  counters_.bytes.Add(chunk.size());
  const table::ShardId shard = group::ShardOf(transfer.group);
  transfer.task.Begin([&engine = host_.tables(), rows = transfer.rows, shard, owner, chunk] {
    if (!rows->import) {
      if (Status status = engine.NewImport(shard, rows->import); !status.ok()) return status;
    }
    return rows->import->Add(chunk);
  });
}

void Receiver::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  for (auto one = transfers_.begin(); one != transfers_.end();) {
    one = Advance(one->second) ? std::next(one) : transfers_.erase(one);
  }
  counters_.under_way.Set(static_cast<std::int64_t>(transfers_.size()));
  std::erase_if(stalled_until_ms_,
                [this](const auto& one) { return now_ms_ >= one.second && !Has(one.first); });
  counters_.stalled.Set(static_cast<std::int64_t>(stalled_until_ms_.size()));
}

bool Receiver::Advance(Transfer& transfer) {
  const auto status = transfer.task.Take();
  if (transfer.over) return transfer.task.Busy() || Discard(transfer);
  if (status && !status->ok()) {
    log::Warn(
        "discarded an incoming snapshot",
        {{"group", transfer.group.raw()}, {"node", transfer.node}, {"error", status->sentence()}});
    counters_.unstored.Add();
    // A leader that offers no snapshot for this long no longer needs this replica.
    constexpr std::uint64_t kStalledMs = 30'000;
    stalled_until_ms_[transfer.group] = now_ms_ + kStalledMs;
    Refuse(transfer);
    return Discard(transfer);
  }
  if (status && transfer.rows->import->Whole() && !HandOver(transfer)) return Discard(transfer);
  if (transfer.whole && !host_.Installing(transfer.group)) {
    Say(transfer.node, FrameType::kTaken, transfer.group, transfer.id);
    stalled_until_ms_.erase(transfer.group);
    transfer.over = true;
    return Discard(transfer);
  }
  if (transfer.broken_ms && !transfer.whole) {
    if (now_ms_ >= *transfer.broken_ms + kResumeWithinMs) Refuse(transfer);
    return true;
  }
  if (now_ms_ < transfer.next_word_ms) return true;
  transfer.next_word_ms = now_ms_ + options_.word_ms;
  Say(transfer.node, FrameType::kTaking, transfer.group, transfer.id);
  return true;
}

// What came of it is deleted, which may wait for the disk. False: nothing did.
bool Receiver::Discard(Transfer& transfer) {
  if (!transfer.rows->import) return false;
  transfer.task.Begin([rows = transfer.rows] {
    rows->import.reset();
    return Status();
  });
  return true;
}

bool Receiver::HandOver(Transfer& transfer) {
  const raft::Refusal refusal = host_.Install(std::move(transfer.message), transfer.rows->import);
  if (refusal != raft::Refusal::kNone) {
    Refuse(transfer);
    return false;
  }
  transfer.whole = true;
  counters_.taken.Add();
  return true;
}

void Receiver::Refuse(Transfer& transfer) {
  transfer.over = true;
  counters_.refused.Add();
  Say(transfer.node, FrameType::kRefused, transfer.group, transfer.id);
}

void Receiver::Refuse(const std::string& node, const Frame& frame) {
  counters_.refused.Add();
  Say(node, FrameType::kRefused, frame.group, frame.transfer);
}

// What does not get there is said again, or the leader finds out by itself.
void Receiver::Say(const std::string& node, FrameType word, raft::GroupId group, TransferId id) {
  const std::shared_ptr<peer::Link> link = channel_.Find(node);
  if (!link) return;
  static_cast<void>(link->Send(kLane, kSnapshotFrame, EncodeFrame(word, group, id)));
  link->Flush(kLane);
}

void Receiver::LaneDown(const std::string& node) {
  for (auto& [group, transfer] : transfers_) {
    if (transfer.node == node && !transfer.broken_ms) transfer.broken_ms = now_ms_;
  }
}

void Receiver::Stop() {
  transfers_.clear();
}

}  // namespace tern::snapshot
