// The calls of proto/ternmq/admin/v1/accounts.proto.
#pragma once

#include <cstdint>

#include "broker/admin/api/call_table.h"

namespace tern::admin {

class AccountService;
class Nodes;

// Describes and adds the calls as this node executes them: changes succeed only on the leader.
// `standalone`: a change also waits until it is in force.
void AddAccountCalls(AccountService& service, bool standalone, CallTable& table);

// Replaces the changes by calls that run on the leader and then wait for every node that is up.
void AddClusterWideAccountCalls(AccountService& service, Nodes& nodes, CallTable& table);

// Wait until `revision` is in force on a standalone node, or on every node that is up.
Outcome AwaitEnforcedHere(const AccountService& service, std::uint64_t revision);
Outcome AwaitEnforcedEverywhere(const AccountService& service, Nodes& nodes,
                                std::uint64_t revision);

// Makes DeleteUser delete the user's sessions too. After the calls for users, sessions and
// searches.
void AddUserDeletion(const AccountService& service, CallTable& table);

}  // namespace tern::admin
