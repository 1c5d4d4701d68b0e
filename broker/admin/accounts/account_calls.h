// The calls of proto/ternmq/admin/v1/accounts.proto.
#pragma once

#include "broker/admin/api/call_table.h"

namespace tern::admin {

class AccountService;
class Nodes;

// Describes and adds the calls as this node executes them: changes succeed only on the leader.
// `standalone`: a change also waits until it is in force.
void AddAccountCalls(AccountService& service, bool standalone, CallTable& table);

// Replaces the changes by calls that run on the leader and then wait for every node that is up.
void AddClusterWideAccountCalls(AccountService& service, Nodes& nodes, CallTable& table);

// Makes DeleteUser delete the user's sessions too. After the calls for users, sessions and
// searches.
void AddUserDeletion(CallTable& table);

}  // namespace tern::admin
