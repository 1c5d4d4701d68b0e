#include "tools/ternctl/mosquitto/owners.h"

#include <algorithm>
#include <set>
#include <unordered_map>

#include "broker/mqtt/utf8.h"

namespace tern::ctl::mosquitto {
namespace {

using UserNamesByClient = std::unordered_map<std::string_view, std::set<std::string_view>>;

// The user names under which the clients of uncertain sessions published the file's messages.
UserNamesByClient CollectPublisherNames(const Database& database) {
  UserNamesByClient names;
  for (const Session& session : database.sessions) {
    if (session.user_uncertain) names.try_emplace(session.client_id);
  }
  for (std::size_t i = 0; !names.empty() && i < database.message_offsets.size(); ++i) {
    const Message message = database.GetMessage(i);
    const auto found = names.find(message.publisher_id);
    if (found == names.end()) continue;
    // A will may be stored with the client's ID but without its user name.
    if (message.publisher_user.empty() && !message.has_packet_id) continue;
    if (mqtt::ValidUtf8String(message.publisher_user)) found->second.insert(message.publisher_user);
  }
  return names;
}

}  // namespace

std::optional<bool> VerifiesUserName(const Target& target, const OwnerOptions& options,
                                     std::string_view user_name, std::uint16_t port) {
  if (options.keep_user_names) return options.keep_user_names;
  if (target.user_names.contains(user_name)) return true;
  const bool has_port = port != 0 && std::any_of(target.listeners.begin(), target.listeners.end(),
                                                 [port](const Target::Listener& listener) {
                                                   return listener.port == port;
                                                 });
  std::optional<bool> verifies;
  for (const Target::Listener& listener : target.listeners) {
    if (has_port && listener.port != port) continue;
    if (verifies && *verifies != listener.verifies_user_names) return std::nullopt;
    verifies = listener.verifies_user_names;
  }
  return verifies;
}

std::vector<Owner> FindOwners(const Database& database, const Target& target,
                              const OwnerOptions& options) {
  const UserNamesByClient publisher_names = CollectPublisherNames(database);
  std::vector<Owner> owners;
  owners.reserve(database.sessions.size());
  for (const Session& session : database.sessions) {
    Owner& owner = owners.emplace_back();
    const auto given = options.by_client_id.find(session.client_id);
    if (given != options.by_client_id.end()) {
      owner.user_name = given->second;
      continue;
    }
    owner = {session.user_name, session.user_uncertain};
    if (session.user_uncertain) {
      const std::set<std::string_view>& names = publisher_names.at(session.client_id);
      if (names.size() == 1) owner = {*names.begin(), false};
    }
    const std::optional<bool> verifies =
        VerifiesUserName(target, options, owner.user_name, session.listener_port);
    if (!verifies) {
      owner.guessed = owner.guessed || !owner.user_name.empty();
    } else if (!*verifies) {
      // A name that the file lacks may be that of a run-time user.
      const bool may_be_user = owner.guessed && owner.user_name.empty() &&
                               !target.user_names.empty() && !options.keep_user_names.has_value();
      owner = {{}, may_be_user};
    }
    if (owner.guessed && options.fallback) owner = {*options.fallback, false};
  }
  return owners;
}

}  // namespace tern::ctl::mosquitto
