// Everything that the files of `auth` say, read as a set: what decides until the next reload.
//
// Immutable once loaded, shared by all loops. Load() reads and checks every file that the settings
// name; when anything is wrong with one, there is no set, and whoever reloads keeps the old one.
// Files are read on the thread of the caller, which is main's.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/auth/acl_file.h"
#include "broker/auth/identity.h"
#include "broker/auth/jwt_keys.h"
#include "broker/auth/password_file.h"
#include "broker/auth/scram.h"
#include "broker/config/settings.h"

namespace tern::auth {

struct AccessSet {
  std::optional<PasswordFile> passwords;
  std::optional<AclFile> acl;
  std::optional<JwtKeys> jwt;
  std::optional<ScramFile> scram;
  std::map<FileId, PasswordFile> listener_passwords;
  std::map<FileId, AclFile> listener_acls;

  // Null: there is no such file.
  [[nodiscard]] const PasswordFile* FindPasswords(FileId id) const noexcept;
  // Whether the password file that admitted this client still has the same entry for it. If this
  // node lacks the file, any of its password files may have it.
  [[nodiscard]] bool HasPasswordEntry(const Identity& identity) const;
  // Whether any password or SCRAM file has an entry for this user.
  [[nodiscard]] bool ListsUser(const std::string& user_name) const;
  [[nodiscard]] bool HasAclFile(const Identity& identity) const noexcept {
    return acl.has_value() || identity.files.acl != kCommonFile;
  }
  // What the ACL file `id` says; kSilent if none applies. If this node lacks the file, which only a
  // will or a retained message can name, every ACL file of this node must allow the action.
  [[nodiscard]] Opinion AskAclFile(FileId id, Action action, std::string_view topic,
                                   const Names& names) const;
  // Whether a `deny` rule of those files decides it.
  [[nodiscard]] bool HasFileDenial(FileId id, Action action, std::string_view topic,
                                   const Names& names) const;

  // Everything is allowed to everybody who was let in, apart from what belongs to the broker.
  [[nodiscard]] bool open() const noexcept { return !acl && listener_acls.empty(); }
};

struct LoadedAccess {
  std::shared_ptr<const AccessSet> set;  // null when there are problems
  // Complete sentences with file and line.
  std::vector<std::string> problems;
  std::vector<std::string> warnings;
};

// An ACL file that is blank keeps the `deny` rules that it has in `previous`: a reload may catch it
// while it is being rewritten, and other sources may allow what those rules deny.
[[nodiscard]] LoadedAccess LoadAccess(const config::Auth& settings,
                                      std::span<const config::Listener> listeners,
                                      const AccessSet* previous = nullptr);

[[nodiscard]] bool IsDeletedUser(const Accounts* accounts, const Identity& identity);

// Why a bridge with this identity must not run, as a static sentence; null if it may.
[[nodiscard]] const char* ExplainBlockedBridge(const AccessSet& set, const Accounts* accounts,
                                               const Identity& identity);

// Asks the rules of a restricted run-time user, and then the ACL file `acl`; kSilent if there are
// neither. Run-time rules grant nothing beyond a listener's own file. `accounts` may be null.
[[nodiscard]] Opinion AskStoredRules(const AccessSet& set, const Accounts* accounts, FileId acl,
                                     Action action, std::string_view topic, const Names& names);

// May a client do `action` with this topic name, or filter for kSubscribe (of a shared subscription
// the part that matches)? The one function that decides it, whatever the way a message takes:
//
// 1. Nobody publishes to a reserved topic (reserved_topics.h), except to its own state topic
//    (state_topic.h), which the following lines decide like any other.
// 2. A deleted user and a blocked bridge may do nothing.
// 3. A `deny` rule denies, whatever its source: the credentials (token, service, hook), a run-time
//    user or role (accounts.h), or the ACL file of the client's listener.
// 4. A rule of any of those sources allows; but see AskStoredRules() for a listener's own file.
// 5. The rest is allowed only if none of those sources applies to the client.
//
// `topic` is qualified. A tenant's client may do nothing outside its tenant, and the lines above
// see its local names. Line 5 allows a global client no topic of a tenant.
[[nodiscard]] bool Allowed(const AccessSet& set, const Identity& identity, Action action,
                           std::string_view topic, const Accounts* accounts = nullptr);

}  // namespace tern::auth
