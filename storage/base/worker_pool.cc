#include "storage/base/worker_pool.h"

#include <pthread.h>

#include <cerrno>

#include "storage/base/check.h"

namespace tern {

void WorkerPool::Semaphore::Wait() {
  while (::sem_wait(&semaphore_) != 0) TERN_CHECK(errno == EINTR, "only a signal ends the wait");
}

WorkerPool::WorkerPool(std::size_t workers, const std::string& name, bool has_threads)
    : workers_(workers) {
  for (Worker& worker : workers_) worker.shared_mutex = &shared_mutex_;
  try {
    for (std::size_t number = 1; has_threads && number < workers; ++number) {
      workers_[number].thread =
          std::thread(&WorkerPool::RunThread, this, number, name + "-" + std::to_string(number));
    }
  } catch (...) {
    StopThreads();
    throw;
  }
}

void WorkerPool::Fork(std::span<const std::size_t> workers, const Job& job) {
  TERN_CHECK(job_ == nullptr, "forks are not nested");
  job_ = &job;
  for (const std::size_t number : workers) {
    if (workers_[number].thread.joinable()) workers_[number].start.Post();
  }
  // Rotates, so that a simulation sees the workers in different orders.
  ++forks_;
  for (std::size_t i = 0; i < workers.size(); ++i) {
    const std::size_t number = workers[(forks_ + i) % workers.size()];
    if (!workers_[number].thread.joinable()) RunJob(number);
  }
  for (const std::size_t number : workers) {
    if (workers_[number].thread.joinable()) finished_.Wait();
  }
  for (const std::size_t number : workers) {
    for (const auto& call : workers_[number].deferred) call();
    workers_[number].deferred.clear();
  }
  job_ = nullptr;
}

void WorkerPool::RunThread(std::size_t number, const std::string& name) {
  ::pthread_setname_np(::pthread_self(), name.c_str());
  for (;;) {
    workers_[number].start.Wait();
    if (job_ == nullptr) return;
    RunJob(number);
    finished_.Post();
  }
}

void WorkerPool::RunJob(std::size_t number) noexcept {
  current = &workers_[number];
  (*job_)(number);
  current = nullptr;
}

void WorkerPool::StopThreads() {
  job_ = nullptr;
  for (std::size_t number = 0; number < workers_.size(); ++number) {
    if (!workers_[number].thread.joinable()) continue;
    workers_[number].start.Post();
    workers_[number].thread.join();
  }
}

}  // namespace tern
