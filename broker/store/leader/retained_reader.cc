#include "broker/store/leader/retained_reader.h"

#include <utility>
#include <vector>

namespace tern::replica {

template <typename Argument>
void RetainedReader::RunConfirmed(void (RetainedReader::*read)(const Argument&),
                                  const Argument& argument) {
  if (context_.node.nodes.is_standalone()) return (this->*read)(argument);
  // A leader that steps down clears the queue, and the request is repeated to the next one.
  queue_.Add([this, read, argument] { (this->*read)(argument); });
}

void RetainedReader::Scan(const request::ScanRetained& request) {
  RunConfirmed(&RetainedReader::SendPage, request);
}

void RetainedReader::ReadFloor(const session::Ticket& ticket) {
  RunConfirmed(&RetainedReader::SendFloor, ticket);
}

void RetainedReader::Flush() {
  while (GetNextDeadline() <= context_.now_ms) {
    context_.events.Submit(std::move(delayed_pages_.extract(delayed_pages_.begin()).mapped()));
  }
  // A deposed leader's version could lie below its successor's floors, and subscribers would skip a
  // message that they are owed (G3).
  const std::vector<RetainedWriter::Answer> answers = writer_.TakeUnloggedAnswers();
  if (!answers.empty()) RunConfirmed(&RetainedReader::SendVersions, answers);
  queue_.RequestReadIndex(context_.output.read_index);
}

void RetainedReader::SendPage(const request::ScanRetained& request) {
  // The page may go to another node, in one frame.
  RetainedView::Page page =
      context_.retained.ScanBounded(request.filter, request.cursor, request.count, context_.now_ms);
  context_.recent_writes.NoteReader(context_.now_ms);
  const std::int64_t due_ms = context_.recent_writes.GetSettledMs(page.messages, request.floor);
  Event response{request.connection,
                 event::RetainedPage{request.scan, std::move(page.messages), std::move(page.next)}};
  if (due_ms <= context_.now_ms) return context_.events.Submit(std::move(response));
  delayed_pages_.emplace(due_ms, std::move(response));
}

void RetainedReader::SendFloor(const session::Ticket& ticket) {
  context_.recent_writes.NoteReader(context_.now_ms);
  session::RetainedFloor floor;
  const std::uint64_t sequence = context_.state->retained_sequence().last();
  if (const auto version = context_.retained_clock.ReadFloor(sequence, context_.now_ms)) {
    floor.push_back(*version);
  }
  context_.events.OnRetainedFloor(ticket, floor);
}

void RetainedReader::SendVersions(const std::vector<RetainedWriter::Answer>& answers) {
  for (const RetainedWriter::Answer& answer : answers) {
    context_.events.OnRetainedStored(answer.ticket, answer.version);
  }
}

}  // namespace tern::replica
