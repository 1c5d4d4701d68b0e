#include "broker/admin/streams/shard_rpc.h"

#include <condition_variable>
#include <mutex>
#include <utility>

namespace tern::admin {

std::vector<StreamReply> CallShards(NodeCalls& node, std::vector<streams::Call> calls,
                                    std::chrono::milliseconds timeout) {
  struct Batch {
    net::ConnectionHandle handle;  // used only on the client's loop
    std::mutex mutex;
    std::condition_variable completed;
    std::vector<StreamReply> replies;
    std::size_t received = 0;
  };
  const auto batch = std::make_shared<Batch>();
  batch->replies.resize(calls.size());
  StoreClient& client = node.client();
  client.loop().PostCall([&client, batch, calls = std::move(calls)]() mutable {
    batch->handle = client.BeginStreamCalls(std::move(calls), [batch](const StreamReply& reply) {
      const std::scoped_lock lock(batch->mutex);
      batch->replies[reply->id - 1] = reply;
      if (++batch->received == batch->replies.size()) batch->completed.notify_one();
    });
  });
  std::unique_lock lock(batch->mutex);
  batch->completed.wait_for(lock, timeout,
                            [&] { return batch->received == batch->replies.size(); });
  std::vector<StreamReply> replies = batch->replies;
  lock.unlock();
  client.loop().PostCall([&client, batch] { client.EndStreamCalls(batch->handle); });
  return replies;
}

}  // namespace tern::admin
