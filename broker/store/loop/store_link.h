// The Store that a reactor sees. It sorts the requests of a turn by shard thread, and posts one
// batch to each. Those that clients have sent go before the reactor looks into its inbox: where the
// store answers at once, a CONNECT is answered in the turn that has read it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/admission/pressure.h"
#include "broker/net/loop.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/request_gate.h"
#include "broker/store/shard_chooser.h"

namespace tern::replica {

class StoreLink : public RequestSink, private net::TurnHook, private net::TimerOwner {
 public:
  // `reactor` is a reader of the index.
  StoreLink(net::Loop& reactor, ShardLoops& store, admission::PressureGauge* pressure = nullptr);

  // Lets sporadic publishes wait for each other. Before the first request.
  void UseGroupCommit();

  void Submit(Request&& request) override;
  void FinishedWithSlack(net::ConnectionHandle connection, std::uint64_t sequence,
                         std::uint32_t slack) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override;
  [[nodiscard]] bool NeedsRetainedFloor() const override { return shared_.NeedsRetainedFloor(); }
  [[nodiscard]] tenancy::Ledger* GetLedger() const override { return &shared_.ledger; }
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override {
    return &shared_.catalog_source;
  }

 private:
  struct OpenBatch {
    std::vector<RoutedRequest> requests;
    std::size_t merged = 0;  // acknowledgements that have extended the request before them
    std::uint64_t dropped = 0;
    std::int64_t retained_bytes = 0;  // of writes for whose answer nobody waits
    GroupCommit::Delayable delayable;
  };

  void BeforeInbox() override { Post(); }
  bool OnTurn(std::uint64_t now_ms) override;
  void OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) override {}

  template <typename Kind>
  OpenBatch& Acknowledge(net::ConnectionHandle connection, std::uint64_t sequence);
  void Route(Request&& request);
  void Add(std::uint32_t shard, Request&& request);
  [[nodiscard]] bool IsSporadic(std::uint32_t shard, const Request& request);
  void Post();
  void PostBatch(ShardLoop& to, OpenBatch& open, bool is_brief);

  net::Loop& reactor_;
  ShardLoops& store_;
  SharedState& shared_;
  const life::ShardRange range_;
  admission::PressureGauge* const pressure_;                     // null: nothing is counted
  std::optional<SporadicFilter> filter_;                         // with group commit
  std::optional<AcknowledgementFilter> acknowledgement_filter_;  // likewise
  RequestGate gate_{shared_.index, shared_.routes, shared_.held_requests};
  ShardChooser chooser_;
  std::vector<OpenBatch> batches_;  // by loop
  std::size_t unposted_ = 0;
  std::uint64_t generation_ = 0;
  net::Timer gate_timer_{*this};
};

}  // namespace tern::replica
