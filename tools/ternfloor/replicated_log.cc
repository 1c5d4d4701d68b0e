#include "tools/ternfloor/replicated_log.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <stdexcept>
#include <thread>
#include <utility>

#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kAppend};
// Written once and then reused, like a journal segment, so that a sync has no metadata to write.
constexpr std::size_t kFileBytes = std::size_t{32} << 20U;
constexpr std::size_t kSpareEntries = 10;

std::string_view ViewText(const SharedBytes& bytes) {
  return {reinterpret_cast<const char*>(bytes.bytes().data()), bytes.size()};
}

}  // namespace

ReplicatedLog::ReplicatedLog(const std::string& file, std::uint32_t node,
                             const std::vector<std::string>& addresses, bool has_spare, Apply apply)
    : node_(node),
      has_spare_(has_spare),
      apply_(std::move(apply)),
      file_(Require(::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600),
                    "cannot create the log")),
      wake_fd_(Require(::eventfd(0, 0), "eventfd")) {
  const std::string page(4096, '\0');
  for (std::size_t at = 0; at < kFileBytes; at += page.size())
    Require(::write(file_, page.data(), page.size()), "cannot write the log");
  Require(::fsync(file_), "cannot sync the log");
  if (!addresses.empty()) Connect(addresses);
}

void ReplicatedLog::Connect(const std::vector<std::string>& addresses) {
  peer::ChannelOptions options;
  options.self = {"floor", std::to_string(node_), peer::Incarnation(1), {1, 1}};
  options.listen = addresses.at(node_);
  int port = 0;
  if (const Status status = peer::OpenChannel(options, channel_, port); !status.ok())
    throw std::runtime_error(status.sentence());
  std::vector<peer::Peer> peers;
  for (std::size_t node = 0; node < addresses.size(); ++node) {
    if ((node == 0) != (node_ == 0)) peers.push_back({std::to_string(node), addresses[node], {}});
  }
  channel_->SetOwner(kLane.kind, this);
  channel_->SetPeers(peers);
  channel_->Start();
  for (const peer::Peer& peer : peers) {
    links_.push_back(channel_->Find(peer.node));
    while (!links_.back()->Up(kLane)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void ReplicatedLog::Propose(std::string_view records) {
  const SharedBytes entry =
      SharedBytes::Copy({reinterpret_cast<const std::uint8_t*>(records.data()), records.size()});
  Send(node_ == 0 ? kAppend : kRecords, entry);
  if (has_spare_ && !links_.empty()) {
    links_.front()->Flush(kLane);  // The spare gets the entry with its commit.
  } else {
    Flush();
  }
  if (node_ != 0) return;
  Write(entry);
  Require(::fdatasync(file_), "cannot sync the log");
  if (links_.empty()) Commit();
}

void ReplicatedLog::OnFrames(peer::Batch batch) {
  {
    const std::scoped_lock lock(mutex_);
    inbox_.push_back(std::move(batch));
  }
  ::eventfd_write(wake_fd_, 1);
}

void ReplicatedLog::Receive(std::string& records) {
  eventfd_t count = 0;
  ::eventfd_read(wake_fd_, &count);
  std::vector<peer::Batch> batches;
  {
    const std::scoped_lock lock(mutex_);
    batches.swap(inbox_);
  }
  for (const peer::Batch& batch : batches) {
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
  apply_(ViewText(uncommitted_.front()));
  uncommitted_.pop_front();
  ++committed_;
}

void ReplicatedLog::Send(Kind kind, const SharedBytes& bytes) {
  for (const auto& link : links_) {
    if (link->Send(kLane, peer::FrameKind(kind), bytes) != peer::SendResult::kQueued) {
      throw std::runtime_error("node " + link->node() + " is down or too far behind");
    }
  }
}

void ReplicatedLog::Flush() {
  for (const auto& link : links_) link->Flush(kLane);
}

}  // namespace tern::floor
