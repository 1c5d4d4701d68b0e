#include "tools/ternctl/tenant_commands.h"

#include <unistd.h>
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "broker/config/quantity.h"
#include "broker/tenancy/names.h"
#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

struct QuotaOption {
  const char* key;
  const char* usage;  // the field of TenantUsage that it limits
  bool is_size;
  const char* help;
};
constexpr std::array<QuotaOption, 6> kQuotaOptions = {{
    {"max_connections", "connections", false, "Connected clients"},
    {"max_sessions", "sessions", false, "Durable sessions"},
    {"max_subscriptions", "subscriptions", false, "Subscriptions"},
    {"publish_rate", "publish_rate", false, "Published messages per second"},
    {"publish_bytes_rate", "publish_bytes_rate", true, "Published bytes per second, such as 5MiB"},
    {"max_stored_bytes", "stored_bytes", true, "Size of all that the broker holds for it"},
}};

template <std::size_t kQuota>
std::string ShowQuotaUse(const Json& usage) {
  return usage.is_object() ? usage.value(kQuotaOptions[kQuota].usage, "0") : "0";
}

// "connections=3/100,stored_bytes=1.5MiB/1GiB"
std::string ShowQuotaLimits(const Json& tenant) {
  const Json usage = tenant.value("usage", Json::object());
  std::string text;
  for (const QuotaOption& quota : kQuotaOptions) {
    const auto format = [&quota](const std::string& number) {
      return quota.is_size ? config::FormatRoundedSize(config::ParseCount(number).value_or(0))
                           : number;
    };
    const std::string limit = tenant.value(quota.key, "0");
    if (limit == "0") continue;
    text.append(text.empty() ? "" : ",").append(quota.usage).append("=");
    text.append(format(usage.value(quota.usage, "0"))).append("/").append(format(limit));
  }
  return text.empty() ? "unlimited" : text;
}

std::string ShowReachedQuotas(const Json& usage) {
  std::string text;
  for (const Json& quota : usage.value("reached", Json::array()))
    text.append(text.empty() ? "" : ",").append(quota.get<std::string>());
  return text.empty() ? "-" : text;
}

// The first tenant cannot be undone, so a person is asked. A script gets the response's warning.
bool ConfirmFirstTenant(const AdminPort& port) {
  if (::isatty(STDIN_FILENO) == 0 || ::isatty(STDERR_FILENO) == 0) return true;
  const std::string warning =
      port.Ask("GET", "/tenants", {{"limit", "1"}}).value("first_tenant_warning", "");
  if (warning.empty()) return true;
  std::cerr << "ternctl: warning: " << Printable(warning) << "\nAdd the tenant? [y/N] ";
  std::string reply;
  std::getline(std::cin, reply);
  return reply.starts_with('y') || reply.starts_with('Y');
}

std::string FormatTenant(const Json& tenant) {
  Json usage = tenant.value("usage", Json::object());
  const Json rejections = usage.value("rejections", Json::object());
  const Json kinds = usage.value("stored_by_kind", Json::object());
  const std::string reached = ShowReachedQuotas(usage);
  for (const char* field : {"rejections", "stored_by_kind", "reached"}) usage.erase(field);
  TextTable quotas({"QUOTA", "USED", "LIMIT", "REJECTIONS"});
  for (const QuotaOption& quota : kQuotaOptions) {
    const std::string limit = tenant.value(quota.key, "0");
    quotas.Add({quota.key, usage.value(quota.usage, "0"), limit == "0" ? "unlimited" : limit,
                rejections.value(quota.key, "0")});
    usage.erase(quota.usage);
  }
  TextTable fields({"FIELD", "VALUE"});
  for (const char* field : {"name", "state", "from_file"}) {
    fields.Add({field, Shown(tenant.at(field))});
  }
  for (const auto& [field, value] : usage.items()) fields.Add({field, Shown(value)});
  fields.Add({"reached", reached});
  TextTable stored({"STORED", "BYTES"});
  for (const auto& [kind, bytes] : kinds.items()) stored.Add({kind, Shown(bytes)});
  return fields.Take() + "\n" + quotas.Take() + (kinds.empty() ? "" : "\n" + stored.Take());
}

class TenantCommandBuilder {
 public:
  TenantCommandBuilder(CLI::App& group, std::function<void(PortCommand)> select)
      : group_(group), select_(std::move(select)) {}

  void AddList() {
    const AdminCommand list{"",
                            "",
                            "",
                            "GET",
                            "/tenants",
                            {},
                            "tenants",
                            {{"TENANT", "name"},
                             {"STATE", "state"},
                             {"CONNECTIONS", "usage", &ShowQuotaUse<0>},
                             {"SESSIONS", "usage", &ShowQuotaUse<1>},
                             {"SUBSCRIPTIONS", "usage", &ShowQuotaUse<2>},
                             {"MESSAGES/S", "usage", &ShowQuotaUse<3>},
                             {"STORED", "usage", &ShowQuotaUse<5>},
                             {"REACHED", "usage", &ShowReachedQuotas},
                             {"QUOTAS", nullptr, &ShowQuotaLimits}}};
    CLI::App& command = AddCommand(
        "list", "List tenants with their usage",
        [list, given = given_](const AdminPort& port, Output output) {
          return ctl::Run(list, port, {{"limit", given->limit}, {"prefix", given->name}}, output);
        });
    command.add_option("--prefix", given_->name, "Only names with this prefix");
    command.add_option("--limit", given_->limit, "Maximum number of rows; 0: all")
        ->type_name("N")
        ->check(CLI::Range(0U, UINT32_MAX).description(""));
  }

  void AddShow() {
    AddName(AddCommand(
        "show", "Show a tenant's quotas, usage and rejections",
        [given = given_](const AdminPort& port, Output output) {
          const Json tenant = port.Ask("GET", "/tenants/{name}", {{"name", given->name}});
          return Answer{
              0, output == Output::kJson ? ShowObject(tenant, output) : FormatTenant(tenant), {}};
        }));
  }

  // `fields` are added to the request. Null: it deletes the tenant.
  CLI::App& AddChange(const std::string& name, const char* help, const std::string& done,
                      const Json& fields) {
    return AddName(
        AddCommand(name, help, [=, given = given_](const AdminPort& port, Output output) {
          if (name == "add" && !ConfirmFirstTenant(port))
            return Answer{kFailed, {}, "ternctl: no tenant was added\n"};
          Json body = fields;
          if (!body.is_null()) body.update(given->quotas);
          if (name == "add") body["name"] = given->name;
          const Json response = name == "add"
                                    ? port.Ask("POST", "/tenants", {}, body)
                                    : port.Ask(body.is_null() ? "DELETE" : "POST",
                                               "/tenants/{name}", {{"name", given->name}}, body);
          std::string warnings;
          for (const Json& warning : response.value("warnings", Json::array())) {
            warnings += "ternctl: warning: " + Printable(warning.get<std::string>()) + "\n";
          }
          return Answer{
              0,
              (output == Output::kJson ? response.dump() : done + " tenant " + given->name) + "\n",
              std::move(warnings)};
        }));
  }

  CLI::App& AddQuotas(CLI::App& command) {
    for (const QuotaOption& quota : kQuotaOptions) {
      std::string option = std::string("--") + quota.key;
      std::ranges::replace(option, '_', '-');
      const auto take = [quota, option, given = given_](const std::string& text) {
        const auto value = config::ParseQuota(text, quota.is_size, option.ends_with("rate"));
        if (!value) {
          throw CLI::ValidationError(
              option, std::string(quota.is_size ? config::kSizeForms : "expected a number"));
        }
        given->quotas[quota.key] = std::to_string(*value);
      };
      command
          .add_option_function<std::string>(option, take,
                                            std::string(quota.help) + "; 0: unlimited")
          ->type_name(quota.is_size ? "SIZE" : "N");
    }
    return command;
  }

  struct Given {
    std::string name;
    std::string limit;
    Json quotas = Json::object();
  };
  [[nodiscard]] std::shared_ptr<const Given> given() const { return given_; }

 private:
  CLI::App& AddCommand(const std::string& name, const char* help, const PortCommand& run) {
    return *group_.add_subcommand(name, help)->callback([select = select_, run] { select(run); });
  }

  CLI::App& AddName(CLI::App& command) {
    command.add_option("NAME", given_->name, "Name of the tenant")
        ->required()
        ->check([](const std::string& name) {
          return tenancy::IsValidName(name) ? "" : tenancy::kNameRule;
        });
    return command;
  }

  CLI::App& group_;
  const std::function<void(PortCommand)> select_;
  const std::shared_ptr<Given> given_ = std::make_shared<Given>();
};

}  // namespace

void AddTenantCommands(CLI::App& app, const std::function<void(PortCommand)>& select) {
  TenantCommandBuilder builder(
      *app.add_subcommand("tenant", "Manage tenants and their quotas")->require_subcommand(1),
      select);
  builder.AddList();
  builder.AddQuotas(builder.AddChange("add",
                                      "Create a tenant; omitted quotas come from tenancy.defaults",
                                      "added", Json::object()));
  builder.AddShow();
  builder.AddQuotas(builder.AddChange("set", "Change a tenant's quotas", "changed", Json::object()))
      .parse_complete_callback([given = builder.given()] {
        if (given->quotas.empty())
          throw CLI::ValidationError("name a quota, such as --max-connections");
      });
  builder.AddChange("disable", "Disconnect and reject a tenant's clients, and keep its data",
                    "disabled", {{"disabled", true}});
  builder.AddChange("enable", "Accept a disabled tenant's clients again", "enabled",
                    {{"disabled", false}});
  builder.AddChange(
      "delete", "Disconnect a tenant's clients, then remove its users and data in the background",
      "deleting", nullptr);
}

}  // namespace tern::ctl
