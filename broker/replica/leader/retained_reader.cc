#include "broker/replica/leader/retained_reader.h"

#include <utility>

#include "broker/replica/leader/floor_selection.h"

namespace tern::replica {

void RetainedReader::RunConfirmed(std::function<void()> action) {
  if (!parts_.observer->NeedsReadIndex()) return action();
  // A leader that steps down clears the queue, and the request is repeated to the next one.
  queue_.Add(std::move(action));
}

void RetainedReader::Flush() {
  AnswerUnloggedWrites();
  queue_.Request(parts_.host, parts_.section);
}

void RetainedReader::Scan(net::ConnectionHandle connection, std::uint32_t scan,
                          std::string_view filter, std::string_view cursor, std::uint32_t count) {
  RunConfirmed(
      [this, connection, scan, filter = std::string(filter), cursor = std::string(cursor), count] {
        // The page may go to another node, in one frame.
        const RetainedView::Page page =
            parts_.retained.ScanBounded(filter, cursor, count, parts_.now_ms);
        parts_.events.OnRetainedPage(connection, scan, page.messages, page.next);
      });
}

void RetainedReader::MaybeAttachFloor(std::vector<session::Subscription>& subscriptions) {
  if (parts_.lives.clustered() || parts_.sections > 1 || !NeedsFloor()) return;
  const std::vector<std::string> filters = ListReplayedFilters(subscriptions);
  if (!filters.empty()) AttachFloor(CollectFloor(filters), subscriptions);
}

void RetainedReader::ReadFloor(session::Ticket ticket, std::span<const std::string> filters) {
  RunConfirmed([this, ticket, copy = std::vector(filters.begin(), filters.end())] {
    parts_.events.OnRetainedFloor(ticket, CollectFloor(copy));
  });
}

session::RetainedFloor RetainedReader::CollectFloor(std::span<const std::string> filters) {
  session::RetainedFloor floor;
  for (const auto& shard : shards_) {
    const auto version =
        shard->retained_clock().ReadFloor(shard->shard().retained_sequence().last(), parts_.now_ms);
    if (version) floor.push_back(*version);
  }
  if (!filters.empty()) NarrowFloor(parts_.layout(), filters, floor);
  return floor;
}

// A deposed leader's version could lie below its successor's floors, and subscribers would skip a
// message that they are owed (G3).
void RetainedReader::AnswerUnloggedWrites() {
  std::vector<Retaining::Answer> answers = retaining_.TakeUnloggedAnswers();
  if (answers.empty()) return;
  RunConfirmed([this, answers = std::move(answers)] {
    for (const Retaining::Answer& answer : answers) {
      parts_.events.OnRetainedStored(answer.ticket, answer.version);
    }
  });
}

}  // namespace tern::replica
