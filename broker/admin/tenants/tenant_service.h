// Changes tenants, from any node.
//
// Everything after Attach() blocks, needs the node's loops to run, and is for any other thread.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "broker/accounts/change.h"
#include "broker/admin/api/call_table.h"
#include "broker/config/settings.h"

namespace ternmq::admin::v1 {
class TenantEntry;
class TenantRevision;
class TenantScan;
}  // namespace ternmq::admin::v1

namespace tern::admin {

class AccountService;
class DefinitionService;
class NodeCalls;
class Nodes;

class TenantService {
 public:
  TenantService(NodeCalls& node, AccountService& accounts, DefinitionService& definitions,
                const config::Settings& settings)
      : node_(node), accounts_(accounts), definitions_(definitions), settings_(settings) {}

  // Returns `table` with the calls that other nodes make.
  [[nodiscard]] CallTable WithNodeCalls(CallTable table);
  // `nodes` is null on a standalone node; `calls` are those for users.
  void Attach(Nodes* nodes, const CallTable& calls);

  // The quotas of new tenants.
  void SetDefaults(const tenancy::Quotas& defaults);
  [[nodiscard]] accounts::QuotaEdit GetDefaults() const;

  // Validates and commits the edits. Returns when they are in force on every node that is up.
  Outcome Change(std::vector<accounts::Edit> edits, std::uint64_t* revision = nullptr);
  // The same, and logs and returns what the operator should know of the result.
  Outcome ChangeAndWarn(std::vector<accounts::Edit> edits, std::vector<std::string>& warnings,
                        std::uint64_t* revision = nullptr);
  // See config/tenant_warnings.h.
  [[nodiscard]] std::vector<std::string> ListOvercommitments() const;
  [[nodiscard]] std::string ExplainFirstTenantLockout() const;
  Outcome AwaitEnforced(std::uint64_t revision) const;

  // Runs a call of the service NodeTenants on the leader of the cursor's shard, and advances
  // `scan`.
  Outcome ContinueScan(const char* method, ternmq::admin::v1::TenantScan& scan) const;
  // Fails unless this very tenant is being deleted. Its name may have passed to a new one.
  Outcome CheckDeleting(const tenancy::Tenant& tenant) const;

  [[nodiscard]] std::shared_ptr<const auth::Accounts> GetAccounts() const;
  [[nodiscard]] bool LeadsDirectory() const;
  [[nodiscard]] NodeCalls& node() const { return node_; }
  [[nodiscard]] Nodes* nodes() const { return nodes_; }
  [[nodiscard]] DefinitionService& definitions() const { return definitions_; }
  [[nodiscard]] const CallTable& calls() const { return calls_; }

 private:
  Outcome CheckFirstTenant();
  Outcome CommitHere(const ternmq::admin::v1::TenantEntry& request,
                     ternmq::admin::v1::TenantRevision& response);

  NodeCalls& node_;
  AccountService& accounts_;
  DefinitionService& definitions_;
  const config::Settings& settings_;
  Nodes* nodes_ = nullptr;
  CallTable calls_;
  mutable std::mutex mutex_;  // of the next
  tenancy::Quotas defaults_;
};

}  // namespace tern::admin
