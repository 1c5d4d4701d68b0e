// Entries of every kind, made at random, and all their fields as text, for comparing.
#pragma once

#include <cstdint>
#include <deque>
#include <random>
#include <string>

#include "broker/store/state/entry.h"

namespace tern::replica {

// Replaces the payload of an entry that has one (of a replay: the first) with this body.
template <typename Fields>
void ReferToBody(Fields& fields, BodyId body) {
  if constexpr (requires { fields.message; }) {
    fields.message.payload = {};
    fields.body = body;
  } else if constexpr (requires { fields.messages; }) {
    if (fields.messages.empty()) return;
    fields.messages.front().payload = {};
    fields.bodies.resize(fields.messages.size());
    fields.bodies.front() = body;
  }
}

class AnyEntry {
 public:
  static constexpr std::uint8_t kKinds = std::variant_size_v<EntryFields>;

  explicit AnyEntry(std::uint64_t seed) : random_(seed) {}

  // Of this kind, from 1. Its views are good as long as this object lives.
  ShardEntry Make(std::uint8_t kind);

 private:
  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  std::string_view Text(std::size_t at_least = 0);
  std::span<const std::uint8_t> Bytes();
  mqtt::MessageView Message();
  Source AnySource();
  SessionId Session() { return SessionId(random_()); }

  std::mt19937_64 random_;
  std::deque<std::string> texts_;
};

}  // namespace tern::replica
