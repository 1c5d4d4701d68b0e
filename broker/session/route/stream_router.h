// The part of a Publisher that finds the streams of a message and appends it to them.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/auth/publisher.h"
#include "broker/routing/index.h"
#include "broker/session/observe/counters.h"
#include "broker/session/route/publication.h"
#include "broker/session/store.h"
#include "broker/streams/catalog.h"
#include "broker/tenancy/usage/ledger.h"

namespace tern::session {

class StreamRouter {
 public:
  StreamRouter(const routing::Index& index, Counters& counters);

  void Wire(Store& store);

  // The newest revision. The functions below use the one that this has last returned.
  [[nodiscard]] const std::shared_ptr<const streams::Catalog>& GetCatalog() {
    if (source_->Refresh(catalog_)) [[unlikely]] {
      topic_.clear();
      group_queues_.clear();
    }
    return catalog_;
  }

  // Why a client may not publish this. kTenantFull: its tenant has used up its share of a stream.
  [[nodiscard]] std::optional<DropReason> Check(std::string_view topic, mqtt::QoS qos);
  [[nodiscard]] bool HasFullGlobalStream(std::string_view topic);
  // "share/filter" of each group whose queue gets the message, even if the index lacks the group.
  [[nodiscard]] std::vector<std::string> ListReplacedGroups(std::string_view topic, mqtt::QoS qos);
  // Returns whether a stream keeps the message. The next two functions are about that message.
  [[nodiscard]] bool Match(std::string_view topic, mqtt::QoS qos);
  // Whether a queue gets it in place of this shared group.
  [[nodiscard]] bool ReplacesGroup(routing::Slot group, routing::Stamp stamp);
  // Returns the number of answers to the ticket. Only a message that `is_accepted`, so that its
  // publisher gets an acknowledgement, enters a full stream.
  std::uint32_t Append(Publication& publication, const auth::Names& publisher, Ticket ticket,
                       bool is_accepted);

 private:
  struct Target {
    std::uint32_t shard;
    streams::PartitionKey key;

    auto operator<=>(const Target&) const = default;  // NOLINT(modernize-use-nullptr)
  };

  const routing::Index& index_;
  Counters& counters_;
  Store* store_ = nullptr;
  tenancy::Ledger* ledger_ = nullptr;
  tenancy::FullTenants full_tenants_;
  const streams::CatalogSource* source_;
  std::shared_ptr<const streams::Catalog> catalog_;
  // The last match.
  std::string topic_;
  mqtt::QoS qos_ = mqtt::QoS::k0;
  std::vector<Target> targets_;  // sorted
  // Each group's queue, or null. Slots keep their meaning while the stamp stays.
  std::unordered_map<routing::Slot, const streams::Queue*> group_queues_;
  routing::Stamp group_stamp_;
  // These keep their memory.
  std::vector<const streams::Stream*> streams_;
  std::vector<streams::PartitionKey> keys_;
  std::string publisher_;
};

}  // namespace tern::session
