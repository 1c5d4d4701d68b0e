#include "broker/admin/api/call_table.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <optional>

#include "broker/admin/api/uri.h"
#include "storage/base/check.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

bool IsField(std::string_view segment) {
  return segment.starts_with('{');
}

// The fields of the path if it is this call's.
std::optional<QueryFields> Match(const Call& call, const std::vector<std::string_view>& path) {
  if (call.verb.empty() || call.path.size() != path.size()) return std::nullopt;
  QueryFields fields;
  for (std::size_t i = 0; i < path.size(); ++i) {
    const std::string& wanted = call.path[i];
    if (!IsField(wanted)) {
      if (path[i] != wanted) return std::nullopt;
      continue;
    }
    auto value = DecodePercent(path[i]);
    if (!value || value->empty()) return std::nullopt;
    fields.emplace_back(wanted.substr(1, wanted.size() - 2), std::move(*value));
  }
  return fields;
}

}  // namespace

void CallTable::Describe(const std::string& service) {
  const auto* const methods =
      google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(service);
  TERN_CHECK(methods != nullptr, "the service's proto file is linked");
  if (FindMethod(methods->method(0)->name()) != nullptr) return;
  for (int m = 0; m < methods->method_count(); ++m) {
    Call& call = calls_.emplace_back();
    call.method = methods->method(m);
    if (!call.method->options().HasExtension(ternmq::admin::v1::http)) continue;
    const std::string& http = call.method->options().GetExtension(ternmq::admin::v1::http);
    const std::size_t blank = http.find(' ');
    TERN_CHECK(blank != std::string::npos, "http is a verb and a path");
    call.verb = http.substr(0, blank);
    for (const std::string_view segment : SplitPath(std::string_view(http).substr(blank + 1))) {
      call.path.emplace_back(segment);
    }
  }
}

Call& CallTable::Set(const char* service, const char* method, Call::Handler run_on_node,
                     Call::Handler run) {
  Describe(service);
  Call& call = calls_[static_cast<std::size_t>(FindMethod(method) - calls_.data())];
  TERN_CHECK(call.run == nullptr, "a method is added once");
  call.run_on_node = std::move(run_on_node);
  call.run = std::move(run);
  return call;
}

CallTable::Found CallTable::Find(std::string_view verb, std::string_view path) const {
  const std::vector<std::string_view> segments = SplitPath(path);
  Found found;
  for (const Call& call : calls_) {
    auto fields = Match(call, segments);
    if (!fields) continue;
    if (call.verb == verb) return {&call, std::move(*fields), {}};
    found.allowed.push_back(call.verb);
  }
  return found;
}

const Call* CallTable::FindMethod(std::string_view method) const {
  const auto call =
      std::ranges::find_if(calls_, [&](const Call& each) { return each.method->name() == method; });
  return call == calls_.end() ? nullptr : &*call;
}

bool CallTable::complete() const {
  return std::ranges::all_of(calls_, [](const Call& call) { return call.run != nullptr; });
}

}  // namespace tern::admin
