#include "broker/net/tls/tls_layer.h"

#include <algorithm>
#include <ctime>
#include <utility>

namespace tern::tls {

TlsLayer::TlsLayer(Options options, Complaints& complaints)
    : options_(std::move(options)), current_(ContextSet::Load(options_, complaints)) {}

std::shared_ptr<const ContextSet> TlsLayer::Current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::unique_ptr<net::Pipe> TlsLayer::Wrap(std::unique_ptr<net::Pipe> below) {
  return TlsPipe::Make(std::move(below), Current(), options_.user_name, *this);
}

bool TlsLayer::Reload(Complaints& complaints) {
  std::shared_ptr<const ContextSet> fresh = ContextSet::Load(options_, complaints);
  // A set that has expired already must still be able to take a new CRL or CA.
  if (fresh != nullptr &&
      fresh->not_after() < std::min<std::int64_t>(std::time(nullptr), not_after())) {
    complaints.problems.push_back({"cert", "the new certificate has expired; renew it"});
    fresh = nullptr;
  }
  stale_ = fresh == nullptr;
  if (fresh == nullptr) {
    ++failed_reloads_;
    return false;
  }
  const std::lock_guard lock(mutex_);
  current_.swap(fresh);
  ++reloads_;
  return true;
}

std::int64_t TlsLayer::not_after() const {
  return Current()->not_after();
}

}  // namespace tern::tls
