// The clients that a shard's leader knows, by client ID and by session ID.
//
// A new leader inserts all sessions of its shard before it serves. Open addressing keeps that from
// touching other clients, each of which would be a cache miss.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "broker/store/leader/led_session.h"

namespace tern::replica {

class ClientTable {
 public:
  ClientTable();
  ~ClientTable();
  ClientTable(const ClientTable&) = delete;
  ClientTable& operator=(const ClientTable&) = delete;

  void Reserve(std::size_t sessions);

  // A client keeps its address until it is erased or taken.
  [[nodiscard]] LedClient& FindOrAdd(const SharedText& id);
  [[nodiscard]] LedClient* Find(std::string_view id) const;
  void Erase(const LedClient& client);
  [[nodiscard]] bool empty() const;
  // Removes any one client of a table that is not empty. From the first call on, Find() finds none.
  [[nodiscard]] std::unique_ptr<LedClient> TakeAny();

  void AddSession(LedSession& session);
  [[nodiscard]] LedSession* FindSession(SessionId id) const;
  void EraseSession(SessionId id);

 private:
  struct Tables;  // Abseil's headers are slow to compile.

  const std::unique_ptr<Tables> tables_;
};

}  // namespace tern::replica
