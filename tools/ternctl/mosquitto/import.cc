#include "tools/ternctl/mosquitto/import.h"

#include <absl/cleanup/cleanup.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <stdexcept>
#include <utility>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/mosquitto/read_target.h"
#include "tools/ternctl/mosquitto/send_plan.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl::mosquitto {
namespace {

// Mosquitto replaces its file by renaming a new one, so a mapping stays whole while it runs.
class MappedFile {
 public:
  explicit MappedFile(const std::string& path) {
    const auto fail = [&path](const char* why) {
      return std::runtime_error(fmt::format("{}: {}", path, why));
    };
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 && errno == EACCES) {
      throw fail("permission denied; run ternctl as the file's owner, usually mosquitto");
    }
    if (fd < 0) throw fail(std::strerror(errno));
    const absl::Cleanup close_file = [fd] { ::close(fd); };
    struct stat status = {};
    if (::fstat(fd, &status) != 0) throw fail(std::strerror(errno));
    if (!S_ISREG(status.st_mode)) throw fail("not a regular file; pass the path of mosquitto.db");
    size_ = static_cast<std::size_t>(status.st_size);
    if (size_ == 0) return;
    data_ = ::mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data_ == MAP_FAILED) throw fail(std::strerror(errno));
  }
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;
  ~MappedFile() {
    if (size_ != 0) ::munmap(data_, size_);
  }

  [[nodiscard]] std::string_view bytes() const { return {static_cast<const char*>(data_), size_}; }

 private:
  void* data_ = nullptr;
  std::size_t size_ = 0;
};

std::vector<std::string> ListWarnings(const Database& database, const Plan& plan) {
  std::vector<std::string> warnings = plan.warnings.Format();
  if (!database.saved_at_shutdown) {
    warnings.emplace_back(
        "Mosquitto was still running when it saved this file, so later changes are missing; stop "
        "Mosquitto to get a final one");
  }
  if (database.unreferenced_messages != 0) {
    warnings.push_back(fmt::format(
        "{} messages belong to no session in the file; Mosquitto does not save sessions that "
        "connected with Clean Start, and the file may also be truncated",
        database.unreferenced_messages));
  }
  return warnings;
}

Json CountPlan(const Plan& plan) {
  std::size_t subscriptions = 0;
  std::size_t queued = 0;
  std::size_t bridge_queued = 0;
  for (const Plan::ClientSession& planned : plan.sessions) {
    subscriptions += planned.subscriptions.size();
    queued += planned.queue.size();
  }
  for (const Plan::BridgeQueue& bridge : plan.bridges) bridge_queued += bridge.queue.size();
  const Plan::Skipped& skipped = plan.skipped;
  return {{"sessions", plan.sessions.size()},
          {"subscriptions", subscriptions},
          {"queued", queued},
          {"retained", plan.retained.size()},
          {"bridge_queued", bridge_queued},
          {"skipped",
           {{"expired_sessions", skipped.expired_sessions},
            {"expired_messages", skipped.expired_messages},
            {"sys_messages", skipped.sys_messages},
            {"existing_sessions", skipped.existing_sessions},
            {"existing_retained", skipped.existing_retained},
            {"imported_bridge_queues", skipped.imported_bridge_queues}}}};
}

std::string FormatCounts(const Json& counts, bool imported) {
  const auto get = [&counts](const char* key) { return counts.at(key).get<std::uint64_t>(); };
  std::string text = fmt::format(
      "{} {} with {} and {}, {}, {} for bridges\n", imported ? "imported" : "would import",
      FormatCount(get("sessions"), "session"), FormatCount(get("subscriptions"), "subscription"),
      FormatCount(get("queued"), "queued message"),
      FormatCount(get("retained"), "retained message"),
      FormatCount(get("bridge_queued"), "message"));
  constexpr std::pair<const char*, const char*> kLabels[] = {
      {"expired_sessions", "expired sessions"},
      {"expired_messages", "expired messages"},
      {"sys_messages", "messages of Mosquitto's $SYS topics"},
      {"existing_sessions", "sessions that exist already"},
      {"existing_retained", "retained topics that exist already"},
      {"imported_bridge_queues", "bridge queues that were imported before"}};
  for (const auto& [key, label] : kLabels) {
    const auto count = counts.at("skipped").at(key).get<std::uint64_t>();
    if (count != 0) text += fmt::format("skipped {} {}\n", count, label);
  }
  return text;
}

std::string FormatLines(const char* prefix, const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += fmt::format("{}{}\n", prefix, Printable(line));
  return text;
}

}  // namespace

Answer ImportDatabase(const AdminPort& port, const ImportArguments& arguments, Output output) {
  const MappedFile file(arguments.file);
  Database database;
  try {
    database = ParseDatabase(file.bytes());
  } catch (const FormatError& error) {
    return Failure(fmt::format("nothing was imported: {}: {}", arguments.file, error.what()));
  }
  const Target target = ReadTarget(port, database);
  const Plan plan = PlanImport(database, target, arguments.plan, std::time(nullptr));
  const std::vector<std::string> problems = plan.problems.Format();
  const std::vector<std::string> warnings = ListWarnings(database, plan);
  const bool refused = !problems.empty() && !arguments.force;
  const bool imported = !refused && !arguments.dry_run;

  Answer answer;
  answer.problem = FormatLines("ternctl: warning: ", warnings) + FormatLines("ternctl: ", problems);
  if (!problems.empty()) answer.exit_code = kFailed;
  if (refused) {
    answer.problem +=
        "ternctl: nothing was imported; resolve the problems above, or use --force to import the "
        "rest\n";
  }
  if (imported) {
    try {
      const std::string rejected = SendPlan(port, database, plan);
      if (!rejected.empty()) answer.exit_code = kFailed;
      answer.problem += rejected;
    } catch (const std::exception& error) {
      return Failure(fmt::format(
          "the import was interrupted: {}; a session may be incomplete, so repeat the import with "
          "--replace-sessions before clients connect",
          error.what()));
    }
  }
  const Json counts = CountPlan(plan);
  if (output == Output::kJson) {
    Json summary = {{"imported", imported}, {"problems", problems}, {"warnings", warnings}};
    summary.update(counts);
    answer.output = summary.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
  } else {
    answer.output = FormatCounts(counts, imported);
  }
  return answer;
}

}  // namespace tern::ctl::mosquitto
