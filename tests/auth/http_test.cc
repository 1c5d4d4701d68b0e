// The HTTP service: its answers, the breaker, and the provider against nothing and against a server
// that listens here.

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "broker/auth/access_set.h"
#include "broker/auth/circuit_breaker.h"
#include "broker/auth/http_answer.h"
#include "broker/auth/http_provider.h"

namespace tern::auth {
namespace {

using mqtt::Reason;
using testing::HasSubstr;

Credentials Shown(std::string user = "u", std::string password = "p") {
  Credentials credentials;
  credentials.client_id = "c";
  credentials.user_name = std::move(user);
  credentials.password = std::move(password);
  credentials.peer = "192.0.2.1:1";
  return credentials;
}

TEST(CircuitBreaker, OpensAfterFailuresInARowAndTriesOneAtATime) {
  CircuitBreaker breaker(3, 1000);
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(breaker.MayAsk(0));
    breaker.Failed(0);
  }
  EXPECT_TRUE(breaker.open());
  EXPECT_FALSE(breaker.MayAsk(999));
  EXPECT_TRUE(breaker.MayAsk(1000));
  EXPECT_FALSE(breaker.MayAsk(1000)) << "one finds out, the others wait";
  breaker.Failed(1100);
  EXPECT_FALSE(breaker.MayAsk(2000));
  EXPECT_TRUE(breaker.MayAsk(2100));
  breaker.Succeeded();
  EXPECT_FALSE(breaker.open());
  EXPECT_TRUE(breaker.MayAsk(2100) && breaker.MayAsk(2100));
  breaker.Failed(2100);
  EXPECT_TRUE(breaker.MayAsk(2100)) << "one failure is none";
}

TEST(HttpAnswer, OnlyAClearAnswerLetsInOrRefuses) {
  const Credentials credentials = Shown();
  const auto reason = [&](long status, std::string_view body) {
    return ReadHttpAnswer(status, body, credentials).reason;
  };
  EXPECT_EQ(reason(200, R"({"result":"allow"})"), Reason::kSuccess);
  EXPECT_EQ(reason(200, R"({"result":"deny"})"), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(reason(401, ""), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(reason(403, "anything"), Reason::kBadUserNameOrPassword);
  const char* const unclear[] = {"",
                                 "{}",
                                 "[]",
                                 "allow",
                                 "\"allow\"",
                                 R"({"result":true})",
                                 R"({"result":"maybe"})",
                                 R"({"result":"allow")",
                                 R"({"result":"allow","acl":"read #"})",
                                 R"({"result":"allow","acl":["reed #"]})",
                                 R"({"result":"allow","user_name":7})",
                                 R"({"result":"allow","valid_for":-1})",
                                 R"({"result":"allow","valid_for":"long"})"};
  for (const char* body : unclear) {
    EXPECT_EQ(reason(200, body), Reason::kServerUnavailable) << body;
  }
  for (const long status : {0L, 100L, 204L, 301L, 400L, 404L, 429L, 500L, 503L}) {
    EXPECT_EQ(reason(status, R"({"result":"allow"})"), Reason::kServerUnavailable) << status;
  }
}

TEST(HttpAnswer, SaysWhoTheClientIsAndWhatItMayDo) {
  const Verdict verdict = ReadHttpAnswer(
      200, R"({"result":"allow","user_name":"v","acl":["read a/#","deny a/b"],"valid_for":60})",
      Shown());
  ASSERT_EQ(verdict.reason, Reason::kSuccess);
  EXPECT_EQ(verdict.identity->names().user_name, "v");
  EXPECT_EQ(verdict.identity->client_id, "c");
  EXPECT_EQ(verdict.identity->valid_for_s, 60);
  EXPECT_FALSE(Allowed({}, *verdict.identity, Action::kReceive, "a/b"));
  EXPECT_TRUE(Allowed({}, *verdict.identity, Action::kReceive, "a/c"));
}

TEST(HttpAnswer, AcceptsWhatSerializersWrite) {
  const auto read = [](std::string_view body) { return ReadHttpAnswer(200, body, Shown()); };
  for (const char* body :
       {R"({"result":"allow","user_name":null,"acl":null,"valid_for":null})",
        "\xef\xbb\xbf{\r\n  \"result\" : \"allow\"\r\n}\r\n", R"({"result":"ALLOW"})",
        R"({"result":"\u0061llow","is_superuser":false,"extra":{"a":[1]}})"}) {
    const Verdict verdict = read(body);
    ASSERT_EQ(verdict.reason, Reason::kSuccess) << body;
    EXPECT_EQ(verdict.identity->user_name, "u");
    EXPECT_EQ(verdict.identity->rules, nullptr);
    EXPECT_EQ(verdict.identity->valid_for_s, 0);
  }
  for (const auto& [text, seconds] :
       {std::pair{"60.0", 60}, std::pair{"6E+1", 60}, std::pair{"\"60\"", 60}, std::pair{"0.5", 1},
        std::pair{"9223372036854775807", 1'000'000'000}}) {
    const Verdict verdict = read(std::string(R"({"result":"allow","valid_for":)") + text + "}");
    ASSERT_EQ(verdict.reason, Reason::kSuccess) << text;
    EXPECT_EQ(verdict.identity->valid_for_s, seconds);
  }
  for (const char* body : {R"({"result":"allow","acl":[]})", R"({"result":"allow","acl":{}})",
                           R"({"result":"allow","acl":["read b\/#"]})"}) {
    const Verdict verdict = read(body);
    ASSERT_EQ(verdict.reason, Reason::kSuccess) << body;
    EXPECT_FALSE(Allowed({}, *verdict.identity, Action::kReceive, "a"));
  }
  EXPECT_EQ(read(R"({"result":"Deny","acl":null})").reason, Reason::kBadUserNameOrPassword);
  for (const char* body : {R"({"result":null})", R"({"result":"allow","valid_for":0})",
                           R"({"result":"allow","valid_for":"60s"})",
                           R"({"result":"allow","acl":{"pub":"read #"}})"}) {
    EXPECT_EQ(read(body).reason, Reason::kServerUnavailable) << body;
  }
}

TEST(HttpAnswer, TheQuestionTakesAnyBytes) {
  EXPECT_THAT(HttpQuestion(Shown("u\"\n", "p")), HasSubstr(R"("user_name":"u\"\n")"));
  EXPECT_THAT(HttpQuestion(Shown("u", std::string("\xff\x00", 2))),
              HasSubstr(R"("password_base64":"/wA=")"));
}

// Answers each request with `body`, one connection at a time, until destroyed.
class Server {
 public:
  explicit Server(std::string status, std::string body)
      : answer_("HTTP/1.1 " + status + "\r\nContent-Length: " + std::to_string(body.size()) +
                "\r\nConnection: close\r\n\r\n" + body) {
    socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(socket_, 64), 0);
    ::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] { Serve(); });
  }
  ~Server() {
    ::shutdown(socket_, SHUT_RDWR);
    thread_.join();
    ::close(socket_);
  }

  [[nodiscard]] std::string url() const {
    return "http://127.0.0.1:" + std::to_string(port_) + "/";
  }
  [[nodiscard]] int requests() const { return requests_.load(); }

 private:
  void Serve() {
    for (;;) {
      const int connection = ::accept(socket_, nullptr, nullptr);
      if (connection < 0) return;
      std::string request;
      char part[4096];
      while (request.find("}") == std::string::npos) {
        const ssize_t n = ::recv(connection, part, sizeof(part), 0);
        if (n <= 0) break;
        request.append(part, static_cast<std::size_t>(n));
      }
      ++requests_;
      (void)::send(connection, answer_.data(), answer_.size(), MSG_NOSIGNAL);
      ::close(connection);
    }
  }

  const std::string answer_;
  int socket_ = -1;
  std::uint16_t port_ = 0;
  std::atomic<int> requests_{0};
  std::thread thread_;
};

Verdict AskAndWait(HttpProvider& provider, const Credentials& credentials = Shown()) {
  auto promise = std::make_shared<std::promise<Verdict>>();
  auto answer = promise->get_future();
  provider.Ask(std::make_shared<const Credentials>(credentials),
               [promise](Verdict verdict) { promise->set_value(std::move(verdict)); });
  if (answer.wait_for(std::chrono::seconds(60)) != std::future_status::ready) {
    return {Reason::kUnspecifiedError, "no answer", "", nullptr};
  }
  return answer.get();
}

TEST(HttpProvider, LetsInAndCachesTheAnswer) {
  Server server("200 OK", R"({"result":"allow"})");
  config::AuthHttp settings;
  settings.url = server.url();
  settings.cache_ttl = std::chrono::hours(1);
  HttpProvider provider(settings);
  EXPECT_EQ(AskAndWait(provider).reason, Reason::kSuccess);
  EXPECT_EQ(AskAndWait(provider).reason, Reason::kSuccess);
  EXPECT_EQ(server.requests(), 1);
  EXPECT_EQ(AskAndWait(provider, Shown("u", "another")).reason, Reason::kSuccess);
  EXPECT_EQ(server.requests(), 2) << "another password is another question";
  provider.ForgetAnswers();
  EXPECT_EQ(AskAndWait(provider).reason, Reason::kSuccess);
  EXPECT_EQ(server.requests(), 3);
}

TEST(HttpProvider, CachesAnAnswerForOneClientAddress) {
  const Server server("200 OK", R"({"result":"allow"})");
  config::AuthHttp settings;
  settings.url = server.url();
  settings.cache_ttl = std::chrono::hours(1);
  HttpProvider provider(settings);
  for (const auto& [peer, requests] :
       {std::pair{"192.0.2.1:1", 1}, std::pair{"192.0.2.1:2", 1}, std::pair{"192.0.2.2:1", 2},
        std::pair{"[2001:db8::1]:1", 3}, std::pair{"[2001:db8::1]:2", 3},
        std::pair{"[2001:db8::2]:1", 4}}) {
    Credentials credentials = Shown();
    credentials.peer = peer;
    EXPECT_EQ(AskAndWait(provider, credentials).reason, Reason::kSuccess);
    EXPECT_EQ(server.requests(), requests) << peer;
  }
}

TEST(HttpProvider, AFullCacheEvictsItsOldestAnswer) {
  const Server server("200 OK", R"({"result":"allow"})");
  config::AuthHttp settings;
  settings.url = server.url();
  settings.cache_ttl = std::chrono::hours(1);
  settings.cache_entries = 2;
  HttpProvider provider(settings);
  for (const auto& [password, requests] :
       {std::pair{"a", 1}, std::pair{"b", 2}, std::pair{"a", 2}, std::pair{"c", 3},
        std::pair{"b", 3}, std::pair{"a", 4}}) {
    EXPECT_EQ(AskAndWait(provider, Shown("u", password)).reason, Reason::kSuccess);
    EXPECT_EQ(server.requests(), requests) << password;
  }
}

TEST(HttpProvider, ADenialIsNotKept) {
  Server server("200 OK", R"({"result":"deny"})");
  config::AuthHttp settings;
  settings.url = server.url();
  HttpProvider provider(settings);
  EXPECT_EQ(AskAndWait(provider).reason, Reason::kBadUserNameOrPassword);
  EXPECT_EQ(AskAndWait(provider).reason, Reason::kBadUserNameOrPassword);
  EXPECT_EQ(server.requests(), 2);
}

TEST(HttpProvider, WhatIsDownIsUnavailableAndThenLeftAlone) {
  config::AuthHttp settings;
  {
    Server server("200 OK", "");
    settings.url = server.url();
  }  // Nobody listens there any more.
  settings.breaker_failures = 2;
  settings.breaker_pause = std::chrono::hours(1);
  HttpProvider provider(settings);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(AskAndWait(provider).reason, Reason::kServerUnavailable) << i;
  }
  EXPECT_EQ(provider.counters().requests.Value(), 2u);
  EXPECT_EQ(provider.counters().refused.Value(), 3u);
}

TEST(HttpProvider, ErrorsAndHugeAnswersAreUnavailable) {
  Server error("500 Oops", R"({"result":"allow"})");
  Server huge("200 OK", R"({"result":"allow","x":")" + std::string(1U << 17U, 'x') + "\"}");
  for (const std::string& url : {error.url(), huge.url()}) {
    config::AuthHttp settings;
    settings.url = url;
    HttpProvider provider(settings);
    EXPECT_EQ(AskAndWait(provider).reason, Reason::kServerUnavailable) << url;
  }
}

TEST(HttpProvider, AServiceThatHangsRunsIntoItsTimeAndAFullQueueIsBusy) {
  // Accepts and never answers.
  const int listening = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  ASSERT_EQ(::bind(listening, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::listen(listening, 8), 0);
  ::getsockname(listening, reinterpret_cast<sockaddr*>(&address), &size);
  config::AuthHttp settings;
  settings.url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port)) + "/";
  settings.timeout = std::chrono::milliseconds(300);
  settings.max_concurrent = 1;
  settings.max_queued = 2;
  HttpProvider provider(settings);
  std::atomic<int> busy{0};
  std::atomic<int> unavailable{0};
  for (int i = 0; i < 20; ++i) {
    provider.Ask(std::make_shared<const Credentials>(Shown(std::to_string(i))),
                 [&](Verdict verdict) {
                   if (verdict.reason == Reason::kServerBusy) ++busy;
                   if (verdict.reason == Reason::kServerUnavailable) ++unavailable;
                 });
  }
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (busy + unavailable < 20 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  EXPECT_EQ(busy + unavailable, 20);
  EXPECT_GE(busy.load(), 1);
  EXPECT_GE(unavailable.load(), 2);
  provider.Stop();
  ::close(listening);
}

}  // namespace
}  // namespace tern::auth
