// What a node has only if it is one of several: the port for the others, its licence to serve, and
// the ways from the store's worker to the reactors.
//
// Life: made before the worker, which refers to it; Start() when groups and reactors are there;
// Stop() when the worker has ended, before it is destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/config/settings.h"
#include "broker/net/licence.h"
#include "broker/net/reactor.h"
#include "broker/node/client_drain.h"
#include "broker/node/cluster_settings.h"
#include "broker/session/sessions.h"
#include "broker/store/membership/cluster_membership.h"
#include "cluster/peer/channel.h"
#include "cluster/question/questions.h"
#include "storage/disk/io_pool.h"
#include "storage/journal/types.h"

namespace tern::node {

class ClusterNode {
 public:
  // A channel that is not started; whoever asks at its port is answered by the desk.
  using OpenPort = std::function<std::unique_ptr<peer::Channel>(life::FrontDesk& desk)>;

  struct Options {
    std::uint8_t keepers = 3;  // nodes that are to have a copy of each shard
    replica::BodyLimits body_limits = {};
    life::PlacementOptions placement;
    directory::FormatVersion formats = life::kUnderstood;
    std::size_t question_bytes = question::kBytesMax;  // see question::Questions
    // For disk writes; it ends before this object. Null: no disk says that its node has left.
    disk::IoPool* io = nullptr;
    std::function<void()> keep_left;  // there, before this node goes for good
    life::DiskAlarm disk_alarm;
  };

  ClusterNode(const OpenPort& open_port, Options options, const Membership& membership,
              const journal::Boot& boot, net::Licence::Clock clock_ms = &net::Licence::BootTimeMs);
  ~ClusterNode() { Stop(); }
  ClusterNode(const ClusterNode&) = delete;
  ClusterNode& operator=(const ClusterNode&) = delete;

  [[nodiscard]] const replica::ClusterEnvironment& environment() const { return environment_; }
  [[nodiscard]] const net::Licence& licence() const { return licence_; }
  [[nodiscard]] directory::NodeId id() const { return id_; }

  // It was told to serve no clients for a while, or to leave. Any thread.
  [[nodiscard]] bool draining() const { return draining_.Value() != 0; }
  [[nodiscard]] bool is_arbiter() const { return options_.placement.arbiter; }
  [[nodiscard]] question::Questions& questions() { return questions_; }

  // In the order of their numbers, before Start().
  void AddReactor(net::Reactor& reactor, session::Sessions& sessions);
  void Start();
  // Disconnects the clients over `time_ms`, before Stop(). The cluster is not told.
  void BeginShutdownDrain(std::uint64_t time_ms);
  // Any thread, during a drain.
  [[nodiscard]] bool IsDrainComplete() const;
  void Stop();

 private:
  void OnLease(std::uint64_t until_ms);
  void OnEnd();
  void OnDuty(directory::Node::Duty duty);
  void OnLeft();
  // False: not now.
  [[nodiscard]] bool TellDisk();

  const Options options_;
  const directory::NodeId id_;
  net::Licence licence_;
  life::FrontDesk desk_;
  std::unique_ptr<peer::Channel> channel_;
  question::Questions questions_;
  struct Home {
    net::Reactor* reactor;
    session::Sessions* sessions;
    std::unique_ptr<ClientDrain> drain;
  };
  std::vector<Home> reactors_;
  Gauge draining_;
  std::uint64_t drained_ms_ = 0;  // the latest end of that; the store's loop
  bool told_disk_ = false;        // that nobody lacks it
  Gauge disk_knows_;
  bool left_ = false;  // as main was told
  replica::ClusterEnvironment environment_;
};

// The longest frame between nodes: every message of a client has to fit, with what is beside it.
[[nodiscard]] std::size_t FrameBytes(const config::Settings& settings);

// The port for the others. Throws std::runtime_error if it cannot be had.
[[nodiscard]] std::unique_ptr<peer::Channel> OpenClusterPort(const config::Settings& settings,
                                                             const Membership& membership,
                                                             const journal::Boot& boot,
                                                             life::FrontDesk& desk);

}  // namespace tern::node
