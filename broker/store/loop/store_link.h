// Carries requests from a reactor to the store thread, and events back.
//
// StoreLink is the Store that a reactor sees: it keeps the requests of a turn in order and posts
// them as one batch, those that clients have sent before the reactor looks into its inbox: where
// the store answers at once, a CONNECT is answered in the turn that has read it. EventLink is the
// StoreEvents that the store sees: it keeps the answers for each reactor and posts one batch per
// reactor. What a request or an answer borrows is copied; a message that several answers of a batch
// carry is copied once.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admission/pressure.h"
#include "broker/net/loop.h"
#include "broker/session/store.h"
#include "broker/store/loop/group_commit.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

class StoreLink : public RequestSink, private net::TurnHook {
 public:
  // Requests of `reactor` go to `store`, which lives on `worker`.
  StoreLink(net::Loop& reactor, net::Loop& worker, RequestSink& store,
            admission::PressureGauge* pressure = nullptr);

  // Lets sporadic publishes wait for each other. Before the first request.
  void UseGroupCommit(GroupCommit& group_commit);

  void Submit(Request&& request) override;
  void FinishedWithSlack(net::ConnectionHandle connection, std::uint64_t sequence,
                         std::uint32_t slack) override;
  [[nodiscard]] bool NeedsRetainedFloor() const override { return store_.NeedsRetainedFloor(); }
  [[nodiscard]] tenancy::Ledger* GetLedger() const override { return store_.GetLedger(); }
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override {
    return store_.GetCatalog();
  }

 private:
  void BeforeInbox() override { Post(); }
  bool OnTurn(std::uint64_t now_ms) override;
  void Post();
  void CountSporadic(const request::Publish& publish);

  const net::Loop& reactor_;
  net::Loop& worker_;
  RequestSink& store_;
  admission::PressureGauge* const pressure_;  // null: nothing is counted
  GroupCommit* group_commit_ = nullptr;
  std::optional<SporadicFilter> filter_;                         // with group_commit_
  std::optional<AcknowledgementFilter> acknowledgement_filter_;  // likewise
  std::vector<Request> requests_;
  GroupCommit::Delayable delayable_;  // of the requests
  std::int64_t retained_bytes_ = 0;   // of the requests, where nobody waits for an answer
};

class EventLink final : public EventSink {
 public:
  // Reactors in the order of their numbers, which follow each other; wired once, before the first
  // answer.
  void AddReactor(net::Loop& loop, session::StoreEvents& events);
  // Posts what has gathered; at the end of the worker's turn.
  void Flush();
  // Gives each reactor a turn.
  void WakeReactors();

  void Submit(Event&& event) override;

 private:
  struct Peer {
    net::Loop* loop;
    session::StoreEvents* events;
    std::vector<Event> batch;
  };

  [[nodiscard]] Peer& PeerOf(net::ConnectionHandle connection) {
    return peers_[connection.reactor() - first_];
  }

  std::uint32_t first_ = 0;  // the number of the first reactor
  std::vector<Peer> peers_;
};

}  // namespace tern::replica
