// The nodes of the cluster as the admin port asks them: all at once, each for itself, this one
// without any way.
//
// Life: made when the node's own calls are in `own`; BeginAnswering() when the loops run, and
// EndAnswering() while they still do. Any thread that may wait.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "cluster/question/questions.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

class Nodes {
 public:
  // A node whose loops are busy says so itself before this is over (ask.h).
  static constexpr auto kPatience = std::chrono::seconds(8);

  // `own`: what this node answers for itself.
  Nodes(NodeCalls& calls, CallTable own, question::Questions& questions)
      : calls_(calls), own_(std::move(own)), questions_(questions) {}

  void BeginAnswering();
  void EndAnswering() { questions_.EndAnswering(); }

  struct Place {
    std::string name;
    std::string state;   // v1::Member::state
    bool up = false;     // can be asked; this one always can
    bool leads = false;  // the store, as far as this node knows
  };
  // Those that have not left, by name. Nothing: this node is too busy to say.
  [[nodiscard]] std::optional<std::vector<Place>> All();
  // Those that are up.
  [[nodiscard]] std::optional<std::vector<Place>> Up();
  // For each client the node that leads the section of the store which it belongs to; empty: none.
  // Nothing: this node is too busy to say.
  [[nodiscard]] std::optional<std::vector<std::string>> LeadersOf(
      const std::vector<std::string>& client_ids);
  // The same by shard.
  [[nodiscard]] std::optional<std::vector<std::string>> ListShardLeaders();

  template <typename Request, typename Answer>
  struct Errand {
    std::string node;
    Request request;
    Answer answer = {};    // where the outcome is done
    Outcome outcome = {};  // of the call, or why there is none
    bool lost = false;     // the node became unreachable, perhaps after running the call
  };
  // Returns when all have answered, or have had their time.
  template <typename Request, typename Answer>
  void Run(std::string_view method, std::vector<Errand<Request, Answer>>& errands,
           std::chrono::seconds patience = kPatience) {
    std::vector<Sent> sent;
    for (auto& errand : errands) {
      sent.push_back(
          {&errand.node, &errand.request, &errand.answer, &errand.outcome, &errand.lost});
    }
    RunAll(method, sent, patience);
  }
  template <typename Request, typename Answer>
  [[nodiscard]] Outcome RunOn(const std::string& node, std::string_view method,
                              const Request& request, Answer& answer) {
    Outcome outcome;
    RunAll(method, {{&node, &request, &answer, &outcome, nullptr}}, kPatience);
    return outcome;
  }

 private:
  struct Sent {
    const std::string* node;
    const google::protobuf::Message* request;
    google::protobuf::Message* answer;
    Outcome* outcome;
    bool* lost;  // may be null
  };
  void RunAll(std::string_view method, const std::vector<Sent>& errands,
              std::chrono::seconds patience);

  NodeCalls& calls_;
  const CallTable own_;
  question::Questions& questions_;
};

// For `missing` of an answer.
template <typename Answer>
void AddMissing(const std::string& node, const Outcome& outcome, Answer& answer) {
  ternmq::admin::v1::MissingNode& missing = *answer.add_missing();
  missing.set_node(node);
  missing.set_reason(outcome.sentence());
}

}  // namespace tern::admin
