#include "broker/admin/nodes/forwarding.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <memory>
#include <string>

#include "storage/base/fields.h"

namespace tern::admin {
namespace {

using google::protobuf::Message;
using Kind = Outcome::Kind;

std::vector<std::uint8_t> EncodeReply(const Outcome& outcome, std::string_view response) {
  FieldWriter writer;
  writer.PutText(Name(outcome.kind()));
  writer.PutBytes(AsBytes(outcome.sentence()));
  writer.Append(AsBytes(response));
  return writer.Take();
}

std::unique_ptr<Message> MakeEmpty(const google::protobuf::Descriptor& type) {
  return std::unique_ptr<Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
}

}  // namespace

std::vector<std::uint8_t> EncodeCall(std::string_view method, const Message& request) {
  FieldWriter writer;
  writer.PutText(method);
  writer.Append(AsBytes(request.SerializeAsString()));
  return writer.Take();
}

std::vector<std::uint8_t> AnswerCall(const CallTable& table, std::span<const std::uint8_t> encoded,
                                     std::size_t bytes_max) {
  FieldReader reader(encoded);
  const std::string_view method = reader.GetText();
  const Call* call = reader.ok() ? table.FindMethod(method) : nullptr;
  if (call == nullptr || call->run_on_node == nullptr) {
    return EncodeReply(
        {Kind::kUnavailable, "the node does not support this call; it may run an older version"},
        {});
  }
  const std::unique_ptr<Message> request = MakeEmpty(*call->method->input_type());
  const std::unique_ptr<Message> response = MakeEmpty(*call->method->output_type());
  const auto rest = encoded.last(reader.left());
  if (!request->ParseFromArray(rest.data(), static_cast<int>(rest.size()))) {
    return EncodeReply({Kind::kInternal, "the node could not decode the forwarded call"}, {});
  }
  const Outcome outcome = call->run_on_node(*request, *response);
  std::vector<std::uint8_t> reply =
      EncodeReply(outcome, outcome.done() ? response->SerializeAsString() : std::string());
  if (reply.size() <= bytes_max) return reply;
  return EncodeReply({Kind::kTooLarge, "the response is too large to forward between nodes"}, {});
}

Outcome DecodeReply(std::span<const std::uint8_t> reply, Message& response) {
  Outcome unreadable(Kind::kInternal, "cannot decode the node's response");
  FieldReader reader(reply);
  const auto kind = KindNamed(reader.GetText());
  const std::string_view sentence = AsText(reader.GetBytes());
  if (!reader.ok() || !kind) return unreadable;
  if (*kind != Kind::kDone) return {*kind, std::string(sentence)};
  const auto rest = reply.last(reader.left());
  if (!response.ParseFromArray(rest.data(), static_cast<int>(rest.size()))) return unreadable;
  return {};
}

}  // namespace tern::admin
