#include "broker/session/subscribe/ephemeral_subscriptions.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/session/client_rights.h"
#include "storage/base/check.h"

namespace tern::session {

namespace {

mqtt::Reason Refused(routing::ChangeStatus status) {
  return status == routing::ChangeStatus::kDone ? mqtt::Reason::kSuccess
                                                : mqtt::Reason::kQuotaExceeded;
}

routing::Destination GetSelf(Sessions& sessions) {
  return routing::Destination::Reactor(sessions.reactor().id());
}

void ChangeRoute(Sessions& sessions, std::string_view share, std::string_view filter) {
  if (RouteFeed* routes = sessions.environment().routes) routes->Changed(share, filter);
}

constexpr auto kTellMoved = [](Subscriber& subscriber, std::uint32_t position) {
  subscriber.client->subscriptions->Moved(subscriber.place(), position);
};

}  // namespace

EphemeralSubscriptions::Held::Held(std::string_view text) {
  // A filter has at most 65,535 bytes [MQTT-4.7.3-3].
  const auto size = static_cast<std::uint16_t>(text.size());
  TERN_CHECK(size == text.size() && size > 0, "a filter came in a packet");
  text_ = static_cast<char*>(std::malloc(sizeof(size) + text.size()));
  if (text_ == nullptr) throw std::bad_alloc();
  std::memcpy(text_, &size, sizeof(size));
  std::memcpy(text_ + sizeof(size), text.data(), text.size());
}

void EphemeralSubscriptions::Held::Free() noexcept {
  std::free(text_);
  text_ = nullptr;
}

std::string_view EphemeralSubscriptions::Held::text() const noexcept {
  if (text_ == nullptr) return {};
  std::uint16_t size;
  std::memcpy(&size, text_, sizeof(size));
  return {text_ + sizeof(size), size};
}

EphemeralSubscriptions::~EphemeralSubscriptions() {
  for (Held& held : held_.values()) {
    if (held.empty()) continue;
    TakeOut(held);
    held.Free();
  }
  held_.Free();
}

std::size_t EphemeralSubscriptions::size() {
  if (many_ != nullptr) return held_.size() - many_->free.size();
  const auto held = held_.values();
  return static_cast<std::size_t>(
      std::count_if(held.begin(), held.end(), [](const Held& each) { return !each.empty(); }));
}

EphemeralSubscriptions::Added EphemeralSubscriptions::Add(const Subscription& subscription) {
  const auto granted = static_cast<mqtt::Reason>(subscription.options.qos);
  if (const std::uint32_t place = FindPlace(subscription.text); place != kNone) {
    const Held& held = held_.data()[place];
    ListOf(held)[held.position()] = Subscriber::Make(client_, subscription.options, place);
    return {granted, true};
  }
  const std::uint32_t place = TakePlace(subscription.text);
  const mqtt::Reason reason =
      subscription.shared() ? AddToGroup(subscription, place) : AddToFilter(subscription, place);
  if (reason != mqtt::Reason::kSuccess) {
    Release(place);
    return {reason};
  }
  return {granted, false, held_.data()[place].slot};
}

// Where its slot's subscribers stand.
std::span<Subscriber> EphemeralSubscriptions::ListOf(const Held& held) {
  Fanout& fanout = client_.sessions.fanout();
  return held.shared() ? fanout.members().Find(held.slot) : fanout.subscribers().Find(held.slot);
}

std::optional<EphemeralSubscriptions::Shown> EphemeralSubscriptions::At(std::uint32_t place) {
  const Held& held = held_.data()[place];
  if (held.empty()) return std::nullopt;
  return Shown{held.text(), ListOf(held)[held.position()]};
}

mqtt::Reason EphemeralSubscriptions::Remove(std::string_view text) {
  const std::uint32_t place = FindPlace(text);
  if (place == kNone) return mqtt::Reason::kNoSubscriptionExisted;
  TakeOut(held_.data()[place]);
  Release(place);
  return mqtt::Reason::kSuccess;
}

std::uint32_t EphemeralSubscriptions::FindPlace(std::string_view text) {
  if (many_ != nullptr) {
    const auto found = many_->by_text.find(text);
    return found == many_->by_text.end() ? kNone : found->second;
  }
  const auto held = held_.values();
  for (std::uint32_t place = 0; place < held.size(); ++place) {
    if (held[place].text() == text) return place;
  }
  return kNone;
}

std::uint32_t EphemeralSubscriptions::TakePlace(std::string_view text) {
  std::uint32_t place = VacantPlace();
  if (place == kNone) {
    place = held_.size();
    held_.PushBack(Held(text));
    if (many_ == nullptr && held_.size() > kLinearMax) BecomeMany();
  } else {
    held_.data()[place] = Held(text);
  }
  if (many_ != nullptr) many_->by_text.emplace(held_.data()[place].text(), place);
  return place;
}

std::uint32_t EphemeralSubscriptions::VacantPlace() {
  if (many_ != nullptr) {
    if (many_->free.empty()) return kNone;
    const std::uint32_t place = many_->free.back();
    many_->free.pop_back();
    return place;
  }
  const auto held = held_.values();
  for (std::uint32_t place = 0; place < held.size(); ++place) {
    if (held[place].empty()) return place;
  }
  return kNone;
}

// All places are taken when there are more than kLinearMax for the first time.
void EphemeralSubscriptions::BecomeMany() {
  many_ = std::make_unique<Many>();
  const auto held = held_.values();
  for (std::uint32_t place = 0; place < held.size(); ++place) {
    many_->by_text.emplace(held[place].text(), place);
  }
}

void EphemeralSubscriptions::Release(std::uint32_t place) {
  Held& held = held_.data()[place];
  if (many_ != nullptr) {
    many_->by_text.erase(held.text());
    many_->free.push_back(place);
  }
  held.Free();
}

mqtt::Reason EphemeralSubscriptions::AddToFilter(const Subscription& subscription,
                                                 std::uint32_t place) {
  Sessions& sessions = client_.sessions;
  const auto change = sessions.environment().index.Apply(
      routing::Change::Add(subscription.filter, GetSelf(sessions)));
  if (const auto refused = Refused(change.status); refused != mqtt::Reason::kSuccess)
    return refused;
  const auto added = sessions.fanout().subscribers().Add(
      change.slot, change.birth, Subscriber::Make(client_, subscription.options, place));
  Held& held = held_.data()[place];
  held.slot = change.slot;
  held.SetPosition(added.position);
  if (added.first) ChangeRoute(sessions, {}, subscription.filter);
  return mqtt::Reason::kSuccess;
}

mqtt::Reason EphemeralSubscriptions::AddToGroup(const Subscription& subscription,
                                                std::uint32_t place) {
  Sessions& sessions = client_.sessions;
  // The index tells which slot the group has. So it first learns of one member, then how many.
  const auto first = sessions.environment().index.Apply(routing::Change::Shared(
      subscription.share_name, subscription.filter, GetSelf(sessions), 1, 1));
  if (const auto refused = Refused(first.status); refused != mqtt::Reason::kSuccess) return refused;
  held_.data()[place].slot = first.slot;
  held_.data()[place].SetShared();
  sessions.fanout().members().Add(first.slot, first.birth,
                                  Subscriber::Make(client_, subscription.options, place), true,
                                  kTellMoved);
  sessions.fanout().scopes().Set(first.slot, &client_, MakeScope(client_, subscription.filter),
                                 true);
  AnnounceGroup(held_.data()[place]);
  return mqtt::Reason::kSuccess;
}

void EphemeralSubscriptions::RefreshScopes() {
  MemberScopes& scopes = client_.sessions.fanout().scopes();
  for (const Held& held : held_.values()) {
    if (held.empty() || !held.shared()) continue;
    std::string scope = MakeScope(client_, mqtt::ParseShared(held.text())->filter);
    if (scopes.Set(held.slot, &client_, std::move(scope), true)) AnnounceGroup(held);
  }
}

void EphemeralSubscriptions::TakeOut(const Held& held) {
  Sessions& sessions = client_.sessions;
  if (!held.shared()) {
    sessions.fanout().floors().Erase({&client_, held.slot});
    const bool last =
        sessions.fanout().subscribers().Remove(held.slot, held.position(), kTellMoved);
    if (!last) return;
    sessions.environment().index.Apply(routing::Change::Remove(held.text(), GetSelf(sessions)));
    ChangeRoute(sessions, {}, held.text());
    return;
  }
  sessions.fanout().members().Remove(held.slot, held.position(), kTellMoved);
  sessions.fanout().scopes().Set(held.slot, &client_, {}, false);
  AnnounceGroup(held);
}

void EphemeralSubscriptions::AnnounceGroup(const Held& held) {
  Sessions& sessions = client_.sessions;
  const routing::MemberCounts counts = sessions.fanout().members().Counts(held.slot);
  const auto parts = mqtt::ParseShared(held.text());
  TERN_CHECK(parts.has_value(), "a member of a group came by a shared filter");
  sessions.environment().index.Apply(
      routing::Change::Shared(parts->share_name, parts->filter, GetSelf(sessions), counts.connected,
                              counts.total, sessions.fanout().scopes().Encode(held.slot)));
  ChangeRoute(sessions, parts->share_name, parts->filter);
}

}  // namespace tern::session
