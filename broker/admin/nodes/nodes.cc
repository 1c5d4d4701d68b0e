#include "broker/admin/nodes/nodes.h"

#include <algorithm>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/nodes/errand.h"
#include "storage/base/check.h"

namespace tern::admin {
namespace {

using Kind = Outcome::Kind;
using question::Reply;

Outcome OutcomeOf(const Reply& reply, std::chrono::seconds patience,
                  google::protobuf::Message& answer) {
  switch (reply.kind) {
    case Reply::Kind::kAnswered:
      return ReadReply(reply.bytes, answer);
    case Reply::Kind::kUnreached:
      return {Kind::kUnavailable, "the node cannot be reached"};
    case Reply::Kind::kLate:
      break;
  }
  return {Kind::kTimeout,
          "the node did not answer within " + std::to_string(patience.count()) + " seconds"};
}

std::vector<Nodes::Place> ReadPlaces(const life::Member& self) {
  std::vector<Nodes::Place> places;
  for (const auto& [id, node] : self.directory().nodes().all()) {
    if (node.Gone()) continue;
    const bool up = node.life == directory::Node::Life::kUp || id == self.self();
    places.push_back({node.name, std::string(directory::Name(node.life)), up, id == self.leader()});
  }
  std::ranges::sort(places, {}, &Nodes::Place::name);
  return places;
}

}  // namespace

void Nodes::BeginAnswering() {
  questions_.BeginAnswering([this](std::span<const std::uint8_t> errand) {
    return RunErrand(own_, errand, questions_.bytes_max());
  });
}

std::optional<std::vector<Nodes::Place>> Nodes::Up() {
  auto places = All();
  if (places) std::erase_if(*places, [](const Place& place) { return !place.up; });
  return places;
}

std::optional<std::vector<Nodes::Place>> Nodes::All() {
  const replica::ClusterMembership* cluster = calls_.store().first().cluster();
  return Ask(calls_.store().first().loop(), [cluster] { return ReadPlaces(cluster->member()); });
}

std::optional<std::vector<std::string>> Nodes::LeadersOf(
    const std::vector<std::string>& client_ids) {
  return AskPerClient(calls_.store(), client_ids,
                      [](replica::ShardLoop& loop, const std::string& client_id) {
                        return loop.cluster()->LeaderOf(client_id);
                      });
}

std::optional<std::vector<std::string>> Nodes::ListShardLeaders() {
  return AskPerShard(calls_.store(), [](replica::ShardLoop& loop, std::uint32_t shard) {
    return loop.cluster()->GetShardLeader(shard);
  });
}

void Nodes::RunAll(std::string_view method, const std::vector<Sent>& errands,
                   std::chrono::seconds patience) {
  std::vector<question::Question> questions;
  std::vector<const Sent*> asked;
  for (const Sent& errand : errands) {
    if (*errand.node == calls_.name()) {
      *errand.outcome = own_.FindMethod(method)->run(*errand.request, *errand.answer);
      continue;
    }
    std::vector<std::uint8_t> bytes = EncodeErrand(method, *errand.request);
    if (bytes.size() > questions_.bytes_max()) {
      *errand.outcome = {Kind::kTooLarge, "the request is too large to forward between nodes"};
      continue;
    }
    questions.push_back({*errand.node, std::move(bytes)});
    asked.push_back(&errand);
  }
  if (questions.empty()) return;
  const std::vector<Reply> replies = questions_.Ask(questions, patience);
  for (std::size_t i = 0; i < replies.size(); ++i) {
    *asked[i]->outcome = OutcomeOf(replies[i], patience, *asked[i]->answer);
    if (asked[i]->lost != nullptr) *asked[i]->lost = replies[i].lost;
  }
}

}  // namespace tern::admin
