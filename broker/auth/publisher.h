// Who published a message, as text that is kept with it while it is retained: enough to ask the
// rules again, when somebody is to be given it, whether its publisher may still say such a thing
// there.
//
// The user name (empty where nobody has checked it), U+0000, the client identifier; neither of them
// holds that character. If its listener has an ACL file of its own, U+0000 and that file's number
// follow. The number is also there, with a leading 0, if the publisher was a run-time user.
// Shards replicate it (FORMAT.md) and do not look into it.
#pragma once

#include <string>
#include <string_view>

#include "broker/auth/identity.h"

namespace tern::auth {

inline void WritePublisher(const Identity& identity, bool runtime_user, std::string& to) {
  const Names names = identity.names();
  to.assign(names.user_name).append(1, '\0').append(names.client_id);
  if (runtime_user || identity.files.acl != kCommonFile) to.append(1, '\0');
  if (runtime_user) to.append(1, '0');
  if (identity.files.acl != kCommonFile) AppendFileId(identity.files.acl, to);
}

// Views into `publisher`.
[[nodiscard]] inline Names ReadPublisher(std::string_view publisher) noexcept {
  const std::size_t end = publisher.find('\0');
  if (end == std::string_view::npos) return {publisher, {}};
  const std::string_view rest = publisher.substr(end + 1);
  return {publisher.substr(0, end), rest.substr(0, rest.find('\0'))};
}

[[nodiscard]] inline FileId ReadPublisherAcl(std::string_view publisher) noexcept {
  const std::size_t last = publisher.rfind('\0');
  return last == publisher.find('\0') ? kCommonFile : ParseFileId(publisher.substr(last + 1));
}

[[nodiscard]] inline bool WasRuntimeUser(std::string_view publisher) noexcept {
  const std::size_t last = publisher.rfind('\0');
  return last != publisher.find('\0') && publisher.substr(last + 1).starts_with('0');
}

}  // namespace tern::auth
