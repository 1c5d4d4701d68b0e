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
  if (call.path.size() != path.size()) return std::nullopt;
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

void CallTable::Describe(const google::protobuf::FileDescriptor& file) {
  for (int s = 0; s < file.service_count(); ++s) {
    for (int m = 0; m < file.service(s)->method_count(); ++m) {
      const google::protobuf::MethodDescriptor* method = file.service(s)->method(m);
      if (!method->options().HasExtension(ternmq::admin::v1::http)) continue;
      const std::string& http = method->options().GetExtension(ternmq::admin::v1::http);
      const std::size_t blank = http.find(' ');
      TERN_CHECK(blank != std::string::npos, "http is a verb and a path");
      Call& call = calls_.emplace_back();
      call.verb = http.substr(0, blank);
      for (const std::string_view segment : SplitPath(std::string_view(http).substr(blank + 1))) {
        call.path.emplace_back(segment);
      }
      call.method = method;
    }
  }
}

void CallTable::DescribeInternal(const google::protobuf::FileDescriptor& file,
                                 const std::string& service) {
  const google::protobuf::ServiceDescriptor& methods = *file.FindServiceByName(service);
  for (int m = 0; m < methods.method_count(); ++m) calls_.emplace_back().method = methods.method(m);
}

void CallTable::Set(std::string_view method, const google::protobuf::Descriptor& request,
                    const google::protobuf::Descriptor& answer, Run run) {
  const Call* const call = FindMethod(method);
  TERN_CHECK(call != nullptr, "a call is in the proto file");
  TERN_CHECK(call->method->input_type() == &request && call->method->output_type() == &answer,
             "a call takes and gives what the proto file says");
  calls_[static_cast<std::size_t>(call - calls_.data())].run = std::move(run);
}

void CallTable::TakeBodies(std::string_view method, std::size_t bytes_max) {
  const Call* const call = FindMethod(method);
  TERN_CHECK(call != nullptr, "a call is in the proto file");
  calls_[static_cast<std::size_t>(call - calls_.data())].body_bytes_max = bytes_max;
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

const google::protobuf::FileDescriptor& AdminService() {
  return *ternmq::admin::v1::Problem::descriptor()->file();
}

bool CallTable::complete() const {
  return std::ranges::all_of(calls_, [](const Call& call) { return call.run != nullptr; });
}

}  // namespace tern::admin
