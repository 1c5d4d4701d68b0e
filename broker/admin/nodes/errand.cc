#include "broker/admin/nodes/errand.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <memory>
#include <string>

#include "storage/base/fields.h"

namespace tern::admin {
namespace {

using google::protobuf::Message;
using Kind = Outcome::Kind;

std::vector<std::uint8_t> Encode(const Outcome& outcome, std::string_view answer) {
  FieldWriter writer;
  writer.PutText(Name(outcome.kind()));
  writer.PutBytes(AsBytes(outcome.sentence()));
  writer.Append(AsBytes(answer));
  return writer.Take();
}

std::unique_ptr<Message> New(const google::protobuf::Descriptor& type) {
  return std::unique_ptr<Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
}

}  // namespace

std::vector<std::uint8_t> EncodeErrand(std::string_view method, const Message& request) {
  FieldWriter writer;
  writer.PutText(method);
  writer.Append(AsBytes(request.SerializeAsString()));
  return writer.Take();
}

std::vector<std::uint8_t> RunErrand(const CallTable& table, std::span<const std::uint8_t> errand,
                                    std::size_t bytes_max) {
  FieldReader reader(errand);
  const std::string_view method = reader.GetText();
  const Call* call = reader.ok() ? table.FindMethod(method) : nullptr;
  if (call == nullptr) {
    return Encode(
        {Kind::kUnavailable, "the node does not support this call; it may run an older version"},
        {});
  }
  const std::unique_ptr<Message> request = New(*call->method->input_type());
  const std::unique_ptr<Message> answer = New(*call->method->output_type());
  const auto rest = errand.last(reader.left());
  if (!request->ParseFromArray(rest.data(), static_cast<int>(rest.size()))) {
    return Encode({Kind::kInternal, "the node could not decode the forwarded call"}, {});
  }
  const Outcome outcome = call->run(*request, *answer);
  std::vector<std::uint8_t> reply =
      Encode(outcome, outcome.done() ? answer->SerializeAsString() : std::string());
  if (reply.size() <= bytes_max) return reply;
  return Encode({Kind::kTooLarge, "the response is too large to forward between nodes"}, {});
}

Outcome ReadReply(std::span<const std::uint8_t> reply, Message& answer) {
  const Outcome unreadable(Kind::kInternal, "cannot decode the node's response");
  FieldReader reader(reply);
  const auto kind = KindNamed(reader.GetText());
  const std::string_view sentence = AsText(reader.GetBytes());
  if (!reader.ok() || !kind) return unreadable;
  if (*kind != Kind::kDone) return {*kind, std::string(sentence)};
  const auto rest = reply.last(reader.left());
  if (!answer.ParseFromArray(rest.data(), static_cast<int>(rest.size()))) return unreadable;
  return {};
}

}  // namespace tern::admin
