// What one node knows about a client: its connection, its session, its rights and its history.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/admin/calls/node_calls.h"
#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

Outcome InspectClient(NodeCalls& node, const ternmq::admin::v1::InspectClientRequest& request,
                      ternmq::admin::v1::InspectClientResponse& response);

// Adds the report of another node or loop. Rights of a connection win over those of a session.
void MergeClientReport(const ternmq::admin::v1::ClientReport& part,
                       ternmq::admin::v1::ClientReport& report);

// Sets the rights of `report` from its client identifier, its user name and its listener (null: not
// known), and appends what that may miss to `notes`.
Outcome JudgeByNames(NodeCalls& node, const std::string& tenant, const std::string& topic,
                     const ternmq::admin::v1::ListenerUse* listener,
                     ternmq::admin::v1::ClientReport& report, std::vector<std::string>& notes);

// Of the session's last client. Null if its rights may depend on a login that was not stored, as
// after an import or before cluster format 12.
[[nodiscard]] std::shared_ptr<const auth::Identity> GetSessionIdentity(
    const auth::Gate& gate, const replica::SessionRecord& record);

}  // namespace tern::admin
