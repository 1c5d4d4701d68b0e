#include "broker/store/leader/client_table.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/routing/keyed_hash.h"

namespace tern::replica {

struct ClientTable::Tables {
  struct Key {
    std::uint64_t hash;
    std::string_view id;
  };
  struct Entry {
    std::uint64_t hash;  // stored, so that growing reads no client
    mutable std::unique_ptr<LedClient> client;
  };
  struct GetHash {
    using is_transparent = void;
    std::size_t operator()(const auto& item) const { return item.hash; }
  };
  struct IsSame {
    using is_transparent = void;
    bool operator()(const Entry& a, const Entry& b) const { return a.client == b.client; }
    bool operator()(const Entry& entry, const Key& key) const {
      return entry.hash == key.hash && entry.client->id == key.id;
    }
  };

  [[nodiscard]] Key MakeKey(std::string_view id) const {
    return {routing::SipHash(secret, id), id};
  }

  const routing::HashKey secret = routing::HashKey::Random();  // Clients choose their IDs.
  absl::flat_hash_set<Entry, GetHash, IsSame> clients;
  absl::flat_hash_map<std::uint64_t, LedSession*> sessions;
  std::vector<Entry> leaving;
};

ClientTable::ClientTable() : tables_(std::make_unique<Tables>()) {}

ClientTable::~ClientTable() = default;

void ClientTable::Reserve(std::size_t sessions) {
  tables_->clients.reserve(sessions);
  tables_->sessions.reserve(sessions);
}

LedClient& ClientTable::FindOrAdd(const SharedText& id) {
  const Tables::Key key = tables_->MakeKey(id.view());
  const auto add = [&](const auto& construct) {
    construct(Tables::Entry{key.hash, std::make_unique<LedClient>(id)});
  };
  return *tables_->clients.lazy_emplace(key, add)->client;
}

LedClient* ClientTable::Find(std::string_view id) const {
  const auto found = tables_->clients.find(tables_->MakeKey(id));
  return found == tables_->clients.end() ? nullptr : found->client.get();
}

void ClientTable::Erase(const LedClient& client) {
  tables_->clients.erase(tables_->MakeKey(client.id.view()));
}

bool ClientTable::empty() const {
  return tables_->clients.empty() && tables_->leaving.empty();
}

std::unique_ptr<LedClient> ClientTable::TakeAny() {
  std::vector<Tables::Entry>& leaving = tables_->leaving;
  // Erasing begin() each time would scan the emptied slots again and again.
  if (leaving.empty()) {
    leaving.reserve(tables_->clients.size());
    for (const Tables::Entry& entry : tables_->clients) {
      leaving.push_back({entry.hash, std::move(entry.client)});
    }
    tables_->clients.clear();
    // Abseil's order depends on the table's address, and a simulator's seed must replay.
    std::ranges::sort(leaving, {}, &Tables::Entry::hash);
  }
  std::unique_ptr<LedClient> client = std::move(leaving.back().client);
  leaving.pop_back();
  if (leaving.empty()) leaving.shrink_to_fit();
  return client;
}

void ClientTable::AddSession(LedSession& session) {
  tables_->sessions.emplace(session.id.raw(), &session);
}

LedSession* ClientTable::FindSession(SessionId id) const {
  const auto found = tables_->sessions.find(id.raw());
  return found == tables_->sessions.end() ? nullptr : found->second;
}

void ClientTable::EraseSession(SessionId id) {
  tables_->sessions.erase(id.raw());
}

}  // namespace tern::replica
