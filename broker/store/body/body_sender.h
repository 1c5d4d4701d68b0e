// Writes operations to a numbered stream, each after the bodies that it refers to. A body that the
// receiver still has is not sent again.
//
// A large body goes in chunks, a window at a time. Its operation is held here meanwhile, and so is
// every later operation with the same *key*; all others overtake it. The receiver therefore never
// reorders or waits. Bodies are part of the stream: they survive reconnects and end with it.
//
// The caller bounds what is held (see GetBacklog()). Not thread-safe.
#pragma once

#include <absl/functional/any_invocable.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "broker/net/connection_handle.h"
#include "broker/store/body/bodies.h"
#include "broker/store/body/body_table.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

class BodySender final : private BodyTable::Stream {
 public:
  // Keys from 2^32 on are free for the caller's own use.
  using Key = std::uint64_t;
  using Release = absl::AnyInvocable<void(Operation)>;

  // Ignores the generation: the store needs the successive connections of one slot in order.
  [[nodiscard]] static Key GetKey(net::ConnectionHandle connection) {
    return net::ConnectionHandle(connection.reactor(), connection.slot(), 0).raw();
  }

  // Without a `table` nothing is cached, for streams that rarely carry a payload twice.
  BodySender(wire::OutStream& stream, BodyEnvironment& environment,
             std::shared_ptr<BodyTable> table = nullptr);
  ~BodySender();
  BodySender(const BodySender&) = delete;
  BodySender& operator=(const BodySender&) = delete;

  // Writes the operation now, or as soon as its key and its bodies allow.
  void Send(Key key, Operation operation);

  // The parts of Send(), for callers that must know when an operation is written.
  [[nodiscard]] bool IsHeld(Key key) const { return held_.contains(key); }
  // Calls `release` when the operation may be written. It may Send() with another key.
  void Hold(Key key, Operation operation, Release release);
  // Requires that its large bodies have been sent. It goes into the stream's next() record.
  void Write(const Operation& operation);

  // Sends chunks and flushes the stream. Call at the end of each turn.
  void Flush(std::uint64_t now_ms);
  // The stream is abandoned: releases all held operations, and writes nothing any more.
  void Close();

  // Unconfirmed bytes that count against a further message with this payload. Unsent large bodies
  // count only against another one, so that they do not cause small messages to be dropped.
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes& payload);

 private:
  using Body = BodyTable::Body;
  struct Held {
    Operation operation;
    Release release;
    std::vector<Body*> pinned;  // its large bodies
    std::size_t bytes = 0;      // all else
  };
  struct Chunk {
    std::uint64_t record;
    std::size_t bytes;
  };

  [[nodiscard]] bool IsLarge(const SharedBytes& payload) const {
    return payload.size() > limits_.chunk_bytes;
  }
  [[nodiscard]] bool IsSent(const Body& body);
  void OnEvicted(std::uint64_t id) override;
  // Releases the key's operations up to the first that lacks a body, and schedules that body.
  void ReleaseReady(Key key);
  void WriteHeader(BodyKind kind, std::uint64_t id);
  std::size_t WriteChunk(Body& body);

  wire::OutStream& stream_;
  BodyEnvironment& environment_;
  const BodyLimits limits_;
  BodyCounters& counters_;
  const std::shared_ptr<BodyTable> table_;
  std::map<Key, std::deque<Held>> held_;
  std::size_t held_bytes_ = 0;
  std::size_t unsent_bytes_ = 0;  // of large bodies
  std::deque<Body*> scheduled_;   // those with waiters, served round robin
  std::deque<Chunk> unconfirmed_;
  std::size_t unconfirmed_bytes_ = 0;
  bool closed_ = false;
};

}  // namespace tern::replica
