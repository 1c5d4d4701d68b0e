// How StreamSubscriptions writes records to its client, and takes the acknowledgements.

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/auth/publisher.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"
#include "broker/session/streams/stream_subscriptions.h"

namespace tern::session {
namespace {

// What a durable reader may get again if its node fails.
constexpr std::uint64_t kSavePositionsMs = 200;
// The resolution of a queue's ack_timeout.
constexpr std::uint64_t kCheckJobsMs = 100;

// Writes a user property up to its value, and returns where that begins.
char* BeginUserProperty(char* to, std::string_view name, std::size_t value_bytes = 0) {
  constexpr char kUserProperty = 0x26;
  *to++ = kUserProperty;
  *to++ = 0;
  *to++ = static_cast<char>(name.size());
  to += name.copy(to, name.size());
  *to++ = static_cast<char>(value_bytes >> 8U);
  *to++ = static_cast<char>(value_bytes);
  return to;
}

// Its value is the numbers, with colons between them.
char* WriteNumberProperty(char* to, std::string_view name,
                          std::initializer_list<std::uint64_t> numbers) {
  constexpr std::size_t kDigitsMax = 20;
  char* const value = to = BeginUserProperty(to, name);
  for (const std::uint64_t number : numbers) {
    if (to != value) *to++ = ':';
    to = std::to_chars(to, to + kDigitsMax, number).ptr;
  }
  value[-1] = static_cast<char>(to - value);
  return to;
}

void AppendStreamProperties(std::string& properties, const StreamFeed::Item& item, bool is_job) {
  const streams::Record& record = item.record;
  std::array<char, 160> buffer;
  char* end = WriteNumberProperty(buffer.data(), "ts", {record.GetTimeUs()});
  end = WriteNumberProperty(end, "ternmq-offset", {item.partition, record.position.offset});
  if (is_job) end = WriteNumberProperty(end, "ternmq-attempt", {item.job.failures + 1ULL});
  if (!record.reason.empty()) end = BeginUserProperty(end, "ternmq-reason", record.reason.size());
  properties.append(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
  if (!record.reason.empty()) properties += record.reason;
}

// The entry after `key`, or the first one.
auto FindNextInTurn(auto& map, std::uint32_t key) {
  const auto next = map.upper_bound(key);
  return next == map.end() ? map.begin() : next;
}

}  // namespace

void StreamSubscriptions::Pump() {
  if (feeds_.empty()) return;
  const net::Connection& connection = client_.connection;
  // No record comes before its SUBACK.
  const bool takes_records = !connection.output_ended() && !connection.congested() &&
                             (client_.request() == nullptr || !client_.request()->awaits_streams());
  if (takes_records) WriteRecords();

  // A job must not time out behind other messages. With the records of readers it takes turns.
  const Outbound& outbound = client_.outbound;
  std::uint32_t room = std::min(client_.terms.send_window, packet_ids_.count);
  room -= std::min(room, outbound.outstanding() - static_cast<std::uint32_t>(in_flight_.size()));
  if (!takes_records || outbound.has_backlog()) room = 0;
  for (auto& [number, active] : feeds_) {
    if (active.subscription == nullptr || holds_lone_job_) active.feed.ReturnUnwritten();
    room -= MayWriteJob(active.feed) ? std::min(room, active.feed.claimed()) : room;
    if (!active.is_saved && active.save_call == 0) SavePositions(number, active);
  }
  Sessions& sessions = client_.sessions;
  const std::uint64_t now_ms = sessions.now_ms();
  std::uint64_t due_ms = streams::kNever;
  std::uint32_t number = last_pulled_;
  for (std::size_t left = feeds_.size(); left > 0; --left) {
    const auto active = FindNextInTurn(feeds_, number);
    number = active->first;
    const std::uint32_t room_before = room;
    std::uint32_t none = 0;
    StreamFeed& feed = active->second.feed;
    const StreamSubscription* const subscription = active->second.subscription;
    const bool has_room = takes_records && subscription != nullptr &&
                          outbound.HasRoomForRecord(subscription->options.qos);
    due_ms = std::min(due_ms, feed.Pull(subscription != nullptr ? room : none, has_room, now_ms));
    if (room != room_before) last_pulled_ = number;
    if (feed.claimed() != 0 && !job_timer_.armed()) sessions.Arm(job_timer_, now_ms + kCheckJobsMs);
  }
  if (due_ms != streams::kNever) sessions.Arm(pump_timer_, due_ms);
  if (client_.is_durable && !save_timer_.armed())
    sessions.Arm(save_timer_, now_ms + kSavePositionsMs);
}

// The feeds take turns.
void StreamSubscriptions::WriteRecords() {
  StreamFeed::Item item;
  for (std::size_t passed = 0; passed++ < feeds_.size();) {
    const auto next = FindNextInTurn(feeds_, last_written_);
    last_written_ = next->first;
    Active& active = next->second;
    if (active.subscription == nullptr || in_flight_.size() == packet_ids_.count ||
        !client_.outbound.HasRoomForRecord(active.subscription->options.qos) ||
        !MayWriteJob(active.feed) || !active.feed.Next(item)) {
      continue;
    }
    Write(next->first, active, item);
    passed = 0;
  }
}

void StreamSubscriptions::Write(std::uint32_t number, Active& active,
                                const StreamFeed::Item& item) {
  const SubscriptionOptions& options = active.subscription->options;
  const bool is_job = active.feed.is_member();
  if (is_job && DeclineCopy(active.feed, item)) return;
  mqtt::MessageView message = item.record.message;
  const std::string_view publisher = std::exchange(message.publisher, {});
  if (options.no_local && !is_job &&
      auth::ReadPublisher(publisher).client_id == client_.client_id()) {
    return;
  }
  message.expiry_s = item.record.GetSecondsLeft(item.page->message_ms);
  message.qos = std::min(options.qos, mqtt::QoS::k1);
  message.retain = message.retain && options.retain_as_published;
  if (client_.terms.version == mqtt::Version::k5) {
    properties_ = AsText(message.properties);
    AppendStreamProperties(properties_, item, is_job);
    message.properties = AsBytes(properties_);
  }
  SharedBytes payload;
  if (const SharedBytes& page = item.page->records;
      message.payload.size() > mqtt::kInlinePayloadMax) {
    payload = page.Slice(static_cast<std::size_t>(message.payload.data() - page.bytes().data()),
                         message.payload.size());
  }

  const mqtt::PacketId packet_id = message.qos == mqtt::QoS::k0 ? 0 : TakePacketId();
  const std::optional<DropReason> refusal =
      client_.outbound.WriteRecord(message, payload, packet_id, options.identifier);
  if (refusal && is_job) {
    active.feed.Settle(
        item.partition, item.job,
        refusal == DropReason::kTooLarge ? streams::Outcome::kTooLarge : streams::Outcome::kDenied);
  } else if (refusal) {
    client_.outbound.Drop(*refusal, message);
  } else if (packet_id != 0) {
    const auto sent =
        in_flight_.emplace_hint(in_flight_.end(), packet_id,
                                Sent{number, item.partition, item.job, item.record.position.time_us,
                                     item.record.position.offset});
    ++active.in_flight;
    if (is_job) BeginJob(active, sent->second, item.page->count != 0);
  }
}

mqtt::PacketId StreamSubscriptions::TakePacketId() {
  for (;;) {
    const auto id =
        static_cast<mqtt::PacketId>(packet_ids_.first + ++packet_count_ % packet_ids_.count);
    if (!in_flight_.contains(id)) return id;
  }
}

void StreamSubscriptions::TakePuback(const mqtt::Ack& ack) {
  const auto found = in_flight_.find(ack.packet_id);
  if (found == in_flight_.end()) return;
  const Sent sent = found->second;
  in_flight_.erase(found);
  client_.outbound.window()->CountRecords(-1);
  client_.outbound.Pump();
  const auto feed = feeds_.find(sent.feed);
  if (feed == feeds_.end()) return;
  Active& active = feed->second;
  --active.in_flight;
  if (!active.feed.is_member()) return;
  FinishJob(active, sent, ack.reason);
  if (active.subscription == nullptr) Detach(feed);
}

}  // namespace tern::session
