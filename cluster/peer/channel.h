// The way between nodes: opaque frames on lanes, in order, with credit.
//
//   Link::Send -> queue of the lane -> one write at a time -> ... -> OnFrames -> Batch dropped
//        ^                                                                            |
//        +------------------------------ credit ---------------------------------------+
//
// A channel listens for its peers and dials each of them, with growing pauses, as long as they are
// its peers. What it sends goes over the streams that it opened itself. A lane loses frames only by
// breaking: what was queued or under way is then dropped, and OnDown()/OnUp() of both ends say so.
// What must arrive is numbered by who sends it (cluster/stream).
//
// Production: OpenChannel(), over gRPC. Its double in tests/peer passes the same contract tests.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/peer/batch.h"
#include "cluster/peer/refusal.h"
#include "cluster/peer/types.h"
#include "storage/base/status.h"

namespace tern::peer {

enum class SendResult : std::uint8_t {
  kQueued,
  kFull,      // a bound is reached; Owner::OnRoom() says when there is room again
  kDown,      // the lane is not open; Owner::OnUp() says when it is
  kTooLarge,  // can never be sent
};

enum class Direction : std::uint8_t { kTo, kFrom };

// What happens on the lanes of one class. Called on the peer thread, which must not wait: post to a
// loop of your own. A callback may call the channel and its links.
class Owner {
 public:
  virtual ~Owner() = default;
  virtual void OnFrames(Batch batch) = 0;
  // The lane to or from `peer` is open. Frames of a lane lie between its OnUp(kFrom) and its
  // OnDown(kFrom).
  virtual void OnUp(const Identity& peer, Lane lane, Direction direction) = 0;
  virtual void OnDown(const Identity& peer, Lane lane, Direction direction) = 0;
  // After kFull: half of the lane's queue is free.
  virtual void OnRoom(const Identity& peer, Lane lane) = 0;
};

// The way to one peer. Any thread, no wait. Stays valid as long as it is held; when its peer is
// removed or the channel stops, everything is kDown.
class Link {
 public:
  virtual ~Link() = default;
  [[nodiscard]] virtual const std::string& node() const = 0;
  // Queues a frame; the bytes are shared, not copied. Nothing moves before Flush(), unless a write
  // is under way: then the frame goes with the next one.
  virtual SendResult Send(Lane lane, FrameKind kind, SharedBytes bytes) = 0;
  // Once at the end of a turn that has sent something.
  virtual void Flush(Lane lane) = 0;
  // The lane is open, and the peer's stream of that lane has not broken since.
  [[nodiscard]] bool Up(Lane lane) const { return FindPeerBoot(lane).has_value(); }
  // The process at the other end, while the lane is up.
  [[nodiscard]] virtual std::optional<Boot> FindPeerBoot(Lane lane) const = 0;
};

// Since the channel was opened.
struct LaneTotals {
  std::uint64_t frames = 0;
  std::uint64_t bytes = 0;    // of payloads
  std::uint64_t batches = 0;  // writes or reads
  std::uint64_t dropped = 0;  // to: queued when the lane broke
  std::uint64_t full = 0;     // to: refused, no room in the queue
  std::uint64_t ups = 0;      // how often it was opened

  LaneTotals& operator+=(const LaneTotals& other);
};

struct LaneReport {
  std::string node;
  Lane lane;
  Direction direction = Direction::kTo;
  bool up = false;
  std::size_t queued_frames = 0;  // kTo: waiting; kFrom: held by the owner
  std::size_t queued_bytes = 0;
  LaneTotals totals;
};

// TLS connections of the cluster port; all zero without TLS.
struct HandshakeTotals {
  std::uint64_t dialled = 0;
  std::uint64_t accepted = 0;
  std::uint64_t waiting = 0;  // now; the listen backlog counts as one
};

struct ChannelReport {
  std::vector<LaneReport> lanes;
  RefusalCounts refused;      // streams that we refused, by reason
  RefusalCounts refused_us;   // streams of ours that were refused
  std::uint64_t garbage = 0;  // what came to the port and was no stream of ours
  std::uint64_t broken = 0;   // streams that were ended because of what came on them
  HandshakeTotals handshakes = {};
};

class Channel {
 public:
  virtual ~Channel() = default;

  // Before Start(). Without an owner, frames of a class are dropped.
  virtual void SetOwner(LaneClass kind, Owner* owner) = 0;
  virtual void Start() = 0;
  // No callback runs when it has returned, and none afterwards.
  virtual void Stop() = 0;

  // Replaces the set of peers; those that stay keep their streams unless their address or their
  // least incarnation says otherwise. An address holds until that peer tells its own. Any thread.
  virtual void SetPeers(std::vector<Peer> peers) = 0;
  // nullptr if it is no peer. Any thread.
  [[nodiscard]] virtual std::shared_ptr<Link> Find(std::string_view node) = 0;
  [[nodiscard]] virtual ChannelReport Report() const = 0;
};

// Mutual TLS: each side shows a certificate of `ca_file`, the dialled side one for the dialled
// host. The files are looked at every second, and new ones hold from the next connection on.
struct TlsFiles {
  std::string ca_file;  // empty: no TLS
  std::string certificate_file;
  std::string key_file;
};

struct ChannelOptions {
  Identity self;
  std::string listen = "127.0.0.1:0";
  // host:port. Peers that this channel reaches dial it there from then on; empty: they are not
  // told.
  std::string advertise;
  TlsFiles tls;
  Limits limits;
  // Pause before dialling again: the first, doubled each time up to the last, less up to a half by
  // chance. A refusal counts as many failures. A new process of the peer that introduces itself
  // ends the pause.
  std::chrono::milliseconds redial_first{50};
  std::chrono::milliseconds redial_last{2000};
  // From being dialled to the answer.
  std::chrono::milliseconds handshake_max{5000};
  // From dialling to the answer. It includes the wait in a busy peer's listen backlog, where giving
  // up only adds work. An unreachable host fails much sooner, like a silent connection.
  std::chrono::milliseconds dial_max{15'000};
  // A connection on which nothing comes is asked after the first, and ends after the second.
  // With TLS it lasts longer if only the process is silent, and its host still acknowledges.
  std::chrono::milliseconds silence_ask{1000};
  std::chrono::milliseconds silence_end{2000};
  std::size_t handshakes_max = 64;  // streams that have not introduced themselves yet
  // What is said to somebody who is no peer and has a question (Meeting::Ask with Subject::kJoin).
  // On the peer thread; waits for nobody. Empty bytes, or no function: nothing is.
  std::function<std::vector<std::uint8_t>(std::span<const std::uint8_t> question)> answer;
};

// Listens at once (so that `port` is known) and does nothing more before Start(). On an error,
// which names the address or the file, `channel` is left alone.
Status OpenChannel(const ChannelOptions& options, std::unique_ptr<Channel>& channel, int& port);

}  // namespace tern::peer
