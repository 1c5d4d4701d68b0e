#include "broker/net/tls/tls_layer.h"

#include <utility>

namespace tern::tls {
namespace {

std::vector<std::string> FilesOf(const Options& options) {
  std::vector<std::string> files = options.certs;
  files.insert(files.end(), options.keys.begin(), options.keys.end());
  for (const std::string* file : {&options.chain_ca, &options.client_ca, &options.crl,
                                  &options.psk_file, &options.ticket_secret_file}) {
    if (!file->empty()) files.push_back(*file);
  }
  return files;
}

}  // namespace

// The watch looks first: what changes while the set is loaded is seen as a change.
TlsLayer::TlsLayer(Options options, Complaints& complaints)
    : options_(std::move(options)),
      watch_(FilesOf(options_)),
      current_(ContextSet::Load(options_, complaints)) {}

std::shared_ptr<const ContextSet> TlsLayer::Current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::unique_ptr<net::Pipe> TlsLayer::Wrap(std::unique_ptr<net::Pipe> below) {
  return TlsPipe::Make(std::move(below), Current(), options_.user_name, *this);
}

bool TlsLayer::Reload(Complaints& complaints) {
  watch_.Remember();
  std::shared_ptr<const ContextSet> fresh = ContextSet::Load(options_, complaints);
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
