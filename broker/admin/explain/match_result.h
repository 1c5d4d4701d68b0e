// Collects what would become of one message, subscriber by subscriber, and merges the results of
// several nodes. It keeps all counts but only the rows that a response lists. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/admin/explain/near_miss.h"
#include "broker/auth/access_decision.h"
#include "broker/mqtt/protocol.h"
#include "broker/session/observe/client_facts.h"
#include "broker/streams/catalog.h"
#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

void WriteAccessDecision(const auth::AccessDecision& decision,
                         ternmq::admin::v1::AccessDecision& message);

// A client with subscriptions, as its reactor or its shard's leader sees it.
class MatchedSubscriber {
 public:
  struct Facts {
    std::string_view user_name;
    bool connected = false;
    bool durable = false;
  };

  [[nodiscard]] virtual Facts GetFacts() const = 0;
  [[nodiscard]] virtual bool MayRead() const = 0;
  [[nodiscard]] virtual bool MayUseStream(std::string_view subscription) const = 0;
  // Leaves `may_read` unset if the rights are not known.
  virtual void ExplainReadAccess(ternmq::admin::v1::Recipient& row) const = 0;
  [[nodiscard]] virtual session::Forecast Forecast(mqtt::QoS qos) const = 0;

 protected:
  ~MatchedSubscriber() = default;
};

class MatchResult {
 public:
  // `query` has its QoS and its limit set. Without `catalog`, no subscription reads a stream.
  explicit MatchResult(ternmq::admin::v1::ExplainMessageRequest query,
                       std::shared_ptr<const streams::Catalog> catalog = nullptr)
      : query_(std::move(query)), catalog_(std::move(catalog)) {}

  [[nodiscard]] const ternmq::admin::v1::ExplainMessageRequest& query() const { return query_; }

  // For each client: all its subscriptions, EndSubscriptions(), and EndClient() if that returns
  // true. The texts stay valid until then.
  void AddSubscription(std::string_view client_id, std::string_view text, mqtt::QoS qos,
                       bool no_local);
  [[nodiscard]] bool EndSubscriptions(std::string_view client_id);
  void EndClient(std::string_view client_id, const MatchedSubscriber& subscriber);

  // Adds another result for the same query.
  void Merge(const ternmq::admin::v1::MatchTopicResponse& other);
  // For Merge().
  void WritePart(ternmq::admin::v1::MatchTopicResponse& response) const;
  // The counts, recipients, groups and near misses.
  void WriteWhole(ternmq::admin::v1::ExplainMessageResponse& response) const;

 private:
  struct Match {
    std::string_view text;
    mqtt::QoS qos;
    bool is_shared;
    bool is_own;             // No Local applies
    bool is_pulled = false;  // from a stream, or if shared from a work queue
  };
  struct Verdict;

  [[nodiscard]] static Verdict Judge(const MatchedSubscriber& subscriber, const Match& match,
                                     bool is_bridge);
  // Returns false if the subscription is an ordinary one for this message.
  bool AddStreamSubscription(std::string_view text, mqtt::QoS qos);
  // Null: the row would not be listed.
  ternmq::admin::v1::Recipient* AddRecipient(std::string_view client_id,
                                             const MatchedSubscriber& subscriber,
                                             const Match& match);
  void AddMember(std::string_view client_id, const MatchedSubscriber& subscriber,
                 const Match& match);
  // Null: there are too many.
  ternmq::admin::v1::GroupTally* FindOrAddGroup(std::string_view text);
  [[nodiscard]] bool WantsNearMiss(std::uint32_t distance) const;
  void AddNearMiss(ternmq::admin::v1::NearMiss miss);
  void WriteRows(ternmq::admin::v1::ExplainMessageResponse& response) const;

  const ternmq::admin::v1::ExplainMessageRequest query_;
  const std::shared_ptr<const streams::Catalog> catalog_;
  std::vector<Match> matches_;                                              // of the current client
  std::vector<std::pair<std::string_view, FilterDifference>> differences_;  // likewise
  // Both by outcome: dropped, queued, sent.
  std::array<std::uint32_t, 3> counts_{};
  std::array<std::vector<ternmq::admin::v1::Recipient>, 3> recipients_;
  std::map<std::string, ternmq::admin::v1::GroupTally, std::less<>> groups_;
  bool has_more_groups_ = false;
  std::vector<ternmq::admin::v1::NearMiss> near_misses_;  // nearest first
};

}  // namespace tern::admin
