#include "broker/store/leader/session_import.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/session/deliver/inflight.h"

namespace tern::replica {
namespace {

// Messages that are passed over by one entry.
constexpr std::uint64_t kPassedAtOnce = 4096;

// No topic filter reaches it: what begins with $ is matched by no wildcard, and U+0000 is in none.
mqtt::MessageView ForNobody(mqtt::QoS qos) {
  mqtt::MessageView message;
  message.topic = std::string_view("$\0", 2);
  message.qos = qos;
  return message;
}

}  // namespace

SessionImport::SessionImport(Proposals& proposals, BodyWriter& body_writer,
                             const LedSession& session, const SessionRecord& record,
                             const config::Mqtt& settings)
    : proposals_(proposals),
      body_writer_(body_writer),
      session_(session),
      limits_(record.bridge != nullptr ? record.bridge->limits()
                                       : GetSessionLimits(settings).queue),
      numbered_(record.subscriptions.empty() && record.queue.last_sequence() == 0) {}

void SessionImport::Queue(const mqtt::MessageView& message, mqtt::QoS qos, bool retain,
                          std::vector<std::uint32_t> identifiers, std::uint16_t packet_id,
                          const ImportedPayload& payload, std::string_view group) {
  if (packet_id != 0 && (PassOverTo(packet_id) || (numbered_ && qos == mqtt::QoS::k1)))
    sent_up_to_ = next_;
  Put(message, {session_.id, qos, retain, group, std::move(identifiers)},
      body_writer_.AddImported(payload));
}

void SessionImport::QueueReceived(std::uint16_t packet_id) {
  if (!PassOverTo(packet_id)) return;
  sent_up_to_ = next_;
  const mqtt::MessageView message = ForNobody(mqtt::QoS::k2);
  Put(message, {session_.id, mqtt::QoS::k2, false, {}, {}});
  proposals_.Add(AcknowledgeEntry{{{session_.id, sent_up_to_, AcknowledgeEntry::What::kReceived}}},
                 OtherProposal{});
}

void SessionImport::TakeQos2(std::uint16_t packet_id) {
  proposals_.Add(TakeQos2Entry{session_.id, packet_id, ForNobody(mqtt::QoS::k2)}, OtherProposal{});
}

void SessionImport::Put(const mqtt::MessageView& message, EnqueueEntry::Target target,
                        BodyId body) {
  // What the queue refuses, or makes room for, is the shard's affair; numbers are not known then.
  ++waiting_;
  waiting_bytes_ += MessageCost(message);
  numbered_ = numbered_ && waiting_ <= limits_.messages &&
              (waiting_ == 1 || waiting_bytes_ <= limits_.bytes);
  ++next_;
  EnqueueEntry entry;
  entry.message = body == 0 ? message : StripPayload(message);
  entry.body = body;
  entry.targets.push_back(std::move(target));
  EnqueueProposal proposal;
  proposal.first = session_.id;
  proposals_.Add(entry, std::move(proposal));
}

bool SessionImport::PassOverTo(std::uint16_t packet_id) {
  constexpr session::PacketIdRange kRange = session::kQueueNumbered;
  if (!numbered_ || packet_id < kRange.first || packet_id >= kRange.first + kRange.count) {
    return false;
  }
  const std::uint64_t wanted = packet_id - kRange.first;  // a sequence number modulo `count`
  std::uint64_t left = (wanted + kRange.count - next_ % kRange.count) % kRange.count;
  const mqtt::MessageView message = ForNobody(mqtt::QoS::k1);
  const std::uint64_t room =
      std::min(limits_.messages - std::min<std::uint64_t>(waiting_, limits_.messages),
               (limits_.bytes - std::min<std::uint64_t>(waiting_bytes_, limits_.bytes)) /
                   MessageCost(message));
  if (left > 0 && room == 0) return false;
  while (left > 0) {
    EnqueueEntry passed;
    passed.message = message;
    AcknowledgeEntry finished;
    for (std::uint64_t n = std::min({left, room, kPassedAtOnce}); n > 0; --n, --left) {
      passed.targets.push_back({session_.id, mqtt::QoS::k1, false, {}, {}});
      finished.items.push_back({session_.id, next_++, AcknowledgeEntry::What::kFinished});
    }
    proposals_.Add(passed, OtherProposal{});
    proposals_.Add(finished, OtherProposal{});
  }
  return true;
}

}  // namespace tern::replica
