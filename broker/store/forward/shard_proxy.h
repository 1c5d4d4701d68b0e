// One shard as the clients of this node have it, whichever node leads it.
//
//   requests -> ShardProxy -> Transport -> the leader, on this node or another
//   events   <- Accept()   <--------------
//
// The proxy keeps each request until it is answered, and of each connection what a new leader has
// to know. SetLeader() sends all that, so clients stay connected and no request is lost when a
// leader dies (rules 6 and 9). Lost with it are only QoS 0, and what a connection has left
// unacknowledged whose end that leader was sent.
//
// Bounded by the clients' windows, and QoS 0 by `backlog_max`.
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/any_invocable.h>
#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/session/observe/counters.h"
#include "broker/store/forward/end_window.h"
#include "broker/store/forward/open_calls.h"
#include "broker/store/forward/short_queue.h"
#include "broker/store/protocol/backlog.h"
#include "broker/store/protocol/connection_map.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/numbered_queue.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

class ShardProxy {
 public:
  // None of these may call the proxy, except through a Release.
  class Transport {
   public:
    using Release = absl::AnyInvocable<void(Request&&)>;

    virtual void Send(const Request& request) = 0;
    // Bytes that the leader has not taken yet; see BodySender::GetBacklog().
    [[nodiscard]] virtual std::size_t GetBacklog(const SharedBytes& /*payload*/) { return 0; }
    // A request with a large payload is staged, with all later ones of its connection, until the
    // leader has the payload. Only then is it numbered, because a shard needs rising numbers.
    [[nodiscard]] virtual bool MustStage(net::ConnectionHandle /*connection*/,
                                         const Request& /*request*/) {
      return false;
    }
    virtual void Stage(net::ConnectionHandle /*connection*/, Request&& request, Release release) {
      release(std::move(request));
    }
    virtual void ReleaseStaged() {}

   protected:
    ~Transport() = default;
  };

  // The proxy's own responses, to requests that it gives up, are appended to `events`.
  ShardProxy(NodeNumber self, std::vector<Event>& events, session::Counters& counters,
             std::size_t slice_items = kSliceItems, std::size_t backlog_max = kBacklogMax)
      : self_(self),
        events_(events),
        counters_(counters),
        slice_items_(slice_items),
        backlog_max_(backlog_max),
        ends_((slice_items + 1) / 2) {}

  void Submit(Request&& request);
  // Takes note of an event from the leader. False if no client waits for it.
  [[nodiscard]] bool Accept(const Event& event);

  // Null: there is no leader, and requests wait. A new one gets the connections and then the
  // waiting requests: the first slice now, and one more with each ContinueResume().
  void SetLeader(Transport* leader);
  void ContinueResume();
  [[nodiscard]] bool CanContinueResume() const;
  // How the shard is divided.
  struct Division {
    absl::FunctionRef<bool(std::string_view client_id)> is_moved;
    // The connection has ended, and its End waits here or in the router.
    absl::FunctionRef<bool(net::ConnectionHandle)> is_ending;
    // What the child is to get of an unanswered publish, which stays here too.
    absl::FunctionRef<std::optional<request::Publish>(request::Publish&)> copy;
  };
  // Gives the proxy of a new shard its connections with their requests, and the copies. All keep
  // their numbers, because the child has inherited what the shard has taken. Neither has a leader.
  void Split(ShardProxy& child, const Division& division);
  // This node's incarnation has ended, and with it all connections.
  void Clear();
  // Frees the memory that a burst of requests has left behind.
  void ShrinkToFit();

  // The transport has had all of the connection's requests, and none awaits a response.
  [[nodiscard]] bool HasSentAll(net::ConnectionHandle connection) const {
    return leader_ != nullptr && ends_.is_open() && !by_connection_.contains(connection);
  }
  // The first shared payload of this size among the unanswered requests; null if there is none.
  [[nodiscard]] SharedBytes FindUnansweredPayload(std::size_t size) const;
  // Null if the client is not connected to this node. Looks at every client.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;
  [[nodiscard]] bool has_leader() const { return leader_ != nullptr; }
  // Requests that await a response are numbered. The two are equal if none is unanswered.
  [[nodiscard]] std::uint64_t oldest_number() const { return pending_.oldest_number(); }
  [[nodiscard]] std::uint64_t next_number() const { return pending_.next_number(); }
  // Any thread.
  [[nodiscard]] const Gauge& unanswered() const { return unanswered_; }

 private:
  enum class Response : std::uint8_t {
    kNone,
    kClaimed,
    kEnded,
    kSubscribed,
    kUnsubscribed,
    kPublished,
    kRetained,
    kReleased,
    kPage,
    kFloor,
    kPicks,
    kAppended,
  };
  // The response that a request waits for.
  struct Awaited {
    net::ConnectionHandle connection;
    Response response = Response::kNone;
    std::uint64_t number = 0;  // of the ticket, packet or scan
    bool is_dropped = false;   // The request is not sent at all.
  };
  struct Pending {
    Pending(Request&& moved, const Awaited& response)
        : request(std::move(moved)),
          awaited{response.connection, response.response, response.number} {}

    Request request;
    Awaited awaited;
  };
  // Repeats what its request waits for, so that a search reads no request.
  struct PendingRef {
    std::uint64_t order = 0;  // in `pending_`
    std::uint64_t number = 0;
    Response response = Response::kNone;
    std::uint16_t count = 1;  // of the identifiers that a release has left, from `number` on
  };
  // The unanswered requests of a connection. Releases overtake publishes, so they have a queue of
  // their own, and the next response is for the first item of either.
  struct PendingRefs {
    using Queue = ShortQueue<absl::InlinedVector<PendingRef, 1>>;

    Queue others;
    Queue releases;
    std::uint64_t release_max = 0;  // No number in `releases` is higher.
  };
  // What most connections never have.
  struct Details {
    std::uint64_t user = 0;  // see request::Resume
    std::uint64_t sent_up_to = 0;
    std::uint64_t repeated_releases = 0;  // that the current leader has not answered
    ShortQueue<std::vector<request::Resume::Unfinished>> unfinished;  // by sequence

    [[nodiscard]] std::vector<request::Resume::Unfinished>::iterator LowerBound(
        std::uint64_t sequence) {
      const auto first = unfinished.begin();
      if (unfinished.empty() || sequence <= first->sequence) return first;
      const auto without_gaps = static_cast<std::ptrdiff_t>(sequence - first->sequence);
      if (without_gaps > 0 && without_gaps < unfinished.end() - first &&
          first[without_gaps].sequence == sequence) {
        return first + without_gaps;
      }
      return std::ranges::lower_bound(unfinished, sequence, {},
                                      &request::Resume::Unfinished::sequence);
    }
  };
  // One whose client is of this shard.
  struct Connection {
    SharedText client_id;
    std::unique_ptr<Details> details;
    std::uint32_t window = 0;
    bool is_granted = false;
    bool is_durable = false;
    bool has_presence = false;
    bool is_resumed = false;  // The current leader knows it as granted.

    [[nodiscard]] bool awaits_resume() const { return is_granted && !is_resumed; }
    [[nodiscard]] Details& EditDetails() {
      if (details == nullptr) details = std::make_unique<Details>();
      return *details;
    }
  };
  struct RequestObserver;
  struct EventFilter;

  void Send(Request&& request, const Awaited& awaited);
  void SendRelease(const request::ReleaseQos2& release);
  void Track(Request&& request, const Awaited& awaited, PendingRef& ref);
  void Pass(const Request& request);
  [[nodiscard]] bool IsBacklogFull(const SharedBytes& payload) const;
  // Forgets the request that waits for this response. False if there is none.
  bool Complete(const Awaited& awaited);
  [[nodiscard]] bool CompleteRelease(net::ConnectionHandle connection,
                                     const event::Qos2Released& released);
  void Forget(std::uint64_t order);
  [[nodiscard]] PendingRefs& EditPending(net::ConnectionHandle connection);
  void EraseIfEmpty(net::ConnectionHandle connection, const PendingRefs& refs);
  [[nodiscard]] PendingRefs* FindPending(net::ConnectionHandle connection);
  void RefuseRetainedWrite(const session::Ticket& ticket);
  void GiveUpMessagesOfEnded();
  void GiveUpMessages(net::ConnectionHandle connection);
  void GiveUpUnrepeatableWrites();
  void SendResumeSlice();
  void SplitRequests(ShardProxy& child, const Division& division, net::ConnectionHandle connection,
                     PendingRefs::Queue PendingRefs::*queue);
  [[nodiscard]] Connection* Find(net::ConnectionHandle connection);

  const NodeNumber self_;
  std::vector<Event>& events_;
  session::Counters& counters_;
  const std::size_t slice_items_;
  const std::size_t backlog_max_;
  Transport* leader_ = nullptr;
  std::vector<net::ConnectionHandle> unresumed_;
  EndWindow ends_;
  OpenCalls stream_calls_;
  ConnectionTree<Connection> connections_;
  NumberedQueue<Pending> pending_;
  ConnectionMap<PendingRefs> by_connection_;
  // The entries that were found last; null after their table has changed.
  ConnectionTree<Connection>::value_type* last_connection_ = nullptr;
  ConnectionMap<PendingRefs>::value_type* last_pending_ = nullptr;
  Gauge unanswered_;
};

}  // namespace tern::replica
