// The clients of one reactor, and the parts that they share.
//
// It is created after its reactor, and destroyed after the reactor has stopped. Only that reactor's
// thread uses it, except for the counters.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "broker/net/handler.h"
#include "broker/session/handshake/listener_options.h"
#include "broker/session/observe/recorder.h"
#include "broker/session/reactor/access_updates.h"
#include "broker/session/reactor/backpressure.h"
#include "broker/session/reactor/environment.h"
#include "broker/session/reactor/store_dispatcher.h"
#include "broker/session/route/fanout.h"
#include "broker/session/route/publisher.h"
#include "broker/session/tenant/reactor_tenants.h"

namespace tern::hook {
class Link;
}  // namespace tern::hook

namespace tern::session {

// Memory that the clients use in turn, so that a message allocates nothing.
struct Buffers {
  // The properties in their forwarded form. Valid until the next call.
  [[nodiscard]] std::span<const std::uint8_t> EncodeForwarded(const mqtt::MessageProperties& from);

  mqtt::FrameBuilder frames;
  // For queued messages, which may be sent in the middle of another message's fan-out.
  mqtt::FrameBuilder queue_frames;
  std::string topic;  // see Mount
  std::vector<std::uint8_t> properties;
};

class Sessions final : public net::HandlerFactory, private net::TurnHook {
 public:
  using Environment = SessionsEnvironment;

  explicit Sessions(const Environment& environment);
  ~Sessions();
  Sessions(const Sessions&) = delete;
  Sessions& operator=(const Sessions&) = delete;

  // These two are called before the reactor starts. `all` is in the order of the reactors' numbers.
  void Wire(Store& store, std::span<Sessions* const> all);
  // Returns the listener's index; 0 has Environment::policy.
  std::uint16_t AddListener(ListenerOptions options);

  net::Handler* MakeHandler(net::Connection& connection) override {
    return MakeClient(connection, 0);
  }
  net::Handler* MakeClient(net::Connection& connection, std::uint16_t listener);
  // Null if the client has gone.
  [[nodiscard]] Client* Find(net::ConnectionHandle handle) noexcept;
  // By the slot of their connections; null where there is none.
  [[nodiscard]] std::span<const std::unique_ptr<Client>> clients() const noexcept {
    return clients_;
  }
  void Destroy(Client& client);
  // Ends every connection at once, without writing what waits.
  void DropAll(std::string_view why);
  // An identifier that no client of the cluster has [MQTT-3.1.3-6].
  [[nodiscard]] std::string MakeClientId(std::string_view prefix);

  void Arm(net::Timer& timer, std::uint64_t due_ms) noexcept {
    reactor().timers().Arm(timer, due_ms);
  }
  [[nodiscard]] std::uint64_t now_ms() const noexcept { return environment_.reactor.now_ms(); }
  [[nodiscard]] const Environment& environment() const noexcept { return environment_; }
  [[nodiscard]] const config::Mqtt& settings() const noexcept { return environment_.settings; }
  [[nodiscard]] net::Reactor& reactor() noexcept { return environment_.reactor; }
  [[nodiscard]] const ListenerOptions& listener(std::uint16_t index) const noexcept {
    return listeners_[index];
  }
  [[nodiscard]] Store& store() noexcept { return *store_; }
  // Null if no hook is configured.
  [[nodiscard]] hook::Link* hooks() const noexcept { return hooks_.get(); }

  [[nodiscard]] Counters& counters() noexcept { return counters_; }
  [[nodiscard]] const Counters& counters() const noexcept { return counters_; }
  [[nodiscard]] Recorder& recorder() noexcept { return recorder_; }
  [[nodiscard]] Buffers& buffers() noexcept { return buffers_; }
  [[nodiscard]] auth::Gate& gate() noexcept { return gate_; }
  [[nodiscard]] const auth::Gate& gate() const noexcept { return gate_; }
  [[nodiscard]] AccessUpdates& access() noexcept { return access_; }
  [[nodiscard]] Outbox& outbox() noexcept { return outbox_; }
  [[nodiscard]] Publisher& publisher() noexcept { return publisher_; }
  [[nodiscard]] Fanout& fanout() noexcept { return fanout_; }
  [[nodiscard]] Backpressure& backpressure() noexcept { return backpressure_; }
  [[nodiscard]] ReactorTenants& tenants() noexcept { return tenants_; }
  [[nodiscard]] StoreDispatcher& events() noexcept { return events_; }

 private:
  bool OnTurn(std::uint64_t now_ms) override;
  void AfterTurn(std::uint64_t turn_ns) override { recorder_.AfterTurn(turn_ns); }
  void BeforeSleep() override { reader_.Offline(); }
  void AfterSleep() override { reader_.Online(); }

  const Environment environment_;
  std::vector<ListenerOptions> listeners_{ListenerOptions{environment_.policy}};
  Store* store_ = nullptr;
  std::uint64_t random_state_;
  Counters counters_;
  Recorder recorder_{*this};
  Buffers buffers_;
  auth::Gate gate_;
  AccessUpdates access_{*this};
  Outbox outbox_;
  Publisher publisher_;
  Fanout fanout_{*this};
  Backpressure backpressure_{*this};
  ReactorTenants tenants_{*this};
  StoreDispatcher events_{*this};
  routing::EpochDomain::Reader reader_;
  std::unique_ptr<hook::Link> hooks_;
  std::vector<std::unique_ptr<Client>> clients_;  // last, because their destructors use the rest
};

}  // namespace tern::session
