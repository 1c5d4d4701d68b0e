#include "broker/net/reactor.h"

#include <utility>

#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::net {
namespace {

// A write costs as much as waking a thread, so a guest does not take many off the home thread.
constexpr std::size_t kFlushesOfGuest = 4;

}  // namespace

Reactor::Reactor(std::uint32_t id, ReactorOptions options)
    : Loop(id, "reactor-" + std::to_string(id), options.loop),
      options_(options),
      chunk_pool_(options.retained_chunk_bytes),
      read_buffer_(std::make_unique_for_overwrite<std::uint8_t[]>(options.read_buffer_bytes)) {
  TERN_CHECK(id < ConnectionHandle::kReactorsMax, "a handle has room for the reactor's number");
  TERN_CHECK(options.read_buffer_bytes >= 8192, "the shared buffer is larger than a copied rest");
  TERN_CHECK(options.limits.output_low_water < options.limits.output_high_water,
             "the low-water mark lies below the high-water mark");
}

Reactor::~Reactor() {
  DropTasks();
  // A reactor that was driven by hand may still have connections; each handler is told.
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    Connection* connection = slots_[i].connection.get();
    if (connection == nullptr) continue;
    connection->Abort(CloseCause::kShutdown);
    connection->TellClosed();
    Destroy(*connection);
  }
}

Connection* Reactor::FindAny(ConnectionHandle handle) noexcept {
  if (handle.slot() >= slots_.size()) return nullptr;
  const Slot& slot = slots_[handle.slot()];
  return slot.generation == handle.generation() ? slot.connection.get() : nullptr;
}

Connection* Reactor::Find(ConnectionHandle handle) noexcept {
  if (handle.reactor() != id()) return nullptr;
  Connection* connection = FindAny(handle);
  if (connection == nullptr || (connection->state_ & Connection::kTold) != 0) return nullptr;
  return connection;
}

std::uint32_t Reactor::TakeSlot() {
  if (free_slots_.empty()) {
    slots_.emplace_back();
    return static_cast<std::uint32_t>(slots_.size() - 1);
  }
  const std::uint32_t slot = free_slots_.back();
  free_slots_.pop_back();
  return slot;
}

Connection* Reactor::Adopt(std::unique_ptr<Pipe> pipe, const PeerAddress& peer,
                           HandlerFactory& factory, ListenerTicket ticket,
                           std::unique_ptr<const TransportFacts> facts) {
  AddLoad();
  return AdoptPlaced(std::move(pipe), peer, factory, std::move(ticket), std::move(facts));
}

Connection* Reactor::AdoptPlaced(std::unique_ptr<Pipe> pipe, const PeerAddress& peer,
                                 HandlerFactory& factory, ListenerTicket ticket,
                                 std::unique_ptr<const TransportFacts> facts) {
  const bool full = free_slots_.empty() && slots_.size() == ConnectionHandle::kSlotsMax;
  if (stopping() || full) {
    counters_.refused.Add();
    DropLoad();
    return nullptr;
  }
  const std::uint32_t slot = TakeSlot();
  const ConnectionHandle handle(id(), slot, slots_[slot].generation);
  slots_[slot].connection = std::make_unique<Connection>(*this, handle, std::move(pipe), peer,
                                                         std::move(ticket), std::move(facts));
  Connection& connection = *slots_[slot].connection;
  counters_.connections.Add(1);
  const bool watched = poller().AddReading(connection.pipe_->fd(), handle.raw());
  if (watched) connection.handler_ = factory.MakeHandler(connection);
  if (connection.handler_ == nullptr) {
    counters_.refused.Add();
    Destroy(connection);
    return nullptr;
  }
  counters_.accepted.Add();
  // A client often sends with the end of the handshake, and the event that tells of it would cost a
  // turn. What a layer has read ahead while it shook hands is told by no event at all.
  connection.state_ |= Connection::kReadable;
  connection.WantRead();
  return &connection;
}

void Reactor::Destroy(Connection& connection) {
  Slot& slot = slots_[connection.handle().slot()];
  free_slots_.push_back(connection.handle().slot());
  // Generation 0 is nobody's, so that the empty handle finds nothing.
  if (++slot.generation == 0) slot.generation = 1;
  slot.connection.reset();
  counters_.connections.Add(-1);
  DropLoad();
}

void Reactor::OnEvents(std::span<const epoll_event> events) {
  for (const epoll_event& event : events) {
    const auto handle = ConnectionHandle::FromRaw(event.data.u64);
    if (handle.generation() == 0) {
      porter_->LetIn(*this, static_cast<std::uint32_t>(handle.raw()));
      continue;
    }
    Connection* connection = FindAny(handle);
    if (connection != nullptr) connection->OnEvent(event.events);
  }
  ReadReady();
  // Before the hooks of this turn, which have the rest to do.
  for (std::size_t i = 0; i < closing_.size(); ++i) {
    Connection* connection = FindAny(closing_[i]);
    if (connection != nullptr) connection->TellClosed();
  }
}

void Reactor::ReadReady() {
  if (!MayServe()) {
    if (suspended_since_ms_) return;
    suspended_since_ms_ = now_ms();
    return ArmAfter(freeze_timer_, options_.freeze_ms_max);
  }
  if (suspended_since_ms_) {
    freeze_timer_.Cancel();
    deadlines().StartGrace(now_ms(), now_ms() - *suspended_since_ms_);
    suspended_since_ms_.reset();
  }
  work_.swap(ready_);
  for (const ConnectionHandle handle : work_) {
    Connection* connection = FindAny(handle);
    if (connection != nullptr) connection->ReadOnce();
  }
  work_.clear();
}

void Reactor::AfterInbox() {
  DeliverResumed();
}

void Reactor::AfterTimers() {
  DeliverResumed();
}

void Reactor::DeliverResumed() {
  // There may be a whole buffer to parse, so a guest leaves that to the home thread.
  if (frozen_ || has_guest()) return;
  work_.swap(resumed_);
  for (const ConnectionHandle handle : work_) {
    Connection* connection = FindAny(handle);
    if (connection != nullptr) connection->DeliverResumed();
  }
  work_.clear();
}

void Reactor::EndTurn() {
  if (has_guest() && touched_.size() > kFlushesOfGuest) return;
  // What was read in this turn was matched by now, so the answers to it count only with a licence
  // that is good after it.
  if (MayServe()) {
    FlushTouched();
  }
  if (!frozen_) TellDrained();
  if (frozen_ && stopping()) GiveUpAll();
  EndClosing();
}

bool Reactor::HasWork() const {
  if (frozen_) return !closing_.empty();
  return !ready_.empty() || !resumed_.empty() || !touched_.empty() || !drained_.empty() ||
         !closing_.empty();
}

void Reactor::FlushTouched() {
  work_.swap(touched_);
  for (const ConnectionHandle handle : work_) {
    Connection* connection = FindAny(handle);
    if (connection != nullptr) connection->Flush();
  }
  work_.clear();
}

// Handlers that are told something at the end of a turn may give work to its hooks, which have had
// their turn.
void Reactor::TellDrained() {
  if (!drained_.empty()) TurnAgain();
  work_.swap(drained_);
  for (const ConnectionHandle handle : work_) {
    Connection* connection = FindAny(handle);
    if (connection != nullptr) connection->TellDrained();
  }
  work_.clear();
}

void Reactor::EndClosing() {
  work_.swap(closing_);
  for (const ConnectionHandle handle : work_) {
    Connection* connection = FindAny(handle);
    if (connection == nullptr) continue;
    connection->state_ &= ~Connection::kInClosing;
    // Nobody would be left to drop its last answers if the next licence is of another life (G8).
    if (frozen_) connection->state_ |= Connection::kDead;
    if ((connection->state_ & Connection::kTold) == 0) TurnAgain();
    connection->TellClosed();
    constexpr std::uint32_t kOver = Connection::kDead | Connection::kTold;
    if ((connection->state_ & kOver) == kOver) Destroy(*connection);
  }
  work_.clear();
}

void Reactor::OnStop() {
  // A deadline, so that it keeps its order with those of lingering connections.
  ArmDeadline(stop_deadline_, now_ms() + options_.stop_linger_ms);
  for (const Slot& slot : slots_) {
    if (slot.connection != nullptr) slot.connection->Stop(options_.stop_linger_ms);
  }
}

void Reactor::OnTimer(Timer& timer, std::uint64_t now_ms) {
  (void)now_ms;
  if (&timer == &freeze_timer_) return DismissAll();
  GiveUpAll();
}

// Once is enough: a connection that comes later is not answered, and its handler times it out.
void Reactor::DismissAll() {
  const std::int64_t count = counters_.connections.Value();
  if (count == 0) return;
  dismissed_ms_ = now_ms();
  log::Warn("still no serving lease; disconnecting clients so that they can move to another node",
            {{"reactor", id()}, {"connections", count}});
  for (const Slot& slot : slots_) {
    if (slot.connection != nullptr) slot.connection->Dismiss();
  }
}

// In a turn, and not by the destructor: handlers need not live as long as the reactor.
void Reactor::GiveUpAll() {
  for (const Slot& slot : slots_) {
    if (slot.connection != nullptr) slot.connection->Abort(CloseCause::kShutdown);
  }
}

bool Reactor::CanEnd() {
  return counters_.connections.Value() == 0;
}

}  // namespace tern::net
