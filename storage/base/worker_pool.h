// Fork-join parallelism for state that one thread owns. The owner divides the state into disjoint
// parts, calls Fork(), works on one part itself, and continues when all workers have finished.
//
// During a fork, code may change only its own part and read only what no part changes. It reaches
// anything else through RunSerially() or Lock(). Both cost nothing outside a fork, so the same code
// also runs without workers.
#pragma once

#include <semaphore.h>

#include <cstddef>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace tern {

class WorkerPool {
 public:
  using Job = std::function<void(std::size_t worker)>;
  using Guard = std::unique_lock<std::mutex>;

  // Worker 0 is the owner. The others get threads that are named `name`-1, `name`-2 and so on.
  // Without `has_threads` the owner runs them one after the other, for deterministic simulations.
  // Throws std::system_error if a thread cannot be started.
  WorkerPool(std::size_t workers, const std::string& name, bool has_threads = true);
  ~WorkerPool() { StopThreads(); }
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  [[nodiscard]] std::size_t size() const { return workers_.size(); }

  // Runs `job` on each of these distinct workers, and then what they have passed to RunSerially().
  void Fork(std::span<const std::size_t> workers, const Job& job);

  // Whether the caller is part of a job.
  [[nodiscard]] static bool IsForked() { return current != nullptr; }

  // Calls `call` at once, or in a job after the fork. One worker's calls keep their order.
  template <typename Call>
  static void RunSerially(Call&& call) {
    if (!IsForked()) return call();
    current->deferred.emplace_back(std::forward<Call>(call));
  }

  // In a job, excludes the other workers. For short accesses whose result is needed at once.
  [[nodiscard]] static Guard Lock() { return IsForked() ? Guard(*current->shared_mutex) : Guard(); }

 private:
  // std::counting_semaphore spins and yields before it sleeps. A mutex and a condition variable
  // would order the workers of a fork, and so hide their races from ThreadSanitizer.
  class Semaphore {
   public:
    Semaphore() { ::sem_init(&semaphore_, 0, 0); }
    ~Semaphore() { ::sem_destroy(&semaphore_); }
    Semaphore(const Semaphore&) = delete;
    Semaphore& operator=(const Semaphore&) = delete;

    void Post() { ::sem_post(&semaphore_); }
    void Wait();

   private:
    sem_t semaphore_{};
  };
  struct alignas(64) Worker {
    Semaphore start;
    std::vector<std::function<void()>> deferred;
    std::mutex* shared_mutex = nullptr;
    std::thread thread;
  };

  void RunThread(std::size_t number, const std::string& name);
  void RunJob(std::size_t number) noexcept;
  void StopThreads();

  static inline thread_local Worker* current = nullptr;

  std::vector<Worker> workers_;
  std::mutex shared_mutex_;
  const Job* job_ = nullptr;  // null: a thread that is woken exits
  Semaphore finished_;
  std::size_t forks_ = 0;
};

}  // namespace tern
