#include "broker/node/cluster_node.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "broker/config/field.h"
#include "cluster/bootstrap/membership_watch.h"
#include "cluster/life/succession.h"
#include "storage/base/log.h"

namespace tern::node {

std::size_t FrameBytes(const config::Settings& settings) {
  // A node with a lower limit of its own still replicates what the others accept by default.
  return std::max(settings.mqtt.max_packet_size, config::Mqtt::kDefaultPacketSize) +
         (std::size_t{1} << 20U);
}

std::unique_ptr<peer::Channel> OpenClusterPort(const config::Settings& settings,
                                               const Membership& membership,
                                               const journal::Boot& boot, life::FrontDesk& desk) {
  peer::ChannelOptions options;
  options.self = bootstrap::MakeIdentity(membership, {boot.number, boot.nonce});
  options.listen = FormatHostPort(settings.cluster.listen);
  options.advertise = membership.self.address;
  options.tls = TlsFilesOf(settings.cluster);
  options.answer = [&desk,
                    own = membership.record.cluster](std::span<const std::uint8_t> question) {
    // Not left to the desk, which has no answer to a first question.
    const std::optional<life::Newcomer> asker = life::DecodeNewcomer(question);
    const auto fenced = asker ? life::FenceOldMember(own, *asker) : std::nullopt;
    return fenced ? life::EncodeAdmission(*fenced) : desk.Answer(question);
  };
  options.limits.frame_bytes = FrameBytes(settings);
  std::unique_ptr<peer::Channel> channel;
  int port = 0;
  const Status status = peer::OpenChannel(options, channel, port);
  if (!status.ok()) throw std::runtime_error("cluster.listen: " + status.sentence());
  return channel;
}

ClusterNode::ClusterNode(const OpenPort& open_port, Options options, const Membership& membership,
                         const journal::Boot& boot, net::Licence::Clock clock_ms)
    : options_(std::move(options)),
      id_(membership.record.IdAt(*membership.record.PlaceOf(membership.self.name))),
      licence_(clock_ms),
      channel_(open_port(desk_)),
      questions_(*channel_, options_.question_bytes),
      environment_{*channel_,
                   membership.record,
                   membership.self.name,
                   {boot.number, boot.nonce},
                   licence_,
                   [this](std::uint64_t until_ms) { OnLease(until_ms); },
                   [this] { OnEnd(); },
                   [this](net::ConnectionHandle connection) {
                     const Home& home =
                         reactors_[connection.reactor() - reactors_.front().reactor->id()];
                     home.reactor->PostCall([sessions = home.sessions, connection] {
                       sessions->events().OnRoutesKnown(connection);
                     });
                   },
                   &desk_,
                   options_.keepers,
                   options_.formats,
                   [this](directory::Node::Duty duty) { OnDuty(duty); },
                   [this] { OnLeft(); }} {
  environment_.body_limits = options_.body_limits;
  environment_.placement = options_.placement;
  environment_.disk_alarm = options_.disk_alarm;
}

void ClusterNode::AddReactor(net::Reactor& reactor, session::Sessions& sessions) {
  reactors_.push_back({&reactor, &sessions, std::make_unique<ClientDrain>(sessions)});
}

void ClusterNode::Start() {
  channel_->Start();
}

void ClusterNode::BeginShutdownDrain(std::uint64_t time_ms) {
  for (const Home& home : reactors_) home.drain->BeginShutdown(time_ms);
}

bool ClusterNode::IsDrainComplete() const {
  return std::ranges::all_of(reactors_,
                             [](const Home& home) { return home.drain->left().Value() == 0; });
}

void ClusterNode::Stop() {
  channel_->Stop();
  // Their timers belong to reactors, which end before this.
  for (Home& home : reactors_) home.drain.reset();
}

// An idle reactor sleeps until it is told that a freeze has begun or ended.
void ClusterNode::OnLease(std::uint64_t until_ms) {
  const std::uint64_t previous_ms = licence_.until_ms();
  licence_.SetUntil(until_ms);
  // The clock is read last, because the previous lease may expire until the new one is stored.
  if (until_ms != 0 && licence_.NowMs() < previous_ms) return;
  for (const Home& home : reactors_) home.reactor->PostCall([] {});
}

void ClusterNode::OnEnd() {
  for (const Home& home : reactors_) {
    home.reactor->PostCall([sessions = home.sessions] {
      sessions->DropAll("the node lost contact with its cluster");
    });
  }
}

void ClusterNode::OnDuty(directory::Node::Duty duty) {
  const bool drains = duty != directory::Node::Duty::kFull;
  log::Info("node mode changed", {{"duty", directory::Name(duty)}});
  draining_.Set(drains ? 1 : 0);
  drained_ms_ = licence_.NowMs() + ClientDrain::kTimeMs;
  for (const Home& home : reactors_) {
    if (drains) {
      home.drain->Begin();
    } else {
      home.drain->End();
    }
  }
}

bool ClusterNode::TellDisk() {
  disk::IoPool::Task tell = [this] {
    if (options_.keep_left) options_.keep_left();
    disk_knows_.Set(1);
  };
  if (options_.io != nullptr) return options_.io->TryRun(tell);
  disk_knows_.Set(1);
  return true;
}

// Its disk is told at once, so that a crash changes nothing any more, and its clients have their
// time. Then it ends as if it had been asked to.
void ClusterNode::OnLeft() {
  if (!told_disk_) told_disk_ = TellDisk();
  if (disk_knows_.Value() == 0) return;
  if (left_ || (!IsDrainComplete() && licence_.NowMs() < drained_ms_)) return;
  left_ = true;
  log::Info("this node has left the cluster permanently");
  kill(getpid(), SIGTERM);
}

}  // namespace tern::node
