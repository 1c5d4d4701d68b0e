#include "tools/ternctl/mosquitto/database.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <unordered_map>
#include <utility>

#include "broker/mqtt/property_reader.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"

namespace tern::ctl::mosquitto {
namespace {

constexpr std::string_view kMagic("\0\xB5\0mosquitto db", 15);
constexpr std::size_t kFileHeaderBytes = 23;
constexpr std::size_t kRecordHeaderBytes = 8;
constexpr std::uint32_t kSubscriptionIdMax = 268'435'455;
constexpr std::int64_t kPlausibleTimeMax = std::int64_t{1} << 40;

constexpr std::uint32_t kConfigRecord = 1;
constexpr std::uint32_t kMessageRecord = 2;
constexpr std::uint32_t kDeliveryRecord = 3;
constexpr std::uint32_t kRetainRecord = 4;
constexpr std::uint32_t kSubscriptionRecord = 5;
constexpr std::uint32_t kSessionRecord = 6;

constexpr std::uint8_t kStateAwaitsPuback = 3;
constexpr std::uint8_t kStateAwaitsPubrec = 5;
constexpr std::uint8_t kStateResendPubrel = 6;
constexpr std::uint8_t kStateAwaitsPubcomp = 9;
constexpr std::uint8_t kStateMax = 11;

[[noreturn]] void FailAt(std::size_t offset, std::string_view why) {
  throw FormatError(fmt::format(
      "the file is damaged at offset {}: {}; copy it again, or use an earlier copy", offset, why));
}

// Reads the fields of one record. Every error names the record's offset.
class RecordReader {
 public:
  RecordReader(std::string_view file, std::size_t offset)
      : offset_(offset), rest_(file.substr(offset)) {
    Require(rest_.size() >= kRecordHeaderBytes, "it ends inside a record header");
    type_ = Read<std::uint32_t>();
    const auto length = Read<std::uint32_t>();
    Require(type_ >= kConfigRecord && type_ <= kSessionRecord, "unknown record type");
    Require(length <= rest_.size(), "the record extends past the end of the file");
    rest_ = rest_.substr(0, length);
    end_ = offset + kRecordHeaderBytes + length;
  }

  [[nodiscard]] std::uint32_t type() const { return type_; }
  [[nodiscard]] std::size_t offset() const { return offset_; }
  [[nodiscard]] std::size_t end() const { return end_; }
  [[nodiscard]] std::size_t left() const { return rest_.size(); }

  void Require(bool condition, const char* why) const {
    if (!condition) FailAt(offset_, why);
  }
  void RequireEnd() const { Require(rest_.empty(), "the record is longer than its fields"); }

  std::string_view ReadBytes(std::size_t size) {
    Require(size <= rest_.size(), "the record is shorter than its fields");
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  // Big endian.
  template <typename Number>
  Number Read() {
    std::uint64_t value = 0;
    for (const char byte : ReadBytes(sizeof(Number))) {
      value = value << 8U | static_cast<std::uint8_t>(byte);
    }
    return static_cast<Number>(value);
  }

  // Times have the byte order of the machine that wrote them, which the file does not state.
  std::int64_t ReadTime() {
    const auto big_endian = Read<std::uint64_t>();
    const auto readings = {static_cast<std::int64_t>(std::byteswap(big_endian)),
                           static_cast<std::int64_t>(big_endian)};
    for (const std::int64_t time : readings) {
      if (time >= 0 && time <= kPlausibleTimeMax) return time;
    }
    // "Never", or a distant time that has overflowed a time_t of 32 bits.
    for (const std::int64_t time : readings) {
      if (time == INT64_MAX || (time < 0 && time >= INT32_MIN)) return 0;
    }
    FailAt(offset_, "invalid expiry time");
  }

  // The rest of the record, without the length prefix.
  std::string_view ReadProperties() {
    if (rest_.empty()) return {};
    mqtt::Reader in(mqtt::AsBytes(rest_));
    const std::uint32_t size = in.Varint();
    Require(in.ok() && size == in.left(), "the length of the properties does not fit the record");
    return mqtt::AsText(in.Rest());
  }

 private:
  std::size_t offset_;
  std::string_view rest_;
  std::uint32_t type_ = 0;
  std::size_t end_ = 0;
};

// Continues after the message's ID.
Message ReadMessageFields(RecordReader& in) {
  Message message;
  message.expires_at_s = in.ReadTime();
  const auto payload_size = in.Read<std::uint32_t>();
  message.has_packet_id = in.Read<std::uint16_t>() != 0;
  const auto id_size = in.Read<std::uint16_t>();
  const auto user_size = in.Read<std::uint16_t>();
  const auto topic_size = in.Read<std::uint16_t>();
  message.publisher_port = in.Read<std::uint16_t>();
  message.qos = in.Read<std::uint8_t>();
  const auto retain = in.Read<std::uint8_t>();
  in.Require(message.qos <= 2 && retain <= 1, "invalid QoS or RETAIN flag");
  message.retain = retain == 1;
  message.publisher_id = in.ReadBytes(id_size);
  message.publisher_user = in.ReadBytes(user_size);
  message.topic = in.ReadBytes(topic_size);
  message.payload = in.ReadBytes(payload_size);
  message.properties = in.ReadProperties();
  return message;
}

std::uint32_t ReadSubscriptionId(RecordReader& in) {
  mqtt::Reader properties(mqtt::AsBytes(in.ReadProperties()));
  std::uint32_t identifier = 0;
  mqtt::ReadPropertyList(
      properties, {mqtt::Property::kSubscriptionIdentifier}, {},
      [&identifier](const mqtt::RawProperty& property) { identifier = property.number; });
  in.Require(properties.ok(), "invalid properties of a queued message");
  return identifier;
}

Delivery::Stage GetStage(std::uint8_t qos, std::uint8_t state, bool dup) {
  if (qos == 0) return Delivery::Stage::kQueued;
  if (qos == 2 && (state == kStateResendPubrel || state == kStateAwaitsPubcomp)) {
    return Delivery::Stage::kReceived;
  }
  // A reconnect resets the state of a sent message; its DUP flag stays.
  const bool sent = dup || state == kStateAwaitsPuback || state == kStateAwaitsPubrec;
  return sent ? Delivery::Stage::kSent : Delivery::Stage::kQueued;
}

// Whether `name` is what Mosquitto 2.0.11 writes for an anonymous session that follows a record
// with the name `previous`: the same memory again, with the two bytes of its length swapped.
bool IsLeftoverName(std::string_view name, std::string_view previous) {
  const std::size_t swapped = std::byteswap(static_cast<std::uint16_t>(previous.size()));
  if (name.size() != swapped || name.size() == previous.size()) return false;
  return name.starts_with(previous) || previous.starts_with(name);
}

class DatabaseParser {
 public:
  explicit DatabaseParser(std::string_view file) { database_.file = file; }

  Database Parse() && {
    ReadFileHeader();
    const std::size_t first_record = ReadConfig();
    IndexMessages(first_record);
    for (std::size_t offset = first_record; offset < database_.file.size();) {
      RecordReader in(database_.file, offset);
      in.Require(in.type() != kConfigRecord, "a second configuration record");
      if (in.type() == kSessionRecord) ReadSession(in);
      if (in.type() == kDeliveryRecord) ReadDelivery(in);
      if (in.type() == kSubscriptionRecord) ReadSubscription(in);
      if (in.type() == kRetainRecord) ReadRetain(in);
      offset = in.end();
    }
    InspectUnreferencedMessages();
    return std::move(database_);
  }

 private:
  void ReadFileHeader() {
    const std::string_view file = database_.file;
    if (!kMagic.starts_with(file.substr(0, kMagic.size()))) {
      throw FormatError(
          "not a Mosquitto persistence file: its signature is missing at offset 0; pass the file "
          "that persistence_location and persistence_file name, usually "
          "/var/lib/mosquitto/mosquitto.db");
    }
    if (file.size() < kFileHeaderBytes) FailAt(file.size(), "it ends inside the file header");
    database_.version = mqtt::Reader(mqtt::AsBytes(file.substr(kFileHeaderBytes - 4))).U32();
    if (database_.version < 5) {
      throw FormatError(fmt::format(
          "database version {} is from Mosquitto 1.5 or older, and only versions 5 and 6 are "
          "supported; start and stop Mosquitto 2.0 once on a copy of the file to convert it",
          database_.version));
    }
    if (database_.version > 6) {
      throw FormatError(
          fmt::format("database version {} is newer than versions 5 and 6, which this ternctl "
                      "supports; use a newer ternctl",
                      database_.version));
    }
  }

  // Returns the offset of the next record.
  std::size_t ReadConfig() {
    RecordReader in(database_.file, kFileHeaderBytes);
    in.Require(in.type() == kConfigRecord, "the first record is not the configuration");
    database_.last_message_id = in.Read<std::uint64_t>();
    database_.saved_at_shutdown = in.Read<std::uint8_t>() != 0;
    in.Require(in.Read<std::uint8_t>() == sizeof(std::uint64_t), "message IDs are not 8 bytes");
    in.Require(in.left() == 2 || in.left() == 6, "the configuration record has a wrong length");
    return in.end();
  }

  void IndexMessages(std::size_t offset) {
    std::vector<std::pair<std::uint64_t, std::size_t>> found;
    while (offset < database_.file.size()) {
      RecordReader in(database_.file, offset);
      if (in.type() == kMessageRecord) {
        found.emplace_back(in.Read<std::uint64_t>(), offset);
        in.Require(mqtt::ValidTopicName(ReadMessageFields(in).topic), "invalid topic name");
      }
      offset = in.end();
    }
    std::sort(found.begin(), found.end());
    message_ids_.reserve(found.size());
    database_.message_offsets.reserve(found.size());
    for (const auto& [id, at] : found) {
      if (!message_ids_.empty() && message_ids_.back() == id) FailAt(at, "duplicate message ID");
      message_ids_.push_back(id);
      database_.message_offsets.push_back(at);
    }
    referenced_.resize(found.size());
  }

  std::size_t ReadMessageReference(RecordReader& in) {
    const auto id = in.Read<std::uint64_t>();
    const auto found = std::lower_bound(message_ids_.begin(), message_ids_.end(), id);
    in.Require(found != message_ids_.end() && *found == id,
               "the record refers to a message that is not in the file");
    const auto index = static_cast<std::size_t>(found - message_ids_.begin());
    referenced_[index] = true;
    return index;
  }

  Session* FindSession(std::string_view client_id) {
    const auto found = session_indexes_.find(client_id);
    return found == session_indexes_.end() ? nullptr : &database_.sessions[found->second];
  }

  void ReadSession(RecordReader& in) {
    Session session;
    session.expires_at_s = in.ReadTime();
    session.expiry_interval_s = in.Read<std::uint32_t>();
    in.ReadBytes(2);  // the last packet identifier
    const std::size_t id_size = in.Read<std::uint16_t>();
    std::size_t user_size = 0;
    if (database_.version == 6) {
      session.listener_port = in.Read<std::uint16_t>();
      user_size = in.Read<std::uint16_t>();
      // Padding, which 32-bit x86 does not have.
      if (in.left() == id_size + user_size + 4) in.ReadBytes(4);
    }
    session.client_id = in.ReadBytes(id_size);
    const std::string_view name = in.ReadBytes(user_size);
    in.RequireEnd();
    in.Require(id_size > 0 && mqtt::ValidUtf8String(session.client_id), "invalid client ID");
    SetUserName(name, session);
    in.Require(mqtt::ValidUtf8String(session.user_name), "invalid user name");
    in.Require(session_indexes_.emplace(session.client_id, database_.sessions.size()).second,
               "a second session with the same client ID");
    database_.sessions.push_back(std::move(session));
  }

  void SetUserName(std::string_view name, Session& session) {
    const bool after_leftover = std::exchange(after_leftover_, false);
    if (!after_leftover && IsLeftoverName(name, previous_name_)) {
      after_leftover_ = true;
      return;
    }
    session.user_name = name;
    // A second swap restores the length, so that the leftover looks like the same user again.
    session.user_uncertain = database_.version == 5 || (after_leftover && name == previous_name_);
    previous_name_ = name;
  }

  void ReadDelivery(RecordReader& in) {
    Delivery delivery;
    delivery.message = ReadMessageReference(in);
    delivery.packet_id = in.Read<std::uint16_t>();
    const auto id_size = in.Read<std::uint16_t>();
    delivery.qos = in.Read<std::uint8_t>();
    const auto state = in.Read<std::uint8_t>();
    const auto flags = in.Read<std::uint8_t>();
    const auto direction = in.Read<std::uint8_t>();
    in.Require(delivery.qos <= 2 && state <= kStateMax && (flags & 0xEEU) == 0 && direction <= 1,
               "invalid QoS, state or flags of a queued message");
    delivery.retain = (flags & 0x10U) != 0;
    Session* const session = FindSession(in.ReadBytes(id_size));
    if (session == nullptr) {
      FailAt(in.offset(), "the queued message belongs to a session that is not in the file");
    }
    delivery.subscription_id = ReadSubscriptionId(in);
    if (direction == 0) {
      in.Require(delivery.qos == 2 && delivery.packet_id != 0,
                 "an incoming message without QoS 2 or packet identifier");
      session->incoming.push_back(delivery);
    } else {
      delivery.stage = GetStage(delivery.qos, state, (flags & 1U) != 0);
      session->outgoing.push_back(delivery);
    }
  }

  void ReadSubscription(RecordReader& in) {
    Subscription subscription;
    subscription.identifier = in.Read<std::uint32_t>();
    const auto id_size = in.Read<std::uint16_t>();
    const auto filter_size = in.Read<std::uint16_t>();
    subscription.qos = in.Read<std::uint8_t>();
    const auto options = in.Read<std::uint8_t>();
    in.ReadBytes(2);  // padding
    in.Require(subscription.qos <= 2 && subscription.identifier <= kSubscriptionIdMax,
               "invalid QoS or identifier of a subscription");
    subscription.no_local = (options & 4U) != 0;
    subscription.retain_as_published = (options & 8U) != 0;
    Session* const session = FindSession(in.ReadBytes(id_size));
    subscription.filter = in.ReadBytes(filter_size);
    in.RequireEnd();
    in.Require(mqtt::ValidTopicFilter(subscription.filter), "invalid topic filter");
    if (session != nullptr) {
      session->subscriptions.push_back(subscription);
    } else {
      database_.anomalies.push_back({Anomaly::Kind::kSubscriptionWithoutSession, in.offset()});
    }
  }

  void ReadRetain(RecordReader& in) {
    database_.retained.push_back(ReadMessageReference(in));
    in.RequireEnd();
  }

  // The file has no trailer, so a cut between two records shows only in what is missing. Retain
  // records come last: such a cut leaves messages with RETAIN whose topic has no retained value.
  void InspectUnreferencedMessages() {
    std::unordered_map<std::string_view, std::size_t> suspects;
    for (std::size_t i = 0; i < referenced_.size(); ++i) {
      if (referenced_[i]) continue;
      const Message message = database_.GetMessage(i);
      if (message.topic.starts_with("$SYS")) continue;
      ++database_.unreferenced_messages;
      // With an expiry, the value may have been removed while a queue still held the message.
      if (message.retain && message.expires_at_s == 0) {
        suspects.emplace(message.topic, database_.message_offsets[i]);
      }
    }
    if (suspects.empty()) return;
    for (const std::size_t index : database_.retained) {
      suspects.erase(database_.GetMessage(index).topic);
    }
    for (std::size_t i = 0; i < referenced_.size(); ++i) {
      const Message message = database_.GetMessage(i);
      if (message.retain && message.payload.empty()) suspects.erase(message.topic);
    }
    for (const auto& [topic, offset] : suspects) {
      database_.anomalies.push_back({Anomaly::Kind::kMessageWithoutRetainRecord, offset});
    }
    std::sort(database_.anomalies.begin(), database_.anomalies.end(),
              [](const Anomaly& a, const Anomaly& b) { return a.offset < b.offset; });
  }

  Database database_;
  std::vector<std::uint64_t> message_ids_;  // sorted; parallel to Database::message_offsets
  std::vector<bool> referenced_;
  std::unordered_map<std::string_view, std::size_t> session_indexes_;
  std::string_view previous_name_;  // of the last session record that was not a leftover
  bool after_leftover_ = false;
};

}  // namespace

Message Database::GetMessage(std::size_t index) const {
  RecordReader in(file, message_offsets.at(index));
  in.ReadBytes(sizeof(std::uint64_t));
  return ReadMessageFields(in);
}

Database ParseDatabase(std::string_view file) {
  return DatabaseParser(file).Parse();
}

}  // namespace tern::ctl::mosquitto
