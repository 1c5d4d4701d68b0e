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

// On the store's loop. kUnavailable: nothing was proposed, and another attempt may succeed.
void ProposeSkip(replica::Store& store, const std::string& name, const FirstBridgeMessage& first,
                 bool disconnect, const std::shared_ptr<CommitReply>& reply) {
  using Result = replica::BridgeQueueEditor::SkipResult;
  const std::string client_id = GetBridgeSessionId(name);
  auto editor = store.EditShardOf(client_id).EditBridgeQueue(client_id);
  switch (editor ? editor->Skip(first.session, first.sequence, disconnect) : Result::kBusy) {
    case Result::kProposed:
      // Logged here, because the commit may outlast the call.
      return editor->AwaitCommit([reply, name, message = first.message] {
        log::Warn("an administrator discarded a queued message of a bridge",
                  {{"bridge", name},
                   {"topic", message.topic()},
                   {"qos", message.qos()},
                   {"payload_bytes", message.payload_bytes()}});
        reply->Set({});
      });
    case Result::kNotFirst:
      return reply->Set({Outcome::Kind::kConflict,
                         "nothing was skipped: bridge " + name +
                             " is making progress, and its first message has left the queue"});
    case Result::kBusy:
    case Result::kSending:
      return reply->Set({Outcome::Kind::kUnavailable,
                         "nothing was skipped: the bridge is reconnecting or its store leader is "
                         "changing; retry later"});
  }
}

}  // namespace

Outcome SkipBridgeMessage(replica::ShardLoop& store, const std::string& name,
                          ternmq::admin::v1::BridgeMessage& skipped) {
  std::optional<FirstBridgeMessage> first;
  if (Outcome read = ReadFirstBridgeMessage(store, name, first); !read.done()) return read;
  if (!first) {
    return {Outcome::Kind::kConflict,
            "nothing was skipped: bridge " + name + " has no undelivered message"};
  }
  skipped = first->message;
  const auto start = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(kSkipRetryInterval)) {
    const auto waited = std::chrono::steady_clock::now() - start;
    const auto outcome = Await<Outcome>(
        store.loop(), [&store, name, message = *first,
                       disconnect = waited >= kSkipGracePeriod](std::promise<Outcome> promise) {
          ProposeSkip(store.store(), name, message, disconnect,
                      std::make_shared<CommitReply>(std::move(promise)));
        });
    if (!outcome) return TooSlow();
    if (outcome->kind() != Outcome::Kind::kUnavailable || waited >= kSkipDeadline) return *outcome;
  }
}

}  // namespace tern::admin
