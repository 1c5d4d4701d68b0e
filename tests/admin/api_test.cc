// Who may ask for what, and what each kind of bad request is answered with.
#include "broker/admin/api/api.h"

#include <gmock/gmock.h>

#include <future>
#include <thread>

#include "tests/admin/fake_calls.h"

namespace tern::admin {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

constexpr const char* kWriter = "writer-writer-writer";
constexpr const char* kReader = "reader-reader-reader";

class AdminApi : public testing::Test {
 protected:
  static std::shared_ptr<const admission::AdminTokens> Tokens() {
    auto tokens = std::make_shared<admission::AdminTokens>();
    EXPECT_EQ(tokens->Add(kWriter, {"w", admission::AdminRole::kWrite}), nullptr);
    EXPECT_EQ(tokens->Add(kReader, {"r", admission::AdminRole::kRead}), nullptr);
    return tokens;
  }

  // What a client on this machine sends.
  static HttpRequest Request(std::string_view verb, std::string_view path, std::string body = "") {
    HttpRequest request;
    request.verb = verb;
    request.path = path.substr(0, path.find('?'));
    if (path.find('?') != std::string_view::npos) request.query = path.substr(path.find('?') + 1);
    request.host = "127.0.0.1:8080";
    request.content_type = "application/json";
    request.from = "127.0.0.1:5000";
    request.read_body = [body = std::move(body)](std::size_t, std::string& to) {
      to = body;
      return Outcome();
    };
    return request;
  }

  HttpAnswer Ask(std::string_view verb, std::string_view path, std::string body = "") {
    return api_.Answer(Request(verb, path, std::move(body)));
  }
  HttpAnswer AskAs(std::string_view authorization, std::string_view verb, std::string_view path) {
    HttpRequest request = Request(verb, path);
    request.authorization = authorization;
    return api_.Answer(request);
  }
  void Refused(const HttpAnswer& answer, int status, std::string_view code,
               std::string_view message) {
    EXPECT_EQ(answer.status, status) << answer.body;
    EXPECT_THAT(answer.body, StartsWith("{\"code\":\"" + std::string(code) + "\",\"message\":\""));
    EXPECT_THAT(answer.body, HasSubstr(std::string(message)));
  }

  FakeCalls calls_;
  Api api_{calls_.Table(), nullptr};
};

TEST_F(AdminApi, AnswersWithJson) {
  const HttpAnswer answer = Ask("GET", "/clients/a");
  EXPECT_EQ(answer.status, 200);
  EXPECT_THAT(answer.body, StartsWith("{\"client_id\":\"a\","));
  EXPECT_THAT(answer.body, testing::EndsWith("}\n"));
}

TEST_F(AdminApi, ASlashInAPathIsEncoded) {
  EXPECT_EQ(Ask("GET", "/clients/b%2Fc").status, 200);
  EXPECT_EQ(Ask("GET", "/clients/b%2fc").status, 200);
  EXPECT_EQ(Ask("GET", "/clients/b/c").status, 404);
  EXPECT_EQ(Ask("GET", "/clients/b%2").status, 404);
}

TEST_F(AdminApi, TheNameOfAPathMayBeInTheQuery) {
  EXPECT_THAT(Ask("GET", "/clients/-?id=b%2Fc").body, StartsWith("{\"client_id\":\"b/c\","));
  EXPECT_EQ(Ask("GET", "/clients/-").status, 404);
  Refused(Ask("GET", "/clients/a?id=b"), 400, "invalid", "must have - in place of {client_id}");
  Refused(Ask("GET", "/clients/-?id="), 400, "invalid", "id: must not be empty");
  Refused(Ask("GET", "/clients/-?id=a&id=b"), 400, "invalid", "unknown parameter id");
  Refused(Ask("GET", "/clients?id=a"), 400, "invalid", "unknown parameter id");
}

TEST_F(AdminApi, TakesTheQueryOfAGet) {
  EXPECT_THAT(Ask("GET", "/clients?limit=1").body, HasSubstr("\"client_id\":\"a\""));
  EXPECT_THAT(Ask("GET", "/clients?limit=1").body, testing::Not(HasSubstr("b/c")));
  Refused(Ask("GET", "/clients?limit=-1"), 400, "invalid", "limit: expected a number");
  Refused(Ask("GET", "/clients?limit="), 400, "invalid", "limit: expected a number");
  Refused(Ask("GET", "/clients?limit=4294967296"), 400, "invalid", "limit: expected a number");
  Refused(Ask("GET", "/clients?lmit=1"), 400, "invalid",
          "unknown parameter lmit; did you mean limit?");
  Refused(Ask("GET", "/clients?limit=%zz"), 400, "invalid", "invalid percent-encoding");
  Refused(Ask("GET", "/clients?cursor=%FF"), 400, "invalid", "cursor: not valid UTF-8");
}

TEST_F(AdminApi, TakesTheBodyOfAPost) {
  EXPECT_EQ(Ask("POST", "/publish", R"({"topic":"t","text":"x"})").body, "{\"matched\":true}\n");
  EXPECT_EQ(Ask("POST", "/publish", R"({"topic":"t","payload":"eQ=="})").status, 200);
  EXPECT_THAT(calls_.published, ElementsAre("t x", "t y"));
  for (const char* garbage :
       {"{", "[]", "1", "{\"topic\":1}", "{\"topc\":\"t\"}", "\xFF", "{\"qos\":-1}", "{}{}",
        "{\"text\":\"a\",\"payload\":\"eQ==\"}", "{\"payload\":\"?\"}"}) {
    Refused(Ask("POST", "/publish", garbage), 400, "invalid", "");
  }
  const std::string deep = std::string(10'000, '[');
  Refused(Ask("POST", "/publish", "{\"user_properties\":" + deep), 400, "invalid", "");
  EXPECT_EQ(calls_.published.size(), 2U);
}

TEST_F(AdminApi, PathsAndMethodsThatAreNotThere) {
  Refused(Ask("GET", "/nothing"), 404, "not_found", "see /api/v1/openapi.json for the list");
  Refused(Ask("GET", "/"), 404, "not_found", "");
  const HttpAnswer answer = Ask("POST", "/clients/a");
  Refused(answer, 405, "wrong_method", "this path accepts GET, HEAD, DELETE");
  EXPECT_EQ(answer.headers, "Allow: GET, HEAD, DELETE\r\nTernMQ-Role: write\r\n");
  EXPECT_EQ(Ask("DELETE", "/openapi.json").status, 405);
  EXPECT_EQ(Ask("HEAD", "/clients/a").status, 200);
}

TEST_F(AdminApi, ATokenIsAskedForBeforeAnythingElse) {
  api_.UseTokens(Tokens());
  for (const char* path : {"/clients/a", "/nothing", "/openapi.json"}) {
    const HttpAnswer answer = Ask("GET", path);
    Refused(answer, 401, "unauthenticated", "missing bearer token; send one from admin.token_file");
    EXPECT_EQ(answer.headers, "WWW-Authenticate: Bearer\r\n");
  }
  for (const char* wrong : {"Bearer writer-writer-write", "Bearer ", "writer-writer-writer",
                            "Basic writer-writer-writer", "Bearer writer-writer-writer "}) {
    Refused(AskAs(wrong, "GET", "/clients/a"), 401, "unauthenticated",
            "invalid token: it is not in");
  }
  EXPECT_EQ(AskAs("Bearer writer-writer-writer", "GET", "/clients/a").status, 200);
}

TEST_F(AdminApi, WhoMayReadMayNotChangeAnything) {
  api_.UseTokens(Tokens());
  EXPECT_EQ(AskAs("Bearer reader-reader-reader", "GET", "/clients/a").status, 200);
  for (const auto& [verb, path] :
       {std::pair("POST", "/publish"), std::pair("DELETE", "/clients/a")}) {
    Refused(AskAs("Bearer reader-reader-reader", verb, path), 403, "forbidden",
            "this call requires the write role");
  }
  EXPECT_THAT(calls_.published, IsEmpty());
  EXPECT_EQ(AskAs("Bearer writer-writer-writer", "POST", "/publish").status, 200);
}

TEST_F(AdminApi, AReadTokenCannotExport) {
  api_.UseTokens(Tokens());
  for (const char* path :
       {"/export/retained", "/export/wills", "/export/sessions/a", "/export/shards/0"}) {
    for (const char* verb : {"GET", "HEAD"}) {
      Refused(AskAs("Bearer reader-reader-reader", verb, path), 403, "forbidden", "write role");
    }
  }
}

TEST_F(AdminApi, TheSchemeIsCaseInsensitiveAndTheTokenIsNot) {
  api_.UseTokens(Tokens());
  EXPECT_EQ(AskAs("bearer writer-writer-writer", "GET", "/clients/a").status, 200);
  EXPECT_EQ(AskAs("Bearer writer-writer-writeR", "GET", "/clients/a").status, 401);
}

// A page from elsewhere can have a browser ask this machine, but neither in the name of this
// machine's address nor with JSON.
TEST_F(AdminApi, WebPagesFromElsewhereGetNothingWithoutTokens) {
  HttpRequest rebound = Request("GET", "/clients/a");
  for (const char* host : {"evil.example:8080", "", "127.evil.example", "127.0.0.1.evil.example"}) {
    rebound.host = host;
    Refused(api_.Answer(rebound), 403, "forbidden", "admin.token_file is not set");
  }
  for (const char* host : {"localhost", "LOCALHOST", "localhost:8080", "127.0.0.1", "[::1]:8080"}) {
    rebound.host = host;
    EXPECT_EQ(api_.Answer(rebound).status, 200) << host;
  }
  HttpRequest form = Request("POST", "/publish", R"({"topic":"t"})");
  for (const char* type : {"text/plain", "", "application/x-www-form-urlencoded"}) {
    form.content_type = type;
    Refused(api_.Answer(form), 400, "invalid", "Content-Type must be application/json");
  }
  for (const char* type :
       {"application/json; charset=utf-8", "Application/JSON", "application/json \t;a=b"}) {
    form.content_type = type;
    EXPECT_EQ(api_.Answer(form).status, 200) << type;
  }
}

TEST_F(AdminApi, APostWithoutABodyNeedsNoTypeUnlessABrowserSendsIt) {
  HttpRequest request = Request("POST", "/publish");
  const HttpAnswer with_type = api_.Answer(request);
  request.content_type = "";
  EXPECT_EQ(api_.Answer(request).body, with_type.body);
  request.origin = "https://elsewhere.example";
  Refused(api_.Answer(request), 400, "invalid", "Content-Type must be application/json");
}

TEST_F(AdminApi, APayloadThatIsNotBase64NamesTheAlternative) {
  const HttpAnswer answer = Ask("POST", "/publish", R"({"topic":"t","payload":"hello, world!"})");
  EXPECT_EQ(answer.status, 400);
  EXPECT_THAT(answer.body, testing::ContainsRegex("must be base64.*text"));
}

TEST_F(AdminApi, ABodyThatCannotBeReadIsTheAnswer) {
  HttpRequest request = Request("POST", "/publish");
  request.read_body = [](std::size_t, std::string&) {
    return Outcome(Outcome::Kind::kTooLarge, "too much");
  };
  Refused(api_.Answer(request), 413, "too_large", "too much");
}

TEST_F(AdminApi, ClosingWaitsForTheCallsUnderWay) {
  constexpr std::uint32_t kCalls = 4;
  std::promise<void> go_on;
  const std::shared_future<void> gone_on(go_on.get_future());
  std::atomic<std::uint32_t> under_way = 0;
  calls_.during_publish = [&] {
    if (++under_way <= kCalls) gone_on.wait();
  };
  std::vector<std::future<int>> waiting;
  for (std::uint32_t i = 0; i < kCalls; ++i) {
    waiting.push_back(
        std::async(std::launch::async, [&] { return Ask("POST", "/publish").status; }));
  }
  while (under_way < kCalls) std::this_thread::yield();

  auto closed = std::async(std::launch::async, [&] { api_.Close(); });
  EXPECT_EQ(closed.wait_for(std::chrono::milliseconds(20)), std::future_status::timeout);
  go_on.set_value();
  closed.get();
  for (auto& status : waiting) EXPECT_EQ(status.get(), 200);
  const HttpAnswer refused = Ask("GET", "/clients/a");
  Refused(refused, 503, "unavailable", "shutting down");
  EXPECT_EQ(refused.headers, "Retry-After: 1\r\nTernMQ-Role: write\r\n");
}

}  // namespace
}  // namespace tern::admin
