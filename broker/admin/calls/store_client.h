// What the admin API changes in sessions and messages, it asks for as a client's reactor does: over
// a loop of its own that is one more reactor to the store, only without connections.
//
//   EndSession      a claim of the client identifier with a clean start, and its end
//   ScanRetained    as a subscription does
//   SetRetained     as a publisher does, but nobody is sent the message; without payload it goes
//   ImportSession   a claim, messages for this session alone, subscriptions, and its end
//   Publish         retained first, where it is to be; then matched and handed out
//
// So there is no second way to do any of it, in the store or in its log.
//
// Life: made by the composition root when all reactors are wired, started and stopped between them
// and the store. Home: its loop; loop() for whoever posts.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/net/worker_loop.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/observe/counters.h"
#include "broker/session/route/outbox.h"
#include "broker/session/route/publisher.h"
#include "broker/session/sessions.h"
#include "broker/session/store.h"
#include "broker/store/leader/imported_payload.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/loop/store_link.h"

namespace tern::admin {

class StoreClient final : public session::StoreEvents,
                          private session::Subscribers,
                          private net::TurnHook {
 public:
  struct Environment {
    replica::ShardLoops& store;
    std::span<const std::unique_ptr<session::Sessions>> reactors;
    routing::EpochDomain& epochs;
    const routing::Index& index;
    const config::Mqtt& settings;
    std::uint64_t seed;  // of shared picks; secret
    net::LoopOptions loop = {};
  };
  explicit StoreClient(const Environment& environment);
  ~StoreClient() override = default;

  [[nodiscard]] net::WorkerLoop& loop() { return loop_; }
  [[nodiscard]] const session::Counters& counters() const { return counters_; }
  [[nodiscard]] session::Tracer& tracer() { return tracer_; }

  // Each calls `done` once, possibly before it returns; never, if the store does not answer. False:
  // too much is under way already, and nothing happens.
  //
  // `ended`: false when the client connected again before it was its turn.
  // `user_name`: the session's.
  [[nodiscard]] bool EndSession(std::string_view client_id, std::string_view user_name,
                                std::function<void(bool ended)> done);
  struct RetainedPage {
    std::span<const session::MessageRef> messages;  // good during the call
    std::optional<std::string> next;
  };
  [[nodiscard]] bool ScanRetained(std::string_view filter, std::string_view cursor,
                                  std::uint32_t count,
                                  std::function<void(const RetainedPage&)> done);
  [[nodiscard]] bool SetRetained(const session::MessageRef& message,
                                 std::function<void(mqtt::Reason reason)> done);
  // See replica::SessionImport.
  struct Import {
    session::ClaimRequest claim;  // without its connection; a will is published, or waits
    struct Queued {
      session::MessageRef message;    // none: the client has it
      mqtt::QoS qos = mqtt::QoS::k1;  // 1 or 2
      bool retain = false;
      std::vector<std::uint32_t> identifiers;
      std::uint16_t packet_id = 0;
      replica::ImportedPayload payload;
      std::string group;
    };
    std::vector<Queued> queued;
    std::vector<std::uint16_t> received;  // packet identifiers
    std::vector<session::Subscription> subscriptions;
    std::vector<streams::call::SavePositions> positions;
  };
  enum class Imported : std::uint8_t {
    kDone,
    kRefused,  // too many subscriptions, or somebody connected with this identifier meanwhile
    kNotHere,  // the store leads on another node
  };
  // Where the store leads.
  [[nodiscard]] bool ImportSession(Import import, std::function<void(Imported)> done);
  struct Published {
    mqtt::Reason reason = mqtt::Reason::kSuccess;
    bool matched = false;
    std::optional<session::DropReason> refusal = {};  // see session::Publisher::CheckStreams()
  };
  [[nodiscard]] bool Publish(session::MessageRef message, std::function<void(Published)> done);
  // Runs `calls` at once, and numbers them from 1. `on_reply` gets each reply until
  // EndStreamCalls(), which must follow. Returns no handle if too much is under way.
  using StreamReplyHandler = std::function<void(const std::shared_ptr<const streams::Reply>&)>;
  [[nodiscard]] net::ConnectionHandle BeginStreamCalls(std::vector<streams::Call> calls,
                                                       StreamReplyHandler on_reply);
  // Cancels the calls that have no reply yet.
  void EndStreamCalls(net::ConnectionHandle handle);

 private:
  // Requests whose answers are awaited.
  static constexpr std::size_t kRequestsMax = 1000;

  struct Request {
    std::function<void(bool)> ended;
    bool claimed = false;

    std::function<void(const RetainedPage&)> scanned;

    std::function<void(mqtt::Reason)> retained;

    std::function<void(Imported)> imported;
    std::string client_id;
    std::unique_ptr<Import> import;
    session::EndRequest end;
    Imported import_outcome = Imported::kDone;

    std::function<void(Published)> published;
    session::MessageRef message;
    session::Origin origin;
    Published outcome;
    std::uint32_t awaited = 0;

    StreamReplyHandler on_stream_reply;
    std::unordered_map<std::uint64_t, std::uint32_t> open_calls;  // their shards, by ID
  };

  // A request is a connection to the store. Null: there are too many.
  [[nodiscard]] Request* Begin(net::ConnectionHandle& handle);
  [[nodiscard]] Request* Find(net::ConnectionHandle handle);
  void Finish(net::ConnectionHandle handle);
  void Enqueue(net::ConnectionHandle handle, Request& request);
  // `sent_up_to`: nothing, if the store does not lead here.
  void OnEnqueued(net::ConnectionHandle handle, std::optional<std::uint64_t> sent_up_to);
  void Subscribe(net::ConnectionHandle handle, Request& request);
  void FinishImport(net::ConnectionHandle handle, Request& request);
  void End(net::ConnectionHandle handle, const session::EndRequest& end);
  void Match(net::ConnectionHandle handle, Request& request);
  void FinishIfPublished(net::ConnectionHandle handle, const Request& request);

  // session::StoreEvents
  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) override;
  void OnTakenOver(net::ConnectionHandle connection) override;
  void OnEnded(net::ConnectionHandle connection) override;
  void OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnPublished(session::Ticket ticket, bool matched) override;
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) override;
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override;
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override;
  void OnStreamReply(net::ConnectionHandle connection,
                     const std::shared_ptr<const streams::Reply>& reply) override;
  // Nothing here asks for these.
  void OnUnsubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnQos2Released(net::ConnectionHandle, std::uint16_t, mqtt::Reason) override {}
  void OnDelivery(net::ConnectionHandle, const session::Delivery&) override {}
  void OnRelease(net::ConnectionHandle, std::uint64_t) override {}
  // session::Subscribers: there are none on this loop.
  void Deliver(session::Publication&, std::span<const session::SlotPick>, routing::Stamp) override {
  }

  bool OnTurn(std::uint64_t now_ms) override;
  void BeforeSleep() override { reader_.Offline(); }
  void AfterSleep() override { reader_.Online(); }

  const std::uint32_t number_;  // as a reactor
  replica::ShardLoops& worker_;
  net::WorkerLoop loop_;
  replica::StoreLink store_;
  session::Counters counters_;
  session::Tracer tracer_;
  mqtt::FrameBuilder frames_;
  session::Outbox outbox_;
  session::Publisher publisher_;
  routing::EpochDomain::Reader reader_;
  std::unordered_map<net::ConnectionHandle, Request> requests_;
  std::vector<std::uint32_t> free_slots_;
  std::uint32_t slots_ = 0;
  std::uint32_t generation_ = 0;
};

}  // namespace tern::admin
