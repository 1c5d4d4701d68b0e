// The session rig with hooks whose backends the test answers by hand, on the rig's virtual time.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/hook/hooks.h"
#include "broker/mqtt/encoder.h"
#include "broker/mqtt/wire.h"
#include "broker/session/client.h"
#include "tests/session/rig.h"

namespace tern::session {

// The calls of one kind that are in progress, oldest first.
template <typename Request, typename Result>
class FakeCalls {
 public:
  struct Call {
    hook::Batch<Request> requests;
    std::chrono::milliseconds timeout;
    std::uint64_t due_ns;
    hook::BatchDone<Result> done;
  };

  void Add(hook::Batch<Request> requests, std::chrono::milliseconds timeout,
           hook::BatchDone<Result> done) {
    const auto due_ns = Rig::ReadClock() + static_cast<std::uint64_t>(timeout.count()) * 1'000'000;
    calls_.push_back({std::move(requests), timeout, due_ns, std::move(done)});
  }
  [[nodiscard]] std::size_t size() const { return calls_.size(); }
  [[nodiscard]] const Call& call(std::size_t index = 0) const { return calls_.at(index); }
  [[nodiscard]] const Request& first() const { return call().requests->at(0); }

  void Reply(std::vector<hook::OrFailure<Result>> results, std::size_t index = 0) {
    const Call taken = calls_.at(index);
    calls_.erase(calls_.begin() + static_cast<std::ptrdiff_t>(index));
    taken.done(std::move(results));
  }
  // Gives every request of one call the same answer.
  void Answer(const hook::OrFailure<Result>& result, std::size_t index = 0) {
    Reply(std::vector(call(index).requests->size(), result), index);
  }
  void Fail(hook::Failure::Kind kind = hook::Failure::Kind::kUnreachable, std::size_t index = 0) {
    Answer(hook::Failure{kind, "scripted"}, index);
  }
  void ExpireOverdue() {
    for (std::size_t i = 0; i < calls_.size();) {
      if (calls_[i].due_ns > Rig::ReadClock()) {
        ++i;
      } else {
        Fail(hook::Failure::Kind::kTimeout, i);
      }
    }
  }

 private:
  std::deque<Call> calls_;
};

struct FakeService {
  FakeCalls<hook::Login, hook::LoginResult> logins;
  FakeCalls<hook::AccessRequest, hook::AccessResult> accesses;
  FakeCalls<hook::Publish, hook::PublishResult> publishes;
  FakeCalls<hook::Event, hook::Received> events;
};

class FakeBackend final : public hook::Backend {
 public:
  explicit FakeBackend(FakeService& service) : service_(service) {}

  void Authenticate(std::shared_ptr<const hook::Login> login, Timeout timeout,
                    std::function<void(hook::OrFailure<hook::LoginResult>)> done) override {
    service_.logins.Add(std::make_shared<const std::vector<hook::Login>>(1, *login), timeout,
                        [done](const auto& results) { done(results.front()); });
  }
  void Authorize(hook::Batch<hook::AccessRequest> requests, Timeout timeout,
                 hook::BatchDone<hook::AccessResult> done) override {
    service_.accesses.Add(std::move(requests), timeout, std::move(done));
  }
  void Intercept(hook::Batch<hook::Publish> publishes, Timeout timeout,
                 hook::BatchDone<hook::PublishResult> done) override {
    service_.publishes.Add(std::move(publishes), timeout, std::move(done));
  }
  void Observe(hook::Batch<hook::Event> events, Timeout timeout,
               std::function<void(hook::OrFailure<hook::Received>)> done) override {
    EXPECT_EQ(service_.events.size(), 0U);
    service_.events.Add(std::move(events), timeout,
                        [done](const auto& results) { done(results.front()); });
  }

 private:
  FakeService& service_;
};

inline hook::PublishResult MakeAction(hook::PublishResult::Action action,
                                      mqtt::Reason reason = mqtt::Reason::kNotAuthorized) {
  hook::PublishResult result;
  result.action = action;
  result.reason = reason;
  return result;
}

inline hook::PublishResult MakePass() {
  return MakeAction(hook::PublishResult::Action::kPass);
}

inline hook::PublishResult MakeReplacement(std::string topic, std::string payload,
                                           mqtt::QoS qos = mqtt::QoS::k1) {
  hook::PublishResult result = MakeAction(hook::PublishResult::Action::kReplace);
  result.replacement.topic = std::move(topic);
  result.replacement.payload = std::move(payload);
  result.replacement.qos = qos;
  return result;
}

inline hook::AccessResult MakeDecision(bool allowed, int cache_s = 0) {
  hook::AccessResult result;
  result.topics.push_back({allowed, std::nullopt});
  result.cache_for = std::chrono::seconds(cache_s);
  return result;
}

// Packets that a client sends in one write.
class PacketBytes {
 public:
  explicit PacketBytes(mqtt::Version version = mqtt::Version::k5) : version_(version) {}

  template <typename Packet>
  PacketBytes& Add(const Packet& packet) {
    EXPECT_TRUE(mqtt::Append(&bytes_, packet, version_));
    return *this;
  }
  PacketBytes& Publish(std::string_view topic, std::string_view payload, mqtt::PacketId id,
                       mqtt::QoS qos = mqtt::QoS::k1, std::uint16_t alias = 0) {
    mqtt::Publish publish;
    publish.topic = topic;
    publish.payload = mqtt::AsBytes(payload);
    publish.qos = qos;
    publish.packet_id = qos == mqtt::QoS::k0 ? mqtt::PacketId{0} : id;
    publish.topic_alias = alias;
    return Add(publish);
  }
  PacketBytes& Subscribe(const std::vector<mqtt::Subscription>& wanted) {
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 999;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(wanted));
    return Add(subscribe);
  }
  void SendTo(Peer& peer) const { peer.SendBytes(mqtt::AsText(bytes_)); }

 private:
  const mqtt::Version version_;
  std::vector<std::uint8_t> bytes_;
};

class HookFixture : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  config::Hook& AddHook() {
    config::Hook& settings = settings_.emplace_back();
    settings.name = "hook" + std::to_string(settings_.size());
    return settings;
  }
  void Start() {
    std::vector<hook::Definition> definitions;
    definitions.reserve(settings_.size());
    for (const config::Hook& settings : settings_) {
      definitions.push_back({settings, std::make_unique<FakeBackend>(services_.emplace_back())});
    }
    hooks_ =
        std::make_unique<hook::Hooks>(std::move(definitions), options_.settings, &Rig::ReadClock);
    options_.hooks = hooks_.get();
    rig_ = std::make_unique<Rig>(options_);
  }
  void UseAcl(std::string_view text) { options_.access.acl = auth::ParseAcl(text).file; }

  // Lets the broker act on what has happened so far.
  FakeService& service(std::size_t index = 0) {
    rig_->Settle();
    return services_.at(index);
  }
  hook::Status status(std::size_t index = 0) {
    rig_->Settle();
    return hooks_->GetStatus().at(index);
  }
  std::uint64_t Dropped(DropReason reason) {
    rig_->Settle();
    return rig_->Dropped(reason);
  }
  Client* FindClient(std::string_view id) {
    for (const auto& client : rig_->sessions().clients()) {
      if (client != nullptr && client->client_id() == id) return client.get();
    }
    return nullptr;
  }
  // "topic=payload" of each message that has arrived.
  static Texts TakeMessages(Peer& peer) {
    Texts texts;
    for (const Received& one : peer.TakePublishes()) texts.push_back(one.topic + "=" + one.payload);
    return texts;
  }
  // "ID", or "ID:CODE" with a decimal code if it is an error.
  static Texts TakeAcks(Peer& peer) {
    Texts texts;
    while (const auto ack = peer.TakeAck()) {
      std::string& text = texts.emplace_back(std::to_string(ack->packet_id));
      if (mqtt::IsError(ack->reason))
        text.append(":").append(std::to_string(int{static_cast<std::uint8_t>(ack->reason)}));
    }
    return texts;
  }
  static std::optional<mqtt::Reason> TakeConnackReason(Peer& peer) {
    const auto connack = peer.TakeConnack();
    return connack ? std::optional(connack->reason) : std::nullopt;
  }

  Rig::Options options_;
  std::deque<config::Hook> settings_;
  std::deque<FakeService> services_;
  std::unique_ptr<hook::Hooks> hooks_;
  std::unique_ptr<Rig> rig_;
};

}  // namespace tern::session
