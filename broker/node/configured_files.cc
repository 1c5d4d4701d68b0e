#include "broker/node/configured_files.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/auth/jwt_key_file.h"
#include "broker/config/assignment.h"
#include "broker/config/field.h"
#include "broker/config/known_keys.h"
#include "broker/node/tls_of.h"
#include "broker/sink/target.h"

namespace tern::node {
namespace {

// Whether the listener accepts any user name, and gives it the rights of anonymous clients.
bool AcceptsUnverifiedNames(const config::Settings& settings, const config::Listener& listener) {
  const config::Auth& auth = settings.auth;
  const bool anonymous = listener.allow_anonymous == config::AllowAnonymous::kInherit
                             ? auth.allow_anonymous
                             : listener.allow_anonymous == config::AllowAnonymous::kTrue;
  return anonymous && !TakesUserFromTls(listener) && listener.password_file.empty() &&
         auth.password_file.empty() && auth.scram_file.empty() &&
         auth.dynamic_security_file.empty() && !auth.jwt.enabled() && auth.http.url.empty() &&
         std::ranges::none_of(settings.hooks, &config::Hook::authenticate);
}

// A bridge's local_user needs no password.
bool HasRulesForUserNames(const auth::AclFile& file, const std::vector<config::Bridge>& bridges) {
  const auto names_user = [](const auth::AccessRule& rule) { return rule.filter.contains("%u"); };
  return std::ranges::any_of(file.patterns.rules(), names_user) ||
         std::ranges::any_of(file.users, [&](const auto& section) {
           return std::ranges::find(bridges, section.first, &config::Bridge::local_user) ==
                  bridges.end();
         });
}

// Mosquitto applies such rules to whoever claims the name.
void WarnOfUnreachableUserRules(const auth::AccessSet& access, config::Loaded& loaded) {
  const config::Settings& settings = loaded.settings;
  std::set<const auth::AclFile*> reported;
  for (std::size_t i = 0; i < settings.listeners.size(); ++i) {
    const config::Listener& listener = settings.listeners[i];
    const bool own = !listener.acl_file.empty();
    if ((!own && !access.acl) || !AcceptsUnverifiedNames(settings, listener)) continue;
    const auth::AclFile& file =
        own ? access.listener_acls.at(auth::MakeFileId(listener.acl_file)) : *access.acl;
    if (!HasRulesForUserNames(file, settings.bridges) || !reported.insert(&file).second) continue;
    const std::string key = own ? "listeners[" + std::to_string(i) + "].acl_file" : "auth.acl_file";
    loaded.warnings.push_back(config::Problem(
        loaded.origins[key], key,
        "its user sections and %u patterns do not apply on " +
            config::FormatHostPort(listener.bind) +
            ", where no password file verifies user names; such clients get the rules of anonymous "
            "clients. Add a password_file, or create the users with ternctl user add"));
  }
}

// A problem with a whole file has no line in that file, so it gets the line that names the file.
std::string PrefixSettingOrigin(const std::vector<config::Effective>& settings,
                                const std::string& problem) {
  for (const config::Effective& setting : settings) {
    if (problem.starts_with(setting.value + ": " + setting.key + ": ")) {
      return setting.origin + ": " + problem;
    }
  }
  return problem;
}

}  // namespace

std::shared_ptr<const auth::AccessSet> LoadConfiguredFiles(config::Loaded& loaded) {
  CheckTlsFiles(loaded);
  CheckSinkTargets(loaded);
  auth::LoadedAccess access = auth::LoadAccess(loaded.settings.auth, loaded.settings.listeners);
  loaded.warnings.insert(loaded.warnings.end(), access.warnings.begin(), access.warnings.end());
  if (const config::Admin& admin = loaded.settings.admin; !admin.http.empty()) {
    static_cast<void>(
        auth::LoadJwtKeys("admin.jwt", admin.jwt.token, access.problems, loaded.warnings));
  }
  if (access.problems.empty()) {
    WarnOfUnreachableUserRules(*access.set, loaded);
    return std::move(access.set);
  }
  const std::vector<config::Effective> settings = config::EffectiveSettings(loaded);
  for (const std::string& problem : access.problems) {
    loaded.problems.push_back(PrefixSettingOrigin(settings, problem));
  }
  return nullptr;
}

std::vector<std::string> ListPeerFiles(const config::Settings& settings) {
  std::vector<std::string> paths;
  const auto add_tls = [&paths](const auto& files) {
    paths.insert(paths.end(), {files.ca, files.cert, files.key});
  };
  add_tls(settings.cluster.tls);
  for (const config::Hook& each : settings.hooks) add_tls(each.tls);
  for (const config::Bridge& each : settings.bridges) {
    add_tls(each.tls);
    paths.insert(paths.end(), {each.tls.psk_file, each.password_file});
  }
  for (const config::Sink& each : settings.sinks) {
    add_tls(each.http.tls);
    add_tls(each.influxdb.tls);
    paths.insert(paths.end(), {each.postgresql.password_file, each.kafka.properties_file,
                               each.http.headers_file, each.influxdb.token_file});
  }
  return paths;
}

std::vector<std::string> ListAccessFiles(const config::Settings& settings) {
  const config::Auth& auth = settings.auth;
  std::vector<std::string> paths{auth.password_file,         auth.acl_file,     auth.scram_file,
                                 auth.dynamic_security_file, auth.jwt.key_file, auth.jwt.jwks_file};
  for (const config::Listener& listener : settings.listeners) {
    paths.push_back(listener.password_file);
    paths.push_back(listener.acl_file);
  }
  return paths;
}

void CheckSinkTargets(config::Loaded& loaded) {
  for (std::size_t i = 0; i < loaded.settings.sinks.size(); ++i) {
    const auto problem = sink::CheckTargetSettings(loaded.settings.sinks[i]);
    if (!problem) continue;
    const std::string entry = config::FormatEntryKey("sinks", i);
    const std::string sentence = entry + '.' + *problem;
    const std::string key = sentence.substr(0, sentence.find(": "));
    loaded.problems.push_back(
        config::Problem(loaded.origins[loaded.origins.contains(key) ? key : entry], "", sentence));
    config::MakeOneLineEach(loaded.problems);
  }
}

}  // namespace tern::node
