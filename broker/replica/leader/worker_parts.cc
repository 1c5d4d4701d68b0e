#include "broker/replica/leader/worker_parts.h"

#include "broker/replica/leader/outbox_sender.h"

namespace tern::replica {
namespace {

void AnswerWaiter(const Waiter& waiter, session::StoreEvents& events) {
  if (waiter.outbox == nullptr) return events.OnPublished(waiter.ticket, true);
  waiter.outbox->OnArrived(waiter.item, waiter.version);
}

}  // namespace

void WorkerParts::CountArrival(std::uint32_t waiter) {
  Waiter complete;
  if (waiters.Arrive(waiter, complete)) AnswerWaiter(complete, events);
}

void WorkerParts::CloseWaiter(std::uint32_t waiter) {
  Waiter complete;
  if (waiters.Close(waiter, complete)) AnswerWaiter(complete, events);
}

}  // namespace tern::replica
