// The TLS of one listener: makes its pipes with the set of certificates that is in force, and
// replaces the set while connections live on with the one they were opened with.
//
// Life: see net::PipeLayer. Wrap() from any handshaker; Reload() from one thread,
// which may block on files; counters from any.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "broker/net/pipe_layer.h"
#include "broker/net/tls/handshake_result.h"
#include "broker/net/tls/options.h"
#include "broker/net/tls/tls_pipe.h"

namespace tern::tls {

class TlsLayer final : public net::PipeLayer, private HandshakeObserver {
 public:
  // Loads the first set. With problems in `complaints` there is none, and the layer may only be
  // destroyed.
  TlsLayer(Options options, Complaints& complaints);

  std::unique_ptr<net::Pipe> Wrap(std::unique_ptr<net::Pipe> below) override;
  [[nodiscard]] bool IsRevoked(const net::Pipe& pipe) const override {
    return Current()->IsRevoked(pipe.GetSsl());
  }

  // Loads a new set from the same files. With problems the old one stays in force; false then.
  bool Reload(Complaints& complaints);

  [[nodiscard]] std::uint64_t handshakes(HandshakeResult result) const noexcept {
    return handshakes_[static_cast<std::size_t>(result)].load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t resumptions() const noexcept { return resumptions_; }
  [[nodiscard]] std::uint64_t reloads() const noexcept { return reloads_; }
  [[nodiscard]] std::uint64_t failed_reloads() const noexcept { return failed_reloads_; }
  // What is in the files now is not what is in force, because it was refused.
  [[nodiscard]] bool stale() const noexcept { return stale_; }
  // When the first certificate in force ends, in seconds since 1970; 0 without any.
  [[nodiscard]] std::int64_t not_after() const;
  [[nodiscard]] ValiditiesBySetting validities() const { return Current()->validities(); }

 private:
  void OnHandshake(HandshakeResult result) override {
    handshakes_[static_cast<std::size_t>(result)].fetch_add(1, std::memory_order_relaxed);
  }
  void OnResumption() override { resumptions_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] std::shared_ptr<const ContextSet> Current() const;

  const Options options_;
  mutable std::mutex mutex_;  // Guards current_; held for a copy only, once per handshake.
  std::shared_ptr<const ContextSet> current_;
  std::array<std::atomic<std::uint64_t>, kHandshakeResults> handshakes_{};
  std::atomic<std::uint64_t> resumptions_{0};
  std::atomic<std::uint64_t> reloads_{0};
  std::atomic<std::uint64_t> failed_reloads_{0};
  std::atomic<bool> stale_{false};
};

}  // namespace tern::tls
