// The seam between storage and the file system: everything the journal does to files goes through
// here, so that failing, forgetful, slow and full disks are test doubles
// (tests/disk/memory_files.h).
//
// Names are relative to one root, with '/' between folders. What is durable when:
//   - the bytes and the length of a file after its Sync();
//   - that a file has this name (after making, renaming, removing) after SyncFolder() of its
//   folder.
// Everything else may or may not be there after a crash, block by block. After a failed Sync() it
// is unknown what is durable, and a second Sync() that succeeds says nothing about it: the caller
// ends.
//
// Files may be used by several threads at once, one File by one thread at a time. Each
// implementation passes tests/disk/files_contract.h.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/base/status.h"

namespace tern::disk {

class File {
 public:
  virtual ~File() = default;

  // Reads at `offset`; `got` < out.size() only where the file ends.
  virtual Status ReadAt(std::uint64_t offset, std::span<std::uint8_t> out, std::size_t& got) = 0;
  // Writes all `parts`, one after the other, from `offset` on. After an error any part of it may be
  // written.
  using Parts = std::span<const std::span<const std::uint8_t>>;
  virtual Status WriteAt(std::uint64_t offset, Parts parts) = 0;
  // Makes the file `bytes` long at least, with room on the device for all of it; what is new reads
  // as zeroes. kFull changes nothing that matters.
  virtual Status Reserve(std::uint64_t bytes) = 0;
  // Hands these written bytes to the device and waits for it, without making them durable. A long
  // write that does so as it goes delays the syncs of other files only by one step.
  virtual Status WriteBack(std::uint64_t /*offset*/, std::uint64_t /*bytes*/) { return {}; }
  virtual Status Sync() = 0;
  virtual Status Size(std::uint64_t& bytes) = 0;
};

enum class OpenMode : std::uint8_t {
  kRead,   // must be there
  kWrite,  // must be there; reads too
  kMake,   // must not be there
};

class Files {
 public:
  virtual ~Files() = default;

  virtual Status Open(const std::string& name, OpenMode mode, std::unique_ptr<File>& file) = 0;
  // Names of what is in `folder` (without it), sorted.
  virtual Status List(const std::string& folder, std::vector<std::string>& names) = 0;
  // Replaces a file `to`. A folder goes with all that is in it, to where nothing is.
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  virtual Status Remove(const std::string& name) = 0;
  // Ok if it is there already.
  virtual Status MakeFolder(const std::string& folder) = 0;
  virtual Status SyncFolder(const std::string& folder) = 0;
  // What a process without privileges may still write to the device.
  virtual Status FreeBytes(std::uint64_t& bytes) = 0;
  // For sentences: where `name` is in the world.
  [[nodiscard]] virtual std::string Describe(const std::string& name) const = 0;
};

}  // namespace tern::disk
