// What requests to a cluster's store leader carry beyond those of session::Store, so that clients
// stay connected when another node comes to lead.
//
//   a new leader <- Resume() for each connection of a node, what it still waits for, Resumed()
//
// Connections and their answers are as with session::Store. Home: the worker.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/replica/leader/node_lives.h"
#include "broker/session/store.h"

namespace tern::replica {

// A connection whose claim an earlier leader has granted, and how far its deliveries are.
struct ResumeRequest {
  struct Unfinished {
    std::uint64_t sequence = 0;
    bool received = false;  // PUBREC has come
  };
  net::ConnectionHandle connection;
  SharedText client_id;
  bool durable = false;
  std::uint32_t window = 0;
  std::uint64_t sent_up_to = 0;        // the last delivery that the connection's node has
  std::vector<Unfinished> unfinished;  // of these, by number
  std::uint64_t user = 0;              // HashUserName(), if its claim protected sessions
};

// What a node calls one of its requests. Whoever leads carries it out once, however many leaders it
// was sent to.
struct RequestNumber {
  std::uint64_t number = 0;  // rises during the life of the node; 0: it may be carried out again
  std::uint64_t oldest = 0;  // the lowest one that may still come again
  SourceId source = {};      // whose number it is, if not the node's own: an outbox's
};

// Whom a message is for whose subscribers its node does not know by their slots.
struct Unmatched {
  std::span<const std::string_view> groups = {};  // "share/filter", of which a member was picked
  bool every_group = false;                       // for all others that have members there, too
  std::span<const std::string_view> had = {};     // but for these: somebody else gets it
  bool plain = true;                              // for whoever subscribed it, too
};

}  // namespace tern::replica
