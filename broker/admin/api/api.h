// The admin API behind HTTP: who asks, what is asked, is it allowed; then the call, its answer as
// JSON, and a line in the log for whatever changes something.
//
//   request -> token -> call -> role -> body -> message -> quorum -> tenant -> run -> JSON
//
// Nothing of a request is looked at before its token is. Without tokens (neither admin.token_file
// nor admin.jwt is set, and the port is a loopback address) everybody on this machine may do
// everything; web pages may not: a body must say that it is JSON, and the request must be for an
// address of this machine, which no page from elsewhere can have a browser do.
//
// Life: made by the composition root with a complete table; Close() while everything that calls ask
// still answers. Any thread: Answer() runs on that of the request.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "broker/admin/api/call_table.h"
#include "broker/admission/admin_tokens.h"
#include "storage/base/line_limit.h"

namespace tern::auth {
class AccountSource;
}

namespace tern::admin {

class JwtAuthenticator;

struct HttpRequest {
  std::string_view verb;  // "GET"
  std::string_view path;  // below /api/v1, as it came: "/clients/a%2Fb"
  std::string_view query;
  // Headers; empty where there is none.
  std::string_view authorization;
  std::string_view content_type;
  std::string_view host;
  std::string_view origin;
  std::function<std::string_view(std::string_view name)> get_header;  // any other
  std::string from;                                                   // who asks: "10.0.0.5:4242"
  bool proxied_from_elsewhere = false;  // by its PROXY header or its HTTP headers
  // Called once at most.
  std::function<Outcome(std::size_t bytes_max, std::string& body)> read_body;
};

struct HttpAnswer {
  int status = 200;
  std::string body;
  std::string headers;  // further ones, with their line ends
  const char* content_type = "application/json";
};

class Api {
 public:
  // Runs a call by its last argument, and corrects the result if quorum is lost.
  using QuorumStage = std::function<Outcome(const Call&, google::protobuf::Message& response,
                                            const std::function<Outcome()>& run)>;

  // `tokens` null: see above. `table` and `accounts` outlive this; null: there are no tenants.
  Api(const CallTable& table, std::shared_ptr<const admission::AdminTokens> tokens,
      const auth::AccountSource* accounts = nullptr, QuorumStage report_quorum = nullptr);
  // Has no calls: whoever is authenticated gets kUnavailable, with this reason.
  explicit Api(std::function<std::string()> why_unavailable);
  ~Api();
  Api(const Api&) = delete;
  Api& operator=(const Api&) = delete;

  [[nodiscard]] HttpAnswer Answer(const HttpRequest& request);
  // Whose turn the request must wait for: its token's tenant, or empty for an operator. Nothing if
  // it is answered at once. Does not block.
  [[nodiscard]] std::optional<std::string> FindOwner(const HttpRequest& request) const;

  // In force from the next request on.
  void UseTokens(std::shared_ptr<const admission::AdminTokens> tokens);
  void UseJwt(std::shared_ptr<const JwtAuthenticator> jwt);
  // Refuses further calls and returns when those under way have ended.
  void Close();

 private:
  class Turn;

  struct Caller : admission::AdminTokens::Owner {
    bool has_jwt = false;
  };

  [[nodiscard]] Outcome Identify(const HttpRequest& request, Caller& caller) const;
  [[nodiscard]] HttpAnswer Route(const HttpRequest& request, const Caller& caller);
  [[nodiscard]] Outcome Run(const CallTable::Found& found, const Caller& caller,
                            const HttpRequest& request, google::protobuf::Message& question,
                            HttpAnswer& response);
  [[nodiscard]] Outcome RunInScope(const Call& call, const Caller& caller,
                                   google::protobuf::Message& question,
                                   google::protobuf::Message& answer) const;
  void Audit(const Call& call, const Caller& caller, const HttpRequest& request,
             const google::protobuf::Message& question, const Outcome& outcome);
  void TellRefused(const HttpRequest& request, const Outcome& outcome);

  const std::function<std::string()> why_unavailable_;
  const auth::AccountSource* const accounts_ = nullptr;
  const QuorumStage report_quorum_;
  const CallTable* const table_ = nullptr;  // null with why_unavailable_
  const std::string description_;           // of the API, see openapi.h
  std::mutex large_answer_mutex_;
  mutable std::mutex mutex_;  // of what follows; held for a few moves
  std::condition_variable ended_;
  std::shared_ptr<const admission::AdminTokens> tokens_;
  std::shared_ptr<const JwtAuthenticator> jwt_;
  log::LineLimit refused_lines_;
  std::uint32_t calls_ = 0;  // under way
  bool closed_ = false;
};

}  // namespace tern::admin
