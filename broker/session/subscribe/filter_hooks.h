// What hooks have to do with one SUBSCRIBE or UNSUBSCRIBE: they may refuse or rewrite its filters,
// and observe the result. See broker/hook/README.md.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "broker/mqtt/packets.h"

namespace tern::hook {
struct Event;
class Requester;
}  // namespace tern::hook

namespace tern::session {

class Client;

class FilterHooks {
 public:
  explicit FilterHooks(Client& client) : client_(client) {}

  // These pause reading, and call `done` later with the filters as the hooks leave them. `done` may
  // destroy this object. `refusals` has the access rules' decision for each filter.
  void Ask(const mqtt::Subscribe& subscribe, std::span<const mqtt::Reason> refusals,
           std::function<void(const mqtt::Subscribe&, const std::vector<mqtt::Reason>&)> done);
  void Ask(const mqtt::Unsubscribe& unsubscribe,
           std::function<void(const mqtt::Unsubscribe&)> done);

  // These do nothing unless a hook observes the event.
  void PrepareEvent(const mqtt::Subscribe& subscribe);
  void PrepareEvent(const mqtt::Unsubscribe& unsubscribe);
  void EmitEvent(std::span<const mqtt::Reason> codes);

 private:
  Client& client_;
  std::shared_ptr<hook::Requester> check_;
  std::shared_ptr<hook::Event> event_;
};

}  // namespace tern::session
