// The requests to a shard's leader, as values that own their data. The same value travels from a
// reactor to a shard thread, waits in a ShardProxy, and is passed to a local ShardLeader.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/session/store.h"
#include "broker/store/protocol/live_nodes.h"

namespace tern::replica {

// Makes a request take effect once, however many leaders it was sent to.
struct RequestNumber {
  std::uint64_t number = 0;  // rises during the node's incarnation; 0: it may take effect again
  std::uint64_t oldest = 0;  // the lowest one that may still be repeated
  SourceId source = {};      // the outbox that has numbered it, if not the node itself
};

// Who gets a message, for a leader that matches it again. Groups are "share/filter".
struct Recipients {
  std::vector<std::string> groups = {};   // one member of each
  bool every_group = false;               // and of all other groups with members in the shard,
  std::vector<std::string> skipped = {};  // except these, served elsewhere or by a queue
  bool plain = true;                      // the subscribers that share nothing
};

[[nodiscard]] std::shared_ptr<const Recipients> SkipGroups(std::span<const std::string> skipped);

// session::Store documents those that come from a reactor. One with kMayOvertake need not follow
// the publishes that RequestGate holds.
namespace request {

struct Claim {
  explicit Claim(session::ClaimRequest request)
      : claim(std::make_shared<const session::ClaimRequest>(std::move(request))) {}

  // Boxed, or it would double every request's size.
  std::shared_ptr<const session::ClaimRequest> claim;
};
struct End {
  session::EndRequest end;
  // On the connection's node only. Each other shard that it has written to, and kToPeers, gets an
  // End too: a *fence*. The End for the shard of its client ID, `home`, waits for those (G4).
  std::uint32_t home = 0;
  std::uint32_t fences = 0;
};
struct Subscribe {
  net::ConnectionHandle connection;
  std::vector<session::Subscription> subscriptions;
};
struct Unsubscribe {
  net::ConnectionHandle connection;
  std::vector<std::string> filters;
};
struct Publish {
  routing::Destination to;
  routing::Stamp stamp;
  session::MessageRef message;
  session::Origin origin;
  absl::InlinedVector<session::SlotPick, 2> slots;  // valid on this node only
  session::Ticket ticket;
  RequestNumber number = {};
  std::shared_ptr<const Recipients> recipients = {};  // null: the subscribers that share nothing
};
struct ReceiveQos2 {
  session::Origin origin;
  std::uint16_t packet_id = 0;
  session::MessageRef message;
  session::Ticket ticket;
};
struct ReleaseQos2 {
  net::ConnectionHandle connection;
  std::uint16_t packet_id = 0;
  std::uint16_t count = 1;  // of consecutive identifiers; always 1 on the wire

  [[nodiscard]] ReleaseQos2 GetSingle(std::uint32_t index) const {
    return {connection, static_cast<std::uint16_t>(packet_id + index)};
  }
};
struct Finished {
  static constexpr bool kMayOvertake = true;
  net::ConnectionHandle connection;
  std::uint64_t sequence = 0;
  std::uint32_t count = 1;  // of consecutive sequence numbers; always 1 on the wire
};
struct Received {
  static constexpr bool kMayOvertake = true;
  net::ConnectionHandle connection;
  std::uint64_t sequence = 0;
  std::uint32_t count = 1;  // as in Finished
};
struct SetRetained {
  session::MessageRef message;
  session::Ticket ticket;
  RequestNumber number = {};
  // False for a client's write of QoS 0. No log knows its number, so a repeat to a new leader would
  // overwrite later values.
  bool may_repeat = true;
};
struct ScanRetained {
  net::ConnectionHandle connection;
  std::uint32_t scan = 0;
  std::uint32_t count = 0;
  std::string filter;
  std::string cursor;
  session::RetainedFloor floor = {};  // of the subscription; empty: it skips no live copy
};
struct ReadRetainedFloor {
  static constexpr bool kMayOvertake = true;
  session::Ticket ticket;
  std::vector<std::string> filters;
};

// Tells a new leader of a connection whose claim an earlier one has granted. Its only response is
// TakenOver, if the connection no longer owns its client ID.
struct Resume {
  struct Unfinished {
    std::uint64_t sequence = 0;
    bool received = false;  // PUBREC has come
  };
  net::ConnectionHandle connection;
  SharedText client_id;
  bool durable = false;
  std::uint32_t window = 0;
  std::uint64_t sent_up_to = 0;        // the last delivery that the connection's node has
  std::vector<Unfinished> unfinished;  // of those deliveries, by sequence
  std::uint64_t user = 0;              // HashUserName(), if its claim protected sessions
};
// All connections of the node have been resumed.
struct Resumed {
  NodeNumber node;
};
// Which shared groups have taken the outbox items of the shard `asker`; see ShardUpgrade.
struct ReadPicks {
  session::Ticket ticket;
  std::uint32_t asker = 0;
  std::uint32_t shard = 0;  // that is asked; valid on the asker's node only
};
struct Append {
  std::uint32_t shard = 0;  // valid on the publisher's node only
  absl::InlinedVector<streams::PartitionKey, 2> targets;
  session::MessageRef message;
  session::Ticket ticket;
  RequestNumber number = {};
};
struct StreamCall {
  static constexpr bool kMayOvertake = true;
  net::ConnectionHandle connection;
  std::shared_ptr<const streams::Call> call;
};

}  // namespace request

using Request =
    std::variant<request::Claim, request::End, request::Subscribe, request::Unsubscribe,
                 request::Publish, request::ReceiveQos2, request::ReleaseQos2, request::Finished,
                 request::Received, request::SetRetained, request::ScanRetained,
                 request::ReadRetainedFloor, request::Resume, request::Resumed, request::ReadPicks,
                 request::Append, request::StreamCall>;

// In place of a shard: for the ephemeral subscribers of a node.
inline constexpr std::uint32_t kToPeers = UINT32_MAX;

struct RoutedRequest {
  RoutedRequest(std::uint32_t to, Request&& moved) : request(std::move(moved)), shard(to) {}

  Request request;
  std::uint32_t shard;
};

[[nodiscard]] inline std::uint32_t GetTarget(const request::Publish& publish) {
  const bool is_for_node = publish.to.kind() == routing::Destination::Kind::kNode;
  return is_for_node ? kToPeers : session::SectionOf(publish.to);
}

// Null if the request carries none. A claim's will does not count.
[[nodiscard]] const session::MessageRef* FindMessage(const Request& request);
[[nodiscard]] session::MessageRef* FindMessage(Request& request);

// A Store that turns each call into a value.
class RequestSink : public session::Store {
 public:
  virtual void Submit(Request&& request) = 0;

  void Claim(session::ClaimRequest claim) override {
    request::Claim boxed(std::move(claim));
    Submit(std::move(boxed));
  }
  void End(const session::EndRequest& end) override { Submit(request::End{end}); }
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override {
    Submit(request::Subscribe{connection, std::move(subscriptions)});
  }
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override {
    Submit(request::Unsubscribe{connection, std::move(filters)});
  }
  void Publish(routing::Destination to, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, std::span<const std::string> skipped,
               routing::Stamp stamp, session::Ticket ticket) override {
    Submit(request::Publish{to,
                            stamp,
                            session::MessageRef(message, shared_payload),
                            origin,
                            {slots.begin(), slots.end()},
                            ticket,
                            {},
                            skipped.empty() ? nullptr : SkipGroups(skipped)});
  }
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override {
    Submit(request::ReceiveQos2{origin, packet_id, session::MessageRef(message, shared_payload),
                                ticket});
  }
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override {
    Submit(request::ReleaseQos2{connection, packet_id});
  }
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override {
    Submit(request::Finished{connection, sequence});
  }
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override {
    Submit(request::Received{connection, sequence});
  }
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override {
    Submit(request::SetRetained{session::MessageRef(message, shared_payload), ticket});
  }
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count,
                    const session::RetainedFloor& floor) override {
    Submit(request::ScanRetained{connection, scan, count, std::string(filter), std::string(cursor),
                                 floor});
  }
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override {
    Submit(request::ReadRetainedFloor{ticket, {filters.begin(), filters.end()}});
  }
  void Append(std::uint32_t shard, std::span<const streams::PartitionKey> targets,
              const mqtt::MessageView& message, const SharedBytes& shared_payload,
              session::Ticket ticket) override {
    Submit(request::Append{shard,
                           {targets.begin(), targets.end()},
                           session::MessageRef(message, shared_payload),
                           ticket});
  }
  void CallStream(net::ConnectionHandle connection, streams::Call&& call) override {
    Submit(request::StreamCall{connection, std::make_shared<const streams::Call>(std::move(call))});
  }
};

}  // namespace tern::replica
