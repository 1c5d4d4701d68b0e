// The store as the clients of one node of a cluster have it, whichever node leads it.
//
//   reactors -> StoreProxy -> Way -> the store's leader, here or on another node
//   reactors <- StoreProxy <------- its answers
//
// Requests are kept until they are answered, and of each connection what a new leader has to know:
// SetWay() tells it all that, so clients stay connected and nothing that was asked is lost when the
// leader dies (DESIGN, rules 6 and 9). What nobody is owed an answer for is lost with it: QoS 0,
// and what a connection has left unacknowledged whose end that leader was told.
//
// A request with a large payload is staged, with all later ones of its connection, until the leader
// has the body. Only then is it numbered and kept, because shards need the numbers in rising order.
//
// Bounded by the windows of the clients: a connection waits for as many answers as its limits let
// it have; and QoS 0 by `backlog_max`. Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/replica/leader/slice.h"
#include "broker/replica/office/backlog.h"
#include "broker/replica/office/body_sender.h"
#include "broker/replica/office/end_window.h"
#include "broker/replica/office/requests.h"
#include "broker/replica/office/shard_set.h"
#include "broker/replica/office/store_event.h"
#include "broker/replica/office/store_request.h"
#include "broker/session/counters.h"
#include "broker/session/store.h"
#include "storage/base/counter.h"

namespace tern::replica {

class StoreProxy final : public EventSink {
 public:
  // To whoever leads now.
  class Way {
   public:
    virtual ~Way() = default;
    // Behind those before.
    virtual void Send(const Operation& request) = 0;
    // Bytes of them that the leader has not taken yet; see BodySender::GetBacklog().
    [[nodiscard]] virtual std::size_t GetBacklog(const SharedBytes& payload) = 0;
    // Null if bodies are passed by reference.
    [[nodiscard]] virtual BodySender* body_sender() { return nullptr; }
  };

  // Half a slice of ends, as those of all nodes come together.
  StoreProxy(NodeNumber self, EventSink& clients, session::Counters& counters,
             std::size_t slice_items = kSliceItems, std::size_t backlog_max = kBacklogMax)
      : self_(self),
        clients_(clients),
        counters_(counters),
        slice_items_(slice_items),
        backlog_max_(backlog_max),
        ends_((slice_items + 1) / 2) {}

  // Another leader, or (null) none: then requests wait. Never called from within Way::Send().
  void SetWay(Way* way);
  // A new leader gets the connections and then the waiting requests, a slice per turn. SetWay()
  // sends the first. New requests queue behind the last.
  void ContinueResume();
  [[nodiscard]] bool CanContinueResume() const;
  // Larger payloads travel as bodies.
  void DetachAbove(std::size_t bytes) { writer_.DetachAbove(bytes); }
  // This node's life is over, or begins: nobody is connected, nothing is owed.
  void Forget();

  using Sender = RequestSender;
  // A client's message or acknowledgement. A publish must be for plain subscriptions only.
  void Submit(const StoreRequest& request, Sender sender);

  // Sends any request, and keeps it until its response if it has one.
  void Forward(LeaderRequest&& request);
  // A client's write of QoS 0. No log knows its number, so a repeat would overwrite later values.
  // If it cannot be sent, or the leader changes first, the answer is kServerUnavailable.
  void SetRetainedOnce(const mqtt::MessageView& message, session::Ticket ticket,
                       const SharedBytes& shared_payload);

  // This connection, whose client is of another section, has published here; nobody may have been
  // promised an answer.
  void Remember(net::ConnectionHandle connection) { connections_[connection].published = true; }
  // Something is known of it: End() is due.
  [[nodiscard]] bool Knows(net::ConnectionHandle connection) const {
    return connections_.contains(connection);
  }
  // Its client is of this section.
  [[nodiscard]] bool Owns(net::ConnectionHandle connection) const {
    const auto found = connections_.find(connection);
    return found != connections_.end() && !found->second.client_id.empty();
  }

  // From the leader.
  void Submit(StoreEvent&& event) override;

  // The first one of this size among the requests that wait for an answer; null if there is none.
  [[nodiscard]] SharedBytes FindUnansweredPayload(std::size_t size) const;
  // Who is connected here with this identifier; nothing: nobody. Looks at every client.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;

  // Any thread: requests that wait for an answer.
  [[nodiscard]] const Gauge& unanswered() const { return unanswered_; }

 private:
  enum class Answer : std::uint8_t {
    kClaimed,
    kEnded,
    kSubscribed,
    kUnsubscribed,
    kPublished,
    kRetainedSet,
    kReleased,
    kPage,
    kFloor,
    kPicks,
  };
  struct Owed {
    Answer answer;
    std::uint64_t number;  // of the ticket, packet or scan; else 0
    std::uint64_t order;   // in waiting_
  };
  struct Waiting {
    Operation request;
    Answer answer;
    net::ConnectionHandle connection;
  };
  struct Connection {
    SharedText client_id;
    std::uint32_t window = 0;
    std::uint32_t leader_epoch = 0;  // of the last leader that knows it as granted
    bool granted = false;
    bool durable = false;
    bool has_presence = false;
    bool published = false;  // see Remember()
    std::uint64_t user = 0;  // see ResumeRequest
    std::uint64_t sent_up_to = 0;
    std::vector<ResumeRequest::Unfinished> unfinished;  // by number
    std::vector<Owed> owed;                             // in the order of the requests
  };

  struct RequestForwarder;
  struct EventFilter;

  [[nodiscard]] Operation Encode(const LeaderRequest& request);
  [[nodiscard]] bool IsBacklogFull(const SharedBytes& payload) const;
  // Of the request that SendOwed() gets next.
  [[nodiscard]] RequestNumber NextNumber(const session::Ticket& ticket) const;
  // The second keeps the request until it is answered. `numbered`: by NextNumber().
  void Send(const LeaderRequest& value, net::ConnectionHandle connection);
  void SendOwed(const LeaderRequest& value, net::ConnectionHandle connection, Answer answer,
                std::uint64_t number, bool numbered = false);
  // The sender that the request has to wait in; null if it can go now.
  [[nodiscard]] BodySender* FindStage(net::ConnectionHandle connection, const Operation& request);
  void KeepAndPass(Operation request, net::ConnectionHandle connection, Answer answer,
                   std::uint64_t number);
  void Pass(const Operation& request, bool is_end);
  // Whether somebody waits for that answer.
  bool Answered(net::ConnectionHandle connection, Answer answer, std::uint64_t number);
  [[nodiscard]] Connection* Find(net::ConnectionHandle connection);
  void BeginResume();
  void SendResumeSlice();
  // Its state is still to be sent to the new leader.
  [[nodiscard]] bool AwaitsResume(const Connection& connection) const {
    return connection.granted && connection.leader_epoch != leader_epoch_;
  }
  void GiveUpMessagesOfEnded();
  void GiveUpUnrepeated();

  const NodeNumber self_;
  EventSink& clients_;
  session::Counters& counters_;
  const std::size_t slice_items_;
  const std::size_t backlog_max_;
  Way* way_ = nullptr;
  std::uint32_t leader_epoch_ = 0;  // counts the ways
  std::size_t resume_bucket_ = 0;   // of connections_: the next one to resume
  std::size_t resume_buckets_ = 0;  // how many it had then
  EndWindow ends_;
  OperationWriter writer_;
  std::unordered_map<net::ConnectionHandle, Connection> connections_;
  std::map<std::uint64_t, Waiting> waiting_;  // in the order of the requests
  // Connection and number of the unanswered tickets of SetRetainedOnce().
  std::set<std::pair<std::uint64_t, std::uint64_t>> unrepeated_;
  std::uint64_t last_order_ = 0;
  Gauge unanswered_;
};

}  // namespace tern::replica
