// A bounded queue of finished lines and one thread that writes them to stderr; spdlog gives both.
#include "storage/base/log.h"

#include <spdlog/async_logger.h>
#include <spdlog/details/thread_pool.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>

#include "storage/base/fatal.h"
#include "storage/base/log_line.h"

namespace tern::log {
namespace {

// Lines waiting for stderr. When it is full the oldest goes: nobody waits for a terminal.
// spdlog fills in 400 bytes for each at the start.
constexpr std::size_t kQueuedLinesMax = 2048;
constexpr auto kDropReportInterval = std::chrono::seconds(1);
constexpr auto kDrainTimeMax = std::chrono::seconds(5);

std::atomic<Level> g_level{Level::kInfo};
std::atomic<Format> g_format{Format::kText};
std::atomic<bool> g_writer_started{false};

class Writer {
 public:
  Writer()
      : sink_(std::make_shared<spdlog::sinks::stderr_sink_mt>()),
        pool_(std::make_shared<spdlog::details::thread_pool>(kQueuedLinesMax, 1)),
        logger_(std::make_shared<spdlog::async_logger>(
            "ternmq", sink_, pool_, spdlog::async_overflow_policy::overrun_oldest)) {
    sink_->set_pattern("%v");
    logger_->set_level(spdlog::level::trace);
    g_writer_started = true;
  }

  void Write(const std::string& line) {
    if (pool_) {
      logger_->log(spdlog::level::info, spdlog::string_view_t(line.data(), line.size()));
    } else {
      sink_->log(spdlog::details::log_msg("ternmq", spdlog::level::info,
                                          spdlog::string_view_t(line.data(), line.size())));
    }
  }

  // Waits for the lines that are queued now. Unlike Stop(), safe while other threads log.
  void Drain() {
    if (!pool_) return;
    logger_->flush();  // Queues a marker: when it is taken, all lines before it are written.
    const auto deadline = std::chrono::steady_clock::now() + kDrainTimeMax;
    while (pool_->queue_size() != 0 && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

  // Joins the thread, which writes what is queued first.
  void Stop() {
    dropped_at_stop_ = Dropped();
    logger_.reset();
    pool_.reset();
  }

  [[nodiscard]] std::uint64_t Dropped() const {
    return pool_ ? pool_->overrun_counter() : dropped_at_stop_;
  }

  // How many lines went since this was last reported; 0 most of the time without looking.
  std::uint64_t DroppedSinceLastReport() {
    const auto now = std::chrono::steady_clock::now();
    const auto ticks = now.time_since_epoch().count();
    auto next = next_report_.load(std::memory_order_relaxed);
    const auto then = (now + kDropReportInterval).time_since_epoch().count();
    if (ticks < next || !next_report_.compare_exchange_strong(next, then)) return 0;
    const std::uint64_t dropped = Dropped();
    return dropped - reported_.exchange(dropped);
  }

 private:
  std::shared_ptr<spdlog::sinks::stderr_sink_mt> sink_;
  std::shared_ptr<spdlog::details::thread_pool> pool_;
  std::shared_ptr<spdlog::async_logger> logger_;
  std::uint64_t dropped_at_stop_ = 0;
  std::atomic<std::chrono::steady_clock::rep> next_report_{0};
  std::atomic<std::uint64_t> reported_{0};
};

Writer& TheWriter() {
  static Writer writer;
  return writer;
}

void WriteAt(std::chrono::system_clock::time_point now, Level level, std::string_view sentence,
             Fields fields) {
  std::string line;
  line.reserve(256);
  FormatLine(g_format.load(std::memory_order_relaxed), level, now, sentence,
             {fields.begin(), fields.size()}, line);
  TheWriter().Write(line);
}

}  // namespace

void Configure(Level level, Format format) {
  g_level.store(level, std::memory_order_relaxed);
  g_format.store(format, std::memory_order_relaxed);
  TheWriter();
}

void SetLevel(Level level) {
  g_level.store(level, std::memory_order_relaxed);
}

bool Enabled(Level level) {
  return level != Level::kOff && level >= g_level.load(std::memory_order_relaxed);
}

void Write(Level level, std::string_view sentence, Fields fields) {
  const auto now = std::chrono::system_clock::now();
  WriteAt(now, level, sentence, fields);
  if (const std::uint64_t dropped = TheWriter().DroppedSinceLastReport()) {
    WriteAt(now, Level::kWarn, "stderr is too slow, log lines were dropped", {{"lines", dropped}});
  }
}

std::uint64_t DroppedLines() {
  return TheWriter().Dropped();
}

void Fatal(ExitCode code, std::string_view sentence, Fields fields) {
  // The error may be that the writer's thread could not be created.
  if (g_writer_started) TheWriter().Drain();
  std::string line;
  FormatLine(g_format.load(std::memory_order_relaxed), Level::kError,
             std::chrono::system_clock::now(), sentence, {fields.begin(), fields.size()}, line);
  line += '\n';
  static_cast<void>(std::fputs(line.c_str(), stderr));
  _exit(static_cast<int>(code));
}

void Shutdown() {
  TheWriter().Stop();
}

}  // namespace tern::log
