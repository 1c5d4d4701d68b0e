// Reads the floors of new subscriptions from the shards that their filters can match (G7).
//
// All reads of a turn share one request per shard. A client waits for its SUBACK before it is
// read again, which bounds the reads. A shard that does not answer within kWaitMs is left out of
// the floor, and is not asked again until it has answered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/net/connection_handle.h"
#include "broker/session/observe/counters.h"
#include "broker/session/retained_version.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::replica {

class FloorReader {
 public:
  using Done = std::function<void(session::RetainedFloor floor)>;
  // The response goes to TakeResponse(), never from within the call.
  using SendRequest = std::function<void(std::uint32_t shard, std::uint64_t number)>;

  // A lease and a second: a failover takes less.
  static constexpr std::uint64_t kWaitMs = 3000;

  explicit FloorReader(session::Counters& counters) : counters_(counters) {}

  // `filters` is not empty.
  void Read(net::ConnectionHandle connection, std::vector<std::string> filters, Done done);
  // Completes the connection's read, if it has one, with what is known so far. An incomplete floor
  // skips too little, never too much.
  void FinishNow(net::ConnectionHandle connection);

  void Flush(const ShardMap& layout, std::uint64_t now_ms, const SendRequest& send);
  // Call regularly.
  void Expire(std::uint64_t now_ms);
  void TakeResponse(std::uint64_t number, const session::RetainedFloor& floor);
  // Drops all reads without completing them.
  void Clear();

  [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }

 private:
  struct Query {
    net::ConnectionHandle connection;
    std::vector<std::string> filters;
    Done done;  // empty once it is complete
    session::RetainedFloor floor = {};
    std::size_t awaited = 0;
    bool lacks_shard = false;
  };
  using Queries = std::vector<std::shared_ptr<Query>>;
  struct Request {
    std::uint32_t shard;
    std::uint64_t sent_ms;
    Queries queries;
  };

  void Finish(Query& query);

  session::Counters& counters_;
  Queries unsent_;
  std::map<std::uint64_t, Request> requests_;  // by number
  // By shard: the number of its last request that has expired and is not answered.
  std::map<std::uint32_t, std::uint64_t> overdue_;
  std::unordered_map<net::ConnectionHandle, std::shared_ptr<Query>> by_connection_;
  std::uint64_t last_number_ = 0;
};

}  // namespace tern::replica
