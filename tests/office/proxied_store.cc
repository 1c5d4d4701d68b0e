#include "tests/office/proxied_store.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace tern::replica {
namespace {

constexpr NodeNumber kNode(0);
constexpr Incarnation kLife(77);

}  // namespace

// As ClusterStore passes requests on.
class ProxiedStore::Door final : public session::Store {
 public:
  explicit Door(ProxiedStore& owner) : owner_(owner), proxy_(owner.proxy_) {}

  void Claim(session::ClaimRequest request) override {
    proxy_.Forward(request::Claim{std::move(request)});
  }
  void End(const session::EndRequest& request) override { proxy_.Forward(request::End{request}); }
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override {
    proxy_.Forward(request::Subscribe{connection, std::move(subscriptions)});
  }
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override {
    proxy_.Forward(request::Unsubscribe{connection, std::move(filters)});
  }
  void Publish(routing::Destination, const mqtt::MessageView& message, const SharedBytes&,
               const session::Origin& origin, std::span<const session::SlotPick> slots,
               routing::Stamp stamp, session::Ticket ticket) override {
    std::vector<std::string> names;
    for (const session::SlotPick& pick : slots) {
      if (pick.shared()) names.push_back(owner_.environment_.index.GroupAt(pick.slot, stamp));
    }
    session::Origin from = origin;
    if (ticket.number != 0) from.connection = ticket.connection;
    proxy_.Forward(request::ForwardPublish{
        message, {}, from, {std::vector<std::string_view>(names.begin(), names.end())}, ticket});
  }
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes&,
                   session::Ticket ticket) override {
    proxy_.Forward(request::ForwardQos2{message, {}, origin, packet_id, ticket});
  }
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override {
    proxy_.Forward(request::ReleaseQos2{connection, packet_id});
  }
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override {
    proxy_.Forward(request::Finished{connection, sequence});
  }
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override {
    proxy_.Forward(request::Received{connection, sequence});
  }
  void SetRetained(const mqtt::MessageView& message, const SharedBytes&,
                   session::Ticket ticket) override {
    proxy_.Forward(request::ForwardRetained{message, {}, ticket});
  }
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count) override {
    proxy_.Forward(
        request::ScanRetained{connection, scan, count, std::string(filter), std::string(cursor)});
    owner_.TakeAnswers();
  }

 private:
  ProxiedStore& owner_;
  StoreProxy& proxy_;
};

class ProxiedStore::Way final : public StoreProxy::Way {
 public:
  explicit Way(ProxiedStore& owner) : owner_(owner) {}
  void Send(const Operation& request) override {
    EXPECT_TRUE(ExecuteRequests(request.bytes, *owner_.leader_));
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes&) override { return 0; }

 private:
  ProxiedStore& owner_;
};

ProxiedStore::ProxiedStore(const Environment& environment)
    : environment_(environment),
      clients_(environment.events),
      proxy_(kNode, clients_, environment.counters),
      door_(std::make_unique<Door>(*this)),
      way_(std::make_unique<Way>(*this)) {
  Lead();
}

ProxiedStore::~ProxiedStore() = default;

session::Store& ProxiedStore::store() {
  return *door_;
}

int ProxiedStore::Lead() {
  leader_.emplace(LeaderEnvironment{
      answers_, environment_.index, environment_.settings, environment_.publisher,
      environment_.frames, environment_.counters, host_, kShards, Incarnation(host_.boot())});
  leader_->BecomeCluster();
  leader_->lives().Begin(kNode, kLife);
  leader_->Advance(now_ms_);
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    host_.Add(shard, leader_->MakeMachine(shard));
  }
  host_.Receive(0);
  leader_->SetMayLead(true);
  while (leader_->busy()) leader_->Flush();
  EXPECT_TRUE(leader_->leads());
  leader_->KnowRoutes(true);
  proxy_.SetWay(way_.get());
  int turns = 0;
  for (; proxy_.CanContinueResume(); ++turns) proxy_.ContinueResume();
  leader_->OpenDoors();
  return turns;
}

void ProxiedStore::Advance(std::int64_t now_ms) {
  now_ms_ = now_ms;
  leader_->Advance(now_ms);
}

void ProxiedStore::TakeAnswers() {
  while (!answers_.empty()) {
    EXPECT_TRUE(ReadEvents(answers_.Take(), proxy_));
  }
}

void ProxiedStore::Settle() {
  if (!std::exchange(known_, true)) {
    session::ClaimRequest request;
    request.connection = net::ConnectionHandle(0, 0, 1);
    request.client_id = SharedText("the rig");
    proxy_.Forward(request::Claim{std::move(request)});
  }
  do {
    TakeAnswers();
    leader_->Flush();
  } while (host_.ApplyOne() || !answers_.empty() || leader_->busy());
}

void ProxiedStore::ApplyOnly(std::size_t entries) {
  leader_->Flush();
  for (; entries > 0 && host_.ApplyOne(); --entries) {
    TakeAnswers();
    leader_->Flush();
  }
}

void ProxiedStore::ApplyUnheard() {
  do {
    leader_->Flush();
  } while (host_.ApplyOne() || leader_->busy());
}

int ProxiedStore::FailOver() {
  static_cast<void>(answers_.Take());
  host_.Die();
  proxy_.SetWay(nullptr);
  return Lead();
}

void ProxiedStore::LoseClients() {
  proxy_.SetWay(nullptr);
  proxy_.Forget();
  static_cast<void>(answers_.Take());
  leader_->lives().End(kNode);
  leader_->LoseNode(kNode, kLife);
  while (leader_->IsLosing(kNode)) leader_->Flush();
  leader_->lives().Begin(kNode, Incarnation(kLife.raw() + 1));
  proxy_.SetWay(way_.get());
  known_ = false;
}

std::unique_ptr<TestedStore> MakeProxiedStore(const TestedStore::Environment& environment) {
  return std::make_unique<ProxiedStore>(environment);
}

}  // namespace tern::replica
