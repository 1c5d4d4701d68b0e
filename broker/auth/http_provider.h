// Clients that an HTTP service knows.
//
// One thread of its own (HttpPoster) drives all requests, so a slow service holds up
// nobody but those who wait for it. Bounded in every direction: requests at once, requests that
// wait, time, size of an answer, cached answers. A service that fails is left alone for a while
// (CircuitBreaker), and whoever asks meanwhile is told at once that the broker cannot say.
// The cache holds "allowed" only, under a hash of everything the service was told but the port.
//
// Life: made and destroyed by the Authority; Stop() ends the thread, questions without answer stay
// so.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "broker/auth/provider.h"
#include "broker/config/settings.h"
#include "storage/base/counter.h"

namespace tern::auth {

struct HttpCounters {
  Counter requests;    // sent to the service
  Counter failures;    // that came to nothing
  Counter cache_hits;  // answered without asking
  Counter refused;     // not asked: the breaker was open
  Gauge active;        // requests in progress
  Gauge open;          // 1 while the breaker is open
};

class HttpProvider final : public Provider {
 public:
  // Throws std::runtime_error when libcurl cannot be set up.
  explicit HttpProvider(const config::AuthHttp& settings);
  ~HttpProvider() override;
  HttpProvider(const HttpProvider&) = delete;
  HttpProvider& operator=(const HttpProvider&) = delete;

  [[nodiscard]] std::string_view name() const noexcept override { return "http"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override {
    return credentials.user_name.has_value() || credentials.password.has_value();
  }
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override;

  // Any thread.
  [[nodiscard]] std::size_t queue() const noexcept {
    return waiting_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] const HttpCounters& counters() const noexcept { return counters_; }
  // Forgets cached answers.
  void ForgetAnswers();
  void Stop();

 private:
  class Driver;

  const config::AuthHttp settings_;
  HttpCounters counters_;
  std::atomic<std::size_t> waiting_{0};  // not yet sent to the service
  std::unique_ptr<Driver> driver_;
};

}  // namespace tern::auth
