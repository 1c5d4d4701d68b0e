#include "broker/auth/dynsec_file.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "broker/auth/json_tree.h"
#include "broker/auth/password_file.h"
#include "broker/auth/shared_groups.h"
#include "broker/mqtt/reserved_topics.h"
#include "storage/base/text_file.h"

namespace tern::auth::dynsec {
namespace {

using Type = JsonNode::Type;

constexpr std::array<const char*, 6> kTypeNames = {"null",     "true or false", "a number",
                                                   "a string", "an array",      "an object"};

struct AclTypeName {
  const char* name;
  AclType type;
  bool literal = false;
};
constexpr std::array<AclTypeName, 6> kAclTypeNames = {
    {{"publishClientSend", AclType::kSend},
     {"publishClientReceive", AclType::kReceive},
     {"subscribeLiteral", AclType::kSubscribe, true},
     {"subscribePattern", AclType::kSubscribe},
     {"unsubscribeLiteral", AclType::kUnsubscribe, true},
     {"unsubscribePattern", AclType::kUnsubscribe}}};
constexpr std::array<AclTypeName, 4> kDefaultNames = {{{"publishClientSend", AclType::kSend},
                                                       {"publishClientReceive", AclType::kReceive},
                                                       {"subscribe", AclType::kSubscribe},
                                                       {"unsubscribe", AclType::kUnsubscribe}}};

// The priorities of roles or groups, by name.
using Ranking = std::map<std::string, int>;

// By falling priority, and then by name.
std::vector<std::string> SortByRank(const Ranking& ranking) {
  std::vector<std::string> names;
  names.reserve(ranking.size());
  for (const auto& entry : ranking) names.push_back(entry.first);
  std::ranges::stable_sort(names, std::greater(),
                           [&](const std::string& name) { return ranking.at(name); });
  return names;
}

class FileReader {
 public:
  FileReader(const std::string& path, std::string_view json) : path_(path), json_(json) {
    for (std::size_t at = json.find('\n'); at != json.npos; at = json.find('\n', at + 1)) {
      line_ends_.push_back(at);
    }
  }

  File Run() {
    JsonNode root;
    if (!ParseJsonTree(json_, root)) {
      Fail({.offset = root.offset}, "invalid JSON, or nested too deeply");
    }
    Expect(root, Type::kObject);
    const JsonNode* const defaults = Find(root, "defaultACLAccess", Type::kObject);
    if (defaults == nullptr && Find(root, "clients", Type::kArray) == nullptr) {
      Fail(root, "not a dynamic security file: it has neither clients nor defaultACLAccess");
    }
    for (const AclTypeName& entry : kDefaultNames) {
      if (defaults != nullptr && GetFlag(*defaults, entry.name, false)) {
        file_.allowed_by_default.insert(entry.type);
      }
    }
    file_.dollar_roots = {"$SYS"};
    file_.is_from_2_1 = Find(root, "changeIndex", Type::kNumber) != nullptr;
    for (const JsonNode& role : GetObjects(root, "roles")) AddRole(role);
    for (const JsonNode& client : GetObjects(root, "clients")) AddClient(client);
    for (const JsonNode& group : GetObjects(root, "groups")) AddGroup(group);
    for (Client& client : file_.clients) AddRolesOfGroups(client);
    if (const JsonNode* const group = Find(root, "anonymousGroup", Type::kString)) {
      if (IsKnown(group_roles_, *group)) file_.anonymous_roles = group_roles_[group->text];
    }
    return std::move(file_);
  }

 private:
  [[nodiscard]] std::string Describe(const JsonNode& node, const std::string& sentence) const {
    const auto line = std::ranges::lower_bound(line_ends_, node.offset) - line_ends_.begin() + 1;
    return path_ + ":" + std::to_string(line) + ": " + (node.key.empty() ? "" : node.key + ": ") +
           sentence;
  }

  [[noreturn]] void Fail(const JsonNode& node, const std::string& sentence) const {
    throw std::runtime_error(Describe(node, sentence));
  }

  void Warn(const JsonNode& node, const std::string& sentence) {
    file_.warnings.push_back(Describe(node, sentence));
  }

  void Expect(const JsonNode& node, Type type) const {
    if (node.type == type) return;
    Fail(node, std::string("expected ") + kTypeNames[static_cast<std::size_t>(type)]);
  }

  // As in the plugin, the letter case of keys is ignored, and the first one counts.
  const JsonNode* Find(const JsonNode& object, const char* key, Type type) const {
    const auto found = std::ranges::find_if(
        object.children, [key](const JsonNode& node) { return EqualsIgnoringCase(node.key, key); });
    if (found == object.children.end() || found->type == Type::kNull) return nullptr;
    Expect(*found, type);
    return &*found;
  }

  const JsonNode& Require(const JsonNode& object, const char* key, Type type) const {
    const JsonNode* const node = Find(object, key, type);
    if (node == nullptr) Fail(object, std::string(key) + ": is missing");
    return *node;
  }

  bool GetFlag(const JsonNode& object, const char* key, bool fallback) const {
    const JsonNode* const node = Find(object, key, Type::kBoolean);
    return node != nullptr ? node->number != 0 : fallback;
  }

  int GetInteger(const JsonNode& object, const char* key, int fallback) const {
    const JsonNode* const node = Find(object, key, Type::kNumber);
    if (node == nullptr) return fallback;
    if (std::abs(node->number) > 1e9) Fail(*node, "is out of range");
    return static_cast<int>(node->number);
  }

  std::span<const JsonNode> GetObjects(const JsonNode& object, const char* key) const {
    const JsonNode* const array = Find(object, key, Type::kArray);
    if (array == nullptr) return {};
    for (const JsonNode& item : array->children) {
      if (item.type != Type::kObject) Fail(item, std::string(key) + ": expected objects");
    }
    return array->children;
  }

  // Adds an entry for the object's name.
  template <typename Value>
  std::pair<const std::string, Value>& Declare(std::map<std::string, Value>& known,
                                               const JsonNode& object, const char* key) const {
    const JsonNode& name = Require(object, key, Type::kString);
    const auto [entry, is_new] = known.try_emplace(name.text);
    if (!is_new) Fail(name, '"' + name.text + "\" is defined twice; remove one");
    return *entry;
  }

  template <typename Value>
  bool IsKnown(const std::map<std::string, Value>& known, const JsonNode& name) {
    if (known.contains(name.text)) return true;
    Warn(name, '"' + name.text + "\" is not defined, and is ignored as in Mosquitto");
    return false;
  }

  // Returns false for an ACL that has no effect here.
  bool ReadAcl(const JsonNode& object, Acl& acl) {
    const JsonNode& type = Require(object, "acltype", Type::kString);
    const JsonNode& topic = Require(object, "topic", Type::kString);
    const auto* const entry = std::ranges::find_if(kAclTypeNames, [&](const AclTypeName& known) {
      return EqualsIgnoringCase(type.text, known.name);
    });
    if (entry == kAclTypeNames.end()) {
      Warn(type, '"' + type.text + "\" is unknown, and the ACL is ignored as in Mosquitto");
      return false;
    }
    if (const char* const broken = CheckRuleFilter(topic.text)) {
      Fail(topic, '"' + topic.text + "\" is not a valid topic filter: " + broken);
    }
    acl = {entry->type, topic.text, GetFlag(object, "allow", false), entry->literal};
    if (acl.topic.starts_with('$') && !mqtt::IsReservedTopic(acl.topic) &&
        !acl.topic.starts_with("$CONTROL")) {
      file_.dollar_roots.insert(acl.topic.substr(0, acl.topic.find('/')));
    }
    return !acl.topic.starts_with("$CONTROL");
  }

  void AddRole(const JsonNode& object) {
    Role& role = Declare(file_.roles, object, "rolename").second;
    role.allows_wildcards = GetFlag(object, "allowwildcardsubs", true);
    if (Find(object, "allowwildcardsubs", Type::kBoolean) != nullptr) file_.is_from_2_1 = true;
    std::vector<std::pair<int, Acl>> ranked;
    std::map<std::tuple<AclType, bool, std::string>, bool> decisions;
    for (const JsonNode& entry : GetObjects(object, "acls")) {
      Acl acl;
      if (!ReadAcl(entry, acl)) continue;
      // Which of the two counts depends on the version of the plugin.
      bool& allowed =
          decisions.try_emplace({acl.type, acl.literal, acl.topic}, acl.allow).first->second;
      if (allowed != acl.allow) {
        allowed = false;
        Warn(entry, "acls: \"" + acl.topic +
                        "\" is both allowed and denied; the denial counts, so clients may get less "
                        "access than in Mosquitto");
      }
      ranked.emplace_back(GetInteger(entry, "priority", 0), std::move(acl));
    }
    std::ranges::stable_sort(ranked, std::greater(), [](const auto& entry) {
      return std::pair(entry.second.literal, entry.first);
    });
    for (auto& [priority, acl] : ranked) {
      if (acl.allow == decisions[{acl.type, acl.literal, acl.topic}])
        role.acls.push_back(std::move(acl));
    }
  }

  RoleNames ReadRoleNames(const JsonNode& owner) {
    Ranking ranking;
    for (const JsonNode& role : GetObjects(owner, "roles")) {
      const JsonNode& name = Require(role, "rolename", Type::kString);
      if (IsKnown(file_.roles, name)) ranking.emplace(name.text, GetInteger(role, "priority", -1));
    }
    return SortByRank(ranking);
  }

  std::string ReadHash(const JsonNode& client) {
    std::string text;
    const JsonNode* node = Find(client, "encoded_password", Type::kString);
    if (node != nullptr) {
      file_.is_from_2_1 = true;
      text = node->text;
    } else {
      node = Find(client, "password", Type::kString);
      if (node == nullptr) return {};
      text = "$7$" + std::to_string(GetInteger(client, "iterations", 0)) + "$" +
             Require(client, "salt", Type::kString).text + "$" + node->text;
    }
    PasswordHash hash;
    const std::string problem = ParsePasswordHash(text, hash);
    if (!problem.empty()) Fail(*node, "invalid password hash: " + problem);
    return text;
  }

  void AddClient(const JsonNode& object) {
    Client& client = file_.clients.emplace_back();
    client.name = Declare(memberships_, object, "username").first;
    client.password_hash = ReadHash(object);
    client.disabled = GetFlag(object, "disabled", false);
    client.roles = ReadRoleNames(object);
    const JsonNode* const id = Find(object, "clientid", Type::kString);
    if (id == nullptr) return;
    client.client_id = id->text;
    if (!id->text.empty()) return;
    client.disabled = true;
    Warn(*id, "is empty, which no client matches in Mosquitto, so the user is disabled");
  }

  void AddGroup(const JsonNode& object) {
    auto& [name, roles] = Declare(group_roles_, object, "groupname");
    roles = ReadRoleNames(object);
    for (const JsonNode& member : GetObjects(object, "clients")) {
      const JsonNode& user = Require(member, "username", Type::kString);
      if (!IsKnown(memberships_, user)) continue;
      memberships_[user.text].emplace(name, GetInteger(member, "priority", -1));
    }
  }

  void AddRolesOfGroups(Client& client) {
    for (const std::string& group : SortByRank(memberships_[client.name])) {
      for (const std::string& role : group_roles_[group]) {
        if (std::ranges::count(client.roles, role) == 0) client.roles.push_back(role);
      }
    }
  }

  const std::string& path_;
  const std::string_view json_;
  std::vector<std::size_t> line_ends_;
  File file_;
  std::map<std::string, RoleNames> group_roles_;
  std::map<std::string, Ranking> memberships_;  // the groups of each client
};

}  // namespace

File ParseFile(const std::string& path, std::string_view json) {
  return FileReader(path, json).Run();
}

}  // namespace tern::auth::dynsec
