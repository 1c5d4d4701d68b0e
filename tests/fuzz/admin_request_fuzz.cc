// Requests to the admin API: "GET /clients/a%2Fb?limit=1", a line end, the body. Whatever comes is
// refused with a sentence, or becomes a message that can be written and read back.
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/admin/api/audit_text.h"
#include "broker/admin/api/request.h"
#include "broker/admin/api/tenant_scope.h"
#include "tests/fuzz/expect.h"

using tern::admin::CallTable;
using tern::admin::Outcome;
using tern::fuzz::Expect;

namespace {

const CallTable& Table() {
  static const CallTable table = [] {
    CallTable made;
    made.Describe(tern::admin::rpc::ListClients.service);
    return made;
  }();
  return table;
}

// Cuts off what is before the first `end`, and `end`.
std::string_view Take(std::string_view& text, char end) {
  const std::string_view taken = text.substr(0, text.find(end));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

std::unique_ptr<google::protobuf::Message> New(const google::protobuf::Descriptor* type) {
  auto* factory = google::protobuf::MessageFactory::generated_factory();
  return std::unique_ptr<google::protobuf::Message>(factory->GetPrototype(type)->New());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view text(reinterpret_cast<const char*>(data), size);
  std::string_view target = Take(text, '\n');
  const std::string_view verb = Take(target, ' ');
  const std::string_view path = Take(target, '?');
  const CallTable::Found found = Table().Find(verb, path);
  if (found.call == nullptr) return 0;

  const auto request = New(found.call->method->input_type());
  const Outcome outcome = tern::admin::ReadRequest(found, target, std::string(text), *request);
  Expect(outcome.done() == outcome.sentence().empty(), "a refusal says why");
  Expect(tern::admin::FormatArguments(*request).find_first_of("\r\n") == std::string::npos,
         "the audit text is one line");
  if (!outcome.done()) return 0;
  std::string json;
  const Outcome written = tern::admin::WriteJson(*request, json);
  Expect(written.done(), "what was read can be written", [&] { return written.sentence(); });
  const auto again = New(found.call->method->input_type());
  Expect(google::protobuf::util::JsonStringToMessage(json, again.get()).ok(), "and read back",
         [&] { return json; });
  Expect(google::protobuf::util::MessageDifferencer::Equals(*request, *again), "as it was",
         [&] { return json; });

  tern::admin::Call echo;
  echo.run = [](const auto& qualified, auto& response) {
    response.CopyFrom(qualified);
    return Outcome();
  };
  const Outcome scoped = tern::admin::RunWithinTenant(echo, "acme", *request, *again);
  Expect(scoped.kind() != Outcome::Kind::kInternal, "a request stays within its tenant",
         [&] { return json; });
  return 0;
}
