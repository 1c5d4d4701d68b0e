#include "broker/admin/http/request_parser.h"

#include <gtest/gtest.h>

#include <string>

namespace tern::admin::http {
namespace {

using State = RequestParser::State;

State ParseWhole(const std::string& bytes) {
  RequestParser parser;
  parser.Feed(bytes);
  return parser.state();
}

TEST(RequestParser, ReadsAChunkedRequestInPiecesOfAnySize) {
  const std::string_view bytes =
      "POST /a%2Fb?x=1 HTTP/1.1\r\nhost: node\r\nTransfer-Encoding: chunked\r\n\r\n"
      "2\r\nab\r\n1;x=y\r\nc\r\n0\r\nAuthorization: late\r\n\r\nGET /next HTTP/1.1\r\n\r\n";
  for (std::size_t size = 1; size <= bytes.size(); ++size) {
    RequestParser parser;
    for (std::size_t at = 0; at < bytes.size(); at += size) parser.Feed(bytes.substr(at, size));
    ASSERT_EQ(parser.state(), State::kComplete) << size;
    EXPECT_EQ(parser.head().path, "/a%2Fb");
    EXPECT_EQ(parser.head().query, "x=1");
    EXPECT_EQ(parser.head().GetHeader("Host"), "node");
    EXPECT_EQ(parser.head().GetHeader("Authorization"), "");
    EXPECT_EQ(parser.TakeBody(), "abc");
  }
}

TEST(RequestParser, AcceptsBareLineFeedsAndAbsoluteTargets) {
  RequestParser parser;
  parser.Feed("\r\nGET http://node:8080/readyz HTTP/1.0\nHost: node\n\n");
  ASSERT_EQ(parser.state(), State::kComplete);
  EXPECT_EQ(parser.head().path, "/readyz");
}

TEST(RequestParser, RejectsMalformedAndAmbiguousRequests) {
  const std::string post = "POST / HTTP/1.1\r\n";
  for (const std::string& bytes : {
           std::string("\x16"),
           std::string("GET /\r\n\r\n"),
           std::string("PRI * HTTP/2.0\r\n\r\n"),
           post + "no colon\r\n\r\n",
           post + "Content-Length: -1\r\n\r\n",
           post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n",
           post + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
           post + "Transfer-Encoding: chunked\r\n\r\nxyz\r\n",
           post + "Transfer-Encoding: chunked\r\n\r\n1;" + std::string(70'000, 'x'),
       }) {
    EXPECT_EQ(ParseWhole(bytes), State::kMalformed) << bytes.substr(0, 80);
  }
}

TEST(RequestParser, BoundsTheHead) {
  EXPECT_EQ(ParseWhole("GET /" + std::string(200'000, 'x') + " HTTP/1.1\r\n\r\n"),
            State::kComplete);
  EXPECT_EQ(ParseWhole("GET /" + std::string(RequestParser::kHeadBytesMax, 'x')),
            State::kHeadTooLarge);
  std::string head = "GET / HTTP/1.1\r\n";
  for (std::size_t i = 0; i < RequestParser::kHeadersMax; ++i) head += "A: b\r\n";
  EXPECT_EQ(ParseWhole(head + "\r\n"), State::kComplete);
  EXPECT_EQ(ParseWhole(head + "A: b\r\n\r\n"), State::kHeadTooLarge);
}

}  // namespace
}  // namespace tern::admin::http
