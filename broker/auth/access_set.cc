#include "broker/auth/access_set.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/jwt_key_file.h"
#include "broker/auth/state_topic.h"
#include "broker/mqtt/reserved_topics.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

class Loader {
 public:
  explicit Loader(const config::Auth& settings) : settings_(settings) {}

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
    if (settings_.jwt.enabled()) Jwt();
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

  // A file that several listeners name is read once.
  template <typename File, typename Parse>
  void LoadListenerFile(std::string_view key, const std::string& path, const Parse& parse,
                        std::map<FileId, File>& files) {
    if (files.contains(MakeFileId(path))) return;
    std::optional<File> file;
    Take(key, path, parse, file);
    if (file) files.emplace(MakeFileId(path), std::move(*file));
  }

  void Jwt() {
    set_.jwt.emplace();
    const auto add = [&](std::string_view key, const std::string& path, auto&& read) {
      if (path.empty()) return;
      const auto text = Read(key, path);
      if (!text) return;
      std::vector<std::string> skipped;
      const std::string problem = read(*text, *set_.jwt, skipped);
      const std::string where = path + ": " + std::string(key) + ": ";
      if (!problem.empty()) loaded_.problems.push_back(where + problem);
      for (const std::string& warning : skipped) loaded_.warnings.push_back(where + warning);
    };
    add("auth.jwt.key_file", settings_.jwt.key_file, ReadKeyFile);
    add("auth.jwt.jwks_file", settings_.jwt.jwks_file, ReadJwks);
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
  AccessSet set_;
  LoadedAccess loaded_;
};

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

LoadedAccess LoadAccess(const config::Auth& settings, std::span<const config::Listener> listeners) {
  return Loader(settings).Run(listeners);
}

Opinion AskStoredRules(const AccessSet& set, const Accounts* accounts, FileId acl, Action action,
                       std::string_view topic, const Names& names) {
  const User* const user = FindRestrictedUser(accounts, names.user_name);
  if (user == nullptr) return set.AskAclFile(acl, action, topic, names);
  const Opinion own = AskUserRules(*accounts, *user, action, topic, names);
  if (own == Opinion::kDenied || (own == Opinion::kAllowed && acl == kCommonFile)) return own;
  const Opinion of_file = set.AskAclFile(acl, action, topic, names);
  return of_file == Opinion::kAllowed ? of_file : Opinion::kDenied;
}

bool Allowed(const AccessSet& set, const Identity& identity, Action action, std::string_view topic,
             const Accounts* accounts) {
  if (action == Action::kPublish && mqtt::IsReservedTopic(topic) &&
      !IsOwnStateTopic(topic, identity.client_id)) {
    return false;
  }
  // A deleted user's rules are gone some turns before its connections are.
  if (accounts != nullptr && identity.provider == kAccountProvider &&
      accounts->users.Find(identity.user_name) == nullptr) {
    return false;
  }
  const Names names = identity.names();
  if (identity.rules != nullptr) {
    const Opinion opinion = identity.rules->Ask(action, topic, names);
    if (opinion != Opinion::kSilent) return opinion == Opinion::kAllowed;
  }
  const Opinion stored = AskStoredRules(set, accounts, identity.files.acl, action, topic, names);
  if (stored != Opinion::kSilent) return stored == Opinion::kAllowed;
  return identity.rules == nullptr;
}

}  // namespace tern::auth
