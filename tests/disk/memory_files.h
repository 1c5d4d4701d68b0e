// A disk in memory that forgets: what a crash, a full device, a failing sync and damage do, at
// will.
//
// Every call that changes something is a step. A hook sees each step before it happens and may let
// it fail. Crash() keeps what Sync() and SyncFolder() made durable; of the rest each block of each
// file and a prefix of the changes of names are there or not, drawn from a seed. Thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <vector>

#include "storage/disk/files.h"

namespace tern::disk {

class MemoryFiles : public Files {
 public:
  static constexpr std::size_t kBlockBytes = 512;

  enum class Step : std::uint8_t { kWrite, kReserve, kSync, kMake, kRename, kRemove, kSyncFolder };
  // Called without a lock before each step; a status that is not ok is the step's result, and
  // nothing happens (a failing write writes the first half, a failing sync makes a random part
  // durable).
  using Hook = std::function<Status(Step step, const std::string& name)>;

  Status Open(const std::string& name, OpenMode mode, std::unique_ptr<File>& file) override;
  Status List(const std::string& folder, std::vector<std::string>& names) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& name) override;
  Status MakeFolder(const std::string& folder) override;
  Status SyncFolder(const std::string& folder) override;
  Status FreeBytes(std::uint64_t& bytes) override;
  [[nodiscard]] std::string Describe(const std::string& name) const override {
    return "memory:" + name;
  }

  void SetHook(Hook hook);
  // Room for all files together; reserving or growing beyond it is kFull.
  void SetCapacity(std::uint64_t bytes);

  enum class Survivors : std::uint8_t { kNone, kRandom, kAll };
  // The machine loses power. Files that are open keep working on what is gone: drop them first.
  void Crash(Survivors survivors, std::uint64_t seed);

  // Damage: what is there, durable or not, changes without anybody's writing.
  void Flip(const std::string& name, std::uint64_t offset, std::uint8_t mask = 0xFF);
  [[nodiscard]] std::vector<std::uint8_t> Contents(const std::string& name) const;
  void SetContents(const std::string& name, std::vector<std::uint8_t> bytes);
  [[nodiscard]] std::vector<std::string> Names() const;

 private:
  friend class MemoryFile;
  struct Inode {
    std::vector<std::uint8_t> now;
    std::vector<std::uint8_t> durable;
    // What was written since the last sync lies in [first, end).
    std::size_t written_first = SIZE_MAX, written_end = 0;
  };
  using Tree = std::map<std::string, std::shared_ptr<Inode>>;
  struct NameChange {
    std::string folder;
    std::function<void(Tree&)> apply;
  };

  Status Ask(Step step, const std::string& name);
  void Change(const std::string& name, std::function<void(Tree&)> apply);
  [[nodiscard]] std::uint64_t UsedLocked() const;
  void SurviveLocked(Inode& inode, Survivors survivors, std::mt19937_64& random);

  mutable std::mutex mutex_;
  Hook hook_;
  std::uint64_t capacity_ = UINT64_MAX;
  Tree now_;
  Tree durable_;
  std::deque<NameChange> unsynced_names_;
  std::mt19937_64 random_{1};
};

}  // namespace tern::disk
