#include "tests/sim/cluster/retention_checker.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "tests/sim/mqtt/ledger.h"

namespace tern::sim::cluster {
namespace {

class RetentionChecker {
 public:
  RetentionChecker(const StreamAuditor& auditor, const mqtt::Story& story,
                   std::span<const mqtt::Message> refused)
      : auditor_(auditor), catalog_(auditor.definitions(), 1), ledger_(story), refused_(refused) {}

  std::vector<mqtt::Verdict> Check() {
    for (const auto& [id, stream] : catalog_.definitions().streams) {
      if (stream.role != streams::Stream::Role::kDeadLetters) CheckAppends(stream);
    }
    for (const mqtt::Event& event : ledger_.story.events()) {
      if (event.kind != mqtt::Kind::kGot || !event.message || !WasOnlyRefused(*event.message)) {
        continue;
      }
      Report("refused but delivered", event.client + " got " + event.message->Text());
    }
    for (const StreamDelivery& delivery : auditor_.history().deliveries) CheckDelivery(delivery);
    CheckReadersAtEnd();
    return std::move(verdicts_);
  }

 private:
  // A durable session, or one connection of an ephemeral one; and the partition.
  using Cursor = std::tuple<std::string, const ConsumerConnection*, std::uint32_t>;

  static Cursor GetCursor(const ConsumerConnection& connection, std::uint32_t partition) {
    return {connection.client, connection.options.is_durable ? nullptr : &connection, partition};
  }

  void Report(std::string kind, std::string text) {
    verdicts_.push_back({"G11", std::move(kind), std::move(text)});
  }

  // Of several transmissions, an earlier one may have been accepted.
  [[nodiscard]] bool WasOnlyRefused(const mqtt::Message& message) const {
    return std::ranges::count(refused_, message) != 0 && ledger_.sent.at(message).sends.size() == 1;
  }

  void CheckAppends(const streams::Stream& stream) {
    std::map<mqtt::Message, std::size_t> copies;
    for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
      for (const auto& record : auditor_.GetPartition({stream.id, partition}).records) {
        if (record.only_for == 0) ++copies[record.message];
      }
    }
    for (const mqtt::Message& message : ledger_.Accepted(stream.filters[0], 0, {})) {
      if (!copies.contains(message)) Report("lost", stream.name + " lacks " + message.Text());
    }
    for (const auto& [message, count] : copies) {
      if (WasOnlyRefused(message)) {
        Report("refused but stored", stream.name + " has " + message.Text());
      } else if (count > (message.qos == 1 ? ledger_.sent.at(message).sends.size() : 1)) {
        Report("appended twice", stream.name + " repeats " + message.Text());
      }
    }
  }

  void CheckDelivery(const StreamDelivery& delivery) {
    const ConsumerConnection& connection = *delivery.connection;
    const streams::Queue* const queue = catalog_.FindQueue(connection.options.source);
    const streams::PartitionKey key{
        queue != nullptr ? queue->stream : catalog_.FindStream(connection.options.source)->id,
        static_cast<std::uint32_t>(delivery.partition)};
    const auto& records = auditor_.GetPartition(key).records;
    const mqtt::Event& event = ledger_.story[delivery.place];
    if (delivery.offset >= records.size()) return Report("not in the log", event.Text());
    const StreamAuditor::Record& record = records[delivery.offset];
    if (record.message != delivery.message || record.time_us != delivery.time_us ||
        (record.only_for != 0 && (queue == nullptr || queue->id != record.only_for))) {
      Report("not in the log", event.Text());
    }
    if (queue != nullptr) return;
    std::uint64_t& next = next_in_connection_[{&connection, key.partition}];
    if (std::exchange(next, delivery.offset + 1) > delivery.offset) Report("repeat", event.Text());
    CheckGap(connection, key, delivery.offset, event.at);
    std::uint64_t& unread = unread_[GetCursor(connection, key.partition)];
    unread = std::max(unread, delivery.offset + 1);
  }

  void CheckReadersAtEnd() {
    std::map<std::string, const ConsumerConnection*> latest;
    for (const ConsumerConnection& connection : auditor_.history().connections) {
      if (!connection.options.is_member) latest[connection.client] = &connection;
    }
    for (const auto& [client, connection] : latest) {
      const streams::Stream& stream = *catalog_.FindStream(connection->options.source);
      for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
        const streams::PartitionKey key{stream.id, partition};
        CheckGap(*connection, key, auditor_.GetPartition(key).records.size(), UINT64_MAX - 1);
      }
    }
  }

  // A reader may pass only what was deleted by then.
  void CheckGap(const ConsumerConnection& connection, streams::PartitionKey key, std::uint64_t to,
                Micros at) {
    for (auto offset = unread_[GetCursor(connection, key.partition)]; offset < to; ++offset) {
      const StreamAuditor::Record& record = auditor_.GetPartition(key).records[offset];
      if (record.only_for != 0 || record.hidden_at <= at) continue;
      Report("gap", connection.client + " skipped " + record.message.Text());
    }
  }

  const StreamAuditor& auditor_;
  const streams::Catalog catalog_;
  const mqtt::Ledger ledger_;
  const std::span<const mqtt::Message> refused_;
  std::map<Cursor, std::uint64_t> unread_;  // the first such offset
  std::map<std::pair<const ConsumerConnection*, std::uint32_t>, std::uint64_t> next_in_connection_;
  std::vector<mqtt::Verdict> verdicts_;
};

}  // namespace

std::vector<mqtt::Verdict> CheckRetention(const StreamAuditor& auditor, const mqtt::Story& story,
                                          std::span<const mqtt::Message> refused) {
  return RetentionChecker(auditor, story, refused).Check();
}

}  // namespace tern::sim::cluster
