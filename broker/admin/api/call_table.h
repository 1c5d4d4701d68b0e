// What can be called over HTTP: one table, made from the services of the proto files, from which
// requests are routed and the description of the API is written.
//
//   CallTable table;
//   table.Describe(*v1::Client::descriptor()->file());
//   table.Add<v1::GetClientRequest, v1::Client>("GetClient", [](const auto& request, auto& answer)
//   {...});
//
// A further service is a further Describe(). Life: filled before the first request, then only read;
// any thread. Calls run on the threads of the admin port.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/admin/api/outcome.h"

namespace google::protobuf {
class Descriptor;
class FileDescriptor;
class Message;
class MethodDescriptor;
}  // namespace google::protobuf

namespace tern::admin {

// Of a request's body, where a call says nothing else.
inline constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20;

struct Call {
  std::string verb;               // "GET"
  std::vector<std::string> path;  // "clients", "{client_id}": a field of the request
  const google::protobuf::MethodDescriptor* method = nullptr;
  std::function<Outcome(const google::protobuf::Message& request,
                        google::protobuf::Message& answer)>
      run;
  std::size_t body_bytes_max = kBodyBytesMax;
  // Of a call that changes nothing: whether the audit log has this request. Null: it has none.
  bool (*is_audited)(const google::protobuf::Message& request) = nullptr;

  // The log tells of it.
  [[nodiscard]] bool changes() const { return verb != "GET"; }
  // Exports change nothing, but hold the payloads of every client's queue and will.
  [[nodiscard]] bool NeedsWriteRole() const { return changes() || path.front() == "export"; }
};

class CallTable {
 public:
  // Every method of the file's services that says `http`.
  void Describe(const google::protobuf::FileDescriptor& file);

  // A service without HTTP routes, for a table that only answers other nodes.
  void DescribeInternal(const google::protobuf::FileDescriptor& file, const std::string& service);

  // What a described method does. A name or a type that is not the method's breaks a promise.
  template <typename Request, typename Answer>
  void Add(std::string_view method,
           std::function<Outcome(const Request& request, Answer& answer)> run) {
    Set(method, *Request::descriptor(), *Answer::descriptor(),
        [run = std::move(run)](const google::protobuf::Message& request,
                               google::protobuf::Message& answer) {
          return run(static_cast<const Request&>(request), static_cast<Answer&>(answer));
        });
  }

  // A described method takes so much.
  void TakeBodies(std::string_view method, std::size_t bytes_max);

  struct Found {
    const Call* call = nullptr;
    std::vector<std::pair<std::string, std::string>> fields;  // of the path, decoded
    std::vector<std::string> allowed;  // without a call: what the path could be asked with
  };
  // `path` is below /api/v1 and as it came: "/clients/a%2Fb".
  [[nodiscard]] Found Find(std::string_view verb, std::string_view path) const;

  // By its name in the proto file; null: there is none.
  [[nodiscard]] const Call* FindMethod(std::string_view method) const;

  // All of them can be called.
  [[nodiscard]] bool complete() const;
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }
  // To wrap what they do.
  [[nodiscard]] std::vector<Call>& calls() { return calls_; }

 private:
  using Run = decltype(Call::run);

  void Set(std::string_view method, const google::protobuf::Descriptor& request,
           const google::protobuf::Descriptor& answer, Run run);

  std::vector<Call> calls_;  // in the order of the proto files
};

// The file of the admin service, ternmq/admin/v1/admin.proto.
[[nodiscard]] const google::protobuf::FileDescriptor& AdminService();

}  // namespace tern::admin
