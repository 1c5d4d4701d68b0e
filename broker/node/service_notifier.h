// Reports the node's state to systemd (Type=notify), by the datagram protocol of sd_notify(3).
//
// A node is ready when it accepts clients. A cluster node may wait for its peers for any length of
// time, during bootstrap or without a quorum, and must then hold up neither the boot nor a package
// upgrade. So it also reports readiness after a bounded wait, with a status that says what it
// lacks.
#pragma once

#include <sys/un.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace tern::node {

// Used by the main thread only. Does nothing unless NOTIFY_SOCKET is set.
class ServiceNotifier {
 public:
  ServiceNotifier();
  ~ServiceNotifier();
  ServiceNotifier(const ServiceNotifier&) = delete;
  ServiceNotifier& operator=(const ServiceNotifier&) = delete;

  // Call repeatedly while the start waits for other nodes.
  void ReportWaiting();
  // Call after the start and after each reload, and now and then. `problem` says why clients are
  // not served, or is empty. Only changes are sent.
  void ReportRunning(std::string_view problem, bool arbiter = false);
  void ReportReloading();
  void ReportStopping();

 private:
  void Report(bool ready, const std::string& status);
  void Send(const std::string& message);

  int socket_ = -1;
  sockaddr_un address_{};
  unsigned address_size_ = 0;
  std::optional<std::chrono::steady_clock::time_point> waiting_since_;
  bool ready_ = false;
  std::string status_;
};

}  // namespace tern::node
