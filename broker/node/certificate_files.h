// Reloads the files of TLS listeners when they were replaced, and when it is told to (SIGHUP). File
// I/O may block, so it watches them on a thread of its own.
//
// Life: made by Listeners with its layers, which outlive it; Start()ed and Stop()ped by the node.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "broker/net/timer_wheel.h"
#include "broker/net/tls/tls_layer.h"
#include "broker/net/worker_loop.h"

namespace tern::node {

class CertificateFiles final : private net::TimerOwner {
 public:
  // How often the files are looked at; a change is taken over after two looks.
  static constexpr std::uint32_t kLookMs = 1000;
  // A set that was refused is tried again after so many looks: what was wrong may have been no
  // fault of the files, such as a process without descriptors.
  static constexpr std::uint32_t kLooksPerRetry = 60;

  CertificateFiles() : loop_(0, "certificates"), timer_(*this) {}

  // Before Start().
  void Add(std::string listener, tls::TlsLayer& layer) {
    watched_.push_back({std::move(listener), &layer, 0});
  }

  // Does nothing without layers.
  void Start();
  void Stop();
  // Reloads all on the caller's thread, and adds what was refused to `problems`.
  void ReloadAll(std::vector<std::string>& problems);

 private:
  struct Watched {
    std::string listener;
    tls::TlsLayer* layer;
    std::uint32_t looks_since_refusal = 0;
  };

  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  static void Look(Watched& watched);
  // Returns the problems, which it has logged.
  static std::vector<tls::Complaint> Reload(Watched& watched);

  std::mutex mutex_;  // held while files are read
  std::vector<Watched> watched_;
  net::WorkerLoop loop_;
  net::Timer timer_;
};

}  // namespace tern::node
