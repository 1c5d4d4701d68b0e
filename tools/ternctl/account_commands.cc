#include "tools/ternctl/account_commands.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <optional>
#include <utility>

#include "broker/accounts/validation.h"
#include "broker/auth/password_text.h"
#include "broker/config/quantity.h"
#include "storage/base/text_file.h"
#include "tools/ternctl/account_import.h"
#include "tools/ternctl/account_transfer.h"
#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/passwords.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

struct AccountArguments {
  std::string name;  // of the user or role; the value of a ban
  std::string limit;
  std::string prefix;
  std::string role;
  std::vector<std::string> roles;
  std::string access;
  std::string filter;
  std::optional<std::string> client_id;
  bool no_password = false;
  bool restricted = false;
  bool unrestricted = false;
  std::uint32_t iterations = auth::kDefaultHashIterations;
  std::string kind;
  std::string reason;
  std::uint32_t duration_s = 0;
  std::string password_file;
  std::string acl_file;
  std::string dynsec_file;
  bool replace = false;
  bool dry_run = false;
};

std::string JoinNames(const Json& names) {
  std::string text;
  for (const Json& name : names) text.append(text.empty() ? "" : ", ").append(Shown(name));
  return text;
}

std::string CountItems(const Json& items) {
  return std::to_string(items.size());
}

std::string FormatAccessRule(const Json& rule) {
  return rule.value("access", "") + " " + rule.value("filter", "");
}

// One row per field, one per rule, and for a user one per rule of its roles.
Answer ShowAccount(const AdminPort& port, const char* path, const std::string& name,
                   Output output) {
  const Json account = port.Ask("GET", path, {{"name", name}});
  if (output == Output::kJson) return {0, ShowObject(account, output), {}};
  TextTable table({"FIELD", "VALUE"});
  for (const auto& [field, value] : account.items()) {
    if (field == "tenant" && Shown(value).empty()) continue;
    if (field != "rules") table.Add({field, value.is_array() ? JoinNames(value) : Shown(value)});
  }
  for (const Json& rule : account.at("rules")) table.Add({"rule", FormatAccessRule(rule)});
  for (const Json& role_name : account.value("roles", Json::array())) {
    const Json role = port.Ask("GET", "/roles/{name}", {{"name", Shown(role_name)}});
    for (const Json& rule : role.at("rules")) {
      table.Add({"role_rule", Shown(role_name).append(": ").append(FormatAccessRule(rule))});
    }
  }
  return {0, table.Take(), {}};
}

Json ConvertRules(const std::vector<auth::AccessRule>& rules) {
  Json list = Json::array();
  for (const auth::AccessRule& rule : rules) {
    list.push_back({{"access", accounts::GetAccessName(rule.access)}, {"filter", rule.filter}});
  }
  return list;
}

Json ConvertUser(const accounts::UserEdit& user) {
  Json record = {
      {"name", user.name}, {"roles", user.add_roles}, {"rules", ConvertRules(user.rules.add)}};
  if (user.password_hash) record["password_hash"] = *user.password_hash;
  if (user.client_id) record["client_id"] = *user.client_id;
  if (user.disabled) record["disabled"] = *user.disabled;
  if (user.restricted) record["restricted"] = *user.restricted;
  return record;
}

// The admin port may be plain HTTP, so only the hash is sent.
std::string ReadAndHashPassword(std::uint32_t iterations) {
  const std::string password = ReadPassword();
  if (password.empty()) throw std::runtime_error("the password is empty");
  const auto hash = auth::HashPassword(password, iterations);
  if (!hash) throw std::runtime_error("the password could not be hashed");
  return *hash;
}

std::optional<std::string> ReadImportFile(const std::string& path) {
  if (path.empty()) return std::nullopt;
  std::string problem;
  std::optional<std::string> text = ReadWholeFile(path, problem);
  if (!text) throw std::runtime_error(path + ": " + problem);
  return text;
}

void UploadPlan(const AdminPort& port, const ImportPlan& plan, bool replace) {
  AccountUploader uploader([&port](const char* verb, const char* path, const auto& fields,
                                   const Json& body) { return port.Ask(verb, path, fields, body); },
                           replace);
  try {
    for (const accounts::RoleEdit& role : plan.roles) {
      uploader.Add("role", {{"name", role.name}, {"rules", ConvertRules(role.rules.add)}});
    }
    for (const accounts::UserEdit& user : plan.users) uploader.Add("user", ConvertUser(user));
    uploader.Flush();
  } catch (const std::runtime_error& error) {
    throw std::runtime_error(std::string(error.what()) + " (" + std::to_string(uploader.sent()) +
                             " roles and users were imported; the import can be repeated)");
  }
}

Answer ImportUsers(const AdminPort& port, const AccountArguments& arguments, Output output) {
  const auto dynsec = ReadImportFile(arguments.dynsec_file);
  ImportPlan plan = dynsec ? accounts::ConvertDynamicSecurity(arguments.dynsec_file, *dynsec, false)
                           : ConvertAccessFiles(ReadImportFile(arguments.password_file),
                                                ReadImportFile(arguments.acl_file));
  if (dynsec) {
    plan.warnings.emplace_back(
        "the rules for anonymous clients are not imported; set auth.dynamic_security_file to apply "
        "them. Without it or auth.acl_file, any anonymous client that may connect may use every "
        "topic");
  }
  accounts::ValidatePlan(plan);
  if (!arguments.dry_run) UploadPlan(port, plan, arguments.replace);
  Answer answer;
  for (const std::string& warning : plan.warnings) {
    answer.problem += "ternctl: warning: " + Printable(warning) + "\n";
  }
  answer.output =
      output == Output::kJson
          ? Json{{"users", plan.users.size()}, {"roles", plan.roles.size()}}.dump() + "\n"
          : (arguments.dry_run ? "would import " : "imported ") +
                FormatCount(plan.users.size(), "user") + " and " +
                FormatCount(plan.roles.size(), "role") + "\n";
  return answer;
}

std::string ConvertBanDuration(std::string& text) {
  const auto milliseconds = config::ParseDurationMs(text);
  if (!milliseconds) return "expected a duration; " + std::string(config::kDurationForms);
  if (*milliseconds == 0 || *milliseconds % 1000 != 0) return "expected whole seconds, at least 1";
  text = std::to_string(*milliseconds / 1000);
  return "";
}

class AccountCommandBuilder {
 public:
  using MakeBody = std::function<Json(const AccountArguments&)>;

  AccountCommandBuilder(CLI::App& app, std::function<void(PortCommand)> select)
      : app_(app), select_(std::move(select)) {}

  void AddUserCommands() {
    BeginGroup("user", "Manage users at run time, on all nodes");
    AddUserCreation();
    AddList("/users", "users", "List run-time users",
            {{"USER", "name"},
             {"PASSWORD", "has_password"},
             {"DISABLED", "disabled"},
             {"RESTRICTED", "restricted"},
             {"CLIENT", "client_id"},
             {"RULES", "rules", &CountItems},
             {"ROLES", "roles", &JoinNames},
             {"TENANT", "tenant"}});
    AddShow("/users/{name}",
            "Show a user with its own rules and those of its roles.\n"
            "To test a topic: ternctl explain --topic TOPIC --user USER");
    AddUserUpdates();
    AddRuleCommands("/users/{name}");
    AddNamedChange("delete", "Delete a user and its sessions, and disconnect its clients", "DELETE",
                   "/users/{name}", "deleted user ", nullptr);
    AddImport();
  }

  void AddRoleCommands() {
    BeginGroup("role", "Manage roles: named sets of access rules for users");
    AddNamedChange("add", "Create a role without rules", "POST", "/roles", "added role ",
                   [](const auto& given) {
                     return Json{{"name", given.name}};
                   });
    AddList("/roles", "roles", "List roles",
            {{"ROLE", "name"}, {"USERS", "users"}, {"RULES", "rules", &CountItems}});
    AddShow("/roles/{name}", "Show a role with its rules");
    AddRuleCommands("/roles/{name}");
    AddNamedChange("delete", "Delete a role that no user has", "DELETE", "/roles/{name}",
                   "deleted role ", nullptr);
  }

  void AddBanCommands() {
    BeginGroup("ban", "Ban client identifiers, users and networks, on all nodes");
    CLI::App& add = AddChange("add", "Add a ban and disconnect the clients that it matches", "POST",
                              "/bans", "banned ", [](const auto& given) {
                                return Json{{"kind", given.kind},
                                            {"value", given.name},
                                            {"reason", given.reason},
                                            {"duration_s", given.duration_s}};
                              });
    AddBanArguments(add);
    add.add_option("--reason", arguments_->reason, "Note for operators; clients do not see it");
    add.add_option("--duration", arguments_->duration_s,
                   "Lift the ban after this time, such as 1h30m; default: never")
        ->type_name("DURATION")
        ->transform(CLI::Validator(ConvertBanDuration, ""));
    AddList("/bans", "bans", "List run-time bans",
            {{"KIND", "kind"},
             {"VALUE", "value"},
             {"CREATED", "created_at"},
             {"EXPIRES", "expires_at"},
             {"REASON", "reason"}});
    AddBanArguments(
        AddChange("delete", "Lift a ban", "DELETE", "/bans/{kind}/{name}", "unbanned ", nullptr));
  }

 private:
  void BeginGroup(const char* name, const char* help) {
    group_ = app_.add_subcommand(name, help)->require_subcommand(1);
  }

  template <typename Execute>
  CLI::App& AddCommand(const char* name, const char* help, Execute execute) {
    CLI::App& command = *group_->add_subcommand(name, help);
    command.callback([select = select_, arguments = arguments_, execute] {
      select([arguments, execute](const AdminPort& port, Output output) {
        return execute(port, *arguments, output);
      });
    });
    return command;
  }

  void AddName(CLI::App& command) {
    const bool is_user = group_->get_name() == "user";
    command
        .add_option(is_user ? "USER" : "ROLE", arguments_->name,
                    is_user ? "User name" : "Role name")
        ->required();
  }

  CLI::App& AddChange(const char* name, const char* help, const char* verb, const char* path,
                      const std::string& done, const MakeBody& make_body) {
    return AddCommand(name, help, [=](const AdminPort& port, const auto& given, Output output) {
      if (given.name.empty()) return Failure("the name is empty");
      AdminPort::Fields fields;
      const std::string_view target = path;
      if (target.find("{kind}") != target.npos) fields.emplace_back("kind", given.kind);
      if (target.find("{name}") != target.npos) fields.emplace_back("name", given.name);
      const Json answer = port.Ask(verb, path, fields, make_body ? make_body(given) : Json());
      return Answer{
          0, (output == Output::kJson ? answer.dump() : done + Printable(given.name)) + "\n", {}};
    });
  }

  CLI::App& AddNamedChange(const char* name, const char* help, const char* verb, const char* path,
                           const std::string& done, const MakeBody& make_body) {
    CLI::App& command = AddChange(name, help, verb, path, done, make_body);
    AddName(command);
    return command;
  }

  CLI::App& AddUserUpdate(const char* name, const char* help, const MakeBody& make_body) {
    return AddNamedChange(name, help, "POST", "/users/{name}", "changed user ", make_body);
  }

  void AddList(const char* path, const char* rows, const char* help, std::vector<Column> columns) {
    const AdminCommand list{"", "", "", "GET", path, {}, rows, std::move(columns)};
    CLI::App& command =
        AddCommand("list", help, [list](const AdminPort& port, const auto& given, Output output) {
          return ctl::Run(list, port, {{"limit", given.limit}, {"prefix", given.prefix}}, output);
        });
    command.add_option("--prefix", arguments_->prefix, "Only names with this prefix");
    command.add_option("--limit", arguments_->limit, "Maximum number of rows; 0: all")
        ->type_name("N")
        ->check(CLI::Range(0U, UINT32_MAX).description(""));
  }

  void AddShow(const char* path, const char* help) {
    AddName(
        AddCommand("show", help, [path](const AdminPort& port, const auto& given, Output output) {
          return ShowAccount(port, path, given.name, output);
        }));
  }

  void AddPasswordOptions(CLI::App& command, const char* no_password_help) {
    command.add_flag("--no-password", arguments_->no_password, no_password_help);
    command.add_option("--iterations", arguments_->iterations, "PBKDF2 iterations")
        ->check(CLI::Range(1U, auth::PasswordHash::kIterationsMax).description(""))
        ->type_name("N")
        ->capture_default_str();
  }

  // Returns the flag --restricted.
  CLI::Option* AddUserOptions(CLI::App& command) {
    command
        .add_option_function<std::string>(
            "--client-id",
            [arguments = arguments_](const std::string& id) { arguments->client_id = id; },
            "The only client identifier that the user may connect with; empty: any")
        ->type_name("ID");
    return command.add_flag("--restricted", arguments_->restricted,
                            "Deny topics that no rule allows; a role or a rule implies this");
  }

  static Json ConvertUserOptions(const AccountArguments& given) {
    Json body = Json::object();
    if (given.client_id) body["client_id"] = *given.client_id;
    if (given.restricted || given.unrestricted) body["restricted"] = given.restricted;
    return body;
  }

  void AddUserCreation() {
    CLI::App& add = AddNamedChange(
        "add", "Create a user. Reads the password from stdin, or prompts on a terminal", "POST",
        "/users", "added user ", [](const AccountArguments& given) {
          Json body = ConvertUserOptions(given);
          body["name"] = given.name;
          body["add_roles"] = given.roles;
          if (!given.no_password) body["password_hash"] = ReadAndHashPassword(given.iterations);
          return body;
        });
    add.add_option("--role", arguments_->roles, "Assign this role; may be repeated")
        ->type_name("ROLE")
        ->allow_extra_args(false)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    AddUserOptions(add);
    AddPasswordOptions(add, "A certificate, a token, a file or a service authenticates the user");
  }

  void AddUserUpdates() {
    AddPasswordOptions(
        AddUserUpdate("passwd", "Change a user's password and disconnect its clients",
                      [](const AccountArguments& given) {
                        return Json{{"password_hash", given.no_password
                                                          ? ""
                                                          : ReadAndHashPassword(given.iterations)}};
                      }),
        "Remove the password");
    AddUserUpdate("disable", "Reject a user and disconnect its clients", [](const auto&) {
      return Json{{"disabled", true}};
    });
    AddUserUpdate("enable", "Accept a disabled user again", [](const auto&) {
      return Json{{"disabled", false}};
    });
    CLI::App& set = AddUserUpdate("set", "Change a user's client identifier or restriction",
                                  &ConvertUserOptions);
    CLI::Option* const restricted = AddUserOptions(set);
    set.add_flag("--unrestricted", arguments_->unrestricted,
                 "Lift the restriction of a user without roles and rules")
        ->excludes(restricted);
    set.require_option(2, 0);
    const auto add_role_command = [this](const char* name, const char* help, const char* field) {
      AddUserUpdate(name, help,
                    [field](const auto& given) {
                      return Json{{field, Json::array({given.role})}};
                    })
          .add_option("ROLE", arguments_->role, "Role name")
          ->required();
    };
    add_role_command("add-role", "Assign a role to a user", "add_roles");
    add_role_command("remove-role", "Remove a role from a user", "remove_roles");
  }

  void AddRuleCommands(const char* path) {
    const auto add = [&](const char* name, const char* help, const char* field) {
      CLI::App& command =
          AddNamedChange(name, help, "POST", path, "changed " + group_->get_name() + " ",
                         [field](const auto& given) {
                           const Json rule = {{"access", given.access}, {"filter", given.filter}};
                           return Json{{field, Json::array({rule})}};
                         });
      command.add_option("ACCESS", arguments_->access, "read, write, readwrite or deny")
          ->required()
          ->check(CLI::IsMember({"read", "write", "readwrite", "deny"}).description(""));
      command
          .add_option("FILTER", arguments_->filter,
                      "Topic filter; %u is the user name, %c the client identifier, %t the tenant")
          ->required();
    };
    add("add-rule", "Add an access rule", "add_rules");
    add("remove-rule", "Remove an access rule", "remove_rules");
  }

  void AddImport() {
    CLI::App& command = AddCommand(
        "import", "Import users from password and ACL files, or from Mosquitto's dynamic security",
        [](const AdminPort& port, const AccountArguments& given, Output output) {
          if (given.password_file.empty() && given.acl_file.empty() && given.dynsec_file.empty()) {
            return Answer{kUsage, {}, "ternctl: give --password-file, --acl-file or --dynsec\n"};
          }
          return ImportUsers(port, given, output);
        });
    const auto add_file = [&command](const char* name, std::string& path, const char* help) {
      return command.add_option(name, path, help)->type_name("FILE");
    };
    CLI::Option* const passwords =
        add_file("--password-file", arguments_->password_file, "Password file");
    CLI::Option* const acl = add_file("--acl-file", arguments_->acl_file, "ACL file");
    add_file("--dynsec", arguments_->dynsec_file, "Mosquitto's dynamic-security.json")
        ->excludes(passwords, acl);
    command.add_flag("--replace", arguments_->replace,
                     "Overwrite what the files define of existing users and roles");
    command.add_flag("--dry-run", arguments_->dry_run, "Convert and validate, but change nothing");
  }

  void AddBanArguments(CLI::App& command) {
    command.add_option("KIND", arguments_->kind, "client, user or network")
        ->required()
        ->check(CLI::IsMember({"client", "user", "network"}).description(""));
    command
        .add_option("VALUE", arguments_->name,
                    "Client identifier, user name, or an address or network such as 10.0.0.0/8")
        ->required();
  }

  CLI::App& app_;
  const std::function<void(PortCommand)> select_;
  const std::shared_ptr<AccountArguments> arguments_ = std::make_shared<AccountArguments>();
  CLI::App* group_ = nullptr;
};

}  // namespace

void AddAccountCommands(CLI::App& app, const std::function<void(PortCommand)>& select) {
  AccountCommandBuilder builder(app, select);
  builder.AddUserCommands();
  builder.AddRoleCommands();
  builder.AddBanCommands();
}

}  // namespace tern::ctl
