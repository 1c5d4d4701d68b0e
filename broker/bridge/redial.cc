#include "broker/bridge/redial.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/config/bridge_rules.h"

namespace tern::bridge {

namespace {

// A shorter connection counts as a failed attempt, so a remote that always closes is not hammered.
constexpr std::uint64_t kStableMs = 5000;
// Returning costs the working connection, so probes get rarer while the first address accepts TCP
// and refuses MQTT.
constexpr std::uint64_t kProbeMsMin = 5000;
constexpr std::uint64_t kProbeMsMax = 300'000;

}  // namespace

Redial::Redial(const config::Bridge& definition, std::uint64_t seed)
    : definition_(definition),
      accepted_(definition.addresses.size()),
      rules_overlap_(config::FindEchoingRules(definition).has_value()),
      pause_ms_(static_cast<std::uint64_t>(definition.reconnect.min.count())),
      probe_ms_(kProbeMsMin),
      random_(seed) {
  using mqtt::Version;
  dialects_ = {{Version::k5},
               {Version::k311, true},
               {Version::k311, false},
               {Version::k31, true},
               {Version::k31, false}};
  if (definition.version == config::BridgeVersion::k311) {
    std::swap(dialects_[0], dialects_[1]);
    // Without the bridge bit, only 5.0 prevents echoes.
    if (!rules_overlap_) std::swap(dialects_[1], dialects_[2]);
  }
  if (!definition.try_private) std::erase_if(dialects_, std::mem_fn(&Dialect::bridge_bit));
  MoveTo(0);
}

bool Redial::WouldEcho(Dialect dialect) const {
  return rules_overlap_ && dialect.version != mqtt::Version::k5 && !dialect.bridge_bit;
}

std::optional<std::size_t> Redial::FindNextDialect(Cause cause) const {
  const bool known = accepted_[address_].has_value();
  bool refused = refused_;
  switch (cause) {
    case Cause::kRetainRefused:
      return dialect_.retain ? std::optional(index_) : std::nullopt;
    case Cause::kQosRefused:
      return dialect_.max_qos != mqtt::QoS::k0 ? std::optional(index_) : std::nullopt;
    case Cause::kUnconfirmed:
      return 0;
    case Cause::kVersionRefused:
      if (known && index_ != 0) return 0;  // the remote broker has changed
      refused = true;
      break;
    case Cause::kClosedSilently:
      // A load balancer without a backend closes silently, too. That must cost neither a known
      // dialect nor a configured 5.0, and must not lead to echoes.
      if (!refused && (known || definition_.version == config::BridgeVersion::k5)) {
        return std::nullopt;
      }
      break;
    case Cause::kOther:
      // A broker that has refused the bridge bit may fail at 5.0 in any way.
      if (!refused || dialect_.version != mqtt::Version::k5) return std::nullopt;
      break;
  }
  for (std::size_t next = index_ + 1; next < dialects_.size(); ++next) {
    if (refused || !WouldEcho(dialects_[next])) return next;
  }
  return std::nullopt;
}

bool Redial::WillFallBack(Cause cause) const {
  return FindNextDialect(cause).has_value();
}

void Redial::RecordConnected(std::uint64_t now_ms) {
  // After echoes, the next connection tries the other dialects again.
  if (!echoes()) accepted_[address_] = index_;
  connected_ms_ = now_ms;
  failed_addresses_ = 0;
  if (address_ == 0) probe_ms_ = kProbeMsMin;
}

std::uint64_t Redial::RecordFailed(Cause cause) {
  const std::optional<std::size_t> next = FindNextDialect(cause);
  if (cause == Cause::kVersionRefused) {
    accepted_[address_].reset();
    refused_ = next != 0U;
  }
  if (next) {
    if (cause == Cause::kUnconfirmed) confirming_ = true;
    if (cause == Cause::kRetainRefused) dialect_.retain = false;
    if (cause == Cause::kQosRefused) dialect_.max_qos = mqtt::QoS::k0;
    if (*next != index_) dialect_ = dialects_[*next];
    index_ = *next;
    return 0;
  }
  MoveTo(address_ + 1);
  if (++failed_addresses_ < accepted_.size()) return 0;
  failed_addresses_ = 0;
  return TakePause();
}

std::uint64_t Redial::RecordLost(std::uint64_t now_ms) {
  if (now_ms - connected_ms_ >= kStableMs) {
    pause_ms_ = static_cast<std::uint64_t>(definition_.reconnect.min.count());
  }
  MoveTo(definition_.round_robin ? address_ + 1 : 0);
  return TakePause();
}

std::optional<std::uint64_t> Redial::GetProbeIntervalMs() const {
  if (definition_.round_robin || address_ == 0) return std::nullopt;
  return probe_ms_;
}

void Redial::ReturnToFirst() {
  probe_ms_ = std::min(probe_ms_ * 2, kProbeMsMax);
  MoveTo(0);
}

void Redial::MoveTo(std::size_t address) {
  address_ = address % accepted_.size();
  index_ = accepted_[address_].value_or(0);
  dialect_ = dialects_[index_];
  refused_ = false;
  confirming_ = false;
}

// Between the present pause and the next, so that a fleet of bridges spreads out.
std::uint64_t Redial::TakePause() {
  const auto max_ms = static_cast<std::uint64_t>(definition_.reconnect.max.count());
  const std::uint64_t low_ms =
      std::max(pause_ms_ == max_ms ? max_ms / 2 : pause_ms_,
               static_cast<std::uint64_t>(definition_.reconnect.min.count()));
  pause_ms_ = std::min(pause_ms_ * 2, max_ms);
  return low_ms + random_() % (pause_ms_ - low_ms + 1);
}

}  // namespace tern::bridge
