#include "tests/sim/cluster/stream_checker.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/sim/mqtt/ledger.h"

namespace tern::sim::cluster {
namespace {

class StreamChecker {
 public:
  StreamChecker(const streams::Definitions& definitions, const mqtt::Story& story,
                const StreamHistory& history, std::span<const streams::Reply> statuses,
                bool has_jumping_clocks)
      : catalog_(definitions, 1),
        ledger_(story),
        history_(history),
        statuses_(statuses),
        has_jumping_clocks_(has_jumping_clocks) {}

  std::vector<mqtt::Verdict> Check() {
    CollectRecords();
    for (const auto& [id, stream] : catalog_.definitions().streams) {
      if (stream.role == streams::Stream::Role::kDeadLetters) continue;
      CheckCopies(stream);
      CheckOrder(stream);
    }
    CheckReaders();
    for (const auto& [id, queue] : catalog_.definitions().queues) {
      CheckOutcomes(queue);
      CheckTotals(queue);
      CheckDeliveries(queue);
    }
    return std::move(verdicts_);
  }

 private:
  using Answer = StreamDelivery::Answer;
  using Address = std::pair<std::uint64_t, std::uint64_t>;  // partition and offset
  using Deliveries = std::vector<const StreamDelivery*>;

  struct ReaderSession {
    const ConsumerConnection* connection = nullptr;  // the latest
    mqtt::Place suback = kNoPlace;                   // the first
    std::set<Address> acknowledged;
  };

  static Address GetAddress(const StreamDelivery& delivery) {
    return {delivery.partition, delivery.offset};
  }

  void Report(std::string kind, std::string text, const std::vector<mqtt::Place>& places) {
    for (const mqtt::Place place : places) {
      text += "\n    [" + std::to_string(place) + "] " + ledger_.story[place].Text();
    }
    verdicts_.push_back({"G11", std::move(kind), std::move(text)});
  }

  void CollectRecords() {
    for (const StreamDelivery& delivery : history_.deliveries) {
      const std::string& source = delivery.connection->options.source;
      const streams::Queue* const queue = catalog_.FindQueue(source);
      const streams::Id stream = queue != nullptr ? queue->stream : catalog_.FindStream(source)->id;
      if (queue != nullptr) jobs_[queue->id][GetAddress(delivery)].push_back(&delivery);
      by_connection_[delivery.connection].push_back(&delivery);
      const auto [known, is_new] = records_[stream].emplace(GetAddress(delivery), &delivery);
      if (is_new) copies_[stream][delivery.message].push_back(&delivery);
      const StreamDelivery& first = *known->second;
      if (first.message != delivery.message || first.time_us != delivery.time_us) {
        Report("offset reused", "two records have one offset", {first.place, delivery.place});
      }
      if (!mqtt::Matches(delivery.connection->options.filter, delivery.message.topic)) {
        Report("unmatched", "a record does not match the consumer's filter", {delivery.place});
      }
    }
  }

  // Only a QoS 1 publisher's own retransmission is a new record.
  [[nodiscard]] std::size_t GetCopiesMax(const mqtt::Message& message) const {
    if (message.publisher.empty()) return SIZE_MAX;  // Empty payloads look alike.
    const auto sent = ledger_.sent.find(message);
    if (sent == ledger_.sent.end()) return message.topic.starts_with("w/") ? 1 : 0;
    return message.qos == 1 ? sent->second.sends.size() : 1;
  }

  // A job may become a dead letter before any member reads it, and its record is then trimmed.
  [[nodiscard]] bool MayBeUnseen(const streams::Stream& stream, const mqtt::Message& message) {
    const streams::Queue* const owner = catalog_.FindQueue(stream.id);
    return owner != nullptr && !copies_[owner->dead_letters()][message].empty();
  }

  void CheckCopies(const streams::Stream& stream) {
    std::set<mqtt::Message> owed;
    for (const std::string& filter : stream.filters) {
      for (const mqtt::Message& message : ledger_.Accepted(filter, 0, {})) owed.insert(message);
      for (const mqtt::Event& event : ledger_.story.events()) {
        const bool is_will = event.kind == mqtt::Kind::kGot && event.filter.starts_with("w/");
        if (is_will && mqtt::Matches(filter, event.filter)) owed.insert(*event.message);
      }
    }
    for (const mqtt::Message& message : owed) {
      if (!copies_[stream.id][message].empty() || MayBeUnseen(stream, message)) continue;
      Report("lost", stream.name + " lacks " + message.Text(), ledger_.Told(message));
    }
    for (const auto& [message, copies] : copies_[stream.id]) {
      if (copies.size() <= GetCopiesMax(message)) continue;
      Report("appended twice", stream.name + " repeats " + message.Text(), ledger_.Told(message));
    }
  }

  void CheckOrder(const streams::Stream& stream) {
    std::set<mqtt::Message> seen;
    std::map<mqtt::Stream, const StreamDelivery*> latest;
    for (const auto& [address, record] : records_[stream.id]) {
      const mqtt::Message& message = record->message;
      if (!seen.insert(message).second || MayBeUnseen(stream, message)) continue;
      if (ledger_.RepeatsRefused(message)) continue;
      const StreamDelivery* const before =
          std::exchange(latest[{message.publisher, message.topic, message.qos}], record);
      if (before == nullptr) continue;
      if (before->message.number > message.number || before->partition != record->partition ||
          (has_jumping_clocks_ ? before->time_us == record->time_us
                               : before->time_us >= record->time_us)) {
        Report("overtaken", stream.name + " is out of order", {before->place, record->place});
      }
    }
  }

  void CheckReaders() {
    std::map<std::string, ReaderSession> sessions;
    for (const ConsumerConnection& connection : history_.connections) {
      if (connection.options.is_member) continue;
      ReaderSession& session = sessions[connection.client];
      if (!connection.options.is_durable) session = {};
      session.connection = &connection;
      session.suback = std::min(session.suback, connection.suback);
      CheckConnection(session);
    }
    for (const auto& [client, session] : sessions) {
      if (const StreamDelivery* const unread = FindOwed(session, {}, {UINT64_MAX, 0})) {
        Report("unread", client + " never got a record", {unread->place});
      }
    }
  }

  void CheckConnection(ReaderSession& session) {
    const ConsumerOptions& options = session.connection->options;
    const std::string& client = session.connection->client;
    std::map<std::uint64_t, const StreamDelivery*> latest;  // by partition
    for (const StreamDelivery* const delivery : by_connection_[session.connection]) {
      const Address address = GetAddress(*delivery);
      const StreamDelivery* const before = std::exchange(latest[address.first], delivery);
      if (before == nullptr) {
        if (const StreamDelivery* const skipped = FindOwed(session, {address.first, 0}, address)) {
          Report("late start", client + " began after a record", {skipped->place, delivery->place});
        }
      } else if (before->offset >= delivery->offset) {
        Report("repeat", client + " went back", {before->place, delivery->place});
      } else if (HasGap(*before, *delivery)) {
        Report("gap", client + " skipped a record", {before->place, delivery->place});
      }
      if (delivery->answer == Answer::kFinished || options.qos == tern::mqtt::QoS::k0) {
        session.acknowledged.insert(address);
      }
    }
  }

  [[nodiscard]] bool HasGap(const StreamDelivery& before, const StreamDelivery& after) {
    const ConsumerOptions& options = after.connection->options;
    const auto& records = records_[catalog_.FindStream(options.source)->id];
    for (std::uint64_t offset = before.offset + 1; offset < after.offset; ++offset) {
      const auto record = records.find({after.partition, offset});
      if (record == records.end()) return true;
      if (mqtt::Matches(options.filter, record->second->message.topic)) return true;
    }
    return false;
  }

  // The first record of the range that the session has a right to and has not acknowledged.
  [[nodiscard]] const StreamDelivery* FindOwed(const ReaderSession& session, Address from,
                                               Address before) {
    const ConsumerOptions& options = session.connection->options;
    const auto& records = records_[catalog_.FindStream(options.source)->id];
    bool has_started = false;
    for (auto at = records.lower_bound(from); at != records.end() && at->first < before; ++at) {
      const mqtt::Message& message = at->second->message;
      const bool is_acknowledged = session.acknowledged.contains(at->first);
      has_started = is_acknowledged || (has_started && at->second->offset != 0);
      if (is_acknowledged || !mqtt::Matches(options.filter, message.topic)) continue;
      if (has_started || !options.starts_at_latest || GetFirstSend(message) > session.suback) {
        return at->second;
      }
    }
    return nullptr;
  }

  // 0 for a will.
  [[nodiscard]] mqtt::Place GetFirstSend(const mqtt::Message& message) const {
    const auto sent = ledger_.sent.find(message);
    return sent == ledger_.sent.end() ? 0 : sent->second.first;
  }

  [[nodiscard]] bool HasAnswer(const streams::Queue& queue, const StreamDelivery& record,
                               Answer answer, mqtt::Place before = kNoPlace) {
    return std::ranges::any_of(jobs_[queue.id][GetAddress(record)], [&](const auto* delivery) {
      return delivery->answer == answer && delivery->answered < before;
    });
  }

  // A dead letter does not name its job's offset, so the jobs of one message are counted together.
  void CheckOutcomes(const streams::Queue& queue) {
    const auto count_answered = [&](const mqtt::Message& message, Answer answer) {
      return static_cast<std::size_t>(std::ranges::count_if(
          copies_[queue.stream][message],
          [&](const StreamDelivery* record) { return HasAnswer(queue, *record, answer); }));
    };
    for (const auto& [message, records] : copies_[queue.stream]) {
      if (!mqtt::Matches(queue.filter, message.topic)) continue;
      const std::size_t dead = copies_[queue.dead_letters()][message].size();
      if (count_answered(message, Answer::kFinished) + dead >= records.size()) continue;
      Report("job lost", queue.name + " dropped " + message.Text(), ledger_.Told(message));
    }
    for (const auto& [message, letters] : copies_[queue.dead_letters()]) {
      const std::size_t jobs_max =
          queue.stream == queue.id ? GetCopiesMax(message) : copies_[queue.stream][message].size();
      if (letters.size() > jobs_max) {
        Report("dead twice", queue.name + ": " + message.Text(), ledger_.Told(message));
      }
      for (const StreamDelivery* const letter : letters) {
        const std::string& reason = letter->reason;
        if (reason == "connection_lost" ||
            (reason == "rejected" && count_answered(message, Answer::kRejected) != 0) ||
            (reason == "failed" && count_answered(message, Answer::kFailed) != 0) ||
            (reason == "ack_timeout" && HasTimeoutPassed(queue, message, 0, letter->place))) {
          continue;
        }
        Report("dead without cause", queue.name + ": " + message.Text(), ledger_.Told(message));
      }
    }
  }

  // A member cannot know whether its PUBACK has counted, but the leaders do.
  void CheckTotals(const streams::Queue& queue) {
    std::uint64_t jobs = 0;
    streams::QueueStatus total;
    for (const streams::Reply& shard : statuses_) {
      for (const streams::PartitionStatus& partition : shard.partitions) {
        if (partition.key.id == queue.id) jobs += partition.end.offset;
      }
      for (const streams::QueueStatus& status : shard.queues) {
        if (status.key.id != queue.id) continue;
        total.lag += status.lag;
        total.finished += status.finished;
        total.dead_letters += status.dead_letters;
      }
    }
    for (const auto& [address, record] : records_[queue.stream]) {
      if (queue.stream != queue.id && mqtt::Matches(queue.filter, record->message.topic)) ++jobs;
    }
    const std::size_t dead = records_[queue.dead_letters()].size();
    if (total.lag == 0 && total.dead_letters == dead && total.finished + dead == jobs) return;
    Report("wrong totals",
           queue.name + " had " + std::to_string(jobs) + " jobs and " + std::to_string(dead) +
               " dead letters, but reports " + std::to_string(total.finished) + " finished, " +
               std::to_string(total.dead_letters) + " dead and a lag of " +
               std::to_string(total.lag),
           {});
  }

  // The timeout runs from the assignment, which follows both the publish and `since`.
  [[nodiscard]] bool HasTimeoutPassed(const streams::Queue& queue, const mqtt::Message& message,
                                      Micros since, mqtt::Place place) const {
    const Micros assigned = std::max(since, ledger_.story[GetFirstSend(message)].at);
    return ledger_.story[place].at / kMillisecond >= assigned / kMillisecond + queue.ack_timeout_ms;
  }

  // Whether the broker had no reason to take the job from its member up to that place.
  [[nodiscard]] bool IsHeld(const streams::Queue& queue, const StreamDelivery& delivery,
                            mqtt::Place place) const {
    return place < delivery.answered && place < delivery.connection->live_before &&
           !HasTimeoutPassed(queue, delivery.message, delivery.room_since, place);
  }

  void CheckDeliveries(const streams::Queue& queue) {
    std::map<std::string, Deliveries> by_topic;
    for (const StreamDelivery& delivery : history_.deliveries) {
      if (delivery.connection->options.source != queue.name) continue;
      if (delivery.attempt == 0 || delivery.attempt > queue.attempts) {
        Report("attempt out of range", queue.name, {delivery.place});
      }
      Deliveries& earlier = by_topic[delivery.message.topic];
      // Otherwise it may have been delayed until after its successor.
      if (IsHeld(queue, delivery, delivery.place)) {
        for (const StreamDelivery* const first : earlier) CheckPair(queue, *first, delivery);
      }
      earlier.push_back(&delivery);
    }
    if (queue.orders_by_topic) CheckTopicOrder(queue);
  }

  void CheckPair(const streams::Queue& queue, const StreamDelivery& first,
                 const StreamDelivery& second) {
    const bool is_same_job = first.offset == second.offset;
    if (is_same_job && second.attempt < first.attempt) {
      Report("attempt fell", queue.name, {first.place, second.place});
    }
    if (!IsHeld(queue, first, second.place)) return;
    if (is_same_job) {
      Report("job held twice", queue.name, {first.place, second.place});
    } else if (queue.orders_by_topic &&
               !MayHaveFinishedLate(queue, first.offset < second.offset ? first : second,
                                    second.place)) {
      Report("topic held twice", queue.name, {first.place, second.place});
    }
  }

  // A PUBACK after the timeout finishes the job, although the next attempt is still with a member.
  // A job that only waited behind the one that timed out has kept its attempt.
  [[nodiscard]] bool MayHaveFinishedLate(const streams::Queue& queue, const StreamDelivery& job,
                                         mqtt::Place place) {
    return std::ranges::any_of(jobs_[queue.id][GetAddress(job)], [&](const StreamDelivery* other) {
      return other->answer == Answer::kFinished && other->answered < place && other != &job &&
             other->attempt <= job.attempt &&
             HasTimeoutPassed(queue, other->message, other->room_since, place);
    });
  }

  void CheckTopicOrder(const streams::Queue& queue) {
    std::map<std::string, const StreamDelivery*> latest;  // by topic, without dead letters
    for (const auto& [address, record] : records_[queue.stream]) {
      const Deliveries& deliveries = jobs_[queue.id][address];
      const StreamDelivery*& before = latest[record->message.topic];
      if (before != nullptr && !deliveries.empty() &&
          !HasAnswer(queue, *before, Answer::kFinished, deliveries.front()->place)) {
        Report("job overtaken", queue.name + " did not wait for " + before->message.Text(),
               {deliveries.front()->place});
      }
      if (copies_[queue.dead_letters()][record->message].empty()) before = record;
    }
  }

  const streams::Catalog catalog_;
  const mqtt::Ledger ledger_;
  const StreamHistory& history_;
  const std::span<const streams::Reply> statuses_;
  const bool has_jumping_clocks_;
  // By stream: the first delivery of each record, to any consumer.
  std::map<streams::Id, std::map<Address, const StreamDelivery*>> records_;
  std::map<streams::Id, std::map<mqtt::Message, Deliveries>> copies_;
  std::map<streams::Id, std::map<Address, Deliveries>> jobs_;  // by queue
  std::map<const ConsumerConnection*, Deliveries> by_connection_;
  std::vector<mqtt::Verdict> verdicts_;
};

}  // namespace

std::vector<mqtt::Verdict> CheckStreams(const streams::Definitions& definitions,
                                        const mqtt::Story& story, const StreamHistory& history,
                                        std::span<const streams::Reply> statuses,
                                        bool has_jumping_clocks) {
  return StreamChecker(definitions, story, history, statuses, has_jumping_clocks).Check();
}

}  // namespace tern::sim::cluster
