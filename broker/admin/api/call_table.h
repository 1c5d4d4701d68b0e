// The methods of the admin API. Requests are routed by this table, and the API's description is
// written from it.
//
// Life: filled before the first request, then only read; any thread.
#pragma once

#include <ternmq/admin/v1/methods.h>

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/admin/api/outcome.h"

namespace google::protobuf {
class Message;
class MethodDescriptor;
}  // namespace google::protobuf

namespace tern::admin {

// Of a request's body, where a call says nothing else.
inline constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20;

struct Call {
  using Handler = std::function<Outcome(const google::protobuf::Message& request,
                                        google::protobuf::Message& response)>;

  std::string verb;               // "GET"; empty if the method has no HTTP route
  std::vector<std::string> path;  // "clients", "{client_id}": a field of the request
  const google::protobuf::MethodDescriptor* method = nullptr;
  // Answers a user for the whole cluster.
  Handler run;
  // Answers for this node, and calls no other. Peers reach only this handler, so a forwarded call
  // is never forwarded again. Null if the method has no part that belongs to one node.
  Handler run_on_node;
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
  // Each method is added once. The result is valid until the next call. `run_on_node` may be null.
  template <typename Request, typename Response>
  Call& Add(rpc::Method<Request, Response> method, auto run_on_node, auto run) {
    return Set(method.service, method.name, EraseTypes<Request, Response>(std::move(run_on_node)),
               EraseTypes<Request, Response>(std::move(run)));
  }
  // Lists the service's methods without handlers, unless they are listed already.
  void Describe(const std::string& service);

  struct Found {
    const Call* call = nullptr;
    std::vector<std::pair<std::string, std::string>> fields;  // of the path, decoded
    std::vector<std::string> allowed;  // without a call: what the path could be asked with
  };
  // `path` is below /api/v1 and as it came: "/clients/a%2Fb".
  [[nodiscard]] Found Find(std::string_view verb, std::string_view path) const;

  // By its name in the proto file; null: there is none.
  [[nodiscard]] const Call* FindMethod(std::string_view method) const;

  // Every service that has one handler has all.
  [[nodiscard]] bool complete() const;
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }

 private:
  template <typename Request, typename Response, typename Handler>
  static Call::Handler EraseTypes(Handler handler) {
    if constexpr (std::is_null_pointer_v<Handler>) {
      return nullptr;
    } else {
      return [handler = std::move(handler)](const google::protobuf::Message& request,
                                            google::protobuf::Message& response) -> Outcome {
        return handler(static_cast<const Request&>(request), static_cast<Response&>(response));
      };
    }
  }

  Call& Set(const char* service, const char* method, Call::Handler run_on_node, Call::Handler run);

  std::vector<Call> calls_;  // within a service, in the order of its proto file
};

}  // namespace tern::admin
