// What a leader may write, given the lowest cluster format among the nodes.
#pragma once

namespace tern::replica {

// The defaults are those of a single node with the newest format.
struct LeaderFeatures {
  bool tells_oldest = true;       // Source::oldest in what comes out of an outbox
  bool replicates_limits = true;  // LimitsEntry
  bool writes_format8 = true;     // queued QoS 0 and presence
  bool writes_bodies = true;
  bool orders_retained = true;  // versions of retained writes
  bool batches_entries = true;
  bool logs_clock = true;  // ClockEntry
  // These two also require other nodes.
  bool compares = false;  // CompareEntry
  bool logs_ephemeral_picks = false;
  bool knows_client_rights = true;  // identities of sessions, scopes of shared groups' members

  [[nodiscard]] static constexpr LeaderFeatures None() {
    return {false, false, false, false, false, false, false, false, false, false};
  }
};

}  // namespace tern::replica
