// A queue and its rows in the tables.
#include <algorithm>
#include <string>
#include <utility>

#include "broker/store/state/rows.h"
#include "broker/store/state/session_queue.h"

namespace tern::replica {

namespace {

using table::Table;

table::SessionNumber Number(SessionId session) {
  return table::SessionNumber(session.raw());
}

Status DamagedQueue(std::string_view what) {
  return {Status::Kind::kCorrupt, "inconsistent queue rows: " + std::string(what)};
}

}  // namespace

void SessionQueue::Give(SessionId session, table::Batch& batch, FieldWriter& out,
                        std::vector<std::uint64_t>& gone) {
  if (last_sequence_ == 0 && dropped_ == 0) return;  // it never had a message, and has no row
  std::vector<std::uint64_t> blocks;
  for (const std::uint64_t sequence : gone_) {
    batch.Delete(Table::kQueues, table::QueueKey(Number(session), sequence));
    blocks.push_back(sequence / kQueueBlock);
  }
  gone = std::exchange(gone_, {});
  for (auto at = messages_.LowerBound(stored_up_to_ + 1); at; ++at) {
    blocks.push_back(at->sequence / kQueueBlock);
    if (at->received) continue;
    batch.Put(Table::kQueues, table::QueueKey(Number(session), at->sequence), EncodeRow(out, *at));
  }
  given_up_to_ = last_sequence_;
  batch.Put(Table::kQueueIndex, table::SessionKey(Number(session)),
            EncodeRow(out, QueueHead{last_sequence_, sent_up_to_, dropped_}));
  head_given_ = true;

  std::sort(blocks.begin(), blocks.end());
  blocks.erase(std::unique(blocks.begin(), blocks.end()), blocks.end());
  std::vector<QueuedMessage> entries;
  for (const std::uint64_t block : blocks) {
    entries.clear();
    for (auto at = messages_.LowerBound(block * kQueueBlock);
         at && at->sequence / kQueueBlock == block; ++at) {
      entries.push_back(CopyIndexEntry(*at));
    }
    const std::string key = table::SessionPartKey(Number(session), block);
    if (!entries.empty()) {
      batch.Put(Table::kQueueIndex, key, EncodeRow(out, entries, young_.tenants));
    } else {
      batch.Delete(Table::kQueueIndex, key);
    }
  }
}

void SessionQueue::GiveAgain(std::span<const std::uint64_t> gone) {
  gone_.insert(gone_.end(), gone.begin(), gone.end());
}

void SessionQueue::Clear(SessionId session) {
  std::vector<std::uint64_t> blocks;
  const auto delete_row = [&](std::uint64_t sequence) {
    young_.Delete(Table::kQueues, table::QueueKey(Number(session), sequence));
    blocks.push_back(sequence / kQueueBlock);
  };
  for (const std::uint64_t sequence : gone_) delete_row(sequence);
  for (const QueuedMessage& message : messages_) {
    if (message.message) young_.totals.queued_bytes -= message.memory_cost();
    Credit(message, tenancy::Departure::kDropped);
    if (message.body != 0) young_.bodies.DropReference(message.body);
    if (message.expires_at_ms != kNeverMs) --young_.totals.expiring;
    if (message.sequence > given_up_to_) {
      if (!message.received) young_.Sub(message.memory_cost());
    } else if (message.away() && message.grouped) {
      blocks.push_back(message.sequence / kQueueBlock);
    } else {
      delete_row(message.sequence);
    }
  }
  std::sort(blocks.begin(), blocks.end());
  blocks.erase(std::unique(blocks.begin(), blocks.end()), blocks.end());
  for (const std::uint64_t block : blocks) {
    young_.Delete(Table::kQueueIndex, table::SessionPartKey(Number(session), block));
  }
  if (head_given_) young_.Delete(Table::kQueueIndex, table::SessionKey(Number(session)));
  young_.totals.queued -= messages_.size();
  messages_.Clear();
  gone_ = {};
  given_up_to_ = stored_up_to_ = away_up_to_ = last_sequence_ = sent_up_to_ = waiting_bytes_ = 0;
  dropped_ = 0;
  waiting_ = 0;
  head_given_ = false;
}

// ---- Away and back ------------------------------------------------------------------------------

void SessionQueue::LetGo() {
  for (const std::span<QueuedMessage> part : messages_.unpacked()) {
    for (auto at = std::ranges::upper_bound(part, away_up_to_, {}, &QueuedMessage::sequence);
         at != part.end() && at->sequence <= stored_up_to_; ++at) {
      if (!at->message) continue;
      young_.totals.queued_bytes -= at->memory_cost();
      at->message = {};
      at->details.reset();
    }
  }
  away_up_to_ = stored_up_to_;
  messages_.Pack(stored_up_to_, young_.totals.packed);
}

Status SessionQueue::Bring(std::uint64_t sequence, std::string_view value) {
  QueuedMessage* const found = messages_.Edit(sequence);
  if (found == nullptr) return {};
  QueuedMessage& message = *found;
  if (!message.away()) return {};
  if (Status status = DecodeRow(value, message); !status.ok()) return status;
  const std::uint32_t body_size = message.body == 0 ? 0 : young_.bodies.GetSize(message.body);
  if (message.cost != MessageCost(message.message->view()) + body_size ||
      message.grouped == message.group().empty()) {
    message.message = {};
    return DamagedQueue("a message does not match its index block");
  }
  young_.totals.queued_bytes += message.memory_cost();
  away_up_to_ = std::min(away_up_to_, sequence - 1);
  return {};
}

std::uint64_t SessionQueue::AwayFrom(std::uint64_t from) const {
  for (auto at = messages_.LowerBound(from); at && at->sequence <= stored_up_to_; ++at) {
    if (at->away()) return at->sequence;
  }
  return 0;
}

// ---- From the tables ----------------------------------------------------------------------------

void SessionQueue::LoadHead(const QueueHead& head) {
  last_sequence_ = given_up_to_ = stored_up_to_ = away_up_to_ = head.last_sequence;
  sent_up_to_ = head.sent_up_to;
  dropped_ = head.dropped;
  head_given_ = true;
}

Status SessionQueue::LoadBlock(std::uint64_t block, std::string_view value) {
  Status status = messages_.Extend([&](std::vector<QueuedMessage>& messages) {
    return DecodeRow(value, block, messages, young_.tenants);
  });
  messages_.Pack(messages_.last_sequence(), young_.totals.packed);
  return status;
}

Status SessionQueue::FinishLoad() {
  if (messages_.last_sequence() > last_sequence_) {
    return DamagedQueue("a message has an unallocated sequence number");
  }
  for (const QueuedMessage& message : messages_) {
    if (message.body != 0 && !young_.bodies.AddReference(message.body)) {
      return DamagedQueue("the body of a message is missing");
    }
    if (message.expires_at_ms != kNeverMs) ++young_.totals.expiring;
    first_expiry_ms_ = std::min(first_expiry_ms_, message.expires_at_ms);
    Charge(message);
    if (!Waits(message)) continue;
    ++waiting_;
    waiting_bytes_ += message.cost;
  }
  young_.totals.queued += messages_.size();
  return {};
}

}  // namespace tern::replica
