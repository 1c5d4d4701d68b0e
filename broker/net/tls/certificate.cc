#include "broker/net/tls/certificate.h"

#include <openssl/asn1.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <vector>

namespace tern::tls {
namespace {

bool IsPlain(std::string_view text) {
  return !text.empty() && text.size() <= 1024 && std::ranges::none_of(text, [](char c) {
    return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
  });
}

// As UTF-8; nothing for a text that cannot be a name.
std::optional<std::string> TextOf(const ASN1_STRING* string) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, string);
  if (size < 0) {
    ERR_clear_error();
    return std::nullopt;
  }
  std::string text(reinterpret_cast<const char*>(utf8), static_cast<std::size_t>(size));
  OPENSSL_free(utf8);
  if (!IsPlain(text)) return std::nullopt;
  return text;
}

// False: a name cannot be used. Several common names leave none.
bool ReadCommonName(const X509* certificate, std::string& common_name) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  int count = 0;
  int at = -1;
  while ((at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0) {
    const auto text = TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (!text) return false;
    common_name = ++count == 1 ? *text : "";
  }
  return true;
}

// The text that Mosquitto uses: last component first, special and non-ASCII bytes escaped.
std::string FormatSubject(const X509* certificate) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  if (out == nullptr ||
      X509_NAME_print_ex(out.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253) <= 0) {
    ERR_clear_error();
    return {};
  }
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  const int size = static_cast<int>(text.size());
  return BIO_read(out.get(), text.data(), size) == size && IsPlain(text) ? text : std::string();
}

std::vector<std::string>* ListOf(net::ClientCertificate& names, int type) {
  switch (type) {
    case GEN_DNS:
      return &names.dns_names;
    case GEN_EMAIL:
      return &names.emails;
    case GEN_URI:
      return &names.uris;
    default:
      return nullptr;
  }
}

bool ReadAlternativeNames(const X509* certificate, net::ClientCertificate& names) {
  const NamesPtr all(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; all != nullptr && i < sk_GENERAL_NAME_num(all.get()); ++i) {
    int type = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &type);
    std::vector<std::string>* list = ListOf(names, type);
    if (list == nullptr) continue;
    const auto text = TextOf(static_cast<const ASN1_STRING*>(value));
    if (!text) return false;
    list->push_back(*text);
  }
  return true;
}

std::string FingerprintOf(const X509* certificate) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  std::string text;
  if (X509_digest(certificate, EVP_sha256(), digest.data(), &size) != 1) return text;
  for (unsigned i = 0; i < size; ++i) {
    text += kDigits[digest[i] >> 4U];
    text += kDigits[digest[i] & 15U];
  }
  return text;
}

std::optional<std::string> OnlyOne(const std::vector<std::string>& names) {
  if (names.size() != 1) return std::nullopt;
  return names.front();
}

}  // namespace

std::unique_ptr<net::ClientCertificate> ReadNames(const X509* certificate) {
  auto names = std::make_unique<net::ClientCertificate>();
  if (!ReadCommonName(certificate, names->common_name)) return nullptr;
  if (!ReadAlternativeNames(certificate, *names)) return nullptr;
  names->subject = FormatSubject(certificate);
  names->fingerprint = FingerprintOf(certificate);
  return names;
}

std::optional<std::string> UserNameOf(const net::ClientCertificate& certificate,
                                      UserNameFrom from) {
  switch (from) {
    case UserNameFrom::kNone:
      return "";
    case UserNameFrom::kCommonName:
      if (certificate.common_name.empty()) return std::nullopt;
      return certificate.common_name;
    case UserNameFrom::kDnsName:
      return OnlyOne(certificate.dns_names);
    case UserNameFrom::kEmail:
      return OnlyOne(certificate.emails);
    case UserNameFrom::kUri:
      return OnlyOne(certificate.uris);
    case UserNameFrom::kSubject:
      if (certificate.subject.empty()) return std::nullopt;
      return certificate.subject;
  }
  return std::nullopt;
}

std::int64_t NotAfter(const X509* certificate) {
  std::tm time{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) != 1) return 0;
  return ::timegm(&time);
}

int ValidityNow(const X509* certificate) {
  if (X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0) return -1;
  return X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0 ? 1 : 0;
}

bool IsServerName(std::string_view name) {
  return !name.empty() && name.size() <= 253 && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '*';
  });
}

}  // namespace tern::tls
