// Replaces the contents of a data directory so that a crash leaves the original or a job that can
// be finished (FORMAT.md). Works inside the directory, which may be a mount point.
//
//   BeginReplacement -> the caller fills kStagedFolder -> CommitReplacement -> FinishReplacement
//
// The caller holds the directory's lock.
#pragma once

#include <filesystem>
#include <string>

#include "storage/base/status.h"
#include "storage/disk/files.h"

namespace tern::home {

// Where the caller builds the new data directory.
inline constexpr char kStagedFolder[] = "recovery.tmp/new";

// Copies a file within the data directory `folder`, durably. Table files are immutable, so they
// become hard links where the file system has them.
Status LinkOrCopyFile(disk::Files& files, const std::filesystem::path& folder,
                      const std::string& name, const std::string& target);

// Creates kStagedFolder with a copy of the tables, which must be closed.
Status BeginReplacement(disk::Files& files, const std::filesystem::path& folder);

// Removes a replacement that was not committed, if there is one.
Status AbortReplacement(const std::filesystem::path& folder);

// The point of no return. Everything in kStagedFolder must be durable.
Status CommitReplacement(disk::Files& files);

// Whether a committed replacement waits for FinishReplacement().
[[nodiscard]] bool IsReplacementPending(disk::Files& files);

// Moves the original parts out and the new ones in; may be repeated after any failure. Sets
// `original_folder` to where the originals are afterwards.
Status FinishReplacement(disk::Files& files, std::string& original_folder);

}  // namespace tern::home
