#include "broker/admin/api/api.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <cctype>
#include <ctime>
#include <utility>

#include "broker/admin/api/audit_text.h"
#include "broker/admin/api/jwt_authenticator.h"
#include "broker/admin/api/local_request.h"
#include "broker/admin/api/openapi.h"
#include "broker/admin/api/request.h"
#include "broker/admin/api/tenant_scope.h"
#include "broker/admin/api/uri.h"
#include "broker/auth/account_source.h"
#include "broker/auth/jwt.h"
#include "storage/base/check.h"
#include "storage/base/log.h"
#include "storage/base/text_file.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

using admission::AdminRole;
using admission::AdminTokens;
using Kind = Outcome::Kind;

constexpr std::uint32_t kRefusedLinesPerSecond = 10;
constexpr std::size_t kLargeAnswerBytes = std::size_t{1} << 20U;

HttpAnswer Refusal(const Outcome& outcome) {
  ternmq::admin::v1::Problem problem;
  problem.set_code(std::string(Name(outcome.kind())));
  problem.set_message(outcome.sentence());
  HttpAnswer answer{HttpStatus(outcome.kind()), {}, {}};
  if (!WriteJson(problem, answer.body).done()) answer.body = "{}";
  answer.body += '\n';
  if (outcome.kind() == Kind::kUnauthenticated) answer.headers = "WWW-Authenticate: Bearer\r\n";
  if (outcome.kind() == Kind::kUnavailable) answer.headers = "Retry-After: 1\r\n";
  return answer;
}

std::unique_ptr<google::protobuf::Message> MakeMessage(const google::protobuf::Descriptor* type) {
  return std::unique_ptr<google::protobuf::Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
}

// Empty if there is none. The scheme is case-insensitive (RFC 9110, section 11.1).
std::string_view ParseBearerToken(std::string_view authorization) {
  constexpr std::string_view kScheme = "bearer ";
  const auto same = [](char a, char b) { return std::tolower(static_cast<unsigned char>(a)) == b; };
  if (!std::ranges::equal(authorization.substr(0, kScheme.size()), kScheme, same)) return {};
  return authorization.substr(kScheme.size());
}

bool IsJson(std::string_view content_type) {
  return EqualsIgnoringCase(Trim(content_type.substr(0, content_type.find(';'))),
                            "application/json");
}

Outcome RequireLocalRequest(const HttpRequest& request) {
  if (request.proxied_from_elsewhere) {
    return {Kind::kForbidden,
            "admin.token_file is not set, so requests that a proxy forwards from other machines "
            "are refused; set it and send a token"};
  }
  if (IsLocalHost(request.host)) return {};
  return {Kind::kForbidden,
          "admin.token_file is not set, so only requests for 127.0.0.1 or localhost are accepted"};
}

// Empty if there is none. The proxy's header comes first, because it may pass on any Authorization.
std::string_view FindJwt(const HttpRequest& request, const std::string& header) {
  const std::string_view value = header.empty() ? std::string_view() : request.get_header(header);
  if (const std::string_view bearer = ParseBearerToken(value); !bearer.empty()) return bearer;
  if (!value.empty()) return value;
  const std::string_view token = ParseBearerToken(request.authorization);
  return auth::LooksLikeToken(token) ? token : std::string_view();
}

// A login proxy adds the JWT to every request that has its cookie, whichever page caused it.
// Browsers name that page's site only over HTTPS and on loopback. Elsewhere the JSON type protects:
// like DELETE, it needs a CORS preflight, which this port never grants.
Outcome RefuseCrossSiteRequest(const HttpRequest& request) {
  const std::string_view site = request.get_header("Sec-Fetch-Site");
  if (!site.empty() && site != "same-origin" && site != "none") {
    return {Kind::kForbidden, "a JWT is not accepted in a request that another site has caused"};
  }
  if (request.verb == "POST" && !IsJson(request.content_type)) {
    return {Kind::kInvalid, "Content-Type must be application/json"};
  }
  return {};
}

Outcome WrongMethod(const std::vector<std::string>& allowed, std::string& header) {
  std::string verbs;
  for (const std::string& verb : allowed) {
    verbs += (verbs.empty() ? "" : ", ") + verb;
    if (verb == "GET") verbs += ", HEAD";
  }
  header = "Allow: " + verbs + "\r\n";
  return {Kind::kWrongMethod, "method not allowed; this path accepts " + verbs};
}

}  // namespace

// A call that Close() waits for.
class Api::Turn {
 public:
  explicit Turn(Api& api) : api_(api) {
    const std::lock_guard lock(api_.mutex_);
    taken_ = !api_.closed_;
    if (taken_) ++api_.calls_;
  }
  ~Turn() {
    if (!taken_) return;
    const std::lock_guard lock(api_.mutex_);
    --api_.calls_;
    api_.ended_.notify_all();
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  [[nodiscard]] bool taken() const { return taken_; }

 private:
  Api& api_;
  bool taken_ = false;
};

Api::Api(const CallTable& table, std::shared_ptr<const admission::AdminTokens> tokens,
         const auth::AccountSource* accounts, QuorumStage report_quorum)
    : accounts_(accounts),
      report_quorum_(std::move(report_quorum)),
      table_(&table),
      description_(OpenApi(table)),
      tokens_(std::move(tokens)),
      refused_lines_(kRefusedLinesPerSecond) {
  TERN_CHECK(table.complete(), "what the proto file promises can be called");
}

Api::Api(std::function<std::string()> why_unavailable)
    : why_unavailable_(std::move(why_unavailable)), refused_lines_(kRefusedLinesPerSecond) {}

Api::~Api() {
  Close();
}

void Api::UseTokens(std::shared_ptr<const admission::AdminTokens> tokens) {
  const std::lock_guard lock(mutex_);
  tokens_ = std::move(tokens);
}

void Api::UseJwt(std::shared_ptr<const JwtAuthenticator> jwt) {
  const std::lock_guard lock(mutex_);
  jwt_ = std::move(jwt);
}

void Api::Close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  ended_.wait(lock, [this] { return calls_ == 0; });
}

HttpAnswer Api::Answer(const HttpRequest& request) {
  Caller caller;
  if (const Outcome known = Identify(request, caller); !known.done()) {
    TellRefused(request, known);
    return Refusal(known);
  }
  HttpAnswer answer = Route(request, caller);
  // The console enables its actions and sections by these headers.
  answer.headers +=
      caller.role == AdminRole::kWrite ? "TernMQ-Role: write\r\n" : "TernMQ-Role: read\r\n";
  if (caller.has_jwt) answer.headers += "TernMQ-User: " + EncodePercent(caller.name) + "\r\n";
  if (!caller.tenant.empty()) answer.headers += "TernMQ-Tenant: " + caller.tenant + "\r\n";
  return answer;
}

std::optional<std::string> Api::FindOwner(const HttpRequest& request) const {
  Caller caller;
  if (!Identify(request, caller).done()) return std::nullopt;
  // Probes run ternctl health.
  if (caller.tenant.empty() && request.path == "/problems") return std::nullopt;
  return caller.tenant;
}

HttpAnswer Api::Route(const HttpRequest& request, const Caller& caller) {
  if (why_unavailable_) return Refusal({Kind::kUnavailable, why_unavailable_()});
  const std::string_view verb = request.verb == "HEAD" ? "GET" : request.verb;
  std::string header;
  CallTable::Found found;
  if (request.path == "/openapi.json") {
    if (verb == "GET") return {200, description_, {}};
    found.allowed = {"GET"};
  } else {
    found = table_->Find(verb, request.path);
  }
  if (found.call == nullptr) {
    HttpAnswer answer = Refusal(
        found.allowed.empty()
            ? Outcome(Kind::kNotFound, "unknown path; see /api/v1/openapi.json for the list")
            : WrongMethod(found.allowed, header));
    answer.headers += header;
    return answer;
  }

  HttpAnswer answer;
  const auto question = MakeMessage(found.call->method->input_type());
  // For the audit log, in case the call is refused before its body is read.
  static_cast<void>(ReadRequest(found, request.query, {}, *question));
  Outcome outcome;
  if (!caller.tenant.empty() && !AllowsConfinedTokens(*found.call)) {
    outcome = {Kind::kForbidden, "the token is confined to tenant " + caller.tenant +
                                     "; this call requires an unconfined token"};
  } else if (found.call->NeedsWriteRole() && caller.role != AdminRole::kWrite) {
    outcome = {Kind::kForbidden, "the token is read-only; this call requires the write role"};
  } else {
    outcome = Run(found, caller, request, *question, answer);
  }
  const bool forbidden = outcome.kind() == Kind::kForbidden;
  const auto is_audited = found.call->is_audited;
  if (found.call->changes() || forbidden || (is_audited != nullptr && is_audited(*question))) {
    Audit(*found.call, caller, request, *question, outcome);
  }
  return outcome.done() ? answer : Refusal(outcome);
}

Outcome Api::Identify(const HttpRequest& request, Caller& caller) const {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const AdminTokens> tokens = tokens_;
  const std::shared_ptr<const JwtAuthenticator> jwt = jwt_;
  lock.unlock();
  if (tokens == nullptr && jwt == nullptr) {
    caller = {{"local", AdminRole::kWrite}};
    return RequireLocalRequest(request);
  }
  const std::string_view token = ParseBearerToken(request.authorization);
  if (const AdminTokens::Owner* known = tokens == nullptr ? nullptr : tokens->Find(token)) {
    caller = {*known};
    return {};
  }
  if (jwt == nullptr) {
    return {Kind::kUnauthenticated, request.authorization.empty()
                                        ? "missing bearer token; send one from admin.token_file"
                                        : "invalid token: it is not in admin.token_file"};
  }
  const std::string_view signed_token = FindJwt(request, jwt->header());
  if (signed_token.empty()) {
    return {Kind::kUnauthenticated,
            std::string(request.authorization.empty() ? "missing bearer token" : "invalid token") +
                (tokens == nullptr ? "; send a JWT" : "; send a JWT or one from admin.token_file")};
  }
  caller.has_jwt = true;
  const Outcome outcome = jwt->Authenticate(signed_token, std::time(nullptr), caller);
  return outcome.done() ? RefuseCrossSiteRequest(request) : outcome;
}

Outcome Api::Run(const CallTable::Found& found, const Caller& caller, const HttpRequest& request,
                 google::protobuf::Message& question, HttpAnswer& response) {
  const Turn turn(*this);
  if (!turn.taken()) return {Kind::kUnavailable, "the broker is shutting down; retry later"};
  // A POST without a body needs no type. Browsers send Origin with every POST, so a page from
  // elsewhere cannot use this exception.
  Outcome wrong_type(Kind::kInvalid, "Content-Type must be application/json");
  const bool untyped = found.call->verb == "POST" && !IsJson(request.content_type);
  if (untyped && !(request.content_type.empty() && request.origin.empty())) return wrong_type;
  std::string body;
  if (Outcome read = request.read_body(found.call->body_bytes_max, body); !read.done()) return read;
  if (untyped && !body.empty()) return wrong_type;
  const auto answer = MakeMessage(found.call->method->output_type());
  Outcome outcome = ReadRequest(found, request.query, body, question);
  const auto run = [&] { return RunInScope(*found.call, caller, question, *answer); };
  if (outcome.done()) outcome = report_quorum_ ? report_quorum_(*found.call, *answer, run) : run();
  if (!outcome.done()) return outcome;
  using ternmq::admin::v1::PrometheusText;
  if (answer->GetDescriptor() == PrometheusText::descriptor()) {
    response.body = std::move(*static_cast<PrometheusText&>(*answer).mutable_text());
    response.content_type = "text/plain; version=0.0.4; charset=utf-8";
    return outcome;
  }
  // The conversion needs several times the answer's size (G9).
  std::unique_lock one_at_a_time(large_answer_mutex_, std::defer_lock);
  if (answer->ByteSizeLong() > kLargeAnswerBytes) one_at_a_time.lock();
  if (Outcome written = WriteJson(*answer, response.body); !written.done()) return written;
  response.body += '\n';
  return outcome;
}

Outcome Api::RunInScope(const Call& call, const Caller& caller, google::protobuf::Message& question,
                        google::protobuf::Message& answer) const {
  const bool is_confined = !caller.tenant.empty();
  if (is_confined) {
    if (Outcome confined = ConfineRequest(caller.tenant, question); !confined.done())
      return confined;
  }
  const std::string tenant = GetSelectedTenant(question);
  if (tenant.empty()) return call.run(question, answer);
  const auto accounts =
      accounts_ != nullptr ? accounts_->Get() : std::make_shared<const auth::Accounts>();
  if (Outcome usable = CheckTenantState(*accounts, tenant, call, is_confined); !usable.done())
    return usable;
  return RunWithinTenant(call, tenant, question, answer);
}

// Whatever log.level says: who changed what must be found later.
void Api::Audit(const Call& call, const Caller& caller, const HttpRequest& request,
                const google::protobuf::Message& question, const Outcome& outcome) {
  // A JSON parser's message quotes the body, which may hold a password or a payload.
  std::string_view why = outcome.sentence();
  if (why.starts_with("invalid JSON body")) why = "invalid JSON body";
  // The prefix keeps a user from passing for a token of the same name.
  const std::string who = (caller.has_jwt ? "jwt:" : "") + caller.name +
                          (caller.tenant.empty() ? "" : " tenant=" + caller.tenant);
  const std::vector<std::string> parts = SplitForLog(FormatArguments(question));
  log::Write(log::Level::kInfo, "admin call",
             {{"who", who},
              {"from", request.from},
              {"call", call.method->name()},
              {"with", parts.front()},
              {"outcome", outcome.done() && !why.empty() ? "refused" : Name(outcome.kind())},
              {"why", why}});
  for (std::size_t i = 1; i < parts.size(); ++i) {
    log::Write(log::Level::kInfo, "admin arguments continued",
               {{"who", who},
                {"from", request.from},
                {"part", std::to_string(i + 1) + "/" + std::to_string(parts.size())},
                {"with", parts[i]}});
  }
}

void Api::TellRefused(const HttpRequest& request, const Outcome& outcome) {
  // ternctl health tries this, and containers run it every few seconds.
  if (request.path == "/problems" && request.authorization.empty()) return;
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
  std::optional<log::LineLimit::Admitted> admitted;
  {
    const std::lock_guard lock(mutex_);
    admitted = refused_lines_.Admit(now);
  }
  if (!admitted) return;
  log::Warn("admin call refused", {{"from", request.from},
                                   {"path", request.path},
                                   {"why", outcome.sentence()},
                                   {"suppressed", admitted->suppressed}});
}

}  // namespace tern::admin
