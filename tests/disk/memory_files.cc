#include "tests/disk/memory_files.h"

#include <algorithm>
#include <utility>

namespace tern::disk {
namespace {

std::string FolderOf(const std::string& name) {
  const std::size_t slash = name.rfind('/');
  return slash == std::string::npos ? "" : name.substr(0, slash);
}

Status Missing(const std::string& name) {
  return {Status::Kind::kNotFound, "memory:" + name + ": is not there"};
}

Status NoRoom(const std::string& name) {
  return {Status::Kind::kFull, "memory:" + name + ": no space left on device"};
}

}  // namespace

class MemoryFile : public File {
 public:
  MemoryFile(MemoryFiles& files, std::string name, std::shared_ptr<MemoryFiles::Inode> inode)
      : files_(files), name_(std::move(name)), inode_(std::move(inode)) {}

  Status ReadAt(std::uint64_t offset, std::span<std::uint8_t> out, std::size_t& got) override {
    const std::scoped_lock lock(files_.mutex_);
    const auto& bytes = inode_->now;
    got = offset < bytes.size() ? std::min<std::size_t>(out.size(), bytes.size() - offset) : 0;
    std::copy_n(bytes.begin() + static_cast<std::ptrdiff_t>(offset < bytes.size() ? offset : 0),
                got, out.begin());
    return {};
  }

  Status WriteAt(std::uint64_t offset, Parts parts) override {
    const Status asked = files_.Ask(MemoryFiles::Step::kWrite, Name());
    const std::scoped_lock lock(files_.mutex_);
    std::vector<std::uint8_t> all;
    for (const auto part : parts) all.insert(all.end(), part.begin(), part.end());
    if (!asked.ok()) all.resize(all.size() / 2);
    const std::uint64_t end = offset + all.size();
    if (end > inode_->now.size()) {
      if (files_.UsedLocked() + end - inode_->now.size() > files_.capacity_) return NoRoom(name_);
      inode_->now.resize(end);
    }
    std::copy(all.begin(), all.end(), inode_->now.begin() + static_cast<std::ptrdiff_t>(offset));
    inode_->written_first = std::min(inode_->written_first, offset);
    inode_->written_end = std::max(inode_->written_end, end);
    return asked;
  }

  Status Reserve(std::uint64_t bytes) override {
    if (Status asked = files_.Ask(MemoryFiles::Step::kReserve, Name()); !asked.ok()) return asked;
    const std::scoped_lock lock(files_.mutex_);
    if (bytes <= inode_->now.size()) return {};
    if (files_.UsedLocked() + bytes - inode_->now.size() > files_.capacity_) return NoRoom(name_);
    inode_->now.resize(bytes);
    return {};
  }

  Status Sync() override {
    const Status asked = files_.Ask(MemoryFiles::Step::kSync, Name());
    const std::scoped_lock lock(files_.mutex_);
    if (asked.ok()) {
      const std::size_t end = std::exchange(inode_->written_end, 0);
      const std::size_t first = std::min(std::exchange(inode_->written_first, SIZE_MAX), end);
      inode_->durable.resize(inode_->now.size());
      std::copy_n(inode_->now.data() + first, end - first, inode_->durable.data() + first);
    } else {
      files_.SurviveLocked(*inode_, MemoryFiles::Survivors::kRandom, files_.random_);
    }
    return asked;
  }

  Status Size(std::uint64_t& bytes) override {
    const std::scoped_lock lock(files_.mutex_);
    bytes = inode_->now.size();
    return {};
  }

 private:
  // Its name now; the one it was opened with once it has none.
  std::string Name() const {
    const std::scoped_lock lock(files_.mutex_);
    for (const auto& [name, inode] : files_.now_) {
      if (inode == inode_) return name;
    }
    return name_;
  }

  MemoryFiles& files_;
  std::string name_;
  std::shared_ptr<MemoryFiles::Inode> inode_;
};

void MemoryFiles::SetHook(Hook hook) {
  const std::scoped_lock lock(mutex_);
  hook_ = std::move(hook);
}

void MemoryFiles::SetCapacity(std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  capacity_ = bytes;
}

Status MemoryFiles::Ask(Step step, const std::string& name) {
  Hook hook;
  {
    const std::scoped_lock lock(mutex_);
    hook = hook_;
  }
  return hook ? hook(step, name) : Status();
}

std::uint64_t MemoryFiles::UsedLocked() const {
  std::uint64_t used = 0;
  for (const auto& [name, inode] : now_) used += inode->now.size();
  return used;
}

void MemoryFiles::Change(const std::string& name, std::function<void(Tree&)> apply) {
  apply(now_);
  unsynced_names_.push_back({FolderOf(name), std::move(apply)});
}

Status MemoryFiles::Open(const std::string& name, OpenMode mode, std::unique_ptr<File>& file) {
  if (mode == OpenMode::kMake) {
    if (Status asked = Ask(Step::kMake, name); !asked.ok()) return asked;
  }
  const std::scoped_lock lock(mutex_);
  const auto there = now_.find(name);
  if (mode != OpenMode::kMake) {
    if (there == now_.end()) return Missing(name);
    file = std::make_unique<MemoryFile>(*this, name, there->second);
    return {};
  }
  if (there != now_.end()) return {Status::Kind::kIo, "memory:" + name + ": File exists"};
  const auto inode = std::make_shared<Inode>();
  Change(name, [name, inode](Tree& tree) { tree[name] = inode; });
  file = std::make_unique<MemoryFile>(*this, name, inode);
  return {};
}

Status MemoryFiles::List(const std::string& folder, std::vector<std::string>& names) {
  const std::scoped_lock lock(mutex_);
  names.clear();
  for (const auto& [name, inode] : now_) {
    if (FolderOf(name) == folder) {
      names.push_back(folder.empty() ? name : name.substr(folder.size() + 1));
    }
  }
  return {};
}

Status MemoryFiles::Rename(const std::string& from, const std::string& to) {
  if (Status asked = Ask(Step::kRename, from); !asked.ok()) return asked;
  const std::scoped_lock lock(mutex_);
  const auto there = now_.find(from);
  if (there != now_.end()) {
    Change(from, [from, to, inode = there->second](Tree& tree) {
      tree.erase(from);
      tree[to] = inode;
    });
    return {};
  }
  const std::string folder = from + "/";
  const auto first = now_.lower_bound(folder);
  if (first == now_.end() || !first->first.starts_with(folder)) return Missing(from);
  Change(from, [folder, to](Tree& tree) {
    for (auto at = tree.lower_bound(folder); at != tree.end() && at->first.starts_with(folder);) {
      tree[to + "/" + at->first.substr(folder.size())] = at->second;
      at = tree.erase(at);
    }
  });
  return {};
}

Status MemoryFiles::Remove(const std::string& name) {
  if (Status asked = Ask(Step::kRemove, name); !asked.ok()) return asked;
  const std::scoped_lock lock(mutex_);
  if (!now_.contains(name)) return Missing(name);
  Change(name, [name](Tree& tree) { tree.erase(name); });
  return {};
}

// Folders are prefixes of names and need no making.
Status MemoryFiles::MakeFolder(const std::string&) {
  return {};
}

// Like a journalling file system, it keeps all changes of names in order: those of other folders
// become durable too.
Status MemoryFiles::SyncFolder(const std::string& folder) {
  if (Status asked = Ask(Step::kSyncFolder, folder); !asked.ok()) return asked;
  const std::scoped_lock lock(mutex_);
  durable_ = now_;
  unsynced_names_.clear();
  return {};
}

Status MemoryFiles::FreeBytes(std::uint64_t& bytes) {
  const std::scoped_lock lock(mutex_);
  const std::uint64_t used = UsedLocked();
  bytes = capacity_ > used ? capacity_ - used : 0;
  return {};
}

void MemoryFiles::SurviveLocked(Inode& inode, Survivors survivors, std::mt19937_64& random) {
  if (survivors == Survivors::kNone) return;
  if (survivors == Survivors::kAll) {
    inode.durable = inode.now;
    return;
  }
  const bool longer = inode.now.size() > inode.durable.size();
  if (longer && random() % 2 == 0) inode.durable.resize(inode.now.size());
  const std::size_t size = std::min(inode.now.size(), inode.durable.size());
  for (std::size_t at = 0; at < size; at += kBlockBytes) {
    if (random() % 2 == 0) continue;
    const std::size_t count = std::min(kBlockBytes, size - at);
    std::copy_n(inode.now.begin() + static_cast<std::ptrdiff_t>(at), count,
                inode.durable.begin() + static_cast<std::ptrdiff_t>(at));
  }
}

void MemoryFiles::Crash(Survivors survivors, std::uint64_t seed) {
  const std::scoped_lock lock(mutex_);
  std::mt19937_64 random(seed);
  std::size_t kept = 0;
  if (survivors == Survivors::kAll) kept = unsynced_names_.size();
  if (survivors == Survivors::kRandom) kept = random() % (unsynced_names_.size() + 1);
  for (std::size_t i = 0; i < kept; ++i) unsynced_names_[i].apply(durable_);
  unsynced_names_.clear();
  Tree after;
  for (auto& [name, inode] : durable_) {
    SurviveLocked(*inode, survivors, random);
    // A new inode, so that files that are still open write into nowhere.
    auto copy = std::make_shared<Inode>();
    copy->now = copy->durable = inode->durable;
    after[name] = copy;
  }
  durable_ = after;
  now_ = std::move(after);
}

void MemoryFiles::Flip(const std::string& name, std::uint64_t offset, std::uint8_t mask) {
  const std::scoped_lock lock(mutex_);
  Inode& inode = *now_.at(name);
  inode.now.at(offset) ^= mask;
  if (offset < inode.durable.size()) inode.durable[offset] ^= mask;
}

std::vector<std::uint8_t> MemoryFiles::Contents(const std::string& name) const {
  const std::scoped_lock lock(mutex_);
  return now_.at(name)->now;
}

void MemoryFiles::SetContents(const std::string& name, std::vector<std::uint8_t> bytes) {
  const std::scoped_lock lock(mutex_);
  auto inode = std::make_shared<Inode>();
  inode->now = inode->durable = std::move(bytes);
  now_[name] = durable_[name] = inode;
}

std::vector<std::string> MemoryFiles::Names() const {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, inode] : now_) names.push_back(name);
  return names;
}

}  // namespace tern::disk
