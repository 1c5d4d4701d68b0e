// The nodes of the cluster, their leaders, and the way to them. This is all in which a standalone
// node differs from a cluster. Any thread that may wait.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/api/outcome.h"
#include "cluster/question/questions.h"

namespace tern::admin {

class NodeList {
 public:
  struct Member {
    std::string name;
    std::string state;             // v1::Member::state
    bool is_up = false;            // It can be called. This node always can.
    bool leads_directory = false;  // as far as this node knows
  };

  virtual ~NodeList() = default;

  // It can never have peers. README.md of broker/admin lists what differs then.
  [[nodiscard]] virtual bool is_standalone() const { return false; }
  // Those that have not left, sorted by name.
  virtual Outcome ListMembers(std::vector<Member>& members) = 0;
  // The leader of each of these shards; empty if it has none.
  virtual Outcome FindLeaders(const std::vector<std::uint32_t>& shards,
                              std::vector<std::string>& leaders) = 0;
  // See question::Questions.
  [[nodiscard]] virtual std::vector<question::Reply> Send(
      const std::vector<question::Question>& questions, std::chrono::seconds timeout) = 0;
  [[nodiscard]] virtual std::size_t GetBytesMax() const = 0;
};

class StandaloneNodeList final : public NodeList {
 public:
  explicit StandaloneNodeList(std::string name) : name_(std::move(name)) {}

  [[nodiscard]] bool is_standalone() const override { return true; }
  Outcome ListMembers(std::vector<Member>& members) override {
    members = {{name_, "up", true, true}};
    return {};
  }
  Outcome FindLeaders(const std::vector<std::uint32_t>& shards,
                      std::vector<std::string>& leaders) override {
    leaders.assign(shards.size(), name_);
    return {};
  }
  [[nodiscard]] std::vector<question::Reply> Send(const std::vector<question::Question>& questions,
                                                  std::chrono::seconds /*timeout*/) override {
    return {questions.size(), {question::Reply::Kind::kUnreached, {}}};
  }
  [[nodiscard]] std::size_t GetBytesMax() const override { return question::kBytesMax; }

 private:
  const std::string name_;
};

}  // namespace tern::admin
