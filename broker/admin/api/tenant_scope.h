// Runs a call within a tenant, by the options `confined` and `scoped` of common.proto. Handlers see
// qualified names, and callers local ones. Pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/admin/api/call_table.h"

namespace tern::auth {
struct Accounts;
}

namespace tern::admin {

// Whether a token that is confined to a tenant may make the call.
[[nodiscard]] bool AllowsConfinedTokens(const Call& call);

// Empty if the request selects none.
[[nodiscard]] std::string GetSelectedTenant(const google::protobuf::Message& request);

// Selects a confined token's tenant. Fails if the request names another one.
Outcome ConfineRequest(const std::string& tenant, google::protobuf::Message& request);

// Whether the state of the tenant permits the call.
Outcome CheckTenantState(const auth::Accounts& accounts, const std::string& tenant,
                         const Call& call, bool is_confined);

// Runs the call on a qualified copy of the request. Handlers filter by tenant themselves; if one
// returns a foreign name all the same, its row is dropped, or outside a list the call fails.
Outcome RunWithinTenant(const Call& call, std::string_view tenant,
                        const google::protobuf::Message& request,
                        google::protobuf::Message& response);

}  // namespace tern::admin
