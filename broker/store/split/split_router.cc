#include "broker/store/split/split_router.h"

#include <algorithm>
#include <memory>

#include "broker/store/store.h"

namespace tern::replica {
namespace {

Recipients GetRecipients(const request::Publish& publish) {
  return publish.recipients != nullptr ? *publish.recipients : Recipients();
}

// The leader of `shard` then matches the topic again.
void Readdress(request::Publish& publish, std::uint32_t shard, Recipients recipients) {
  publish.to = session::DestinationOf(shard, session::SectionName::kElsewhere);
  publish.slots.clear();
  publish.recipients = std::make_shared<const Recipients>(std::move(recipients));
}

}  // namespace

void SplitRouter::Submit(std::uint32_t shard, Request&& request) {
  auto* const publish = std::get_if<request::Publish>(&request);
  if (publish != nullptr && (shard >= node_.shards || CountRouted(*publish) < node_.shards))
      [[unlikely]] {
    return SubmitPublish(shard, std::move(*publish));
  }
  store_.shard(node_.map.GetAncestor(shard, node_.shards)).Submit(std::move(request));
}

void SplitRouter::SubmitPublish(std::uint32_t shard, request::Publish&& publish) {
  if (shard >= node_.shards) {
    if (publish.ticket.number == 0) return node_.counters.Drop(session::DropReason::kLeaderChanged);
    waiting_.push_back(std::move(publish));
    return;
  }
  const std::uint32_t routed = CountRouted(publish);
  if (shard >= routed) {
    // The match saw only some of its routes. The other subscribers get the parent's copy.
    Readdress(publish, shard, {.groups = GetRecipients(publish).groups, .plain = false});
  }
  for (std::uint32_t child = routed; child < node_.shards; ++child) {
    if (node_.map.GetAncestor(child, routed) != shard) continue;
    if (auto copy = Copy(publish, child)) store_.shard(child).Submit(*std::move(copy));
  }
  store_.shard(shard).Submit(std::move(publish));
}

std::uint32_t SplitRouter::CountRouted(const request::Publish& publish) const {
  return std::max<std::uint32_t>(publish.origin.routed_shards, node_.map.at_start);
}

std::optional<request::Publish> SplitRouter::Copy(request::Publish& publish, std::uint32_t child) {
  Recipients recipients = GetRecipients(publish);
  if (child < CountRouted(publish) || (!recipients.plain && !recipients.every_group))
    return std::nullopt;
  // The parent has the picks, and passes on one whose member has moved (G2).
  recipients.skipped.insert(recipients.skipped.end(), recipients.groups.begin(),
                            recipients.groups.end());
  recipients.groups.clear();
  publish.origin.is_unconfirmed = false;  // Neither half can tell that nobody subscribes.
  request::Publish copy = publish;
  Readdress(copy, child, std::move(recipients));
  if (copy.ticket.number != 0) ++copies_[{copy.ticket.connection.raw(), copy.ticket.number}];
  return copy;
}

bool SplitRouter::AbsorbAnswer(const Event& event) {
  const std::uint64_t connection = event.connection.raw();
  if (std::holds_alternative<event::Ended>(event.body))
    copies_.erase(copies_.lower_bound({connection, 0}), copies_.lower_bound({connection + 1, 0}));
  const auto* const answer = std::get_if<event::Published>(&event.body);
  const auto copied =
      answer == nullptr ? copies_.end() : copies_.find({connection, answer->ticket});
  if (copied == copies_.end()) return false;
  if (--copied->second == 0) copies_.erase(copied);
  return true;
}

void SplitRouter::DropWaiting(net::ConnectionHandle connection) {
  if (waiting_.empty()) return;
  node_.counters.Drop(session::DropReason::kLeaderChanged,
                      std::erase_if(waiting_, [connection](const request::Publish& publish) {
                        return publish.ticket.connection == connection;
                      }));
}

void SplitRouter::Divide(std::uint32_t child,
                         absl::FunctionRef<bool(net::ConnectionHandle)> is_ending) {
  const auto is_moved = [&](std::string_view client_id) {
    return node_.map.ShardOfClient(client_id, child + 1) == child;
  };
  const auto copy = [&](request::Publish& publish) { return Copy(publish, child); };
  store_.shard(node_.map.GetAncestor(child, child))
      .Split(store_.shard(child), {is_moved, is_ending, copy});
  for (request::Publish& publish : std::exchange(waiting_, {})) {
    const std::uint32_t shard = GetTarget(publish);
    SubmitPublish(shard, std::move(publish));
  }
}

void SplitRouter::Clear() {
  waiting_.clear();
  copies_.clear();
}

}  // namespace tern::replica
