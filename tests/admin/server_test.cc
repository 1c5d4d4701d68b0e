#include "broker/admin/server.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <future>

#include "broker/admin/http/http_server.h"
#include "tests/admin/fake_calls.h"

namespace tern::admin {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

int Connect(std::uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  return fd;
}

// All that comes until the server closes.
std::string Rest(int fd) {
  std::string answer;
  std::array<char, 4096> buffer{};
  for (ssize_t n = 0; (n = recv(fd, buffer.data(), buffer.size(), 0)) > 0;) {
    answer.append(buffer.data(), static_cast<std::size_t>(n));
  }
  close(fd);
  return answer;
}

// Sends the bytes and returns all that comes back.
std::string Exchange(std::uint16_t port, const std::string& bytes) {
  const int fd = Connect(port);
  EXPECT_EQ(send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), static_cast<ssize_t>(bytes.size()));
  return Rest(fd);
}

class AdminServer : public testing::Test {
 protected:
  AdminServer() {
    metrics_.AddGauge("ternmq_connections", "Open connections.", {}, [] { return 7.0; });
  }

  // On a free port of the loopback address.
  std::unique_ptr<Server> Start(Probes probes = {}, bool with_api = false) {
    return std::make_unique<Server>(config::HostPort{"127.0.0.1", 0}, metrics_, std::move(probes),
                                    with_api ? &api_ : nullptr);
  }

  static std::string Request(const Server& server, const std::string& line,
                             const std::string& headers = "") {
    return Exchange(server.port(), line + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n");
  }

  Metrics metrics_;
  FakeCalls calls_;
  Api api_{calls_.Table(), nullptr};
};

TEST_F(AdminServer, ShowsMetrics) {
  const auto server = Start();
  const std::string answer = Request(*server, "GET /metrics");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(answer, HasSubstr("Content-Type: text/plain; version=0.0.4"));
  EXPECT_THAT(answer, EndsWith("\nternmq_connections 7\n"));
}

TEST_F(AdminServer, ReadinessFollowsItsProbeAndSaysWhy) {
  std::atomic<bool> ready = false;
  const auto server = Start({.live = {}, .ready = [&] {
                               return ready ? Health{} : Health{false, "draining \"now\""};
                             }});
  const std::string no = Request(*server, "GET /readyz");
  EXPECT_THAT(no, StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(no, EndsWith("{\"ready\":false,\"reason\":\"draining \\\"now\\\"\"}\n"));
  ready = true;
  const std::string yes = Request(*server, "GET /readyz");
  EXPECT_THAT(yes, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(yes, EndsWith("{\"ready\":true}\n"));
}

TEST_F(AdminServer, IsAliveWithoutAProbe) {
  const auto server = Start();
  EXPECT_THAT(Request(*server, "GET /livez"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(AdminServer, SendsTheDateAndNeedsNoHostForAHealthCheck) {
  const auto server = Start();
  const std::string answer = Exchange(server->port(), "GET HTTP://node/livez HTTP/1.1\r\n\r\n");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(answer,
              testing::ContainsRegex(
                  "\r\nDate: [A-Z][a-z]{2}, [0-9]{2} [A-Z][a-z]{2} [0-9]{4} [0-9:]{8} GMT\r\n"));
}

TEST_F(AdminServer, AnswersHeadWithoutABody) {
  const auto server = Start();
  const std::string answer = Request(*server, "HEAD /livez");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(answer, EndsWith("\r\n\r\n"));
  EXPECT_THAT(answer, HasSubstr("Content-Length: 14\r\n"));
}

TEST_F(AdminServer, RefusesOtherMethodsAndPaths) {
  const auto server = Start();
  for (const char* method : {"POST", "PUT", "DELETE", "OPTIONS"}) {
    const std::string answer =
        Request(*server, std::string(method) + " /metrics", "Content-Length: 0\r\n");
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 405 ")) << method;
    EXPECT_THAT(answer, HasSubstr("Allow: GET, HEAD\r\n")) << method;
  }
  for (const char* path :
       {"/", "/metricsx", "/api/v1/cluster", "/../../etc/passwd", "/metrics/.."}) {
    const std::string answer = Request(*server, std::string("GET ") + path);
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 404 ")) << path;
    EXPECT_THAT(answer, Not(HasSubstr("root:"))) << path;
  }
  EXPECT_THAT(Request(*server, "GET /livez?verbose=1"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(AdminServer, WhatIsNoHttpGetsNothingDone) {
  const auto server = Start();
  EXPECT_THAT(Exchange(server->port(), "\x10\x0c rubbish\r\n\r\n"), Not(HasSubstr("200")));
  EXPECT_THAT(Exchange(server->port(),
                       "GET /livez HTTP/1.1\r\nX: " + std::string(300'000, 'x') + "\r\n\r\n"),
              Not(HasSubstr("200 OK")));
  EXPECT_THAT(Request(*server, "GET /livez"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(AdminServer, HandsTheApiWhatItIsAsked) {
  const auto server = Start({}, true);
  EXPECT_THAT(Request(*server, "GET /api/v1/clients/b%2Fc?"),
              AllOf(StartsWith("HTTP/1.1 200 OK\r\n"), HasSubstr("\"client_id\":\"b/c\"")));
  EXPECT_THAT(Request(*server, "GET /api/v1/clients?limit=x"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Request(*server, "HEAD /api/v1/clients/a"), EndsWith("\r\n\r\n"));
  EXPECT_THAT(Request(*server, "GET /api/v1"), StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(Request(*server, "GET /api/v12"), StartsWith("HTTP/1.1 404 "));

  const std::string content_type = "Content-Type: application/json\r\n";
  const std::string body = R"({"topic":"t","text":"x"})";
  const std::string head = "POST /api/v1/publish HTTP/1.1\r\nHost: localhost\r\n" + content_type;
  EXPECT_THAT(Exchange(server->port(),
                       head + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body),
              EndsWith("{\"matched\":true}\n"));
  EXPECT_THAT(Exchange(server->port(),
                       head + "Transfer-Encoding: chunked\r\n\r\n18\r\n" + body + "\r\n0\r\n\r\n"),
              EndsWith("{\"matched\":true}\n"));
  EXPECT_THAT(calls_.published, ElementsAre("t x", "t x"));
}

TEST_F(AdminServer, TheStatusPageRunsNothingButItsOwnFiles) {
  const auto server = Start({}, true);
  for (const auto& [path, type] :
       {std::pair("/", "text/html"), std::pair("/page.css", "text/css"),
        std::pair("/page.js", "text/javascript"), std::pair("/lib/api.js", "text/javascript")}) {
    const std::string answer = Request(*server, std::string("GET ") + path);
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 ")) << path;
    EXPECT_THAT(answer,
                HasSubstr(std::string("\r\nContent-Type: ") + type + "; charset=utf-8\r\n"));
    EXPECT_THAT(answer,
                HasSubstr("\r\nContent-Security-Policy: default-src 'none'; script-src 'self'"));
    EXPECT_THAT(answer, HasSubstr("frame-ancestors 'none'"));
    EXPECT_THAT(answer, testing::Not(HasSubstr("unsafe")));
  }
  EXPECT_THAT(Request(*server, "POST /"), StartsWith("HTTP/1.1 405 "));
}

TEST_F(AdminServer, ABodyHasToComeWholeAndMayNotBeHuge) {
  const auto server = Start({}, true);
  const std::string head =
      "POST /api/v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";
  EXPECT_THAT(Exchange(server->port(), head + "Content-Length: 5000000\r\n\r\n{"),
              StartsWith("HTTP/1.1 413 "));
  const int fd = Connect(server->port());
  const std::string part = head + "Content-Length: 100\r\n\r\n{";
  EXPECT_EQ(send(fd, part.data(), part.size(), MSG_NOSIGNAL), static_cast<ssize_t>(part.size()));
  shutdown(fd, SHUT_WR);
  EXPECT_THAT(Rest(fd), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(calls_.published, IsEmpty());
}

TEST_F(AdminServer, AUsedPortIsNamed) {
  const auto first = Start();
  try {
    const Server second({"127.0.0.1", first->port()}, metrics_, {});
    FAIL() << "two servers on one port";
  } catch (const StartError& error) {
    EXPECT_THAT(error.what(), StartsWith("admin.http: cannot listen on 127.0.0.1:" +
                                         std::to_string(first->port())));
    EXPECT_THAT(error.what(), HasSubstr("in use"));
  }
}

TEST_F(AdminServer, StopsAtOnce) {
  // A machine that is busy may hold it up, but not each time; a timeout would.
  auto fastest = std::chrono::steady_clock::duration::max();
  for (int i = 0; i < 20 && fastest > std::chrono::milliseconds(1500); ++i) {
    auto server = Start();
    const auto begin = std::chrono::steady_clock::now();
    server.reset();
    fastest = std::min(fastest, std::chrono::steady_clock::now() - begin);
  }
  EXPECT_LT(fastest, std::chrono::milliseconds(1500));
}

TEST_F(AdminServer, SilentConnectionsHoldItUpForAShortTimeOnly) {
  const auto server = Start();
  server->RegisterMetrics(metrics_);
  std::array<int, http::HttpServer::kConnectionsMax> silent{};
  for (int& fd : silent) fd = Connect(server->port());
  // They take every slot, so the oldest one has to go.
  EXPECT_THAT(Request(*server, "GET /metrics"),
              HasSubstr("ternmq_admin_connections_dropped_total{reason=\"overload\"} 1\n"));
  for (const int fd : silent) close(fd);
}

TEST_F(AdminServer, AsksForTheBodyOfAClientThatExpectsIt) {
  const auto server = Start({}, true);
  const int fd = Connect(server->port());
  const std::string body = R"({"topic":"t","text":"x"})";
  const std::string head =
      "POST /api/v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Expect: 100-continue\r\nContent-Length: 24\r\n\r\n";
  EXPECT_GT(send(fd, head.data(), head.size(), MSG_NOSIGNAL), 0);
  std::string interim(25, ' ');
  EXPECT_EQ(recv(fd, interim.data(), interim.size(), MSG_WAITALL), 25);
  EXPECT_EQ(interim, "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_GT(send(fd, body.data(), body.size(), MSG_NOSIGNAL), 0);
  EXPECT_THAT(Rest(fd), StartsWith("HTTP/1.1 200 "));
}

TEST_F(AdminServer, FinishesARequestInProgressWhenItStops) {
  std::promise<void> entered;
  std::promise<void> stopping;
  auto server = Start({.live = {}, .ready = [&] {
                         entered.set_value();
                         stopping.get_future().wait();
                         return Health{};
                       }});
  auto response = std::async(std::launch::async, [port = server->port()] {
    return Exchange(port, "GET /readyz HTTP/1.0\r\n\r\n");
  });
  const int silent = Connect(server->port());
  // Connections are accepted in order, so the silent one has been accepted after this.
  EXPECT_THAT(Request(*server, "GET /livez"), StartsWith("HTTP/1.1 200 "));
  entered.get_future().wait();
  const auto stopped = std::async(std::launch::async, [&] { server.reset(); });
  EXPECT_EQ(Rest(silent), "");  // closed by the stop
  stopping.set_value();
  EXPECT_THAT(response.get(), StartsWith("HTTP/1.1 200 "));
}

}  // namespace
}  // namespace tern::admin
