#include "broker/store/state/message_fields.h"

namespace tern::replica {

namespace {

using mqtt::QoS;

constexpr std::uint8_t kRetainFlag = 4;
constexpr std::uint8_t kPublisherFlag = 8;
constexpr std::uint8_t kChargedFlag = 8;
constexpr std::uint8_t kNoLocal = 4;
constexpr std::uint8_t kRetainAsPublished = 8;
constexpr unsigned kRetainHandlingShift = 4;

void Unpack(FieldReader& in, std::uint8_t flags, QoS& qos, bool& retain) {
  in.Demand((flags & 3U) <= 2);
  qos = static_cast<QoS>(flags & 3U);
  retain = (flags & kRetainFlag) != 0;
}

std::uint8_t PackQosAndRetain(QoS qos, bool retain) {
  return static_cast<std::uint8_t>(static_cast<unsigned>(qos) | (retain ? kRetainFlag : 0U));
}

}  // namespace

std::uint8_t PackTargetFlags(QoS qos, bool retain, bool is_charged) {
  return static_cast<std::uint8_t>(PackQosAndRetain(qos, retain) |
                                   (is_charged ? kChargedFlag : 0U));
}

void ReadTargetFlags(FieldReader& in, QoS& qos, bool& retain, bool& is_charged) {
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(flags <= (3U | kRetainFlag | kChargedFlag));
  is_charged = (flags & kChargedFlag) != 0;
  Unpack(in, flags, qos, retain);
}

[[gnu::flatten]] void Write(FieldWriter& out, const mqtt::MessageView& message) {
  const bool named = !message.publisher.empty();
  out.Put(static_cast<std::uint8_t>(PackQosAndRetain(message.qos, message.retain) |
                                    (named ? kPublisherFlag : 0U)),
          message.expiry_s);
  out.PutText(message.topic);
  out.PutBytes(message.properties);
  out.PutBytes(message.payload);
  if (named) out.PutBytes(AsBytes(message.publisher));
}

void Read(FieldReader& in, mqtt::MessageView& message) {
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(flags <= (3U | kRetainFlag | kPublisherFlag));
  Unpack(in, flags, message.qos, message.retain);
  message.expiry_s = in.Get<std::uint32_t>();
  message.topic = in.GetText();
  in.Demand(!message.topic.empty());
  message.properties = in.GetBytes();
  message.payload = in.GetBytes();
  const bool named = (flags & kPublisherFlag) != 0;
  message.publisher = named ? AsText(in.GetBytes()) : std::string_view();
  in.Demand(named != message.publisher.empty());
}

std::uint8_t PackOptions(const session::SubscriptionOptions& options) {
  return static_cast<std::uint8_t>(
      static_cast<unsigned>(options.qos) | (options.no_local ? kNoLocal : 0U) |
      (options.retain_as_published ? kRetainAsPublished : 0U) |
      static_cast<unsigned>(options.retain_handling) << kRetainHandlingShift);
}

void UnpackOptions(FieldReader& in, std::uint8_t packed, session::SubscriptionOptions& options) {
  const unsigned handling = packed >> kRetainHandlingShift;
  in.Demand((packed & 3U) <= 2 && handling <= 2);
  options.qos = static_cast<QoS>(packed & 3U);
  options.no_local = (packed & kNoLocal) != 0;
  options.retain_as_published = (packed & kRetainAsPublished) != 0;
  options.retain_handling = static_cast<session::RetainHandling>(handling & 3U);
}

void Write(FieldWriter& out, const SessionLimits& limits) {
  out.Put(limits.queue.messages);
  out.Put(limits.queue.bytes);
  out.Put(static_cast<std::uint8_t>(limits.queue.when_full == config::QueueFull::kDropOldest));
  out.Put(limits.subscriptions);
}

void Read(FieldReader& in, SessionLimits& limits) {
  limits.queue.messages = in.Get<std::uint32_t>();
  limits.queue.bytes = in.Get<std::uint64_t>();
  const auto drop_oldest = in.Get<std::uint8_t>();
  in.Demand(drop_oldest <= 1);
  limits.queue.when_full =
      drop_oldest == 1 ? config::QueueFull::kDropOldest : config::QueueFull::kRejectNewest;
  limits.subscriptions = in.Get<std::uint32_t>();
}

}  // namespace tern::replica
