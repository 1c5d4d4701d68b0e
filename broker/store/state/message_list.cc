#include "broker/store/state/message_list.h"

#include <array>
#include <iterator>

namespace tern::replica {
namespace {

constexpr std::size_t kPackedBlockEntries = 64;
// Fewer entries take less memory than the containers of packed ones.
constexpr std::size_t kPackedEntriesMin = 32;

// A packed entry is a byte with one bit for each of these fields that differs from its prediction,
// and then those differences as zigzag varints. The prediction is the previous entry of the block
// with the next sequence number. Packed entries never leave the process.
using PackedFields = std::array<std::uint64_t, 5>;

PackedFields ToPackedFields(const QueuedMessage& entry) {
  const unsigned flags = static_cast<unsigned>(entry.qos) << 3U | (entry.retain ? 4U : 0U) |
                         (entry.received ? 2U : 0U) | (entry.grouped ? 1U : 0U);
  return {entry.sequence, entry.expires_at_ms, entry.body, entry.cost,
          std::uint64_t{entry.payer} << 5U | flags};
}

void SetPackedFields(const PackedFields& fields, QueuedMessage& entry) {
  entry.sequence = fields[0];
  entry.expires_at_ms = fields[1];
  entry.body = fields[2];
  entry.cost = static_cast<std::uint32_t>(fields[3]);
  entry.qos = static_cast<mqtt::QoS>(fields[4] >> 3U & 3U);
  entry.SetPayer(fields[4] >> 5U);
  entry.retain = (fields[4] & 4U) != 0;
  entry.received = (fields[4] & 2U) != 0;
  entry.grouped = (fields[4] & 1U) != 0;
}

// The number of leading `entries` whose sequence number is at most `sequence`.
std::size_t CountUpTo(std::span<const QueuedMessage> entries, std::uint64_t sequence) {
  return std::ranges::upper_bound(entries, sequence, {}, &QueuedMessage::sequence) -
         entries.begin();
}

}  // namespace

QueuedMessage CopyIndexEntry(const QueuedMessage& message) {
  QueuedMessage entry;
  SetPackedFields(ToPackedFields(message), entry);
  return entry;
}

MessageList::Block::Block(std::span<const QueuedMessage> entries)
    : last_sequence(entries.back().sequence), size(entries.size()) {
  constexpr std::size_t kVarintBytesMax = 10;
  std::array<std::uint8_t, kPackedBlockEntries*(1 + PackedFields().size() * kVarintBytesMax)>
      buffer;
  std::uint8_t* out = buffer.data();
  PackedFields predicted = ToPackedFields({});
  for (const QueuedMessage& entry : entries) {
    ++predicted[0];
    const PackedFields fields = ToPackedFields(entry);
    std::uint8_t& changed = *out++ = 0;
    for (std::size_t i = 0; i < fields.size(); ++i) {
      const std::uint64_t difference = fields[i] - predicted[i];
      if (difference == 0) continue;
      changed |= static_cast<std::uint8_t>(1U << i);
      std::uint64_t rest = difference << 1U ^ (0 - (difference >> 63U));
      for (; rest > 0x7F; rest >>= 7U) *out++ = static_cast<std::uint8_t>(rest | 0x80U);
      *out++ = static_cast<std::uint8_t>(rest);
    }
    predicted = fields;
  }
  bytes.assign(buffer.data(), out);
}

void MessageList::Block::AppendTo(std::vector<QueuedMessage>& entries) const {
  if (entries.capacity() < entries.size() + size) {
    entries.reserve(entries.size() + std::max(size, entries.size() / 2));
  }
  const std::uint8_t* in = bytes.data();
  PackedFields fields = ToPackedFields({});
  for (std::size_t left = size; left > 0; --left) {
    ++fields[0];
    unsigned changed = *in++;
    for (std::size_t i = 0; changed != 0; ++i, changed >>= 1U) {
      if ((changed & 1U) == 0) continue;
      std::uint64_t zigzag = 0;
      for (unsigned shift = 0;; shift += 7) {
        zigzag |= std::uint64_t{*in & 0x7FU} << shift;
        if (*in++ <= 0x7F) break;
      }
      fields[i] += zigzag >> 1U ^ (0 - (zigzag & 1U));
    }
    SetPackedFields(fields, entries.emplace_back());
  }
}

void MessageList::Iterator::Enter(std::size_t part, std::uint64_t sequence) {
  at_ = end_ = nullptr;
  const Rest& rest = *list_->rest_;
  if (part > rest.blocks.size()) return;
  next_part_ = part + 1;
  std::span<const QueuedMessage> entries = rest.back;
  if (part < rest.blocks.size()) {
    decoded_ = std::make_shared<std::vector<QueuedMessage>>();
    rest.blocks[part].AppendTo(*decoded_);
    entries = *decoded_;
  }
  Seek(entries, sequence);
}

MessageList::Iterator MessageList::LowerBoundInRest(std::uint64_t sequence) const {
  const std::deque<Block>& blocks = rest_->blocks;
  Iterator at(*this);
  at.Enter(std::ranges::lower_bound(blocks, sequence, {}, &Block::last_sequence) - blocks.begin(),
           sequence);
  return at;
}

MessageList::Iterator MessageList::At(std::size_t place) const {
  if (place >= size()) return {};
  if (place < front().size()) return LowerBound(front()[place].sequence);
  place -= front().size();
  std::size_t part = 0;
  for (; part < rest_->blocks.size() && place >= rest_->blocks[part].size; ++part) {
    place -= rest_->blocks[part].size;
  }
  Iterator at(*this);
  at.Enter(part, 0);
  at.at_ += place;
  return at;
}

void MessageList::UnpackNext() {
  // Entries that were removed from the front give their room, if few others have to move for it.
  if (front().size() <= std::max(first_, 2 * kPackedBlockEntries)) Close();
  if (!rest_->blocks.empty()) {
    rest_->blocks.front().AppendTo(messages_);
    rest_->SetPacked(rest_->packed - rest_->blocks.front().size);
    rest_->blocks.pop_front();
  }
  if (!rest_->blocks.empty()) return;
  std::ranges::move(rest_->back, std::back_inserter(messages_));
  rest_.reset();
}

void MessageList::Pack(std::uint64_t sequence, std::uint64_t& packed_total) {
  if (rest_ == nullptr) {
    if (CountUpTo(front(), sequence) < kPackedEntriesMin) return;
    Close();
    rest_ = std::make_unique<Rest>(packed_total);
    rest_->back = std::exchange(messages_, {});
  }
  PackFront();
  std::vector<QueuedMessage>& back = rest_->back;
  std::span<const QueuedMessage> entries = std::span(back).first(CountUpTo(back, sequence));
  if (entries.empty()) return;
  const auto count = static_cast<std::ptrdiff_t>(entries.size());
  rest_->SetPacked(rest_->packed + entries.size());
  std::deque<Block>& blocks = rest_->blocks;
  while (!entries.empty()) {
    std::vector<QueuedMessage> block;
    block.reserve(kPackedBlockEntries);
    if (!blocks.empty() && blocks.back().size < kPackedBlockEntries) {
      blocks.back().AppendTo(block);
      blocks.pop_back();
    }
    for (; !entries.empty() && block.size() < kPackedBlockEntries; entries = entries.subspan(1)) {
      block.push_back(CopyIndexEntry(entries.front()));
    }
    blocks.emplace_back(block);
  }
  back.erase(back.begin(), back.begin() + count);
  back.shrink_to_fit();
}

// Leaves what a reader is about to use.
void MessageList::PackFront() {
  if (front().size() < 2 * kPackedBlockEntries) return;
  do {
    rest_->blocks.emplace_front(front().last(kPackedBlockEntries));
    rest_->SetPacked(rest_->packed + kPackedBlockEntries);
    messages_.resize(messages_.size() - kPackedBlockEntries);
  } while (front().size() >= 2 * kPackedBlockEntries);
  Close();
  messages_.shrink_to_fit();
}

void MessageList::RemoveIf(std::size_t from, const std::function<bool(QueuedMessage&)>& remove) {
  while (rest_ != nullptr && front().size() < from) UnpackNext();
  const auto remove_from = [&remove](std::vector<QueuedMessage>& entries, std::size_t first) {
    const auto begin = entries.begin() + static_cast<std::ptrdiff_t>(first);
    entries.erase(std::remove_if(begin, entries.end(), std::cref(remove)), entries.end());
  };
  remove_from(messages_, first_ + from);
  if (rest_ != nullptr) {
    std::vector<QueuedMessage> entries;
    for (Block& block : rest_->blocks) {
      entries.clear();
      block.AppendTo(entries);
      remove_from(entries, 0);
      rest_->SetPacked(rest_->packed - (block.size - entries.size()));
      if (!entries.empty() && entries.size() < block.size) block = Block(entries);
      block.size = entries.size();
    }
    std::erase_if(rest_->blocks, [](const Block& block) { return block.size == 0; });
    remove_from(rest_->back, 0);
    if (rest_->blocks.empty()) UnpackNext();
  }
  ResetIfEmpty();
}

}  // namespace tern::replica
