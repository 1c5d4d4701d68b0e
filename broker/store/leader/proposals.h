// What the leader of one shard has put into the shard's log, or is about to, and who waits for it.
//
//   Add, Acknowledge -> the turn's commands --Flush--> the log --Pop--> the answer
//
// All commands of a turn are one proposal. Acknowledgements of a turn are gathered into one entry,
// which goes before the turn's other commands: what is decided later sees them applied. A turn that
// has nothing but what may wait is proposed lazily.
//
// Entries come back in their order, so what waits for them is a queue. Small ones are batched
// into one Raft entry, and share its tag.
// Refused commands stay and are proposed again at the next Flush(); they are as bounded as the
// requests of the connections that wait for them.
#pragma once

#include <absl/functional/function_ref.h>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "broker/mqtt/protocol.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/waiters.h"
#include "broker/store/state/batch.h"
#include "broker/store/state/entry.h"
#include "cluster/group/hosted_group.h"
#include "cluster/raft/ready.h"
#include "storage/base/block_queue.h"
#include "storage/base/fields.h"
#include "storage/base/shared_bytes.h"

namespace tern::replica {

// Wills, sessions or retained messages that one entry ends at most, because it is applied at once.
inline constexpr std::uint32_t kItemsPerEntryMax = 1000;

// What an entry was proposed for, by its kind. A LedClient that is named counts the entry in
// `in_log` and lives until it is applied.
struct OpenProposal {
  LedClient* client;
  net::ConnectionHandle connection;
  std::uint32_t window;
};
struct CloseProposal {
  LedClient* client;
  net::ConnectionHandle connection;
};
struct SubscribeProposal {
  LedClient* client;
  SessionId session;
  net::ConnectionHandle connection;
  std::vector<mqtt::Reason> codes;          // of all filters; kSuccess: the entry says
  std::vector<std::string> filters;         // of the entry
  std::vector<routing::Slot> pending = {};  // in the FloorTable
};
struct UnsubscribeProposal {
  LedClient* client;
  SessionId session;
  net::ConnectionHandle connection;
  std::vector<std::string> filters;
};
struct EnqueueProposal {
  struct Traced {
    session::MessageRef message;
    std::uint32_t publisher;  // Origin::client_hash
  };
  std::uint32_t waiter = Waiters::kNobody;
  bool counted = false;                  // in LedSession::enqueues_in_log of its targets
  SessionId first;                       // whom it is for
  std::vector<SessionId> more;           // besides
  std::unique_ptr<const Traced> traced;  // null while nobody traces messages
  session::MessageRef message;           // see Proposals::FindMessage()
};
struct AppendProposal {
  session::Ticket ticket;
  std::uint32_t waiter = Waiters::kNobody;
};
struct AcknowledgeProposal {
  struct Item {
    LedClient* client;
    net::ConnectionHandle connection;
    std::uint64_t sequence;
    bool received;            // else it is out of the queue
    std::uint32_t count = 1;  // of consecutive sequence numbers
  };
  std::vector<Item> items;
};
struct TakeQos2Proposal {
  session::Ticket ticket;
  session::Origin origin;
  session::MessageRef message = {};  // see Proposals::FindMessage()
};
struct ReleaseQos2Proposal {
  net::ConnectionHandle connection;
  std::uint16_t packet_id;
};
struct RetainProposal {
  std::string topic;
  session::Ticket ticket;
  std::uint64_t order = 0;  // see RetainedView
  std::uint32_t waiter = Waiters::kNobody;
  bool shown = false;  // readers have the value, the log did not
};
struct ReplayProposal {
  LedClient* client;
  SessionId session;
  bool ends_batch = true;  // no further page of the session follows it in the log
};
struct PassTimeProposal {};
struct LoseProposal {
  Incarnation incarnation;
};
struct CompareProposal {};
struct PickProposal {
  std::uint64_t number;  // in the outbox
};
struct BarrierProposal {
  std::function<void()> on_applied;
};
struct OtherProposal {};  // nobody waits for it

using Proposal =
    std::variant<OtherProposal, EnqueueProposal, AcknowledgeProposal, OpenProposal, CloseProposal,
                 SubscribeProposal, UnsubscribeProposal, TakeQos2Proposal, ReleaseQos2Proposal,
                 RetainProposal, ReplayProposal, PassTimeProposal, LoseProposal, CompareProposal,
                 PickProposal, BarrierProposal, AppendProposal>;

class Proposals {
 public:
  using Urgency = group::Urgency;

  // Appends all commands to the log or none. The first tag is for the first command, the next one
  // for the second, and so on.
  using Append = absl::FunctionRef<raft::Refusal(std::span<const SharedBytes> commands,
                                                 group::Tag first_tag, Urgency urgency)>;

  // Entries share a Raft entry until it has `batch_bytes`, or nearly four times as much if
  // none of them can keep its buffer alive.
  explicit Proposals(std::size_t batch_bytes) : batch_bytes_(batch_bytes) {}

  // Shard time of what is added from now on.
  void SetTime(std::uint64_t now_ms) { now_ms_ = now_ms; }

  template <typename Fields, typename Kind>
  void Add(const Fields& fields, Kind&& proposal, Urgency urgency = Urgency::kNow) {
    // What clients have acknowledged before is out of their queues before.
    if (!acknowledged_.items.empty()) FlushAcknowledgements();
    Put(fields, std::forward<Kind>(proposal));
    if (urgency == Urgency::kNow) urgency_ = Urgency::kNow;
  }
  // Add() in two steps, for an entry that is held back.
  template <typename Fields>
  [[nodiscard]] SharedBytes Encode(const Fields& fields) {
    SealCommands();
    EncodeFields(now_ms_, fields, encoded_);
    return TakeEncoded();
  }
  void AddEncoded(SharedBytes command, Proposal proposal);
  void Acknowledge(LedClient& client, SessionId session, net::ConnectionHandle connection,
                   std::uint64_t sequence, AcknowledgeEntry::What what);
  // What has been acknowledged is waited for: it is not lazy any more.
  void HurryAcknowledgements() { acknowledge_urgency_ = Urgency::kNow; }

  // Proposes what there is. At the end of a turn.
  void Flush(Append append);
  [[nodiscard]] bool is_idle() const {
    return encoded_ends_.empty() && commands_.empty() && acknowledged_.items.empty();
  }
  // What the next entry, which has this tag, was proposed for. Valid until Pop().
  [[nodiscard]] const Proposal& GetNext(group::Tag tag) const;
  void Pop();
  // The message that the next entry was encoded from, which saves the state a copy. Null if the
  // entry with this tag has none, or is another leader's.
  [[nodiscard]] const session::MessageRef* FindMessage(group::Tag tag) const;
  // False: it was proposed before Clear().
  [[nodiscard]] bool Knows(group::Tag tag) const { return tag.raw() >= first_tag_; }
  // Forgets all proposals. Returns the number of Raft entries that were proposed and will still be
  // applied or dropped.
  std::size_t Clear();

  // So much waits for room in the log that an entry which nobody waits for should be dropped.
  [[nodiscard]] bool is_backlogged() const { return command_bytes_ > kBacklogBytes; }
  [[nodiscard]] std::size_t waiting_bytes() const { return command_bytes_; }

 private:
  static constexpr std::size_t kBacklogBytes = std::size_t{32} << 20U;
  static constexpr std::size_t kKeptBufferBytes = std::size_t{128} << 10U;  // by each shard

  // The state keeps a large payload as a slice of its Raft entry.
  template <typename Fields>
  [[nodiscard]] static bool MayKeepBuffer(const Fields& fields) {
    if constexpr (requires { fields.message; }) {
      return fields.message.payload.size() > mqtt::kInlinePayloadMax;
    }
    return !std::is_same_v<Fields, AcknowledgeEntry> && !std::is_same_v<Fields, ReleaseQos2Entry> &&
           !std::is_same_v<Fields, TrimOutboxEntry>;
  }
  template <typename Fields, typename Kind>
  void Put(const Fields& fields, Kind&& proposal) {
    // The margin lets a full batch fit into an allocation of a power of two.
    const std::size_t bytes_max = MayKeepBuffer(fields) ? batch_bytes_ : batch_bytes_ * 7 / 2;
    if (encoded_.text().size() >= bytes_max) SealCommands();
    if (encoded_ends_.empty()) WriteBatchHeader(encoded_);
    EncodeFields(now_ms_, fields, encoded_);
    encoded_ends_.push_back(encoded_.text().size());
    waiting_.emplace_back(std::forward<Kind>(proposal));
    if (encoded_ends_.back() >= bytes_max) SealCommands();
  }
  // Moves the encoded commands to commands_. They share one allocation.
  void SealCommands();
  void AddCommand(SharedBytes command, std::size_t batch_size);
  [[nodiscard]] SharedBytes TakeEncoded();
  void FlushAcknowledgements();

  const std::size_t batch_bytes_;
  std::uint64_t now_ms_ = 0;
  FieldWriter encoded_;                    // keeps its memory
  std::vector<std::size_t> encoded_ends_;  // of its commands, which follow commands_
  std::vector<SharedBytes> commands_;      // the last ones of batch_sizes_
  std::size_t command_bytes_ = 0;
  BlockQueue<Proposal> waiting_;
  std::deque<std::size_t> batch_sizes_;  // by Raft entry: how many of waiting_ it has
  std::uint64_t first_tag_ = 1;          // of the first of those
  Urgency urgency_ = Urgency::kLazy;
  AcknowledgeEntry acknowledged_;
  AcknowledgeProposal acknowledgers_;
  Urgency acknowledge_urgency_ = Urgency::kLazy;
};

}  // namespace tern::replica
