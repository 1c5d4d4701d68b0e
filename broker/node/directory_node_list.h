// The nodes and leaders of a cluster, as this node's directory and shards know them.
#pragma once

#include "broker/admin/nodes/node_list.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::node {

class DirectoryNodeList final : public admin::NodeList {
 public:
  DirectoryNodeList(replica::ShardLoops& store, question::Questions& questions)
      : store_(store), questions_(questions) {}

  admin::Outcome ListMembers(std::vector<Member>& members) override;
  admin::Outcome FindLeaders(const std::vector<std::uint32_t>& shards,
                             std::vector<std::string>& leaders) override;
  [[nodiscard]] std::vector<question::Reply> Send(const std::vector<question::Question>& questions,
                                                  std::chrono::seconds timeout) override {
    return questions_.Ask(questions, timeout);
  }
  [[nodiscard]] std::size_t GetBytesMax() const override { return questions_.bytes_max(); }

 private:
  replica::ShardLoops& store_;
  question::Questions& questions_;
};

}  // namespace tern::node
