#include "broker/admin/accounts/file_calls.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "broker/accounts/validation.h"
#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/nodes/routes.h"
#include "broker/mqtt/utf8.h"
#include "ternmq/admin/v1/accounts.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Selects one page of the entries that it is offered in order. The cursor is the number of matching
// entries before the page.
class FilePage {
 public:
  FilePage(const v1::ListFileRequest& request, std::size_t first)
      : prefix_(request.prefix()), first_(first), limit_(Page::ClampLimit(request.limit())) {}

  // Returns whether the entry belongs on the page. `bytes` is the size of its other fields.
  bool Admit(std::string_view name, std::size_t bytes) {
    if (!name.starts_with(prefix_) || matched_++ < first_) return false;
    if (admitted_ == limit_ || bytes_ >= kBytesMax) return false;
    ++admitted_;
    bytes_ += name.size() + bytes;
    return true;
  }
  [[nodiscard]] std::string MakeNextCursor() const {
    return matched_ > first_ + admitted_ ? std::to_string(first_ + admitted_) : "";
  }

 private:
  static constexpr std::size_t kBytesMax = std::size_t{1} << 20U;

  const std::string prefix_;
  const std::size_t first_;
  const std::size_t limit_;
  std::size_t matched_ = 0;
  std::size_t admitted_ = 0;
  std::size_t bytes_ = 0;
};

// A file may contain any bytes, but a message only UTF-8.
std::string MaskInvalidUtf8(std::string text) {
  if (mqtt::ValidUtf8(text)) return text;
  std::ranges::replace_if(
      text, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }, '?');
  return text;
}

struct FilePaths {
  explicit FilePaths(const config::Settings& settings)
      : passwords(settings.auth.password_file),
        scram(settings.auth.scram_file),
        acl(settings.auth.acl_file.empty() ? settings.auth.dynamic_security_file
                                           : settings.auth.acl_file) {
    for (const config::Listener& listener : settings.listeners) {
      of_listeners[auth::MakeFileId(listener.password_file)] = listener.password_file;
      of_listeners[auth::MakeFileId(listener.acl_file)] = listener.acl_file;
    }
  }

  std::string passwords;
  std::string scram;
  std::string acl;
  std::map<auth::FileId, std::string> of_listeners;
};

template <typename File>
void AddFileUsers(const File& file, const std::string& path, const char* kind, FilePage& page,
                  v1::ListFileUsersResponse& response) {
  for (const auto& entry : file.users) {
    if (!page.Admit(entry.first, path.size())) continue;
    v1::FileUser& user = *response.add_users();
    user.set_name(MaskInvalidUtf8(entry.first));
    user.set_file(MaskInvalidUtf8(path));
    user.set_kind(kind);
  }
}

void AddFileRules(const auth::AclFile& file, const std::string& path, FilePage& page,
                  v1::ListFileRulesResponse& response) {
  const auto add = [&](const char* scope, const std::string& user, const auth::RuleList& rules) {
    for (const auth::AccessRule& rule : rules.rules()) {
      if (!page.Admit(user, path.size() + rule.filter.size())) continue;
      v1::FileRule& message = *response.add_rules();
      message.set_file(MaskInvalidUtf8(path));
      message.set_scope(scope);
      message.set_user(MaskInvalidUtf8(user));
      message.set_access(accounts::GetAccessName(rule.access));
      message.set_filter(MaskInvalidUtf8(rule.filter));
    }
  };
  add("anonymous", "", file.anonymous);
  add("pattern", "", file.patterns);
  for (const auto& [user, rules] : file.users)
    add(user.empty() ? "anonymous" : "user", user, rules);
}

void ListFileEntries(const auth::AccessSet& access, const FilePaths& paths, const FileBans&,
                     FilePage& page, v1::ListFileUsersResponse& response) {
  if (access.passwords)
    AddFileUsers(*access.passwords, paths.passwords, "password", page, response);
  if (access.scram) AddFileUsers(*access.scram, paths.scram, "scram", page, response);
  for (const auto& [id, file] : access.listener_passwords) {
    AddFileUsers(file, paths.of_listeners.at(id), "password", page, response);
  }
}

void ListFileEntries(const auth::AccessSet& access, const FilePaths& paths, const FileBans&,
                     FilePage& page, v1::ListFileRulesResponse& response) {
  if (access.acl) AddFileRules(*access.acl, paths.acl, page, response);
  for (const auto& [id, file] : access.listener_acls) {
    AddFileRules(file, paths.of_listeners.at(id), page, response);
  }
}

void ListFileEntries(const auth::AccessSet&, const FilePaths&, const FileBans& bans, FilePage& page,
                     v1::ListFileBansResponse& response) {
  const auto entries = bans.Get();
  for (const admission::BanEntry& entry : *entries) {
    if (!page.Admit(entry.value, 0)) continue;
    v1::FileBan& ban = *response.add_bans();
    ban.set_kind(entry.kind);
    ban.set_value(MaskInvalidUtf8(entry.value));
  }
}

template <typename Response>
Outcome ListFile(NodeCalls& node, const FilePaths& paths, const FileBans& bans,
                 const v1::ListFileRequest& request, Response& response) {
  const auto first = ParseDecimal<std::uint32_t>(request.cursor().empty() ? "0" : request.cursor());
  if (!first) return {Outcome::Kind::kInvalid, "invalid cursor; use `next` of the previous page"};
  session::Sessions& sessions = *node.reactors().front();
  const auto access = Ask(sessions.reactor(), [&sessions] { return sessions.gate().access(); });
  if (!access) return TooSlow();
  FilePage page(request, *first);
  ListFileEntries(**access, paths, bans, page, response);
  response.set_next(page.MakeNextCursor());
  response.set_node(node.name());
  return {};
}

}  // namespace

void AddFileCalls(NodeCalls& node, const config::Settings& settings, const FileBans& bans,
                  Cluster& cluster) {
  const auto list = [&node, paths = FilePaths(settings), &bans](const auto& request, auto& page) {
    return ListFile(node, paths, bans, request, page);
  };
  cluster.Add(rpc::ListFileUsers, list, OnNamedNode());
  cluster.Add(rpc::ListFileRules, list, OnNamedNode());
  cluster.Add(rpc::ListFileBans, list, OnNamedNode());
}

}  // namespace tern::admin
