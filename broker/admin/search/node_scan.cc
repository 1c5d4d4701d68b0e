#include "broker/admin/search/node_scan.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/row_writers.h"
#include "broker/admin/search/top_rows.h"
#include "broker/session/client.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Work budgets of one turn, about 0.1 ms each. A durable message waits for several turns.
constexpr std::size_t kScannedRowsPerTurn = 200;
constexpr std::size_t kDetailedRowsPerTurn = 50;

void WriteTopRows(const TopRows& top, v1::ScanResponse& response) {
  for (const TopRows::Row& row : top.rows()) {
    v1::ScanRow& message = *response.add_rows();
    message.set_client_id(row.client_id);
    message.set_connection(row.counters.connection);
    message.set_durable(row.counters.durable);
    message.set_queued(row.counters.queued);
    message.set_dropped(row.counters.dropped);
    message.set_dropped_slow(row.counters.dropped_slow);
  }
  response.set_more(top.has_more());
}

class ConnectionScan {
 public:
  explicit ConnectionScan(SearchQuery query) : query_(std::move(query)) {}

  // On the reactor. Returns true at its last client; the next call starts on another reactor.
  bool ScanSlice(const session::Sessions& sessions) {
    const auto clients = sessions.clients();
    const std::size_t end = std::min(clients.size(), slot_ + kScannedRowsPerTurn);
    for (; slot_ < end; ++slot_) {
      if (clients[slot_] != nullptr) Visit(*clients[slot_]);
    }
    if (slot_ < clients.size()) return false;
    slot_ = 0;
    return true;
  }

  void WriteResult(v1::ScanResponse& response) {
    WriteTopRows(top_, response);
    response.set_matched(matched_);
    response.mutable_durable()->Swap(&durable_);
  }

 private:
  void Visit(const session::Client& client) {
    const std::optional<session::ClientView> view = session::GetView(client);
    if (!view || !(view->durable ? query_.durable : query_.ephemeral)) return;
    if (!query_.MatchesNames(view->client_id, view->user_name)) return;
    if (query_.network && !query_.network->Contains(*view->peer)) return;
    if (!view->durable) {
      ++matched_;
      top_.Offer(view->client_id,
                 {client.handle().raw(), false, view->queued, view->dropped, view->dropped_slow});
    } else if (query_.network || view->dropped_slow > 0) {
      durable_.add_connections(client.handle().raw());
      durable_.add_dropped_slow(view->dropped_slow);
    }
  }

  const SearchQuery query_;
  TopRows top_{query_};
  std::uint32_t matched_ = 0;
  v1::DurableConnections durable_;
  std::size_t slot_ = 0;
};

class SessionScan {
 public:
  SessionScan(SearchQuery query, const v1::ScanRequest& request)
      : query_(std::move(query)), node_reactors_(request.node_reactors()) {
    const v1::DurableConnections& durable = request.durable();
    for (int i = 0; i < std::min(durable.connections_size(), durable.dropped_slow_size()); ++i) {
      reported_.emplace_back(durable.connections(i), durable.dropped_slow(i));
    }
    std::ranges::sort(reported_);
  }

  // On each loop in turn. Returns true after its last shard.
  bool ScanSlice(const replica::StoreView& leaders) {
    std::size_t budget = kScannedRowsPerTurn;
    if (std::exchange(loop_, &leaders) != &leaders) shard_ = leaders.range().first;
    shards_ = leaders.shards();
    for (; shard_ < shards_; shard_ = leaders.range().GetNext(shard_)) {
      // A follower may lag, or be about to delete its replica.
      if (!leaders.OfShard(shard_).leads()) {
        matched_by_shard_.erase(shard_);
      } else if (!ScanShard(leaders.shard(shard_).sessions(), budget)) {
        return false;
      }
      resume_at_ = query_.prefix;
    }
    return true;
  }

  void WriteResult(v1::ScanResponse& response) const {
    WriteTopRows(top_, response);
    response.set_shards(shards_);
    response.mutable_matched_by_shard()->insert(matched_by_shard_.begin(), matched_by_shard_.end());
  }

 private:
  using ReportedConnection = std::pair<std::uint64_t, std::uint64_t>;  // handle, QoS 0 drops

  // Returns false if the budget ends first.
  bool ScanShard(const replica::SessionRecords& records, std::size_t& budget) {
    std::uint32_t& matched = matched_by_shard_[shard_];
    const auto& all = records.all();
    for (auto at = all.lower_bound(resume_at_);
         at != all.end() && at->first.starts_with(query_.prefix); ++at) {
      if (budget == 0) {
        resume_at_ = at->first;
        return false;
      }
      --budget;
      if (Visit(*at->second)) ++matched;
    }
    return true;
  }

  bool Visit(const replica::SessionRecord& record) {
    if (!record.durable || !(record.connected() ? query_.connected : query_.offline)) return false;
    if (!query_.MatchesNames(record.client_id, record.user_name)) return false;
    const std::uint64_t connection = record.connection.raw();
    if (!query_.node.empty() && !HasReactorOf(node_reactors_, connection)) return false;
    const auto found =
        std::ranges::lower_bound(reported_, connection, {}, &ReportedConnection::first);
    const bool is_reported = found != reported_.end() && found->first == connection;
    if (query_.network && !is_reported) return false;
    top_.Offer(record.client_id,
               {connection, true, static_cast<std::uint32_t>(record.queue.messages().size()),
                record.queue.dropped(), is_reported ? found->second : 0});
    return true;
  }

  const SearchQuery query_;
  const v1::ReactorRange node_reactors_;
  std::vector<ReportedConnection> reported_;  // sorted
  TopRows top_{query_};
  std::map<std::uint32_t, std::uint32_t> matched_by_shard_;
  const replica::StoreView* loop_ = nullptr;
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 0;
  std::string resume_at_ = query_.prefix;
};

Outcome ScanConnections(NodeCalls& node, const SearchQuery& query, v1::ScanResponse& response) {
  response.mutable_reactors()->set_first(node.reactors().front()->reactor().id());
  response.mutable_reactors()->set_count(static_cast<std::uint32_t>(node.reactors().size()));
  if (!query.connected || (!query.node.empty() && query.node != node.name())) return {};
  const auto deadline = ScanClock::now() + kPatience;
  const auto scan = std::make_shared<ConnectionScan>(query);
  for (const auto& sessions : node.reactors()) {
    const auto slice = [scan, of = sessions.get()] { return scan->ScanSlice(*of); };
    if (!RunSlices(sessions->reactor(), deadline, slice)) return TooSlow();
  }
  scan->WriteResult(response);
  return {};
}

Outcome ScanSessions(NodeCalls& node, const SearchQuery& query, const v1::ScanRequest& request,
                     v1::ScanResponse& response) {
  const auto scan = std::make_shared<SessionScan>(query, request);
  const auto deadline = ScanClock::now() + kPatience;
  for (const auto& each : node.store().all()) {
    const auto slice = [scan, &leaders = each->view()] { return scan->ScanSlice(leaders); };
    if (!RunSlices(each->loop(), deadline, slice)) return TooSlow();
  }
  scan->WriteResult(response);
  return {};
}

// Calls `read(key, response)` on `loop` for each key. Returns false on a timeout.
template <typename Key, typename Read>
bool ReadEach(net::Loop& loop, std::vector<Key> keys, const Read& read,
              v1::ScanResponse& response) {
  if (keys.empty()) return true;
  const auto left = std::make_shared<std::vector<Key>>(std::move(keys));
  const auto rows = std::make_shared<v1::ScanResponse>();
  const auto slice = [left, rows, read] {
    for (std::size_t i = 0; i < kDetailedRowsPerTurn && !left->empty(); ++i) {
      read(left->back(), *rows);
      left->pop_back();
    }
    return left->empty();
  };
  if (!RunSlices(loop, ScanClock::now() + kPatience, slice)) return false;
  response.MergeFrom(*rows);
  return true;
}

Outcome ReadSessionDetails(const replica::ShardLoops& store, const v1::ScanRequest& request,
                           v1::ScanResponse& response) {
  std::vector<std::vector<std::string>> by_loop(store.all().size());
  for (const std::string& client_id : request.client_ids()) {
    by_loop[store.OfClient(client_id).loop().id()].push_back(client_id);
  }
  for (const auto& each : store.all()) {
    const auto read = [&leaders = each->view()](const std::string& client_id,
                                                v1::ScanResponse& rows) {
      const replica::SessionRecord* const record = leaders.FindSession(client_id);
      if (record != nullptr) WriteSessionRow(leaders, *record, *rows.add_sessions());
    };
    net::Loop& loop = each->loop();
    if (!ReadEach(loop, std::move(by_loop[loop.id()]), read, response)) return TooSlow();
  }
  return {};
}

Outcome ReadDetails(NodeCalls& node, const v1::ScanRequest& request, v1::ScanResponse& response) {
  std::vector<std::vector<net::ConnectionHandle>> by_reactor(node.reactors().size());
  for (const std::uint64_t raw : request.connections()) {
    const auto handle = net::ConnectionHandle::FromRaw(raw);
    if (const auto reactor = node.ReactorOf(handle)) by_reactor[*reactor].push_back(handle);
  }
  for (std::size_t i = 0; i < by_reactor.size(); ++i) {
    session::Sessions& sessions = *node.reactors()[i];
    const auto read = [&node, &sessions](net::ConnectionHandle handle, v1::ScanResponse& rows) {
      const session::Client* const client = sessions.Find(handle);
      if (client == nullptr) return;
      if (const auto facts = session::GetFacts(*client))
        WriteClientRow(node, *facts, *rows.add_clients());
    };
    if (!ReadEach(sessions.reactor(), std::move(by_reactor[i]), read, response)) return TooSlow();
  }
  return ReadSessionDetails(node.store(), request, response);
}

}  // namespace

Outcome RunScanStep(NodeCalls& node, const v1::ScanRequest& request, v1::ScanResponse& response) {
  SearchQuery query;
  if (Outcome parsed = ParseSearchQuery(request.query(), query); !parsed.done()) return parsed;
  // Only `prefix` narrows the scan to a range.
  if (!node.GetAccounts()->reserves_tenant_prefix && query.prefix.empty()) {
    query.prefix.swap(query.local_prefix);
  }
  switch (request.step()) {
    case v1::ScanRequest::CONNECTIONS:
      return ScanConnections(node, query, response);
    case v1::ScanRequest::SESSIONS:
      return ScanSessions(node, query, request, response);
    case v1::ScanRequest::DETAILS:
      return ReadDetails(node, request, response);
    default:
      return {Outcome::Kind::kUnavailable,
              "the node does not support this search; it may run an older version"};
  }
}

bool HasReactorOf(const v1::ReactorRange& reactors, std::uint64_t connection) {
  const std::uint32_t reactor = net::ConnectionHandle::FromRaw(connection).reactor();
  return connection != 0 && reactor - reactors.first() < reactors.count();
}

}  // namespace tern::admin
