#include "broker/store/state/will_owner.h"

#include <string>
#include <utility>

#include "broker/auth/access_rule.h"
#include "storage/base/fields.h"
#include "storage/base/text_file.h"

namespace tern::replica {

namespace {

constexpr std::uint8_t kOwnerVersion = 1;
constexpr std::uint8_t kVerified = 1;
constexpr std::uint8_t kRules = 2;
constexpr std::uint8_t kAccessBits = 3;
constexpr std::uint8_t kPattern = 4;

// auth::Identity::provider is a text that lives for ever. Of one that this program does not know
// nothing is asked.
std::string_view KnownProvider(std::string_view name) {
  for (const std::string_view known :
       {"anonymous", "certificate", "password_file", "http", "jwt", "scram", "users"}) {
    if (name == known) return known;
  }
  return "";
}

// The numbers of a listener's own files follow the provider's name, where older versions can read
// past them.
std::string FormatProvider(const auth::Identity& identity) {
  std::string text(identity.provider);
  if (identity.files == auth::ListenerFiles()) return text;
  auth::AppendFileId(identity.files.passwords, text.append(1, ' '));
  auth::AppendFileId(identity.files.acl, text.append(1, ' '));
  return text;
}

void ParseProvider(std::string_view text, auth::Identity& identity) {
  identity.provider = KnownProvider(TakeWord(text));
  if (text.empty()) return;
  identity.files.passwords = auth::ParseFileId(TakeWord(text));
  identity.files.acl = auth::ParseFileId(text);
}

}  // namespace

std::vector<std::uint8_t> EncodeOwner(const auth::Identity& identity) {
  FieldWriter out;
  out.Put(kOwnerVersion);
  out.Put(static_cast<std::uint8_t>((identity.verified ? kVerified : 0U) |
                                    (identity.rules != nullptr ? kRules : 0U)));
  out.PutText(identity.user_name);
  out.PutText(FormatProvider(identity));
  out.Put(identity.credential_mark);
  if (identity.rules == nullptr) return out.Take();
  out.Put(static_cast<std::uint32_t>(identity.rules->rules().size()));
  for (const auth::AccessRule& rule : identity.rules->rules()) {
    out.Put(static_cast<std::uint8_t>(static_cast<unsigned>(rule.access) |
                                      (rule.pattern ? kPattern : 0U)));
    out.PutText(rule.filter);
  }
  return out.Take();
}

Status DecodeOwner(std::span<const std::uint8_t> bytes, std::string_view client_id,
                   std::shared_ptr<const auth::Identity>& identity) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  if (version > kOwnerVersion) {
    return {Status::Kind::kNotSupported,
            "the owner of a will has version " + std::to_string(version) +
                ", which this version of TernMQ does not support; upgrade it"};
  }
  auto read = std::make_shared<auth::Identity>();
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(version != 0 && flags <= (kVerified | kRules));
  read->client_id = client_id;
  read->verified = (flags & kVerified) != 0;
  read->user_name = in.GetText();
  ParseProvider(in.GetText(), *read);
  read->credential_mark = in.Get<std::uint64_t>();
  if ((flags & kRules) != 0) {
    auto rules = std::make_shared<auth::RuleList>();
    for (std::uint32_t left = in.GetCount(1 + 2); left > 0; --left) {
      const auto packed = in.Get<std::uint8_t>();
      in.Demand(packed <= (kAccessBits | kPattern));
      auth::AccessRule rule;
      rule.access = static_cast<auth::Access>(packed & kAccessBits);
      rule.pattern = (packed & kPattern) != 0;
      rule.filter = in.GetText();
      rules->Add(std::move(rule));
    }
    read->rules = std::move(rules);
  }
  if (!in.Complete()) return {Status::Kind::kCorrupt, "the owner of a will is corrupted"};
  identity = std::move(read);
  return {};
}

}  // namespace tern::replica
