// What the leader of one section of the store asks of the others, whichever nodes lead them. A
// store of one section has nobody to ask.
//
// Nothing asked is lost when another node comes to lead that section, and nothing is done twice.
// The answers come through StoreLeader, never from within a call. Home: the worker.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "broker/mqtt/message.h"
#include "broker/replica/shard/entry.h"
#include "broker/routing/destination.h"
#include "broker/session/store.h"

namespace tern::replica {

class OtherSections {
 public:
  // For one member of each of these groups ("share/filter"), and nobody else. `ticket` comes back
  // through OutboxPublisher::Complete().
  virtual void PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                               const SharedBytes& shared_payload, const session::Origin& origin,
                               std::span<const std::string_view> groups, const Source& source,
                               const session::Ticket& ticket) = 0;
  // To the section of the message's topic. `ticket` likewise.
  virtual void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                      const Source& source, const session::Ticket& ticket) = 0;
  // As session::Store::ScanRetained(); the page comes through StoreLeader::TakePage().
  virtual void ScanRetained(std::uint32_t scan, std::string_view filter, std::string_view cursor,
                            std::uint32_t count) = 0;

  // The response comes through StoreLeader::TakePicks().
  virtual void ReadPicks(std::uint32_t /*shard*/, std::uint32_t /*asker*/) {}

 protected:
  ~OtherSections() = default;
};

}  // namespace tern::replica
