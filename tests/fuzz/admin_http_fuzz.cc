// An HTTP request to the admin port.
//
// Demands: a request that is complete when it arrives at once is the same when it arrives byte by
// byte, and no line break gets into its method, target or headers.
#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/admin/api/local_request.h"
#include "broker/admin/http/request_parser.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using tern::admin::http::RequestParser;
  using tern::fuzz::Expect;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  RequestParser whole;
  whole.Feed(bytes);
  RequestParser split;
  for (std::size_t i = 0; i < size; ++i) split.Feed(bytes.substr(i, 1));
  if (whole.state() != RequestParser::State::kComplete) return 0;

  Expect(split.state() == whole.state(), "completion does not depend on the reads");
  const std::string body = whole.TakeBody();
  Expect(split.TakeBody() == body, "the body does not depend on the reads");
  const auto& head = whole.head();
  Expect(split.head().path == head.path && split.head().headers == head.headers,
         "the head does not depend on the reads");
  Expect(head.content_length.value_or(body.size()) == body.size(), "the body is as announced");
  std::string text = head.method + head.path + head.query;
  for (const auto& [name, value] : head.headers) text.append(name).append(value);
  Expect(text.find_first_of("\r\n") == std::string::npos, "no part holds a line break");
  auto forwarded = head.headers;
  forwarded.emplace_back("X-Forwarded-For", "192.0.2.7");
  Expect(tern::admin::IsForwardedFromElsewhere(forwarded), "no header hides a remote client");
  return 0;
}
