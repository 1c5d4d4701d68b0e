#include "broker/node/service_notifier.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "storage/base/log.h"

namespace tern::node {
namespace {

// Longer than a restarted node needs to get its lease from a working cluster, so that in a rolling
// restart `systemctl restart` returns when the node serves.
constexpr auto kPeerWaitBeforeReady = std::chrono::seconds(10);
constexpr timeval kNotifySendTimeout{5, 0};

void WarnOfNotifyFailure(std::string_view reason) {
  log::Warn("cannot notify the service manager; check NOTIFY_SOCKET", {{"error", reason}});
}

}  // namespace

ServiceNotifier::ServiceNotifier() {
  const char* variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable == nullptr ? "" : variable;
  if (path.empty()) return;
  if ((path[0] != '/' && path[0] != '@') || path.size() >= sizeof(address_.sun_path)) {
    WarnOfNotifyFailure("expected /PATH or @NAME of a Unix socket, at most 107 bytes");
    return;
  }
  address_.sun_family = AF_UNIX;
  path.copy(address_.sun_path, path.size());
  if (path[0] == '@') address_.sun_path[0] = '\0';
  address_size_ = static_cast<unsigned>(offsetof(sockaddr_un, sun_path) + path.size());
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (socket_ < 0) {
    WarnOfNotifyFailure(std::strerror(errno));
    return;
  }
  setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &kNotifySendTimeout, sizeof(kNotifySendTimeout));
}

ServiceNotifier::~ServiceNotifier() {
  if (socket_ >= 0) close(socket_);
}

void ServiceNotifier::ReportWaiting() {
  const auto now = std::chrono::steady_clock::now();
  if (!waiting_since_) waiting_since_ = now;
  Report(now - *waiting_since_ >= kPeerWaitBeforeReady,
         "Not serving clients: waiting for other nodes of the cluster");
}

void ServiceNotifier::ReportRunning(std::string_view problem, bool arbiter) {
  const char* const healthy = arbiter ? "Running as an arbiter" : "Serving clients";
  Report(true, problem.empty() ? healthy : "Degraded: " + std::string(problem));
}

void ServiceNotifier::ReportReloading() {
  ready_ = false;
  // steady_clock is CLOCK_MONOTONIC.
  const auto now = std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
  Send("RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now.count()));
}

void ServiceNotifier::ReportStopping() {
  Send("STOPPING=1\nSTATUS=Stopping");
}

void ServiceNotifier::Report(bool ready, const std::string& status) {
  if (ready == ready_ && status == status_) return;
  Send((ready && !ready_ ? "READY=1\nSTATUS=" : "STATUS=") + status);
  ready_ = ready;
  status_ = status;
}

void ServiceNotifier::Send(const std::string& message) {
  if (socket_ < 0) return;
  while (sendto(socket_, message.data(), message.size(), MSG_NOSIGNAL,
                reinterpret_cast<const sockaddr*>(&address_), address_size_) < 0) {
    if (errno == EINTR) continue;
    WarnOfNotifyFailure(std::strerror(errno));
    return;
  }
}

}  // namespace tern::node
