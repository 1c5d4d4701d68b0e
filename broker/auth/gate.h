// Who a client is and what it may do: the one place of a loop that decides either.
//
// Authenticate() is asynchronous: the chain of providers may have to compute or to ask somebody.
// Its answer comes on the gate's loop, possibly before the call returns. Authorize() is asked for
// every publish, subscription, delivery and will, and answers at once: from the cache where the
// files restrict anything, without looking further where they do not. A reload gives every gate the
// new files; what was decided by the old ones is forgotten.
//
// Home: its loop, except counters().
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/auth/access_set.h"
#include "broker/auth/decision_cache.h"
#include "broker/auth/exchange.h"
#include "broker/auth/identity.h"
#include "broker/auth/provider.h"
#include "broker/auth/state_topic.h"
#include "broker/net/loop.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::auth {

class AccountSource;

// Bounds for the time of an answer: 10 us to 10 s.
inline constexpr double kAnswerBounds[] = {1e-5, 1e-4, 2e-4, 5e-4, 1e-3, 2e-3, 5e-3, 1e-2,
                                           2e-2, 5e-2, 0.1,  0.2,  0.5,  1.0,  2.0,  10.0};

enum class Result : std::uint8_t { kAccepted, kRefused, kUnavailable, kBusy };
inline constexpr std::size_t kResults = 4;
[[nodiscard]] std::string_view ToString(Result result) noexcept;

struct GateCounters {
  explicit GateCounters(std::size_t providers) : answers(providers) {}

  std::vector<std::array<Counter, kResults>> answers;  // by provider, in the chain's order
  std::array<Counter, kResults> nobody;                // no provider took the credentials
  std::array<Counter, kResults> exchanges;             // enhanced authentication
  Histogram seconds{kAnswerBounds};                    // from the question to the answer
  Counter cache_hits;
  Counter cache_misses;
  Counter denied_publishes;
  Counter denied_subscriptions;
  Counter denied_deliveries;
  Counter denied_retained;  // deliveries of what its publisher may not publish any more
  Counter revoked;          // connections ended by a reload
};

// A client as far as one loop's decisions are concerned; see Gate::Enter().
class Subject {
 public:
  [[nodiscard]] const Identity& identity() const noexcept { return *identity_; }
  [[nodiscard]] const std::shared_ptr<const Identity>& shared_identity() const noexcept {
    return identity_;
  }
  // Of the loop's time; UINT64_MAX: never.
  [[nodiscard]] std::uint64_t expires_at_ms() const noexcept { return expires_at_ms_; }

 private:
  friend class Gate;
  Subject(std::shared_ptr<const Identity> identity, std::uint64_t number,
          std::uint64_t expires_at_ms)
      : identity_(std::move(identity)), number_(number), expires_at_ms_(expires_at_ms) {}

  std::shared_ptr<const Identity> identity_;
  std::uint64_t number_;
  std::uint64_t expires_at_ms_;
};

class Gate {
 public:
  struct Environment {
    net::Loop& loop;
    // In the order in which they are asked; they outlive the gate.
    std::span<const std::unique_ptr<Provider>> chain;
    std::shared_ptr<const AccessSet> access;
    std::size_t cache_entries = 8192;
    Bytes scram_secret = {};  // for users that do not exist; see ScramExchange
    bool check_retain_source = true;
    const AccountSource* accounts = nullptr;  // outlives the gate; null: there are none
  };

  explicit Gate(const Environment& environment);
  Gate(const Gate&) = delete;
  Gate& operator=(const Gate&) = delete;

  // Calls `reply` exactly once, on this loop; the access set of the credentials is filled in here.
  void Authenticate(Credentials credentials, Reply reply);

  // Begins enhanced authentication; null when the method is not known.
  [[nodiscard]] std::unique_ptr<Exchange> Begin(std::string_view method, Credentials credentials);
  // Every verdict of an exchange is told here, once.
  void CountExchange(mqtt::Reason reason) { Count(counters_.exchanges, reason); }

  // Makes what Authorize() needs, for one client that was let in now.
  [[nodiscard]] std::unique_ptr<Subject> Enter(std::shared_ptr<const Identity> identity);

  // Whether anything but the broker's own topics is refused to somebody; if not, and the client
  // brought no rules, Authorize() need not be asked about deliveries.
  [[nodiscard]] bool restricted() const noexcept { return restricted_; }
  [[nodiscard]] bool Watches(const Subject* subject) const noexcept {
    return restricted_ || (subject != nullptr && subject->identity_->rules != nullptr);
  }

  // Whether $tenant is reserved. Deliveries to global clients must then be authorized, too.
  [[nodiscard]] bool has_tenants() const noexcept { return has_tenants_; }

  // Whether what this client may do is decided by rules, rather than allowed for lack of any.
  [[nodiscard]] bool HasRules(const Identity& identity) const noexcept;

  // Whether the user name and the client identifier are all that a client's rights depend on: no
  // provider brings rules, and no listener has its own ACL file.
  [[nodiscard]] bool DecidesByName() const noexcept;

  // See Allowed(); besides, nobody publishes to the state topic of one of this broker's bridges,
  // or against IsWritableTenantTopic(). A denial is counted.
  [[nodiscard]] bool Authorize(const Subject& subject, Action action, std::string_view topic);
  // If true, Authorize() need not be asked. `local_topic` is as a connected client wrote it.
  [[nodiscard]] bool AllowsPublishAtOnce(const Subject& subject,
                                         std::string_view local_topic) const noexcept {
    return !Watches(&subject) && !local_topic.starts_with('$') && !bridge_states_.has_ordinary();
  }
  // Authorize() without the cache, for what is rare: wills, retained messages of others.
  [[nodiscard]] bool Authorize(const Identity& identity, Action action,
                               std::string_view topic) const;

  void UseBridgeStateTopics(BridgeStateTopics topics) {
    bridge_states_ = std::move(topics);
    cache_.Clear();
  }
  // Whether a client that publishes here is likely another broker's bridge that reports its state.
  // Such a bridge works without that message, so a denial must not end its connection.
  [[nodiscard]] bool IsStateTopic(std::string_view topic,
                                  std::string_view client_id) const noexcept;

  // In whose name this client's message is retained (MessageView::publisher); until the next call.
  // Empty where nobody will ask: nothing is restricted, it is not wanted, or the client's rules
  // came with its credentials and end with them.
  [[nodiscard]] std::string_view PublisherOf(const Subject& subject);
  // May the publisher of a retained message still publish it? A denial is counted.
  [[nodiscard]] bool MayHavePublished(std::string_view publisher, std::string_view topic);

  // New files. Clients whose credentials are gone must be asked about with StillKnows().
  void Use(std::shared_ptr<const AccessSet> access);
  // Would the files still let this client in? Those whom no file let in are not in question.
  [[nodiscard]] bool StillKnows(const Identity& identity) const;
  [[nodiscard]] const std::shared_ptr<const AccessSet>& access() const noexcept { return access_; }

  // Switches to the newest run-time users, roles and bans. Takes no lock if they are unchanged,
  // and returns false then.
  bool RefreshAccounts();
  // As of the last RefreshAccounts(); null if the environment has none.
  [[nodiscard]] const Accounts* accounts() const noexcept { return accounts_.get(); }

  [[nodiscard]] GateCounters& counters() noexcept { return counters_; }
  [[nodiscard]] const GateCounters& counters() const noexcept { return counters_; }

 private:
  class Question;

  // Asks the first provider from `first` on that takes the credentials.
  void AskProviders(std::size_t first, const std::shared_ptr<const Credentials>& credentials,
                    Reply reply);
  void Count(std::array<Counter, kResults>& answers, mqtt::Reason reason);

  net::Loop& loop_;
  std::span<const std::unique_ptr<Provider>> chain_;
  std::shared_ptr<const AccessSet> access_;
  const AccountSource* const account_source_;
  std::shared_ptr<const Accounts> accounts_;
  const Bytes scram_secret_;
  BridgeStateTopics bridge_states_;
  DecisionCache cache_;
  GateCounters counters_;
  std::string publisher_;  // what PublisherOf() has answered
  std::uint64_t subjects_ = 0;
  const bool check_retain_source_;
  bool restricted_;
  bool has_tenants_ = false;
  bool had_restricted_users_ = false;  // the last one may have been deleted and still be connected
};

}  // namespace tern::auth
