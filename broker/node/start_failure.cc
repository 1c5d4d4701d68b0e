#include "broker/node/start_failure.h"

#include <new>
#include <string>
#include <system_error>
#include <thread>

#include "storage/base/damage.h"
#include "storage/disk/data_dir_lock.h"

namespace tern::node {
namespace {

std::string DescribeSystemError(const std::system_error& error) {
  std::string text = error.what();
  // std::thread reports no more than the error number.
  if (error.code() == std::errc::resource_unavailable_try_again) {
    return "cannot create a thread: " + text +
           "; raise the limit on processes (ulimit -u, TasksMax, --pids-limit) or on memory, or "
           "lower node.threads";
  }
  if (error.code() == std::errc::too_many_files_open) {
    return text + "; raise the hard limit on open files (ulimit -n, LimitNOFILE, --ulimit nofile)";
  }
  return text;
}

[[noreturn]] void ExitAfterFailedStart() noexcept {
  try {
    if (const std::exception_ptr error = std::current_exception()) std::rethrow_exception(error);
    log::Fatal(ExitCode::kFailure, "cannot start: internal error; please report it with this log");
  } catch (const disk::DataDirError& error) {
    if (error.kind() == disk::DataDirError::Kind::kCorrupt) {
      ExitOnDamage(Damage::kCorrupt, error.what());
    }
    log::Fatal(ExitCode::kDataDirectory, error.what());
  } catch (const std::system_error& error) {
    log::Fatal(ExitCode::kFailure, DescribeSystemError(error));
  } catch (const std::bad_alloc&) {
    log::Fatal(ExitCode::kFailure, "cannot start: out of memory; raise the limit (ulimit -v)");
  } catch (const std::exception& error) {
    log::Fatal(ExitCode::kFailure, error.what());
  } catch (...) {
    log::Fatal(ExitCode::kFailure, "cannot start: unknown error; please report it with this log");
  }
}

}  // namespace

StartFailureHandler::StartFailureHandler() : previous_(std::set_terminate(ExitAfterFailedStart)) {}

void ThreadProbe::CheckIfDue() {
  const auto now = std::chrono::steady_clock::now();
  if (now < due_) return;
  due_ = now + std::chrono::seconds(1);
  std::thread([] {}).join();
}

}  // namespace tern::node
