// The arguments of a call as text for the audit log. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace tern::admin {

// "name=tom add_roles=[a b] add_rules=[{access=read filter=a/#}]". A string that could be mistaken
// for this syntax is quoted. Credentials and message contents are replaced, and long strings and
// lists are cut off visibly.
[[nodiscard]] std::string FormatArguments(const google::protobuf::Message& request);

// At least one part, none of which the log truncates.
[[nodiscard]] std::vector<std::string> SplitForLog(std::string_view text);

}  // namespace tern::admin
