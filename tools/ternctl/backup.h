// Everything durable of a broker into a file, and back into another one, while both run.
#pragma once

#include <functional>
#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct BackupArguments {
  std::string file;      // "-": stdout or stdin
  bool sealed = true;    // with a version, a sum and an end; false: the lines alone
  bool replace = false;  // restore, even where there are sessions or retained messages already
  bool history = false;  // save all records of streams
};

// A file appears under its name when it is whole.
[[nodiscard]] Answer Backup(const AdminPort& port, const BackupArguments& arguments, Output output);
// A sealed file is read to its end before anything is changed.
[[nodiscard]] Answer Restore(const AdminPort& port, const BackupArguments& arguments,
                             Output output);

// As AdminPort::Ask(), for what may be done twice.
Json AskUntilItIsDone(const AdminPort& port, const char* verb, const char* path,
                      const AdminPort::Fields& fields, const Json& body = nullptr);

// Takes one line of FORMAT.md: its key, such as "retained", and its value.
using RecordSink = std::function<void(const std::string& kind, Json content)>;
// Imports what `produce` passes to the sink. Returns what the broker did not take, as lines for
// stderr.
[[nodiscard]] std::string ImportRecords(const AdminPort& port,
                                        const std::function<void(const RecordSink&)>& produce);

}  // namespace tern::ctl
