#include "tools/ternctl/account_transfer.h"

#include <set>
#include <utility>

#include "broker/accounts/validation.h"

namespace tern::ctl {
namespace {

constexpr std::size_t kAccountBatchBytes = std::size_t{1} << 20U;

template <typename Take>
void ForEachAccountRow(const AskWithRetry& ask, const char* path, const char* rows,
                       const Take& take) {
  std::string cursor;
  do {
    Json page = ask("GET", path, {{"limit", "1000"}, {"cursor", cursor}}, nullptr);
    for (Json& row : page.at(rows)) take(row);
    cursor = page.value("next", "");
  } while (!cursor.empty());
}

}  // namespace

bool IsAccountRecord(std::string_view kind) {
  return kind == "tenant" || kind == "role" || kind == "user" || kind == "ban";
}

bool HasAccounts(const AskWithRetry& ask) {
  const Json status = ask("GET", "/accounts", {}, nullptr);
  return status.at("users") != 0 || status.at("roles") != 0 || status.at("bans") != 0;
}

std::optional<std::vector<Json>> ExportTenants(const AskWithRetry& ask) {
  std::optional<std::vector<Json>> records;
  ForEachAccountRow(ask, "/tenants", "tenants", [&](const Json& tenant) {
    if (!records) records.emplace();
    if (tenant.at("state") == "deleting") return;
    Json record = {{"name", tenant.at("name")}, {"disabled", tenant.at("state") == "disabled"}};
    for (const auto& quota : accounts::kQuotaFields) record[quota.name] = tenant.at(quota.name);
    records->push_back(std::move(record));
  });
  return records;
}

void ExportAccounts(const AskWithRetry& ask,
                    const std::function<void(const char* kind, const Json& record)>& take) {
  std::set<std::string> roles;
  const auto take_role = [&](Json role) {
    role.erase("users");
    roles.insert(role.at("name").get<std::string>());
    take("role", role);
  };
  ForEachAccountRow(ask, "/roles", "roles", take_role);
  ForEachAccountRow(ask, "/export/users", "users", [&](const Json& user) {
    for (const Json& role : user.at("roles")) {
      // It was created after the roles were listed.
      const auto name = role.get<std::string>();
      if (!roles.contains(name)) take_role(ask("GET", "/roles/{name}", {{"name", name}}, nullptr));
    }
    take("user", user);
  });
  ForEachAccountRow(ask, "/bans", "bans", [&](const Json& ban) { take("ban", ban); });
}

void AccountUploader::Add(const std::string& kind, Json record) {
  if (batch_.contains("tenants") != (kind == "tenant")) Flush();
  batch_bytes_ += record.dump().size();
  batch_[kind + "s"].push_back(std::move(record));
  if (++batch_records_ == accounts::kEditsMax || batch_bytes_ > kAccountBatchBytes) Flush();
}

void AccountUploader::Flush() {
  if (batch_records_ == 0) return;
  batch_["replace"] = replace_;
  ask_("POST", batch_.contains("tenants") ? "/import/tenants" : "/import/accounts", {}, batch_);
  sent_ += std::exchange(batch_records_, 0);
  batch_bytes_ = 0;
  batch_ = nullptr;
}

}  // namespace tern::ctl
