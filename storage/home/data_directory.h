// A node's data directory, opened: its identity, its journal, its tables, in an order that leaves
// no half state.
//
//   locked -> IDENTITY read or made -> is it ours? -> boot number raised and synced -> tables
//   opened -> journal recovered -> IDENTITY says "complete" (once)
//
// A crash or a refusal anywhere in between changes nothing but the boot number, and the next start
// goes the same way. Nothing of another node, of a newer program, or damaged is ever written to.
//
// Life: made by the composition root, which holds the lock, before anything that uses the parts;
// Close() after they have ended. Not thread-safe itself; the parts say what they are.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "storage/base/status.h"
#include "storage/disk/files.h"
#include "storage/home/identity.h"
#include "storage/journal/journal.h"
#include "storage/table/engine.h"

namespace tern::home {

inline constexpr char kTablesFolder[] = "tables";

struct Options {
  std::filesystem::path folder;  // where `files` are too
  // The name of this node. Another one in the directory is refused if somebody chose the name, else
  // the directory's is taken.
  std::string node;
  bool node_is_chosen = true;
  // Shards of a cluster that is founded now. Another number in the directory is treated as another
  // name is.
  std::uint32_t shards = 16;
  bool shards_are_chosen = false;
  // Of a node of several, as they have founded it: what a new directory is called, and what an old
  // one has to be. Nothing: a cluster of one, whose names are drawn here.
  struct Membership {
    Id directory{};
    Id cluster{};
  };
  std::optional<Membership> membership;
  // Identities, boot number and folder are filled in.
  journal::Options journal;
  table::Options tables;
};

// A random ID for a directory or a cluster.
[[nodiscard]] Id DrawId();

// For a folder without IDENTITY: kCorrupt if it holds a journal or tables.
Status RequireNoData(disk::Files& files, const std::filesystem::path& folder);

class DataDirectory {
 public:
  // `files` outlive the directory. Every error has a sentence that names the file and the way out;
  // kNotOurs: of another node or with another's journal or tables.
  static Status Open(disk::Files& files, Options options,
                     std::unique_ptr<DataDirectory>& directory);
  ~DataDirectory();
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  [[nodiscard]] const Identity& identity() const { return identity_; }
  // Made just now.
  [[nodiscard]] bool fresh() const { return fresh_; }
  [[nodiscard]] journal::Journal& journal() { return *journal_; }
  [[nodiscard]] table::Engine& tables() { return *tables_; }
  // What the journal held. Groups take it over; the memory goes with ForgetRecovery().
  [[nodiscard]] const journal::Recovery& recovery() const { return recovery_; }
  void ForgetRecovery() { recovery_ = {}; }

  // What was submitted is made durable, as far as that works; nothing is used afterwards.
  void Close();

 private:
  DataDirectory() = default;
  static Status TryOpen(disk::Files& files, Options options,
                        std::unique_ptr<DataDirectory>& directory);

  Identity identity_;
  bool fresh_ = false;
  journal::Recovery recovery_;
  std::optional<journal::EndMark> end_mark_;
  std::unique_ptr<journal::Journal> journal_;
  std::unique_ptr<table::Engine> tables_;
};

}  // namespace tern::home
