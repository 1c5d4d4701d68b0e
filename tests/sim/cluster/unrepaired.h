// Parts that lack a repair. Each stands in a simulated node where the program has its own.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/net/reactor.h"
#include "broker/session/sessions.h"
#include "broker/session/subscribe/route_feed.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/loop/store_link.h"
#include "cluster/peer/frame.h"
#include "tests/sim/cluster/fault.h"
#include "tests/sim/cluster/rewritten_log.h"

namespace tern::sim::cluster {

// Tells the others of subscriptions, and does not always wait for them.
class HastyRoutes final : public session::RouteFeed {
 public:
  // `known_only`: who subscribes to what the reactor had no subscriber of before does wait.
  HastyRoutes(session::RouteFeed& routes, net::Reactor& reactor, bool known_only)
      : routes_(routes), reactor_(reactor), known_only_(known_only) {}
  void Serve(session::Sessions& sessions) { sessions_ = &sessions; }

  void Changed(std::string_view share, std::string_view filter) override;
  void Await(net::ConnectionHandle connection) override;

 private:
  session::RouteFeed& routes_;
  net::Reactor& reactor_;
  const bool known_only_;
  bool is_new_ = false;
  session::Sessions* sessions_ = nullptr;
};

// Takes a retained message for stored as soon as the store has been asked.
class HastyStoreLink final : public replica::StoreLink {
 public:
  HastyStoreLink(net::Reactor& reactor, replica::ShardLoops& store)
      : StoreLink(reactor, store), reactor_(reactor) {}
  void Serve(session::Sessions& sessions) { sessions_ = &sessions; }

  void SetRetained(const tern::mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;

 private:
  net::Reactor& reactor_;
  session::Sessions* sessions_ = nullptr;
};

// Fault::kRetainedUnordered: subscriptions wait for no floor.
class UnorderedStoreLink final : public replica::StoreLink {
 public:
  using StoreLink::StoreLink;

  [[nodiscard]] bool NeedsRetainedFloor() const override { return false; }
};

// Fault::kEndUnfenced: the link that ends a connection has not seen its messages.
class UnfencedStoreLink final : public replica::StoreLink {
 public:
  UnfencedStoreLink(net::Loop& reactor, replica::ShardLoops& store)
      : StoreLink(reactor, store), publishes_(reactor, store) {}

  void Submit(replica::Request&& request) override;

 private:
  replica::StoreLink publishes_;
};

// The command with `change` applied to each of its entries.
[[nodiscard]] SharedBytes RewriteEntries(const SharedBytes& command,
                                         const std::function<void(replica::ShardEntry&)>& change);

// Changes what is proposed: Fault::kOutboxUnnumbered, kLeadersTime, kLocalLimits,
// kStatesUncompared, or a fault of streams.
class CarelessGroups final : public RewritingGroups {
 public:
  CarelessGroups(net::Loop& loop, const replica::Backing& backing, const replica::GroupPeers& seats,
                 Fault fault)
      : RewritingGroups(loop, backing, seats, {}, fault), clock_(loop), fault_(fault) {}

  raft::Refusal Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                        group::Tag first_tag, group::Urgency urgency) override;

 private:
  const net::Loop& clock_;
  const Fault fault_;
};

// Fault::kOldRoutesIgnored: removes a shard's routes unless they are its newest leader's.
class OldRouteFilter {
 public:
  void Apply(const std::string& sender, peer::Frame& frame);

 private:
  struct Leadership {
    std::string node;
    std::uint64_t term = 0;
  };

  std::map<std::uint32_t, Leadership> newest_;  // by shard
};

// The only filter that Fault::kScanNotRepeated affects.
inline constexpr std::string_view kMergedScanFilter = "merged/#";

// Leaves out of a frame between nodes what one with this fault would not have said.
void LeaveOut(Fault fault, peer::Frame& frame);

}  // namespace tern::sim::cluster
