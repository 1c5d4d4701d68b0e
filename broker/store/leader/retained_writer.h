// Setting retained messages: into what readers see, and into the log of the topic's shard.
//
//   QoS 0:  seen at once; logged within a second, only the last value of each topic; from then on
//           readers have the bytes of the entry, not a copy of their own
//   QoS > 0, and what an outbox sends: an entry; seen, and answered, when it is applied
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/session/store.h"
#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/shard_clock.h"
#include "storage/base/counter.h"
#include "storage/base/line_limit.h"

namespace tern::replica {

class RetainedWriter {
 public:
  RetainedWriter(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer,
                 const ShardClock& clock)
      : context_(context), proposals_(proposals), body_writer_(body_writer), clock_(clock) {}

  void Set(const mqtt::MessageView& message, const SharedBytes& shared_payload,
           session::Ticket ticket, const Source& source);
  // `waiter` has arrived when it is applied, or refused.
  void SetFor(std::uint32_t waiter, const Source& source, const mqtt::MessageView& message,
              const SharedBytes& shared_payload);
  void OnApplied(const RetainProposal& proposal, const Applied& applied);

  // The end of a turn: proposes what has waited long enough.
  void Flush();
  // To writes of QoS 0. They must not be sent before this node's leadership is confirmed.
  struct Answer {
    session::Ticket ticket;
    session::RetainedVersion version;
  };
  [[nodiscard]] std::vector<Answer> TakeUnloggedAnswers() { return std::exchange(answers_, {}); }
  void StepDown() {
    answers_.clear();
    behind_entries_.clear();
  }
  [[nodiscard]] std::int64_t GetNextDeadline() const;
  void Count();

 private:
  // What to log for a message; nullopt: nothing, for lack of room.
  [[nodiscard]] std::optional<mqtt::MessageView> FitIntoLimits(const mqtt::MessageView& message,
                                                               bool is_from_outbox);
  // For an item of an outbox that found no room.
  void CountUnretained(std::string_view topic);
  // Whether the quota and the share of the topic's tenant allow the value.
  [[nodiscard]] bool AdmitTenant(const mqtt::MessageView& message, bool is_from_outbox);
  [[nodiscard]] std::optional<mqtt::MessageView> FitPresenceEvent(const mqtt::MessageView& event);
  void Propose(const mqtt::MessageView& message, const SharedBytes& shared_payload,
               const Source& source, RetainProposal proposal);
  void ProposeEntry(RetainEntry entry, const SharedBytes& shared_payload, RetainProposal proposal,
                    Proposals::Urgency urgency);
  void LogShown(std::string_view topic);
  // The log is so far behind that the topic's value waits in the view, where a newer one replaces
  // it and the limits of retained messages bound it.
  [[nodiscard]] bool MustDefer(std::string_view topic) const;
  void ReportDeferred();
  void AnswerUnlogged(std::string_view topic, const session::Ticket& ticket);
  void AnswerApplied(const RetainProposal& proposal, const Applied& applied);

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  const ShardClock& clock_;
  std::int64_t unlogged_since_ms_ = 0;
  std::size_t unlogged_bytes_ = 0;
  bool has_deferred_ = false;
  log::LineLimit deferred_lines_{1};
  std::vector<Answer> answers_;
  // Writes of QoS 0 whose versions must follow that of an entry in the log, by its order.
  std::multimap<std::uint64_t, session::Ticket> behind_entries_;
  log::LineLimit presence_lines_{1};
  log::LineLimit full_lines_{1};
};

}  // namespace tern::replica
