#include "broker/auth/access_set.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/dynsec_rules.h"
#include "broker/auth/jwt_key_file.h"
#include "broker/auth/shared_groups.h"
#include "broker/auth/state_topic.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/reserved_topics.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

class Loader {
 public:
  Loader(const config::Auth& settings, const AccessSet* previous)
      : settings_(settings), previous_(previous) {}

  LoadedAccess Run(std::span<const config::Listener> listeners) {
    Take("auth.password_file", settings_.password_file, ParsePasswords, set_.passwords);
    Take("auth.acl_file", settings_.acl_file, ParseAcl, set_.acl);
    Take("auth.scram_file", settings_.scram_file, ParseScramFile, set_.scram);
    for (std::size_t i = 0; i < listeners.size(); ++i) {
      const std::string key = "listeners[" + std::to_string(i) + "].";
      LoadListenerFile(key + "password_file", listeners[i].password_file, ParsePasswords,
                       set_.listener_passwords);
      LoadListenerFile(key + "acl_file", listeners[i].acl_file, ParseAcl, set_.listener_acls);
    }
    if (previous_ != nullptr) KeepDenialsOfBlankFiles(listeners);
    if (!settings_.dynamic_security_file.empty()) LoadDynamicSecurity();
    if (settings_.jwt.enabled()) {
      set_.jwt = LoadJwtKeys("auth.jwt", settings_.jwt, loaded_.problems, loaded_.warnings);
    }
    CheckHttpCaFile();
    if (loaded_.problems.empty()) loaded_.set = std::make_shared<AccessSet>(std::move(set_));
    return std::move(loaded_);
  }

 private:
  // Nothing when the file cannot be read, which is then a problem.
  std::optional<std::string> Read(std::string_view key, const std::string& path) {
    std::string problem;
    auto text = ReadWholeFile(path, problem);
    if (!text) loaded_.problems.push_back(path + ": " + std::string(key) + ": " + problem);
    return text;
  }

  void Report(const std::string& path, std::string_view key,
              const std::vector<LineProblem>& problems, std::vector<std::string>& to) {
    constexpr std::size_t kShown = 20;
    for (std::size_t i = 0; i < problems.size() && i < kShown; ++i) {
      to.push_back(path + ":" + std::to_string(problems[i].line) + ": " + std::string(key) + ": " +
                   problems[i].sentence);
    }
    if (problems.size() > kShown) {
      to.push_back(path + ": " + std::string(key) + ": and " +
                   std::to_string(problems.size() - kShown) + " more");
    }
  }

  // What one file says, and what is wrong with it.
  template <typename File, typename Parse>
  void Take(std::string_view key, const std::string& path, const Parse& parse,
            std::optional<File>& into) {
    if (path.empty()) return;
    const auto text = Read(key, path);
    if (!text) return;
    auto parsed = parse(*text);
    Report(path, key, parsed.problems, loaded_.problems);
    if constexpr (requires { parsed.warnings; }) {
      Report(path, key, parsed.warnings, loaded_.warnings);
    }
    into = std::move(parsed.file);
  }

  void KeepDenialsOfBlankFiles(std::span<const config::Listener> listeners) {
    if (set_.acl && previous_->acl) KeepDenials(settings_.acl_file, *previous_->acl, *set_.acl);
    for (const config::Listener& listener : listeners) {
      const auto old = previous_->listener_acls.find(MakeFileId(listener.acl_file));
      const auto now = set_.listener_acls.find(MakeFileId(listener.acl_file));
      if (old == previous_->listener_acls.end() || now == set_.listener_acls.end()) continue;
      KeepDenials(listener.acl_file, old->second, now->second);
    }
  }

  void KeepDenials(const std::string& path, const AclFile& old, AclFile& file) {
    if (!file.blank) return;
    file = CopyDenials(old);
    if (file.anonymous.empty() && file.users.empty() && file.patterns.empty()) return;
    loaded_.warnings.push_back(path +
                               ": the ACL file is empty, so its previous deny rules stay in force; "
                               "to remove them, write a comment line into the file");
  }

  // A file that several listeners name is read once.
  template <typename File, typename Parse>
  void LoadListenerFile(std::string_view key, const std::string& path, const Parse& parse,
                        std::map<FileId, File>& files) {
    if (files.contains(MakeFileId(path))) return;
    std::optional<File> file;
    Take(key, path, parse, file);
    if (file) files.emplace(MakeFileId(path), std::move(*file));
  }

  // The file's users are imported. What remains acts as an ACL file: it has the rules of anonymous
  // clients, and denies everything to users that it does not know.
  void LoadDynamicSecurity() {
    const std::string& path = settings_.dynamic_security_file;
    const auto json = Read("auth.dynamic_security_file", path);
    if (!json) return;
    dynsec::File file;
    try {
      file = dynsec::ParseFile(path, *json);
    } catch (const std::runtime_error& error) {
      loaded_.problems.emplace_back(error.what());
      return;
    }
    const dynsec::Translation anonymous =
        dynsec::TranslateRoles(file, file.anonymous_roles, !set_.open());
    for (const std::string& difference : anonymous.differences) {
      loaded_.warnings.push_back((path + ": anonymous clients: ").append(difference));
    }
    if (!set_.open()) {
      loaded_.warnings.push_back(
          path +
          ": together with an ACL file, clients may get less access than in "
          "Mosquitto, because a denial in either file overrides every grant");
    }
    if (!set_.acl) set_.acl.emplace();
    for (const AccessRule& rule : anonymous.rules) {
      if (IsGroupFilter(rule.filter)) {
        set_.acl->users[kAnonymousGroupRules].Add(rule);
        continue;
      }
      set_.acl->anonymous.Add(rule);
      if (rule.access != Access::kDeny) continue;
      for (auto& entry : set_.listener_acls) entry.second.anonymous.Add(rule);
    }
  }

  // libcurl reads the file for each connection; a bad one would lock all clients out.
  void CheckHttpCaFile() {
    const config::AuthHttp& http = settings_.http;
    if (http.url.empty() || http.ca_file.empty()) return;
    const std::string where = http.ca_file + ": auth.http.ca_file: ";
    if (!http.url.starts_with("https://")) {
      loaded_.warnings.push_back(where + "has no effect, because auth.http.url is not https://");
      return;
    }
    if (!Read("auth.http.ca_file", http.ca_file)) return;
    X509_STORE* const store = X509_STORE_new();
    if (store == nullptr || X509_STORE_load_file(store, http.ca_file.c_str()) != 1) {
      loaded_.problems.push_back(where + "expected CA certificates in PEM format");
    }
    X509_STORE_free(store);
    ERR_clear_error();
  }

  const config::Auth& settings_;
  const AccessSet* const previous_;
  AccessSet set_;
  LoadedAccess loaded_;
};

bool HasUserGrants(const Accounts& accounts, const User& user) {
  return user.rules.has_grants() || std::ranges::any_of(user.roles, [&](const std::string& role) {
           return accounts.roles.Find(role)->rules.has_grants();
         });
}

bool HasFileGrants(const AclFile& file, std::string_view user_name) {
  const auto section = file.users.find(user_name);
  return file.patterns.has_grants() ||
         (section != file.users.end() && section->second.has_grants());
}

bool HasStoredDenial(const AccessSet& set, const Accounts* accounts, FileId acl, Action action,
                     std::string_view topic, const Names& names) {
  const User* const user = FindRestrictedUser(accounts, names);
  return set.HasFileDenial(acl, action, topic, names) ||
         (user != nullptr &&
          AskUserRules(*accounts, *user, action, topic, names) == Opinion::kDenied);
}

}  // namespace

const PasswordFile* AccessSet::FindPasswords(FileId id) const noexcept {
  if (id == kCommonFile) return passwords ? &*passwords : nullptr;
  const auto found = listener_passwords.find(id);
  return found == listener_passwords.end() ? nullptr : &found->second;
}

bool AccessSet::HasPasswordEntry(const Identity& identity) const {
  const auto has_entry = [&](const PasswordFile& file) {
    const auto found = file.users.find(identity.user_name);
    return found != file.users.end() && Mark(found->second) == identity.credential_mark;
  };
  if (const PasswordFile* file = FindPasswords(identity.files.passwords)) return has_entry(*file);
  return (passwords && has_entry(*passwords)) ||
         std::ranges::any_of(listener_passwords,
                             [&](const auto& entry) { return has_entry(entry.second); });
}

bool AccessSet::ListsUser(const std::string& user_name) const {
  return (passwords && passwords->users.contains(user_name)) ||
         (scram && scram->users.contains(user_name)) ||
         std::ranges::any_of(listener_passwords, [&](const auto& entry) {
           return entry.second.users.contains(user_name);
         });
}

Opinion AccessSet::AskAclFile(FileId id, Action action, std::string_view topic,
                              const Names& names) const {
  if (const auto own = listener_acls.find(id); own != listener_acls.end()) {
    return AskAcl(own->second, action, topic, names);
  }
  Opinion opinion = acl ? AskAcl(*acl, action, topic, names) : Opinion::kSilent;
  if (id == kCommonFile) return opinion;
  for (const auto& entry : listener_acls) {
    if (opinion != Opinion::kDenied) opinion = AskAcl(entry.second, action, topic, names);
  }
  return opinion;
}

bool AccessSet::HasFileDenial(FileId id, Action action, std::string_view topic,
                              const Names& names) const {
  const auto denies = [&](const auto& entry) {
    return HasAclDenial(entry.second, action, topic, names);
  };
  if (const auto own = listener_acls.find(id); own != listener_acls.end()) return denies(*own);
  return (acl && HasAclDenial(*acl, action, topic, names)) ||
         (id != kCommonFile && std::ranges::any_of(listener_acls, denies));
}

LoadedAccess LoadAccess(const config::Auth& settings, std::span<const config::Listener> listeners,
                        const AccessSet* previous) {
  return Loader(settings, previous).Run(listeners);
}

// A deleted user's rules are gone before its connections and its wills are.
bool IsDeletedUser(const Accounts* accounts, const Identity& identity) {
  if (accounts == nullptr || !identity.verified) return false;
  const Names names = ResolveTenant(accounts, identity.names());
  return FindUser(accounts, names) == nullptr &&
         (identity.provider == kAccountProvider ||
          HasDeletionBan(*accounts, tenancy::QualifyName(names.tenant, names.user_name)));
}

const char* ExplainBlockedBridge(const AccessSet& set, const Accounts* accounts,
                                 const Identity& identity) {
  if (identity.provider != kBridgeProvider) return nullptr;
  const std::string_view tenant = tenancy::SplitName(identity.client_id).tenant;
  if (const char* const why = ExplainClosedTenant(accounts, tenant)) return why;
  if (!identity.verified) return nullptr;
  const std::string& name = identity.user_name;
  const User* const user = accounts != nullptr ? accounts->users.Find(name) : nullptr;
  if (user != nullptr && user->tenant != tenant) {
    return "the bridge and its local_user have different tenants";
  }
  if (user != nullptr && user->disabled) {
    return "its local_user is disabled; enable it with ternctl user enable";
  }
  if (accounts != nullptr && IsUserBanned(*accounts, {name, {}, tenant})) {
    return IsDeletedUser(accounts, identity)
               ? "its local_user was deleted; create it again with ternctl user add --restricted"
               : "its local_user is banned; see ternctl ban list";
  }
  if (!set.acl && (user == nullptr || !user->restricted)) {
    if (user != nullptr || set.ListsUser(name)) return nullptr;
    return "its local_user does not exist; create it with ternctl user add --restricted, or unset "
           "local_user";
  }
  // Running would only drop the whole queue as not authorized.
  if (user != nullptr && HasUserGrants(*accounts, *user)) return nullptr;
  if (set.acl && HasFileGrants(*set.acl, name)) return nullptr;
  return "no rule allows its local_user anything; add one to the user or to auth.acl_file";
}

Opinion AskStoredRules(const AccessSet& set, const Accounts* accounts, FileId acl, Action action,
                       std::string_view topic, const Names& names) {
  const User* const user = FindRestrictedUser(accounts, names);
  if (user == nullptr) return set.AskAclFile(acl, action, topic, names);
  const Opinion own = AskUserRules(*accounts, *user, action, topic, names);
  if (own == Opinion::kDenied) return own;
  if (own == Opinion::kAllowed && acl == kCommonFile) {
    return set.HasFileDenial(acl, action, topic, names) ? Opinion::kDenied : own;
  }
  const Opinion of_file = set.AskAclFile(acl, action, topic, names);
  return of_file == Opinion::kAllowed ? of_file : Opinion::kDenied;
}

bool Allowed(const AccessSet& set, const Identity& identity, Action action, std::string_view topic,
             const Accounts* accounts) {
  const Names names = ResolveTenant(accounts, identity.names());
  const std::optional<std::string_view> local = FindLocalTopic(names, topic);
  if (!local) return false;
  topic = *local;
  if (action == Action::kPublish && mqtt::IsReservedTopic(topic) &&
      !IsOwnStateTopic(topic, names.client_id)) {
    return false;
  }
  if (IsDeletedUser(accounts, identity) ||
      ExplainBlockedBridge(set, accounts, identity) != nullptr) {
    return false;
  }
  if (identity.rules != nullptr) {
    const Opinion opinion = identity.rules->Ask(action, topic, names);
    if (opinion == Opinion::kDenied) return false;
    if (opinion == Opinion::kAllowed) {
      // Only a bridge without local_user has rules of its own, and no others apply to it.
      return identity.provider == kBridgeProvider ||
             !HasStoredDenial(set, accounts, identity.files.acl, action, topic, names);
    }
  }
  const Opinion stored = AskStoredRules(set, accounts, identity.files.acl, action, topic, names);
  if (stored != Opinion::kSilent) return stored == Opinion::kAllowed;
  return identity.rules == nullptr && !IsTenantName(accounts, topic);
}

}  // namespace tern::auth
