// The validity periods of certificates and CRLs, and when their end deserves a warning.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"

namespace tern::tls {

// Times are seconds since the Unix epoch.
struct Validity {
  enum class Urgency : std::uint8_t { kCritical, kWarning, kNone };

  // The thresholds are those of deploy/prometheus/alerts.rules.yml.
  [[nodiscard]] Urgency GetUrgency(std::int64_t now_s) const;
  [[nodiscard]] bool IsValid(std::int64_t now_s) const {
    return not_before_s <= now_s && now_s <= not_after_s;
  }

  std::string name;  // "certificate /CN=broker" or "CRL of /CN=devices"
  std::int64_t not_before_s = 0;
  std::int64_t not_after_s = 0;  // 0: it is missing
};

using ValiditiesBySetting = std::map<std::string, std::vector<Validity>>;

[[nodiscard]] Validity ReadValidity(const X509* certificate);
// These omit an item whose renewal is also in the list, and valid already.
[[nodiscard]] std::vector<Validity> ListValidities(std::span<const X509Ptr> certificates);
[[nodiscard]] std::vector<Validity> ListValidities(std::span<const CrlPtr> crls);
// If none of the CRLs is from one of `cas`, OpenSSL rejects every chain. The result is then the
// missing CRL of the first CA.
[[nodiscard]] std::vector<Validity> ListValidities(std::span<const CrlPtr> crls,
                                                   std::span<const X509Ptr> cas);

// A bundle of this size is taken for a public trust store, in which some unused root is always
// about to expire.
[[nodiscard]] inline bool IsPublicTrustStore(std::span<const X509Ptr> cas) {
  return cas.size() > 50;
}

// Among equally urgent ones, the first to expire. `validities` must not be empty.
[[nodiscard]] const Validity& FindMostUrgent(std::span<const Validity> validities,
                                             std::int64_t now_s);

}  // namespace tern::tls
