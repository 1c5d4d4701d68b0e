#include "broker/net/dial/dialer.h"

#include <netdb.h>
#include <pthread.h>

#include <atomic>
#include <list>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "broker/net/dial/dial_files.h"
#include "broker/net/dial/resolver.h"
#include "broker/net/dial/tcp_connect.h"
#include "broker/net/dial/waiter.h"
#include "broker/net/tls/tls_pipe.h"
#include "broker/net/websocket/client_pipe.h"
#include "storage/base/check.h"

namespace tern::net {
namespace {

DialResult FailDial(std::string error) {
  DialResult result;
  result.error = std::move(error);
  return result;
}

DialResult FailForResources(const std::system_error& error) {
  return FailDial(std::string("cannot dial: ") + error.what() +
                  "; raise the process's limits on threads and open files");
}

// Errors name this rather than the URL, whose query may hold a token.
std::string FormatHostAndPort(const config::BridgeAddress& address) {
  const bool ipv6 = address.host.contains(':');
  return (ipv6 ? '[' + address.host + ']' : address.host) + ':' + std::to_string(address.port);
}

std::string FormatHostField(const config::BridgeAddress& address) {
  std::string field = FormatHostAndPort(address);
  if (address.port == (address.tls ? 443 : 80)) field.erase(field.rfind(':'));
  return field;
}

// Returns the error, or nothing if the pipe is open.
std::string OpenLayer(Pipe& pipe, const std::string& layer, const DialWaiter& waiter) {
  while (true) {
    const IoResult result = pipe.Open();
    if (result.status == IoStatus::kOk) return {};
    if (result.status != IoStatus::kWouldBlock) {
      if (!pipe.trouble().empty()) return std::string(pipe.trouble());
      return layer + ": the connection was lost during the handshake; see the remote's log";
    }
    if (!waiter.Wait(pipe.fd(), result.wait == Readiness::kReadable ? POLLIN : POLLOUT)) {
      return layer + ": the handshake " + waiter.DescribeTimeout() +
             "; check the scheme and the port, and that the remote is responsive";
    }
  }
}

// Replaces `pipe` by its opened layers. Returns the error, or nothing.
std::string OpenLayers(std::unique_ptr<Pipe>& pipe, const config::BridgeAddress& address,
                       const DialFiles& files, const DialWaiter& waiter) {
  if (address.tls) {
    pipe = tls::TlsPipe::MakeClient(std::move(pipe), files.connector);
    if (pipe == nullptr) return "tls: out of memory";
    std::string error = OpenLayer(*pipe, "tls", waiter);
    if (!error.empty()) return error;
  }
  if (!address.websocket) return {};
  pipe = std::make_unique<websocket::ClientPipe>(std::move(pipe), FormatHostField(address),
                                                 address.path);
  return OpenLayer(*pipe, "websocket", waiter);
}

DialResult RunDial(const config::Bridge& bridge, const config::BridgeAddress& address,
                   HostResolver& resolver, const DialWaiter& waiter) {
  DialFiles files = LoadDialFiles(bridge, address);
  if (!files.problems.empty()) {
    return FailDial(files.problems.front().key + ": " + files.problems.front().sentence);
  }
  std::optional<sockaddr_storage> source;
  if (!bridge.bind.empty()) {
    const Resolution parsed = LookUpHost(bridge.bind, AI_NUMERICHOST);
    if (parsed.addresses.empty()) return FailDial("bind: " + bridge.bind + " is not an IP address");
    source = parsed.addresses.front();
  }
  Resolution resolution = resolver.Resolve(address.host, waiter);
  if (resolution.addresses.empty()) {
    return FailDial("cannot resolve " + address.host + ": " + resolution.error +
                    "; check the name and this node's DNS settings");
  }
  // The first failed handshake says more than the failures that follow it.
  std::string error;
  while (!resolution.addresses.empty()) {
    DialResult result = ConnectTcp(resolution.addresses, address.port, source, waiter);
    if (result.pipe == nullptr) {
      if (!error.empty()) break;
      return FailDial("cannot connect to " + FormatHostAndPort(address) + " (" + result.error +
                      "); check the address, the network, and that the remote is running");
    }
    const std::string failure = OpenLayers(result.pipe, address, files, waiter);
    if (failure.empty()) {
      result.password = std::move(files.password);
      return result;
    }
    if (error.empty()) error = "cannot connect to " + FormatHostAndPort(address) + ": " + failure;
  }
  return FailDial(std::move(error));
}

// Dial threads use OpenSSL, so they are cancelled and joined: none may run while the process exits.
class ThreadDialer final : public Dialer {
 public:
  ThreadDialer(std::chrono::milliseconds timeout, LookUpFunction look_up)
      : timeout_(timeout), resolver_(std::move(look_up)) {}

  ~ThreadDialer() override {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    cancelled_.Set();
    for (Job& job : jobs_) job.thread.join();
  }

  void Dial(const config::Bridge& bridge, std::size_t address, Done done) override {
    TERN_CHECK(address < bridge.addresses.size(), "the bridge has the dialled address");
    std::unique_lock lock(mutex_);
    if (stopping_) return;
    JoinFinishedJobs();
    Job& job = jobs_.emplace_back();
    job.done = std::move(done);
    try {
      job.thread = std::thread([this, &job, bridge, address] { RunJob(job, bridge, address); });
    } catch (const std::system_error& error) {
      const Done report = std::move(job.done);
      jobs_.pop_back();
      lock.unlock();
      report(FailForResources(error));
    }
  }

 private:
  struct Job {
    Done done;
    std::thread thread;
    std::atomic<bool> finished{false};
  };

  void RunJob(Job& job, const config::Bridge& bridge, std::size_t address) {
    ::pthread_setname_np(::pthread_self(), "dial");
    {
      DialResult result;
      try {
        result =
            RunDial(bridge, bridge.addresses[address], resolver_, DialWaiter(timeout_, cancelled_));
      } catch (const std::system_error& error) {
        result = FailForResources(error);
      }
      if (!stopping_) job.done(std::move(result));
      job.done = nullptr;
    }
    job.finished = true;
  }

  void JoinFinishedJobs() {
    for (auto job = jobs_.begin(); job != jobs_.end();) {
      if (job->finished) {
        job->thread.join();
        job = jobs_.erase(job);
      } else {
        ++job;
      }
    }
  }

  const std::chrono::milliseconds timeout_;
  HostResolver resolver_;
  PollableFlag cancelled_;
  std::mutex mutex_;  // guards jobs_ until stopping_ is set; the list is fixed from then on
  std::list<Job> jobs_;
  std::atomic<bool> stopping_{false};
};

}  // namespace

std::unique_ptr<Dialer> MakeDialer(std::chrono::milliseconds timeout, LookUpFunction look_up) {
  return std::make_unique<ThreadDialer>(timeout, std::move(look_up));
}

std::unique_ptr<Dialer> MakeDialer(std::chrono::milliseconds timeout) {
  return MakeDialer(timeout, [](const std::string& host) { return LookUpHost(host); });
}

}  // namespace tern::net
