// Turns every failure during start-up into one error line and a documented exit code.
//
// A node that has only half started cannot be torn down safely: some of its threads run, and
// RocksDB and gRPC do not survive an exception that unwinds through them. So start-up exceptions
// are not caught. They reach std::terminate, on whichever thread, with the stack intact, and the
// process exits from there. That is as safe for the data as kill -9. The one exception is
// ListenError.
#pragma once

#include <chrono>
#include <exception>

namespace tern::node {

// Life: made by main before the first thread. Only one may exist.
class StartFailureHandler {
 public:
  StartFailureHandler();
  ~StartFailureHandler() { Uninstall(); }
  StartFailureHandler(const StartFailureHandler&) = delete;
  StartFailureHandler& operator=(const StartFailureHandler&) = delete;

  // Call when the node serves. From then on an uncaught exception is a bug and dumps core.
  void Uninstall() { std::set_terminate(previous_); }

 private:
  const std::terminate_handler previous_;
};

// Throws std::system_error if the process cannot create another thread. gRPC ignores that error and
// stalls, so a node that waits for its peers has to find out by itself. Checks once a second at
// most.
class ThreadProbe {
 public:
  void CheckIfDue();

 private:
  std::chrono::steady_clock::time_point due_ =
      std::chrono::steady_clock::now() + std::chrono::seconds(1);
};

}  // namespace tern::node
