#include "broker/admission/entrance.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "broker/admission/keyed_mix.h"
#include "storage/base/log.h"

namespace tern::admission {

using net::Entry;

std::string_view ToString(Entry entry) noexcept {
  switch (entry) {
    case Entry::kWelcome:
      return "welcome";
    case Entry::kListenerRate:
      return "listener_rate";
    case Entry::kNodeRate:
      return "node_rate";
    case Entry::kAddressRate:
      return "address_rate";
    case Entry::kBanned:
      return "banned_network";
    case Entry::kMemory:
      return "memory";
  }
  return "unknown";
}

const char* RuleOf(Entry entry) noexcept {
  switch (entry) {
    case Entry::kWelcome:
      return "";
    case Entry::kListenerRate:
      return "listeners.connect_rate";
    case Entry::kNodeRate:
      return "limits.connect_rate";
    case Entry::kAddressRate:
      return "limits.connect_rate_per_address";
    case Entry::kBanned:
      return "limits.ban_file";
    case Entry::kMemory:
      return "node.memory";
  }
  return "";
}

Entrance::Entrance(const EntranceOptions& options, const PressureGauge& pressure)
    : options_(options), pressure_(pressure), log_limit_(options.log_lines_per_second) {
  SetRates(options.node, options.per_address);
}

void Entrance::SetRates(const Rate& node, const Rate& per_address) {
  std::unique_ptr<SeenTable<TokenBucket>> table;
  if (per_address.limited()) table = std::make_unique<SeenTable<TokenBucket>>(kAddressSets);
  const std::lock_guard lock(mutex_);
  options_.node = node;
  options_.per_address = per_address;
  if (addresses_ == nullptr) addresses_ = std::move(table);
}

Entry Entrance::Knock(std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (pressure_.level() == Pressure::kFull &&
      !screened_.TryTake({options_.screened_per_second, options_.screened_per_second}, now_ms)) {
    return Entry::kMemory;
  }
  return node_.TryTake(options_.node, now_ms) ? Entry::kWelcome : Entry::kNodeRate;
}

Entry Entrance::Show(const net::PeerAddress& client, std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (net::AnyContains(banned_, client)) return Entry::kBanned;
  if (!options_.per_address.limited() || client.is_unix()) return Entry::kWelcome;
  TokenBucket& bucket = addresses_->Find(HashOf(client), now_ms);
  return bucket.TryTake(options_.per_address, now_ms) ? Entry::kWelcome : Entry::kAddressRate;
}

bool Entrance::Refused(Entry entry, const net::PeerAddress& client, std::uint64_t now_ms) {
  std::optional<log::LineLimit::Admitted> line;
  bool told = false;
  {
    const std::lock_guard lock(mutex_);
    refused_[static_cast<std::size_t>(entry)].Add();
    told = told_.TryTake({options_.told_per_second, options_.told_per_second}, now_ms);
    line = log_limit_.Admit(std::chrono::milliseconds(now_ms));
  }
  if (line) {
    log::Warn("connection refused", {{"peer", client.ToString()},
                                     {"reason", ToString(entry)},
                                     {"rule", RuleOf(entry)},
                                     {"suppressed", line->suppressed}});
  }
  return told;
}

void Entrance::SetBanned(std::vector<net::Network> networks) {
  const std::lock_guard lock(mutex_);
  banned_ = std::move(networks);
}

// Whoever has an IPv6 network has 2^64 addresses in it, so the network is what counts.
std::uint64_t Entrance::HashOf(const net::PeerAddress& client) const noexcept {
  const auto& bytes = client.bytes();
  const std::string_view all(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  constexpr std::string_view kMapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  return KeyedMix(options_.seed, all.starts_with(kMapped) ? all : all.substr(0, 8));
}

}  // namespace tern::admission
