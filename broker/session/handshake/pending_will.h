// The will of a CONNECT, until the claim takes it to the store. Without one, each step does
// nothing.
//
// A will that the client may not publish refuses the connection. It is only removed if
// the configuration says so, or if it is on the client's state topic: other brokers' bridges name
// that will by default, and work without it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/session/handshake/negotiation.h"
#include "broker/session/store.h"

namespace tern::hook {
struct HeldPublish;
class PublishQueue;
}  // namespace tern::hook

namespace tern::session {

class Client;

class PendingWill {
 public:
  explicit PendingWill(Client& client) : client_(client) {}

  void Set(const mqtt::Will& will);
  // Puts its topic under the client's mount.
  [[nodiscard]] std::optional<Refusal> Qualify();
  [[nodiscard]] std::optional<Refusal> Authorize(std::shared_ptr<const auth::Identity> identity);
  // Calls `done`, at once or later, unless the client leaves its phase first.
  void AskHooks(std::function<void(const std::optional<Refusal>&)> done);
  [[nodiscard]] std::optional<Will> Take() { return std::exchange(will_, std::nullopt); }

  // Null if there is none.
  [[nodiscard]] const mqtt::MessageView* message() const {
    return will_ ? &will_->message->view() : nullptr;
  }
  [[nodiscard]] bool IsOnStateTopic() const;

 private:
  [[nodiscard]] std::optional<Refusal> ApplyDecision(const hook::HeldPublish& item);
  void Remove();

  Client& client_;
  std::optional<Will> will_;
  std::shared_ptr<hook::PublishQueue> check_;
};

}  // namespace tern::session
