// The store as clients of another node have it: every request and every answer goes over as bytes,
// and the node whose store leads may die at any step, whereupon another one goes on.
#pragma once

#include <memory>
#include <optional>

#include "broker/replica/leader/store_leader.h"
#include "broker/replica/office/events.h"
#include "broker/replica/office/store_proxy.h"
#include "tests/leader/instant_hosting.h"
#include "tests/office/event_sinks.h"
#include "tests/replica/tested_store.h"

namespace tern::replica {

class ProxiedStore final : public TestedStore {
 public:
  static constexpr std::uint32_t kShards = 4;

  explicit ProxiedStore(const Environment& environment);
  ~ProxiedStore() override;

  session::Store& store() override;
  session::Subscribers& subscribers() override { return *leader_; }
  const StoreCounters& store_counters() const override { return leader_->store_counters(); }
  void Advance(std::int64_t now_ms) override;
  std::optional<std::int64_t> NextDeadline() const override { return leader_->NextDeadline(); }
  void Settle() override;

  // Applies so many entries of what is under way and of what comes of it, and no more.
  void ApplyOnly(std::size_t entries);
  // Applies all of it, and sends no answer yet.
  void ApplyUnheard();
  // The leader dies; answers that it had not sent are lost. The next one has what is committed and
  // is told the rest. Returns the turns that this took after the first.
  int FailOver();
  // The next leader is told of no connection.
  void ForgetClients() { proxy_.Forget(); }
  // The clients' node dies instead.
  void LoseClients();

  [[nodiscard]] StoreLeader& leader() { return *leader_; }

 private:
  class Door;
  class Way;

  int Lead();
  void TakeAnswers();

  const Environment environment_;
  InstantHosting host_{kShards};
  EventWriter answers_;
  std::optional<StoreLeader> leader_;  // at one place, whichever life it is
  EventCaller clients_;
  StoreProxy proxy_;
  std::unique_ptr<Door> door_;
  std::unique_ptr<Way> way_;
  std::int64_t now_ms_ = 0;
  bool known_ = false;  // the connection that the rig publishes from
};

std::unique_ptr<TestedStore> MakeProxiedStore(const TestedStore::Environment& environment);

}  // namespace tern::replica
