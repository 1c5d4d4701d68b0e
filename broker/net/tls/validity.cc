#include "broker/net/tls/validity.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>

namespace tern::tls {
namespace {

std::int64_t ToUnixSeconds(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

// OpenSSL escapes all but printable ASCII.
std::string FormatDistinguishedName(const X509_NAME* name) {
  std::array<char, 256> text{};
  X509_NAME_oneline(name, text.data(), static_cast<int>(text.size()));
  return text.data();
}

}  // namespace

Validity::Urgency Validity::GetUrgency(std::int64_t now_s) const {
  constexpr std::int64_t kTwoWeeks = std::int64_t{14} * 86'400;
  const std::int64_t notice_s = std::min(kTwoWeeks, (not_after_s - not_before_s) / 4);
  const std::int64_t left_s = not_after_s - now_s;
  if (!IsValid(now_s) || left_s < notice_s / 7) return Urgency::kCritical;
  return left_s < notice_s ? Urgency::kWarning : Urgency::kNone;
}

Validity ReadValidity(const X509* certificate) {
  return {"certificate " + FormatDistinguishedName(X509_get_subject_name(certificate)),
          ToUnixSeconds(X509_get0_notBefore(certificate)),
          ToUnixSeconds(X509_get0_notAfter(certificate))};
}

std::vector<Validity> ListValidities(std::span<const X509Ptr> certificates) {
  std::vector<Validity> validities;
  for (const X509Ptr& each : certificates) {
    const auto is_renewal = [old = each.get()](const X509Ptr& other) {
      return X509_subject_name_cmp(other.get(), old) == 0 &&
             ASN1_STRING_cmp(X509_get0_pubkey_bitstr(other.get()), X509_get0_pubkey_bitstr(old)) ==
                 0 &&
             X509_cmp_current_time(X509_get0_notBefore(other.get())) < 0 &&
             ASN1_TIME_compare(X509_get0_notAfter(other.get()), X509_get0_notAfter(old)) > 0;
    };
    if (std::ranges::none_of(certificates, is_renewal))
      validities.push_back(ReadValidity(each.get()));
  }
  return validities;
}

std::vector<Validity> ListValidities(std::span<const CrlPtr> crls) {
  std::vector<Validity> validities;
  for (const CrlPtr& each : crls) {
    const ASN1_TIME* const end = X509_CRL_get0_nextUpdate(each.get());
    const auto is_renewal = [&](const CrlPtr& other) {
      const ASN1_TIME* const other_end = X509_CRL_get0_nextUpdate(other.get());
      return X509_CRL_cmp(other.get(), each.get()) == 0 &&  // compares the issuers
             X509_cmp_current_time(X509_CRL_get0_lastUpdate(other.get())) < 0 &&
             (other_end == nullptr || ASN1_TIME_compare(other_end, end) > 0);
    };
    if (end == nullptr || std::ranges::any_of(crls, is_renewal)) continue;
    validities.push_back({"CRL of " + FormatDistinguishedName(X509_CRL_get_issuer(each.get())),
                          ToUnixSeconds(X509_CRL_get0_lastUpdate(each.get())), ToUnixSeconds(end)});
  }
  return validities;
}

std::vector<Validity> ListValidities(std::span<const CrlPtr> crls, std::span<const X509Ptr> cas) {
  const auto has_crl = [crls](const X509Ptr& ca) {
    return std::ranges::any_of(crls, [&ca](const CrlPtr& crl) {
      return X509_NAME_cmp(X509_CRL_get_issuer(crl.get()), X509_get_subject_name(ca.get())) == 0;
    });
  };
  if (crls.empty() || cas.empty() || std::ranges::any_of(cas, has_crl)) return ListValidities(crls);
  return {Validity{"CRL of " + FormatDistinguishedName(X509_get_subject_name(cas.front().get()))}};
}

const Validity& FindMostUrgent(std::span<const Validity> validities, std::int64_t now_s) {
  return *std::ranges::min_element(validities, {}, [now_s](const Validity& each) {
    return std::pair(each.GetUrgency(now_s), each.not_after_s);
  });
}

}  // namespace tern::tls
