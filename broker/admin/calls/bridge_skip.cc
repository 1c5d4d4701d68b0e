#include "broker/admin/calls/bridge_skip.h"

#include <chrono>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/bridge_queues.h"
#include "broker/admin/calls/commit_reply.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

constexpr auto kSkipGracePeriod = std::chrono::seconds(2);
constexpr auto kSkipDeadline = std::chrono::seconds(4);
constexpr auto kSkipRetryInterval = std::chrono::milliseconds(20);

struct SkipTarget {
  std::string client_id;
  std::string kind;  // "bridge" or "client"
  std::string name;
  bool must_be_stuck = false;
};

// On the store's loop. kUnavailable: nothing was proposed, and another attempt may succeed.
void ProposeSkip(replica::Store& store, const SkipTarget& target, const FirstBridgeMessage& first,
                 bool disconnect, const std::shared_ptr<CommitReply>& reply) {
  using Result = replica::BridgeQueueEditor::SkipResult;
  auto editor = store.EditShardOf(target.client_id).EditQueue(target.client_id);
  if (editor && target.must_be_stuck && !editor->IsStuckAt(first.sequence)) {
    return reply->Set({Outcome::Kind::kConflict,
                       "nothing was skipped: client " + target.name +
                           " is not known to be stuck at its first message; see 'ternctl sessions "
                           "queue', and add --force to discard it anyway"});
  }
  switch (editor ? editor->Skip(first.session, first.sequence, disconnect) : Result::kBusy) {
    case Result::kProposed:
      // Logged here, because the commit may outlast the call.
      return editor->AwaitCommit([reply, target, message = first.message] {
        log::Warn("an administrator discarded a queued message of a " + target.kind,
                  {{target.kind, target.name},
                   {"topic", message.topic()},
                   {"qos", message.qos()},
                   {"payload_bytes", message.payload_bytes()}});
        reply->Set({});
      });
    case Result::kNotFirst:
      return reply->Set({Outcome::Kind::kConflict,
                         "nothing was skipped: " + target.kind + " " + target.name +
                             " is making progress, and its first message has left the queue"});
    case Result::kBusy:
    case Result::kSending:
      return reply->Set({Outcome::Kind::kUnavailable,
                         "nothing was skipped: the " + target.kind +
                             " is reconnecting or its store leader is changing; retry later"});
  }
}

Outcome SkipFirstMessage(replica::ShardLoop& store, const SkipTarget& target,
                         ternmq::admin::v1::BridgeMessage& skipped) {
  std::optional<FirstBridgeMessage> first;
  if (Outcome read = ReadFirstMessage(store, target.client_id, first); !read.done()) return read;
  if (!first) {
    return {Outcome::Kind::kConflict, "nothing was skipped: " + target.kind + " " + target.name +
                                          " has no undelivered message"};
  }
  skipped = first->message;
  const auto start = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(kSkipRetryInterval)) {
    const auto waited = std::chrono::steady_clock::now() - start;
    const auto outcome = Await<Outcome>(
        store.loop(), [&store, target, message = *first,
                       disconnect = waited >= kSkipGracePeriod](std::promise<Outcome> promise) {
          ProposeSkip(store.store(), target, message, disconnect,
                      std::make_shared<CommitReply>(std::move(promise)));
        });
    if (!outcome) return TooSlow();
    if (outcome->kind() != Outcome::Kind::kUnavailable || waited >= kSkipDeadline) return *outcome;
  }
}

}  // namespace

Outcome SkipBridgeMessage(replica::ShardLoop& store, const std::string& name,
                          ternmq::admin::v1::BridgeMessage& skipped) {
  Outcome outcome = SkipFirstMessage(store, {GetBridgeSessionId(name), "bridge", name}, skipped);
  if (outcome.kind() == Outcome::Kind::kNotFound) return ReportUnknownBridge(name);
  return outcome;
}

Outcome SkipSessionMessage(replica::ShardLoop& store, const std::string& client_id, bool force,
                           ternmq::admin::v1::SkippedMessage& skipped) {
  ternmq::admin::v1::BridgeMessage first;
  Outcome outcome = SkipFirstMessage(store, {client_id, "client", client_id, !force}, first);
  skipped.set_topic(first.topic());
  skipped.set_qos(first.qos());
  skipped.set_payload_bytes(first.payload_bytes());
  return outcome;
}

}  // namespace tern::admin
