// The subscriptions of one ephemeral client: what it asked for, and where it stands in the lists of
// its reactor and in the shared index.
//
// They end with the connection. A client that subscribes again to a filter it has replaces the
// options in place [MQTT-3.8.4-3]. Most clients have one subscription, and there are very many
// clients: this object, with that one in it, is 40 bytes, and the text is beside it. Home: the
// connection's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/mqtt/protocol.h"
#include "broker/routing/compact_list.h"
#include "broker/routing/index.h"
#include "broker/session/route/fanout.h"
#include "broker/session/subscription.h"

namespace tern::session {

class EphemeralSubscriptions {
 public:
  explicit EphemeralSubscriptions(Client& client) : client_(client) {}
  ~EphemeralSubscriptions();
  EphemeralSubscriptions(const EphemeralSubscriptions&) = delete;
  EphemeralSubscriptions& operator=(const EphemeralSubscriptions&) = delete;

  struct Added {
    mqtt::Reason reason;  // granted QoS or refusal
    bool existed = false;
    routing::Slot slot = {};  // of a new one
  };
  // From the return on, every message that any loop matches reaches the client.
  Added Add(const Subscription& subscription);
  // kSuccess or kNoSubscriptionExisted.
  mqtt::Reason Remove(std::string_view text);

  // Tells its shared groups what the client may read now.
  void RefreshScopes();

  [[nodiscard]] bool Has(std::string_view text) { return FindPlace(text) != kNone; }
  [[nodiscard]] std::size_t size();

  // For whoever looks at all of them: what stands at a place below places(), if anything does.
  struct Shown {
    std::string_view text;
    Subscriber subscriber;
  };
  [[nodiscard]] std::uint32_t places() const noexcept { return held_.size(); }
  [[nodiscard]] std::optional<Shown> At(std::uint32_t place);

  // The subscriber list of a slot has moved this client's entry for `place`.
  void Moved(std::uint32_t place, std::uint32_t position) {
    held_.data()[place].SetPosition(position);
  }

 private:
  // A subscription, or (without a text) a place that is free. Plain bytes; whoever frees the place
  // frees the text.
  class Held {
   public:
    Held() = default;
    explicit Held(std::string_view text);
    void Free() noexcept;

    [[nodiscard]] bool empty() const noexcept { return text_ == nullptr; }
    [[nodiscard]] std::string_view text() const noexcept;
    [[nodiscard]] bool shared() const noexcept { return (packed_ & kShared) != 0; }
    [[nodiscard]] std::uint32_t position() const noexcept { return packed_ & ~kShared; }
    void SetPosition(std::uint32_t position) noexcept { packed_ = position | (packed_ & kShared); }
    void SetShared() noexcept { packed_ |= kShared; }

    routing::Slot slot;

   private:
    static constexpr std::uint32_t kShared = std::uint32_t{1} << 31;

    std::uint32_t packed_ = 0;
    char* text_ = nullptr;  // two bytes of length, and the text
  };
  static_assert(sizeof(Held) == 16);

  // What makes many places quick to search.
  struct Many {
    std::map<std::string_view, std::uint32_t> by_text;  // views into the places' texts
    std::vector<std::uint32_t> free;
  };

  static constexpr std::size_t kLinearMax = 16;
  static constexpr std::uint32_t kNone = UINT32_MAX;

  [[nodiscard]] std::span<Subscriber> ListOf(const Held& held);
  [[nodiscard]] std::uint32_t FindPlace(std::string_view text);
  std::uint32_t TakePlace(std::string_view text);
  [[nodiscard]] std::uint32_t VacantPlace();
  void BecomeMany();
  void Release(std::uint32_t place);
  mqtt::Reason AddToFilter(const Subscription& subscription, std::uint32_t place);
  mqtt::Reason AddToGroup(const Subscription& subscription, std::uint32_t place);
  void TakeOut(const Held& held);
  // Puts the members that this reactor has of the subscription's group into the index.
  void AnnounceGroup(const Held& held);

  Client& client_;
  std::unique_ptr<Many> many_;  // null up to kLinearMax places
  routing::CompactList<Held> held_;
};
static_assert(sizeof(EphemeralSubscriptions) == 40);

}  // namespace tern::session
