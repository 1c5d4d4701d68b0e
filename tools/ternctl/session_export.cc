#include "tools/ternctl/session_export.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <thread>
#include <vector>

#include "tools/ternctl/backup.h"
#include "tools/ternctl/backup_io.h"

namespace tern::ctl {
namespace {

constexpr std::uint32_t kShortExpirySeconds = 3600;
constexpr long kNotFound = 404;
// Each occupies a worker of the admin port.
constexpr std::uint32_t kParallelShards = 4;

// Sessions by expiry, in a file. Those with the same expiry form a linked list, so the memory use
// does not depend on their number.
class PostponedSessions {
 public:
  explicit PostponedSessions(const std::string& folder)
      : folder_(folder), file_(OpenScratchFile(folder)) {}

  [[nodiscard]] bool is_usable() const { return file_.is_open(); }

  void Add(std::uint32_t expiry_s, const Json& first_page) {
    std::int64_t& newest = newest_.try_emplace(expiry_s, kNone).first->second;
    const std::string line = std::to_string(newest) + ' ' + first_page.dump() + '\n';
    newest = size_;
    size_ += std::ssize(line);
    file_ << line;
    Check();
  }

  // The longest expiry first.
  void ForEach(const std::function<void(const Json&)>& visit) {
    for (auto [expiry_s, offset] : newest_) {
      while (offset != kNone) {
        std::string line;
        std::getline(file_.seekg(offset) >> offset, line);
        Check();
        visit(Json::parse(line));
      }
    }
  }

 private:
  static constexpr std::int64_t kNone = -1;

  // Other threads see a failed stream too, but not the errno of its failure.
  void Check() {
    if (file_) return;
    if (error_ == 0) error_ = errno;
    throw std::runtime_error("a temporary file in " + folder_ + ": " + std::strerror(error_));
  }

  const std::string folder_;
  std::fstream file_;
  int error_ = 0;
  std::int64_t size_ = 0;
  std::map<std::uint32_t, std::int64_t, std::greater<>> newest_;  // offsets by expiry
};

// Nothing if the session, or the call, does not exist.
std::optional<Json> ReadPage(const AdminPort& port, const char* path,
                             const AdminPort::Fields& fields) {
  try {
    return AskUntilItIsDone(port, "GET", path, fields);
  } catch (const Refusal& refusal) {
    if (refusal.status() != kNotFound) throw;
    return std::nullopt;
  }
}

class SessionExporter {
 public:
  SessionExporter(const std::string& scratch_folder, const SessionSink& take)
      : take_(take), postponed_(scratch_folder) {}

  void Run(const AdminPort& port) {
    if (const auto probe = ReadPage(port, kShardPath, {{"shard", "0"}})) {
      ReadShards(port, probe->at("shards").get<std::uint32_t>());
    } else {
      ReadOneByOne(port);
    }
    postponed_.ForEach([&](const Json& first_page) { Write(port, first_page); });
  }

 private:
  static constexpr const char* kShardPath = "/export/shards/{shard}";
  static constexpr const char* kSessionPath = "/export/sessions/{client_id}";

  void ReadShards(const AdminPort& port, std::uint32_t shards) {
    std::atomic<std::uint32_t> next_shard = 0;
    const auto read = [&] {
      try {
        // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): Ask() is not thread-safe
        const AdminPort own(port);
        for (std::uint32_t shard = next_shard++; shard < shards; shard = next_shard++) {
          ReadShard(own, shard, shards, "");
        }
      } catch (...) {
        has_failed_ = true;
        throw;
      }
    };
    // Each keeps a core busy, here or in the broker, which may share this machine.
    std::vector<std::future<void>> readers(
        std::clamp(std::thread::hardware_concurrency() / 2, 1U, kParallelShards));
    for (auto& reader : readers) reader = std::async(std::launch::async, read);
    for (auto& reader : readers) reader.get();
  }

  // What was in `shard` when there were `shards`, from the cursor on.
  void ReadShard(const AdminPort& port, std::uint32_t shard, std::uint32_t shards,
                 std::string cursor) {
    while (!has_failed_) {
      const Json page = AskUntilItIsDone(port, "GET", kShardPath,
                                         {{"shard", std::to_string(shard)},
                                          {"shards", std::to_string(shards)},
                                          {"cursor", cursor}});
      {
        const std::scoped_lock lock(mutex_);
        for (const Json& first_page : page.at("sessions")) Add(port, first_page);
      }
      shards = std::max(shards, page.value("shards", 0U));
      for (const Json& child : page.value("children", Json::array())) {
        ReadShard(port, child.get<std::uint32_t>(), shards, cursor);
      }
      cursor = page.value("next", "");
      if (cursor.empty()) return;
    }
  }

  // For a cluster that may still have a node of 0.8.0.
  void ReadOneByOne(const AdminPort& port) {
    std::string cursor;
    do {
      const Json page =
          AskUntilItIsDone(port, "GET", "/sessions", {{"limit", "1000"}, {"cursor", cursor}});
      for (const Json& session : page.at("sessions")) {
        if (session.at("session_expiry_s") == 0) continue;
        const auto first_page =
            ReadPage(port, kSessionPath, {{"client_id", session.at("client_id")}});
        if (first_page) Add(port, *first_page);
      }
      cursor = page.value("next", "");
    } while (!cursor.empty());
  }

  void Add(const AdminPort& port, const Json& first_page) {
    const auto expiry_s = first_page.at("session").at("session_expiry_s").get<std::uint32_t>();
    if (expiry_s <= kShortExpirySeconds && postponed_.is_usable()) {
      postponed_.Add(expiry_s, first_page);
    } else {
      Write(port, first_page);
    }
  }

  void Write(const AdminPort& port, const Json& first_page) {
    const Json& session = first_page.at("session");
    take_("session", session);
    for (std::string cursor = WriteMessages(first_page); !cursor.empty();) {
      const auto page = ReadPage(port, kSessionPath,
                                 {{"client_id", session.at("client_id")}, {"cursor", cursor}});
      cursor = page ? WriteMessages(*page) : "";
    }
  }

  // Returns the cursor of the next page.
  std::string WriteMessages(const Json& page) {
    for (const Json& message : page.at("queued")) take_("queued", message);
    return page.value("next", "");
  }

  const SessionSink& take_;
  PostponedSessions postponed_;
  std::mutex mutex_;  // of the two above; a session's lines stay together
  std::atomic<bool> has_failed_ = false;
};

}  // namespace

void ExportSessions(const AdminPort& port, const std::string& scratch_folder,
                    const SessionSink& take) {
  SessionExporter(scratch_folder, take).Run(port);
}

}  // namespace tern::ctl
