// The part of StoreLeader that orders new subscriptions against retained writes (G7).
#include <utility>

#include "broker/replica/leader/floor_selection.h"
#include "broker/replica/leader/store_leader.h"

namespace tern::replica {

session::RetainedFloor StoreLeader::CollectFloor(std::span<const std::string> filters) {
  session::RetainedFloor floor;
  for (const auto& shard : shards_) {
    const auto version =
        shard->retained_clock().ReadFloor(shard->shard().retained_sequence().last(), parts_.now_ms);
    if (version) floor.push_back(*version);
  }
  if (!filters.empty()) NarrowFloor(parts_.layout(), filters, floor);
  return floor;
}

void StoreLeader::RunConfirmed(std::function<void()> action) {
  if (!observer_.confirm) return action();
  observer_.confirm([this, action = std::move(action), office = parts_.office] {
    // Otherwise the request is repeated to the next leader.
    if (office == parts_.office && leads()) action();
  });
}

void StoreLeader::ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) {
  RunConfirmed([this, ticket, copy = std::vector(filters.begin(), filters.end())] {
    parts_.events.OnRetainedFloor(ticket, CollectFloor(copy));
  });
}

// A deposed leader's version could lie below its successor's floors, and subscribers would skip a
// message that they are owed (G3).
void StoreLeader::AnswerUnloggedWrites() {
  std::vector<Retaining::Answer> answers = retaining_.TakeUnloggedAnswers();
  if (answers.empty()) return;
  RunConfirmed([this, answers = std::move(answers)] {
    for (const Retaining::Answer& answer : answers) {
      parts_.events.OnRetainedStored(answer.ticket, answer.version);
    }
  });
}

void StoreLeader::SetRetainedVersion(const session::Ticket& ticket,
                                     const session::RetainedVersion& version) {
  const auto waiter = static_cast<std::uint32_t>(ticket.number);
  if (!leads() || ticket.number != parts_.TicketOf(waiter).number) return;
  parts_.waiters.SetVersion(waiter, version);
}

}  // namespace tern::replica
