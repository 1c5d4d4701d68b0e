// The calls of proto/ternmq/admin/v1/accounts.proto.
#pragma once

#include <cstdint>

#include "broker/admin/nodes/cluster.h"
#include "ternmq/admin/v1/accounts.pb.h"

namespace tern::admin {

class AccountService;

void AddAccountCalls(AccountService& service, Cluster& cluster);

// Waits until this revision of the users, roles, bans and tenants is in force on all nodes.
Outcome AwaitAccounts(const Cluster& cluster, std::uint64_t revision);

// Commits the change on the directory's leader, and returns when it is in force.
Outcome ChangeAccounts(const Cluster& cluster, auto method, const auto& request, auto& response) {
  Outcome outcome = cluster.CallDirectoryLeader(method, request, response);
  return outcome.done() ? AwaitAccounts(cluster, response.revision()) : outcome;
}

// Deletes the user's sessions too.
Outcome DeleteUser(const AccountService& service, const Cluster& cluster,
                   const ternmq::admin::v1::AccountName& request,
                   ternmq::admin::v1::AccountRevision& response);

}  // namespace tern::admin
