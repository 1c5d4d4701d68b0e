#include "broker/store/leader/proposals.h"

#include <utility>

#include "storage/base/check.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

namespace {

// One proposal has at most so much, so that a large turn does not meet the group's limit as a
// whole.
constexpr std::size_t kProposalBytes = std::size_t{256} << 10;
constexpr std::size_t kProposalCommands = 1024;
// In one entry.
constexpr std::size_t kAcknowledgements = 4096;

const session::MessageRef* FindProposedMessage(const Proposal& proposal) {
  const session::MessageRef* message = nullptr;
  if (const auto* const enqueue = std::get_if<EnqueueProposal>(&proposal))
    message = &enqueue->message;
  if (const auto* const take = std::get_if<TakeQos2Proposal>(&proposal)) message = &take->message;
  return message != nullptr && *message ? message : nullptr;
}

}  // namespace

void Proposals::Acknowledge(LedClient& client, SessionId session, net::ConnectionHandle connection,
                            std::uint64_t sequence, AcknowledgeEntry::What what) {
  const bool received = what == AcknowledgeEntry::What::kReceived;
  PrefetchAppend(acknowledged_.items);
  // Field by field: copying a temporary that was just written stalls the CPU.
  AcknowledgeEntry::Item& item = acknowledged_.items.emplace_back();
  item.session = session;
  item.sequence = sequence;
  item.what = what;
  auto* const run = acknowledgers_.items.empty() ? nullptr : &acknowledgers_.items.back();
  if (run != nullptr && run->client == &client && run->connection == connection &&
      run->received == received && run->sequence + run->count == sequence) {
    ++run->count;
  } else {
    acknowledgers_.items.push_back({&client, connection, sequence, received});
    ++client.in_log;
  }
  if (received) acknowledge_urgency_ = Urgency::kNow;
  if (acknowledged_.items.size() >= kAcknowledgements) FlushAcknowledgements();
}

void Proposals::AddEncoded(SharedBytes command, Proposal proposal) {
  FlushAcknowledgements();
  SealCommands();
  AddCommand(std::move(command), 1);
  waiting_.emplace_back(std::move(proposal));
  urgency_ = Urgency::kNow;
}

void Proposals::FlushAcknowledgements() {
  if (acknowledged_.items.empty()) return;
  Put(acknowledged_, std::exchange(acknowledgers_, {}));
  acknowledged_.items.clear();
  if (std::exchange(acknowledge_urgency_, Urgency::kLazy) == Urgency::kNow) {
    urgency_ = Urgency::kNow;
  }
}

SharedBytes Proposals::TakeEncoded() {
  SharedBytes bytes = SharedBytes::Copy(AsBytes(encoded_.text()));
  encoded_.Clear();
  if (bytes.size() > kKeptBufferBytes) encoded_ = {};
  return bytes;
}

void Proposals::SealCommands() {
  if (encoded_ends_.empty()) return;
  if (encoded_ends_.size() > 1 && encoded_ends_.back() < 8 * batch_bytes_) {
    WriteBatchTrailer(encoded_, encoded_ends_);
    AddCommand(TakeEncoded(), encoded_ends_.size());
  } else {
    const SharedBytes bytes = TakeEncoded();
    std::size_t begin = kBatchHeaderBytes;
    for (const std::size_t end : encoded_ends_) {
      AddCommand(bytes.Slice(begin, end - begin), 1);
      begin = end;
    }
  }
  encoded_ends_.clear();
}

void Proposals::AddCommand(SharedBytes command, std::size_t batch_size) {
  command_bytes_ += command.size();
  commands_.push_back(std::move(command));
  batch_sizes_.push_back(batch_size);
}

void Proposals::Flush(Append append) {
  FlushAcknowledgements();
  SealCommands();
  std::size_t done = 0;
  std::size_t commands_max = kProposalCommands;
  while (done < commands_.size()) {
    std::size_t end = done;
    std::size_t bytes = 0;
    while (end < commands_.size() && end - done < commands_max && bytes < kProposalBytes) {
      bytes += commands_[end++].size();
    }
    const group::Tag first(first_tag_ + batch_sizes_.size() - (commands_.size() - done));
    const auto refusal = append(std::span(commands_).subspan(done, end - done), first, urgency_);
    if (refusal == raft::Refusal::kTooLarge && end - done > 1) {
      commands_max = (end - done) / 2;
      continue;
    }
    if (refusal != raft::Refusal::kNone) {
      TERN_CHECK(refusal != raft::Refusal::kTooLarge, "the limits of a group admit every message");
      urgency_ = Urgency::kNow;  // A publish among them may miss its group commit.
      break;
    }
    done = end;
    command_bytes_ -= bytes;
  }
  commands_.erase(commands_.begin(), commands_.begin() + static_cast<std::ptrdiff_t>(done));
  if (commands_.empty()) urgency_ = Urgency::kLazy;
}

const session::MessageRef* Proposals::FindMessage(group::Tag tag) const {
  if (!Knows(tag)) return nullptr;
  constexpr std::size_t kAhead = 3;
  const auto* const later =
      waiting_.size() > kAhead ? FindProposedMessage(waiting_[kAhead]) : nullptr;
  if (later != nullptr) later->Prefetch();
  return FindProposedMessage(GetNext(tag));
}

const Proposal& Proposals::GetNext(group::Tag tag) const {
  TERN_CHECK(!waiting_.empty() && tag.raw() == first_tag_, "entries come back in their order");
  return waiting_.front();
}

void Proposals::Pop() {
  waiting_.pop_front();
  if (--batch_sizes_.front() == 0) {
    batch_sizes_.pop_front();
    ++first_tag_;
  }
}

std::size_t Proposals::Clear() {
  SealCommands();
  const std::size_t proposed = batch_sizes_.size() - commands_.size();
  first_tag_ += batch_sizes_.size();
  batch_sizes_.clear();
  commands_.clear();
  command_bytes_ = 0;
  waiting_.clear();
  acknowledged_.items.clear();
  acknowledgers_.items.clear();
  return proposed;
}

}  // namespace tern::replica
