#include "tools/ternfloor/replicated_log.h"

#include <fcntl.h>
#include <unistd.h>

#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

// Written once and then reused, like a journal segment, so that a sync has no metadata to write.
constexpr std::size_t kFileBytes = std::size_t{32} << 20U;
constexpr std::size_t kSpareEntries = 10;

}  // namespace

ReplicatedLog::ReplicatedLog(const std::string& file, Peers& peers, Clients& clients,
                             bool has_spare)
    : peers_(peers),
      clients_(clients),
      node_(peers.node()),
      has_spare_(has_spare),
      file_(Require(::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600),
                    "cannot create the log")) {
  const std::string page(4096, '\0');
  for (std::size_t at = 0; at < kFileBytes; at += page.size())
    Require(::write(file_, page.data(), page.size()), "cannot write the log");
  Require(::fsync(file_), "cannot sync the log");
  if (!peers.is_single()) recipients_ = node_ == 0 ? std::vector{1U, 2U} : std::vector{0U};
}

void ReplicatedLog::Propose(std::string_view records) {
  const SharedBytes entry = CopyText(records);
  Send(node_ == 0 ? kAppend : kRecords, entry);
  if (has_spare_ && !peers_.is_single()) {
    peers_.Flush(recipients_.front());  // The spare gets the entry with its commit.
  } else {
    Flush();
  }
  if (node_ != 0) return;
  Write(entry);
  Require(::fdatasync(file_), "cannot sync the log");
  if (peers_.is_single()) Commit();
}

void ReplicatedLog::Receive(std::string& records) {
  for (const peer::Batch& batch : peers_.TakeBatches()) {
    for (const peer::Frame& frame : batch.frames()) {
      if (frame.kind.raw() == kRecords) {
        records.append(ViewText(frame.bytes));
      } else if (frame.kind.raw() == kAppend) {
        Write(frame.bytes);
        ++unsynced_;
      } else if (frame.kind.raw() == kCommit || ++acknowledged_[batch.from().node] > committed_) {
        Commit();
      }
    }
  }
  if (unsynced_ >= (has_spare_ && node_ == 2 ? kSpareEntries : 1)) {
    Require(::fdatasync(file_), "cannot sync the log");
    for (; unsynced_ > 0; --unsynced_) Send(kAcknowledge);
  }
  Flush();
}

void ReplicatedLog::Write(const SharedBytes& entry) {
  if (offset_ + entry.size() > kFileBytes) offset_ = 0;
  Require(::pwrite(file_, entry.bytes().data(), entry.size(), static_cast<off_t>(offset_)),
          "cannot write the log");
  offset_ += entry.size();
  uncommitted_.push_back(entry);
}

void ReplicatedLog::Commit() {
  if (node_ == 0) Send(kCommit);
  clients_.Apply(ViewText(uncommitted_.front()));
  uncommitted_.pop_front();
  ++committed_;
}

void ReplicatedLog::Send(FrameKind kind, const SharedBytes& bytes) {
  for (const std::uint32_t to : recipients_) peers_.Send(to, kind, bytes);
}

void ReplicatedLog::Flush() {
  for (const std::uint32_t to : recipients_) peers_.Flush(to);
}

}  // namespace tern::floor
