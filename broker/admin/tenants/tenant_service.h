// Changes tenants, from any node.
//
// Everything but the constructor blocks, needs the node's loops to run, and is for any other
// thread.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "broker/accounts/change.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/config/settings.h"

namespace tern::admin {

class AccountService;
class DefinitionService;
class NodeCalls;

class TenantService {
 public:
  using ScanStep = rpc::Method<ternmq::admin::v1::TenantScan, ternmq::admin::v1::TenantScan>;

  // Adds the calls that other nodes make.
  TenantService(NodeCalls& node, Cluster& cluster, AccountService& accounts,
                DefinitionService& definitions, const config::Settings& settings);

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

  // Runs a call of the service NodeTenants on the leader of the cursor's shard, and advances
  // `scan`.
  Outcome ContinueScan(ScanStep method, ternmq::admin::v1::TenantScan& scan) const;
  // Fails unless this very tenant is being deleted. Its name may have passed to a new one.
  Outcome CheckDeleting(const tenancy::Tenant& tenant) const;

  [[nodiscard]] std::shared_ptr<const auth::Accounts> GetAccounts() const;
  [[nodiscard]] bool LeadsDirectory() const;
  [[nodiscard]] NodeCalls& node() const { return node_; }
  [[nodiscard]] const Cluster& cluster() const { return cluster_; }
  [[nodiscard]] DefinitionService& definitions() const { return definitions_; }

 private:
  Outcome CheckFirstTenant();
  Outcome CommitHere(const ternmq::admin::v1::TenantEntry& request,
                     ternmq::admin::v1::TenantRevision& response);

  NodeCalls& node_;
  const Cluster& cluster_;
  AccountService& accounts_;
  DefinitionService& definitions_;
  const config::Settings& settings_;
  mutable std::mutex mutex_;  // of the next
  tenancy::Quotas defaults_;
};

void AddTenantCalls(TenantService& service, Cluster& cluster);

}  // namespace tern::admin
