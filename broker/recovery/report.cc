#include "broker/recovery/report.h"

#include <algorithm>
#include <sstream>

namespace tern::recovery {
namespace {

bool IsShardVoter(const directory::Directory& directory, const home::Id& disk,
                  std::uint32_t shard) {
  const directory::Node* const self = directory.nodes().FindDisk(disk);
  const directory::ShardPlace* const place =
      directory.placement().Find(directory::ShardNumber(static_cast<std::uint16_t>(shard)));
  const directory::Seat* const seat =
      self == nullptr || place == nullptr ? nullptr : place->On(self->id);
  return seat != nullptr && seat->voter && !seat->leaving;
}

template <typename Item>
std::string JoinWithCommas(const std::vector<Item>& items) {
  std::ostringstream out;
  for (std::size_t i = 0; i < items.size(); ++i) out << (i == 0 ? "" : ", ") << items[i];
  return items.empty() ? "none" : out.str();
}

}  // namespace

Status MakeReport(const StoredGroups& stored, const home::Identity& identity,
                  const replica::ShardLimits& limits, Report& report) {
  if (Status status = VerifyTables(stored.tables); !status.ok()) return status;
  Metadata metadata;
  LogEnd end;
  if (Status status = ReplayMetadata(stored, metadata, end); !status.ok()) return status;
  if (!metadata.directory.founded()) {
    return {Status::Kind::kNotFound, "this node has never received any data from its cluster"};
  }
  for (const auto& [id, node] : metadata.directory.nodes().all()) {
    if (node.Gone() || node.disk == identity.directory) continue;
    report.other_members.push_back(node.name + " (" + node.address + ")");
  }
  report.users = metadata.accounts->users.size();
  report.stream_count = metadata.definitions.streams.size();
  report.last_stream_id = metadata.definitions.last_id;
  report.log_position = end.index;
  report.uncommitted = end.uncommitted;
  const auto states = stored.tables.Shards();
  report.shards = std::max(identity.shards, states.empty() ? 0 : states.rbegin()->first.raw());
  for (std::uint32_t number = 0; number < report.shards; ++number) {
    replica::Shard shard(limits);
    if (Status status = ReplayShard(stored, number, shard, end); !status.ok()) return status;
    // A frozen shard still has its child's sessions, and splits again in the new cluster.
    if (const auto& split = shard.split();
        split && split->stage != replica::ShardSplit::Stage::kFrozen)
      report.shards = std::max(report.shards, split->child + 1);
    if (Status status = FinishSplits(number, identity.shards, report.shards, shard); !status.ok())
      return status;
    if (end.index == 0) {
      report.lost_shards.push_back(number);
    } else if (!IsShardVoter(metadata.directory, identity.directory, number)) {
      report.outdated_shards.push_back(number);
    }
    // Only the directory tells of a child if the node has neither it nor its parent.
    if (number + 1 == report.shards &&
        report.shards < metadata.directory.placement().CountServingShards() &&
        std::ranges::binary_search(report.lost_shards,
                                   directory::GetParent(identity.shards, report.shards))) {
      ++report.shards;
    }
    report.last_outbox.push_back(shard.outbox().last_number());
    for (const auto& [key, stream_log] : shard.streams().logs()) {
      report.last_stream_id = std::max(report.last_stream_id, key.id);
    }
    for (const auto& [key, position] : shard.streams().queues()) {
      report.last_stream_id = std::max(report.last_stream_id, key.id + 1);  // its dead letters
    }
    report.sessions += shard.totals().sessions;
    report.queued += shard.totals().queued;
    report.retained += shard.retained().values().size();
    report.log_position += end.index;
    report.uncommitted += end.uncommitted;
  }
  return {};
}

std::string FormatReport(const home::Identity& identity, const Report& report) {
  std::ostringstream out;
  out << "Node " << identity.node << " of cluster " << home::ToText(identity.cluster) << "\n"
      << "  members to exclude: " << JoinWithCommas(report.other_members) << "\n"
      << "  log position: " << report.log_position << "\n"
      << "\nKept:\n"
      << "  shards: " << report.shards - report.lost_shards.size() << " of " << report.shards
      << "\n"
      << "  durable sessions: " << report.sessions << "\n"
      << "  queued messages: " << report.queued << "\n"
      << "  retained messages: " << report.retained << "\n"
      << "  run-time users: " << report.users << "\n"
      << "  streams, with those of queues and dead letters: " << report.stream_count << "\n"
      << "  log entries not known to be committed: " << report.uncommitted
      << " (applied: clients may have their acknowledgement)\n"
      << "\nLost, or possibly lost:\n"
      << "  shards without a replica here, which start empty: "
      << JoinWithCommas(report.lost_shards) << "\n"
      << "  shards whose replica here was no voter, and may be far behind: "
      << JoinWithCommas(report.outdated_shards) << "\n"
      << "  Acknowledged writes that had not reached this node: the last moments if it was in\n"
      << "  sync, otherwise everything since it was stopped or cut off.\n"
      << "  Messages may be delivered again, also with QoS 2. The wills of all clients that were\n"
      << "  connected are published.\n";
  return out.str();
}

}  // namespace tern::recovery
