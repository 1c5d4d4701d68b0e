#include "broker/store/leader/queue_dispatcher.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace tern::replica {

namespace {

using Awaits = session::Inflight::State;
using What = AcknowledgeEntry::What;

// Retained messages that a new subscription puts into the queue at once.
constexpr std::uint32_t kReplayPage = 64;
// Work budget of one batch of replays. A filter with "+" may pass many topics without a match.
constexpr std::uint32_t kReplayBatchBudget = 64;
constexpr std::uint32_t kWildcardScanCost = 8;
// The longest assumed time between the arrivals of one publish in two shards.
constexpr std::int64_t kSkewMs = 5000;

// Subscribers that replay a retained value within this time of each other share its body.
constexpr std::int64_t kReplayBodyKeepMs = 2000;
// Bodies that are read ahead with one that is missing.
constexpr std::size_t kBodiesAheadMax = 16;
constexpr std::uint64_t kBodyBytesAheadMax = std::uint64_t{256} << 10U;

Awaits AwaitedBy(const QueuedMessage& queued) {
  if (queued.received) return Awaits::kAwaitsPubcomp;
  return queued.qos == mqtt::QoS::k2 ? Awaits::kAwaitsPubrec : Awaits::kAwaitsPuback;
}

// Deliveries in flight are in memory, and a client's Receive Maximum may span its whole backlog.
// Their size is estimated from the next message.
bool FitsMemory(const LeaderContext& context, std::uint64_t in_flight, const QueuedMessage& next) {
  if (in_flight < context.settings.max_inflight) return true;
  constexpr std::uint64_t kWindowBytesMin = std::uint64_t{256} << 10U;
  return in_flight * next.cost < std::max(kWindowBytesMin, context.queue_memory_limit() / 16);
}

// Sessions that read backlogs at the same time, in any shard, divide half of the queue memory among
// them. The share limits a session's pages, and what it may have in flight when it reads another.
std::uint64_t GetBacklogShare(const NodeContext& node) {
  constexpr std::uint64_t kShareMin = std::uint64_t{8} << 10U;
  const std::uint64_t readers =
      std::max<std::int64_t>(node.shared.backlog_readers.use_count() - 1, 1);
  const std::uint64_t memory = node.reclaim_bytes == 0
                                   ? node.queue_memory
                                   : std::min(node.queue_memory, node.reclaim_bytes * node.shards);
  return std::max(std::max<std::uint64_t>(memory / 2, kPageBytes) / readers, kShareMin);
}

// Twice the window makes no room in a full queue, so growth leaves most of the queue outside it.
void TimeDelivery(const LeaderContext& context, Feed& feed, const SessionRecord& record,
                  const QueuedMessage& sent) {
  if (!feed.window_grows || sent.qos == mqtt::QoS::k0) return;
  // A first PUBREL gives the base time: with a backlog, the window may never be empty again.
  if (sent.received && feed.inflight.outstanding() > 1) return;
  const QueueLimits queue = context.state->GetQueueLimits(record);
  session::SendWindow::Limits limits;
  limits.messages =
      std::min<std::uint64_t>(context.settings.max_grown_inflight, queue.messages / 8);
  limits.messages = session::SendWindow::LimitByKeepAlive(limits.messages, feed.keep_alive_s);
  limits.bytes = std::min<std::uint64_t>(limits.bytes, queue.bytes / 8);
  feed.wanted_window.OnSent({sent.sequence, feed.inflight.outstanding(), sent.cost}, limits,
                            context.now_ms);
  feed.window = std::min(feed.window, feed.wanted_window.size());
}

}  // namespace

void QueueDispatcher::Open(LedSession& session, std::uint32_t window) {
  Feed& feed = session.feed;
  feed.open = true;
  feed.window = static_cast<std::uint16_t>(window);
  feed.window_grows = (window & session::ClaimRequest::kWindowGrows) != 0;
  feed.keep_alive_s = static_cast<std::uint16_t>(window >> session::ClaimRequest::kKeepAliveShift);
  feed.wanted_window = session::SendWindow(feed.window);
  feed.cursor = 1;
  feed.here_up_to = 0;
  feed.inflight = session::Inflight(session::kQueueNumbered);
  const std::int64_t until_ms = context_.now_ms + StuckSessions::kProbeMs;
  if (StuckSessions::NeedsProbe(*context_.state, session) &&
      probes_.emplace(session.id, until_ms).second) {
    probe_ends_[{until_ms, session.id}] = &session;
  }
  Touch(session);
}

void QueueDispatcher::EndProbe(const LedSession& session) {
  if (const auto probe = probes_.extract(session.id))
    probe_ends_.erase({probe.mapped(), session.id});
}

std::int64_t QueueDispatcher::GetNextDeadline() const {
  return std::min(live_hold_.GetNextDeadline(),
                  probe_ends_.empty() ? INT64_MAX : probe_ends_.begin()->first.first);
}

void QueueDispatcher::Resume(LedSession& session, const request::Resume& request) {
  const SessionRecord* record = context_.state->sessions().FindSession(session.id);
  Open(session, request.window);
  session.feed.wanted_window = session::SendWindow(session.feed.window, record->window);
  session.feed.cursor = request.sent_up_to + 1;
  auto unfinished = request.unfinished.begin();
  for (const QueuedMessage& queued : record->queue.messages()) {
    const std::uint64_t sequence = queued.sequence;
    if (sequence > request.sent_up_to) break;
    while (unfinished != request.unfinished.end() && unfinished->sequence < sequence) ++unfinished;
    const bool open = unfinished != request.unfinished.end() && unfinished->sequence == sequence;
    session.feed.inflight.Add(sequence, AwaitedBy(queued));
    if (!open) {
      Finished(session, sequence);
    } else if (queued.received) {
      context_.events.OnRelease(request.connection, sequence);
    } else if (unfinished->received) {
      Received(session, sequence);
    }
  }
}

void QueueDispatcher::Close(LedSession& session) {
  EndProbe(session);
  session.feed.open = false;
  session.feed.proposed_window = 0;
  session.feed.backlog_reader.reset();
  session.feed.body.reset();
  live_hold_.Discard(session, session::DropReason::kOffline);
  session.feed.inflight = session::Inflight(session::kQueueNumbered);
}

void QueueDispatcher::Forget(LedSession& session) {
  EndProbe(session);
  Count(session, 0);
  live_hold_.Discard(session, session::DropReason::kSessionEnded);
  StopAwaitingBody(session);
  held_replays_.erase(session.id);
  if (session.feed.dirty) std::erase(touched_, &session);
  std::erase_if(asked_, [&](const auto& asked) { return asked.second.session == &session; });
}

void QueueDispatcher::Abandon() {
  touched_.clear();
  asked_.clear();
  body_readers_.clear();
  probes_.clear();
  probe_ends_.clear();
}

void QueueDispatcher::ReleaseNewReplays() {
  holds_new_replays_ = false;
  for (const auto& [id, session] : std::exchange(held_replays_, {})) Touch(*session);
}

void QueueDispatcher::Touch(LedSession& session) {
  if (std::exchange(session.feed.dirty, true)) return;
  touched_.push_back(&session);
}

bool QueueDispatcher::InFlight(const LedSession& session, std::uint64_t sequence) {
  return sequence < session.feed.cursor && session.feed.inflight.Contains(sequence);
}

void QueueDispatcher::Finished(LedSession& session, std::uint64_t sequence) {
  if (!InFlight(session, sequence)) return;
  session.feed.inflight.Finish(sequence);
  session.feed.wanted_window.OnFinished(sequence, context_.now_ms);
  if (session.feed.inflight.outstanding() == 0) session.feed.body.reset();
  ProposeRemoval(session, session.client.owner, sequence, What::kFinished);
  Touch(session);
}

void QueueDispatcher::Discard(LedSession& session, std::uint64_t sequence) {
  ProposeRemoval(session, {}, sequence, What::kFinished);
  Touch(session);
}

// Nobody sees after a crash how far this connection came: the first `in_flight_max` messages count
// as sent then, so never more than that are sent and not out of the log's queue.
bool QueueDispatcher::HasRoom(const LedSession& session) {
  const Feed& feed = session.feed;
  const std::uint64_t window = feed.window;
  return feed.inflight.outstanding() + session.finished_in_log < 2 * window;
}

void QueueDispatcher::ProposeRemoval(LedSession& session, net::ConnectionHandle connection,
                                     std::uint64_t sequence, What what) {
  proposals_.Acknowledge(session.client, session.id, connection, sequence, what);
  ++session.finished_in_log;
  if (session.finished_in_log >= session.feed.window) proposals_.HurryAcknowledgements();
}

void QueueDispatcher::Received(LedSession& session, std::uint64_t sequence) {
  if (!InFlight(session, sequence)) return;
  session.feed.inflight.Received(sequence);
  session.feed.wanted_window.OnReceived(sequence, context_.now_ms);
  proposals_.Acknowledge(session.client, session.id, session.client.owner, sequence,
                         What::kReceived);
}

void QueueDispatcher::OnApplied(const AcknowledgeProposal::Item& item) {
  LedClient& client = *item.client;
  if (item.received) {
    // Whatever the queue says by now: the client has the message and waits for PUBREL.
    if (client.open && client.owner == item.connection) {
      for (std::uint32_t i = 0; i < item.count; ++i) {
        context_.events.Append<event::Release>(item.connection).sequence = item.sequence + i;
      }
    }
    return;
  }
  // The session is still the one that it was: what ends it stands later in the log.
  if (client.session == nullptr) return;
  const bool waits = client.session->feed.open && !HasRoom(*client.session);
  client.session->finished_in_log -= item.count;
  // A message that was not sent may have been removed before, and then was subtracted twice.
  if (waits || !item.connection) Touch(*client.session);
}

void QueueDispatcher::OnApplied(const ReplayProposal& proposal) {
  if (!proposal.ends_batch) return;
  LedSession* session = proposal.client->session.get();
  if (session == nullptr || session->id != proposal.session) return;
  session->feed.page_asked = false;
  Touch(*session);
}

void QueueDispatcher::Flush() {
  if (!body_readers_.empty()) TouchBodyReaders();
  while (!probe_ends_.empty() && probe_ends_.begin()->first.first <= context_.now_ms) {
    LedSession& session = *probe_ends_.begin()->second;
    EndProbe(session);
    Touch(session);
  }
  // A session that is touched meanwhile has its turn in the next round of the loop below.
  while (!touched_.empty()) {
    feeding_.swap(touched_);
    for (LedSession* session : feeding_) {
      session->feed.dirty = false;
      const SessionRecord* record = context_.state->sessions().FindSession(session->id);
      if (record == nullptr) continue;
      if (session->feed.open) {
        ResizeWindow(*session, *record);
        SendNext(*session, *record);
        ReadAhead(*session, *record);
        if (session->feed.backlog_reader != nullptr &&
            (session->feed.cursor > record->queue.stored_up_to() || AllSent(*session, *record))) {
          session->feed.backlog_reader.reset();
        }
        AskForPage(*session, *record);
        const bool replayed = record->replays.empty() && session->subscribes_in_log == 0;
        if (session->feed.holds_live && replayed && AllSent(*session, *record)) {
          live_hold_.Release(*session);
        }
      }
      Count(*session, record->queue.messages().size() - session->finished_in_log);
    }
    feeding_.clear();
  }
  attached_.clear();
  live_hold_.ReleaseDue();
}

bool QueueDispatcher::AllSent(const LedSession& session, const SessionRecord& record) {
  return record.queue.messages().last_sequence() < session.feed.cursor;
}

bool QueueDispatcher::HasUnsent(const LedSession& session) const {
  if (session.enqueues_in_log > 0) return true;
  const SessionRecord* record = context_.state->sessions().FindSession(session.id);
  return record != nullptr && !AllSent(session, *record);
}

// The logged window must cover what was sent (see HasRoom), whether or not a proposal commits. So a
// larger window is used once it is applied, and a smaller one is proposed once the deliveries fit.
void QueueDispatcher::ResizeWindow(LedSession& session, const SessionRecord& record) {
  Feed& feed = session.feed;
  if (!feed.window_grows) return;
  const std::uint16_t wanted = feed.wanted_window.size();
  if (feed.proposed_window == record.window) feed.proposed_window = 0;
  if (feed.proposed_window == 0 && wanted != record.window &&
      feed.inflight.outstanding() <= wanted) {
    feed.proposed_window = wanted;
    const auto touch = [this, owner = session.client.owner] {
      const LedClient* const client = context_.owners.Find(owner);
      if (client != nullptr && client->session != nullptr) Touch(*client->session);
    };
    proposals_.Add(AcknowledgeEntry{{{session.id, wanted, What::kResized}}},
                   BarrierProposal{touch});
  }
  feed.window = std::min(wanted, record.window);
  if (feed.proposed_window != 0) feed.window = std::min(feed.window, feed.proposed_window);
}

void QueueDispatcher::SendNext(LedSession& session, const SessionRecord& record) {
  Feed& feed = session.feed;
  const bool is_probed = probes_.contains(session.id);
  for (auto at = record.queue.messages().LowerBound(feed.cursor); at; ++at) {
    const bool sent_before = at->sequence <= record.queue.sent_up_to();
    if (!at->received && !sent_before && at->expires_at_ms <= context_.message_ms) {
      feed.cursor = at->sequence + 1;
      context_.RecordDrop(session.client.id.view(), session::DropReason::kExpired,
                          at->message ? at->message->view().topic : std::string_view());
      // It is counted when it is removed, which a full queue may do first.
      if (context_.tracer.on() && at->message) [[unlikely]] {
        context_.tracer.Tell(session::TraceStep::kDropped, session.client.id, at->message->view(),
                             {.reason = session::ToString(session::DropReason::kExpired)});
      }
      ProposeRemoval(session, {}, at->sequence, What::kExpired);
      continue;
    }
    // QoS 0 is sent at most once. A retained value is repeated, or its subscriber may never see it.
    if (sent_before && at->qos == mqtt::QoS::k0 && !at->retain) {
      feed.cursor = at->sequence + 1;
      context_.counters.Drop(session::DropReason::kOffline);
      ProposeRemoval(session, {}, at->sequence, What::kFinished);
      continue;
    }
    if (is_probed && !at->received && feed.inflight.outstanding() > 0) return;
    // Owed PUBRELs go out whatever the window: they carry no message [MQTT-3.3.4-7].
    const bool fits = feed.inflight.outstanding() < feed.window && HasRoom(session) &&
                      feed.inflight.Fits(at->sequence) &&
                      FitsMemory(context_, feed.inflight.outstanding(), *at);
    if (!at->received && !fits) return feed.wanted_window.OnBacklog();
    // The body first: the feed holds it, whereas a page may be evicted while the body is read.
    if (at->body != 0 && !FetchBody(session, at)) return;
    if (at->away()) {
      const std::uint64_t in_flight_bytes = std::uint64_t{feed.inflight.outstanding()} * at->cost;
      if (in_flight_bytes < GetBacklogShare(context_.node)) Fetch(session, at->sequence);
      return;
    }
    feed.cursor = at->sequence + 1;
    at.PrefetchAhead();
    feed.inflight.Add(at->sequence, AwaitedBy(*at));
    TimeDelivery(context_, feed, record, *at);
    Send(session, record, *at);
  }
}

// The messages from this number on that are away, if any are.
void QueueDispatcher::Fetch(LedSession& session, std::uint64_t from) {
  Feed& feed = session.feed;
  if (feed.fetching) return;
  std::optional<PageWanted> wanted = context_.state->NeedsPage(session.id, from);
  if (!wanted) return;
  if (pager_.short_of_memory()) {
    wanted->messages_max = std::min<std::size_t>(kPageMessages, std::size_t{2} * feed.window);
  }
  feed.backlog_reader = context_.node.shared.backlog_readers;
  wanted->bytes_max = std::min<std::uint64_t>(kPageBytes, GetBacklogShare(context_.node));
  feed.fetching = true;
  pager_.Fetch(*wanted);
}

bool QueueDispatcher::FetchBody(LedSession& session, MessageList::Iterator next) {
  Feed& feed = session.feed;
  const BodyId body = next->body;
  feed.body = pager_.FetchBody(body);
  if (feed.body != nullptr) return true;
  if (feed.awaited_body == body) return false;
  StopAwaitingBody(session);
  feed.awaited_body = body;
  body_readers_[{body, session.id}] = &session;
  if (pager_.short_of_memory()) return false;
  std::uint64_t bytes = 0;
  for (std::size_t count = 0; next && count < kBodiesAheadMax; ++next, ++count) {
    bytes += next->cost;
    if (bytes > kBodyBytesAheadMax) break;
    if (next->body != 0) static_cast<void>(pager_.FetchBody(next->body));
  }
  return false;
}

void QueueDispatcher::StopAwaitingBody(LedSession& session) {
  const BodyId body = std::exchange(session.feed.awaited_body, 0);
  if (body != 0) body_readers_.erase({body, session.id});
}

void QueueDispatcher::TouchBodyReaders() {
  for (const BodyId body : context_.bodies.finished_reads) {
    auto at = body_readers_.lower_bound({body, SessionId(0)});
    for (; at != body_readers_.end() && at->first.first == body; at = body_readers_.erase(at)) {
      at->second->feed.awaited_body = 0;
      Touch(*at->second);
    }
  }
}

session::MessageRef QueueDispatcher::AttachBody(const LedSession& session,
                                                const QueuedMessage& queued) {
  session::MessageRef& whole = attached_[queued.message.get()];
  if (!whole) whole = AttachPayload(queued.message->view(), *session.feed.body);
  return whole;
}

// The next page while the client is busy with this one.
void QueueDispatcher::ReadAhead(LedSession& session, const SessionRecord& record) {
  Feed& feed = session.feed;
  const std::uint64_t stored_up_to = record.queue.stored_up_to();
  const std::uint64_t next = std::max(feed.cursor, feed.here_up_to + 1);
  if (feed.fetching || next > stored_up_to || next > feed.cursor + feed.window) return;
  if (pager_.short_of_memory() || GetBacklogShare(context_.node) < kPageBytes) return;
  Fetch(session, next);
  if (!feed.fetching) feed.here_up_to = stored_up_to;
}

void QueueDispatcher::OnFetched(LedSession& session, const PageWanted& page) {
  session.feed.fetching = false;
  session.feed.here_up_to = page.last;
  Touch(session);
}

void QueueDispatcher::Send(LedSession& session, const SessionRecord& record,
                           const QueuedMessage& queued) {
  const net::ConnectionHandle owner = session.client.owner;
  if (queued.received) {
    context_.events.OnRelease(owner, queued.sequence);
    return;
  }
  session::Delivery& delivery = context_.events.AppendDelivery(owner, queued.identifiers());
  delivery.sequence = queued.sequence;
  delivery.qos = queued.qos;
  // [MQTT-3.3.1-2]
  delivery.duplicate = queued.qos != mqtt::QoS::k0 && queued.sequence <= record.queue.sent_up_to();
  delivery.retain = queued.retain;
  if (queued.expires_at_ms != kNeverMs) {
    // What was sent in time keeps its place even when its time is over: at least one second.
    const std::uint64_t left_ms =
        std::max(queued.expires_at_ms, context_.message_ms + 1) - context_.message_ms;
    delivery.expiry_s = static_cast<std::uint32_t>((left_ms + 999) / 1000);
  }
  delivery.message = queued.body == 0 ? queued.message : AttachBody(session, queued);
}

// A page at a time, while the client takes what there is: a slow one costs one page.
void QueueDispatcher::AskForPage(LedSession& session, const SessionRecord& record) {
  if (record.replays.empty()) {
    // None is about to begin either, and no page waits.
    if (session.subscribes_in_log == 0 && !session.feed.page_asked) session.feed.live.reset();
    return;
  }
  if (session.feed.page_asked || !AllSent(session, record)) return;
  // A pending subscription skips retained writes that only a later page has (FloorTable).
  if (session.subscribes_in_log > 0) return;
  if (holds_new_replays_ && record.replays.back().pages == 0) {
    held_replays_.emplace(session.id, &session);
    return;
  }
  session.feed.page_asked = true;
  ReadReplays(session, record.replays, 0);
}

void QueueDispatcher::ReadReplays(LedSession& session, std::span<const KeptReplay> replays,
                                  std::uint32_t spent) {
  for (;; replays = replays.subspan(1)) {
    const KeptReplay& kept = replays.front();
    if (!HoldsAllMatches(kept.filter)) return AskElsewhere(session, kept, kReplayPage, spent);
    const RetainedView::Page page =
        context_.retained.ScanBounded(kept.filter, kept.cursor, kReplayPage, context_.now_ms);
    // RetainedReader delays such a page.
    if (session.feed.live != nullptr && !page.messages.empty() &&
        context_.recent_writes.GetSettledMs(page.messages, GetFloor(session, kept)) >
            context_.now_ms) {
      return AskElsewhere(session, kept, kReplayPage, spent);
    }
    if (!AddToBatch(session, replays, page, spent)) return;
  }
}

// Most filters match no retained message. Their replays end in one commit instead of one each, and
// so do not stay in memory and on disk when the client leaves right after its SUBACK.
bool QueueDispatcher::AddToBatch(LedSession& session, std::span<const KeptReplay> replays,
                                 const RetainedView::Page& page, std::uint32_t& spent) {
  const KeptReplay& kept = replays.front();
  spent += kept.filter.contains('+') ? kWildcardScanCost : 1;
  const bool ends_batch = !page.messages.empty() || page.next || spent >= kReplayBatchBudget ||
                          replays.size() == 1 || proposals_.is_backlogged() ||
                          session.subscribes_in_log > 0;
  ProposePage(session, kept, page, ends_batch);
  return !ends_batch;
}

bool QueueDispatcher::HoldsAllMatches(std::string_view filter) const {
  return context_.holds_all_retained() ||
         (ShardMap::IsExactFilter(filter) &&
          context_.node.map.ShardOfRetained(filter) == context_.shard);
}

void QueueDispatcher::ProposePage(LedSession& session, const KeptReplay& kept,
                                  const RetainedView::Page& page, bool ends_batch) {
  std::vector<BodyId> bodies(page.messages.size());
  // A held message of one of these topics may be older, and must not follow the page (G7).
  std::vector<OrderKey> keys;
  for (std::size_t i = 0; i < bodies.size(); ++i) {
    const session::MessageRef& message = page.messages[i];
    const mqtt::MessageView& view = message->view();
    if (body_writer_.is_holding()) keys.push_back(MakeOrderKey(OrderBy::kTopic, view.topic));
    if (!body_writer_.ShouldShare(view.payload.size(), 2)) continue;
    bodies[i] =
        body_writer_.Add(SharePayload(view, message->shared_payload()), false, kReplayBodyKeepMs);
  }
  if (!body_writer_.MustWait(bodies, keys)) {
    return ProposeReplay(session, kept, page, bodies, ends_batch);
  }
  if (context_.holds_all_retained() || session.feed.live == nullptr) {
    session.feed.live = std::make_unique<LiveTopics>();
  }
  body_writer_.Await(
      bodies, std::move(keys),
      [this, scan = BeginScan(session, kept), page, bodies] { ResumeReplay(scan, page, bodies); });
}

void QueueDispatcher::ResumeReplay(std::uint32_t scan, const RetainedView::Page& page,
                                   std::span<const BodyId> bodies) {
  const EndedScan ended = EndScan(scan);
  LedSession* session = ended.session;
  if (session == nullptr) return;
  RetainedView::Page current;
  current.next = page.next;
  std::vector<BodyId> current_bodies;
  for (std::size_t i = 0; i < bodies.size(); ++i) {
    if (session->feed.live->Has(page.messages[i]->view().topic)) continue;
    current.messages.push_back(page.messages[i]);
    current_bodies.push_back(bodies[i]);
  }
  if (context_.holds_all_retained()) session->feed.live.reset();
  ProposeReplay(*session, ended.replays.front(), current, current_bodies, /*ends_batch=*/true);
}

void QueueDispatcher::ProposeReplay(LedSession& session, const KeptReplay& kept,
                                    const RetainedView::Page& page, std::span<const BodyId> bodies,
                                    bool ends_batch) {
  ReplayEntry entry;
  entry.session = session.id;
  entry.replay = kept.number;
  entry.page = kept.pages + 1;
  entry.done = !page.next;
  if (page.next) entry.cursor = *page.next;
  for (std::size_t i = 0; i < bodies.size(); ++i) {
    const mqtt::MessageView& message = page.messages[i]->view();
    if (live_hold_.HoldsUpdateOf(session, message.topic)) continue;
    entry.messages.push_back(bodies[i] == 0 ? message : StripPayload(message));
    entry.bodies.push_back(bodies[i]);
  }
  if (std::ranges::all_of(entry.bodies, [](BodyId body) { return body == 0; })) {
    entry.bodies.clear();
  }
  ++session.client.in_log;
  proposals_.Add(entry, ReplayProposal{&session.client, session.id, ends_batch},
                 ends_batch ? Proposals::Urgency::kNow : Proposals::Urgency::kLazy);
}

void QueueDispatcher::AskElsewhere(LedSession& session, const KeptReplay& kept, std::uint32_t count,
                                   std::uint32_t spent) {
  if (session.feed.live == nullptr) session.feed.live = std::make_unique<LiveTopics>();
  // A bridge replays because its remote broker has lost what it was sent. Values are stored
  // before they are delivered, so the page is no older than those.
  const bool needs_all = context_.state->sessions().FindSession(session.id)->bridge != nullptr;
  session.feed.live->Forget(needs_all ? INT64_MAX : context_.now_ms - kSkewMs);
  context_.output.requests.emplace_back(request::ScanRetained{{},
                                                              BeginScan(session, kept, spent),
                                                              count,
                                                              kept.filter,
                                                              kept.cursor,
                                                              GetFloor(session, kept)});
}

session::RetainedFloor QueueDispatcher::GetFloor(LedSession& session,
                                                 const KeptReplay& kept) const {
  const LedSubscription* const subscription = session.subscriptions.Find(kept.filter);
  if (subscription == nullptr) return {};
  return context_.lists.floors().Get({&session, subscription->slot});
}

std::uint32_t QueueDispatcher::BeginScan(LedSession& session, const KeptReplay& kept,
                                         std::uint32_t spent) {
  const std::uint32_t scan = ++last_scan_ * kShardsMax + context_.shard;
  asked_[scan] = {&session, kept.number, spent};
  return scan;
}

QueueDispatcher::EndedScan QueueDispatcher::EndScan(std::uint32_t scan) {
  const auto found = asked_.find(scan);
  if (found == asked_.end()) return {};  // It was requested in an earlier leadership.
  const Asked asked = found->second;
  asked_.erase(found);
  LedSession& session = *asked.session;
  const auto& replays = context_.state->sessions().FindSession(session.id)->replays;
  // Those before it in its batch are there until their entries are applied.
  const auto scanned = std::ranges::find(replays, asked.replay, &KeptReplay::number);
  if (scanned == replays.end()) {
    // It was subscribed again meanwhile, or not at all.
    session.feed.page_asked = false;
    Touch(session);
    return {};
  }
  return {&session, {scanned, replays.end()}, asked.spent};
}

void QueueDispatcher::TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                               const std::optional<std::string>& next) {
  auto [asker, replays, spent] = EndScan(scan);
  if (asker == nullptr) return;
  LedSession& session = *asker;
  std::size_t bytes = 0;
  for (const session::MessageRef& message : messages) bytes += message->cost();
  if (bytes > RetainedView::kPageBytes && messages.size() > 1) {
    return AskElsewhere(session, replays.front(), static_cast<std::uint32_t>(messages.size() / 2),
                        spent);
  }
  RetainedView::Page page;
  page.next = next;
  for (const session::MessageRef& message : messages) {
    if (!session.feed.live->Has(message->view().topic)) page.messages.push_back(message);
  }
  if (AddToBatch(session, replays, page, spent)) ReadReplays(session, replays.subspan(1), spent);
}

void QueueDispatcher::Count(LedSession& session, std::uint64_t owed) {
  context_.store_counters.queued.Add(static_cast<std::int64_t>(owed - session.counted));
  session.counted = owed;
}

}  // namespace tern::replica
