// From the parts of an HTTP request to the message that a call takes.
#pragma once

#include <string>
#include <string_view>

#include "broker/admin/api/call_table.h"
#include "broker/admin/api/outcome.h"

namespace tern::admin {

// `query` and `body` as they came; a GET or DELETE takes its fields from the query and has no body,
// a POST has JSON. An empty body is an empty message. The sentence of a refusal names the field.
// The path's last field may be "-", with its value in the query parameter `id`.
Outcome ReadRequest(const CallTable::Found& found, std::string_view query, const std::string& body,
                    google::protobuf::Message& request);

// An answer as JSON.
Outcome WriteJson(const google::protobuf::Message& message, std::string& json);

}  // namespace tern::admin
