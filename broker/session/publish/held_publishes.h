// The publishes of one client that wait for hooks. See broker/hook/README.md.
//
// While one is held, every later publish is held behind it, even one that is already rejected. So
// they take effect and are acknowledged in the order of their packets (G4).
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "broker/mqtt/frame.h"
#include "broker/session/publish/packet_id_set.h"
#include "broker/session/publish/publish_steps.h"

namespace tern::hook {
struct HeldPublish;
class PublishQueue;
}  // namespace tern::hook

namespace tern::session {

class HeldPublishes {
 public:
  explicit HeldPublishes(Client& client);
  ~HeldPublishes();

  // For every publish of a node that has hooks. Returns a refusal if the connection must end.
  [[nodiscard]] static std::optional<Refusal> OnPublish(Client& client,
                                                        const mqtt::Publish& publish);
  // True if the packet must not overtake the held publishes. Reading then pauses until they are
  // gone.
  [[nodiscard]] bool MustWait(const mqtt::Frame& frame);
  void Discard();

  [[nodiscard]] bool empty() const noexcept;
  // Whether reading must pause.
  [[nodiscard]] bool IsFull(std::uint16_t window) const noexcept;
  // Those of QoS 1 and 2.
  [[nodiscard]] std::size_t open() const noexcept { return open_; }

 private:
  [[nodiscard]] bool MayOvertake(const mqtt::Frame& frame) const;
  void Hold(const mqtt::Publish& publish, const std::optional<Rejection>& rejection);
  void OnDecided();
  [[nodiscard]] std::optional<Refusal> Release(const hook::HeldPublish& item);
  static void Accept(Client& client, const mqtt::Publish& publish,
                     const mqtt::MessageView& message);
  [[nodiscard]] std::optional<Refusal> RejectUnacknowledged(const mqtt::Publish& publish,
                                                            const Rejection& rejection);

  Client& client_;
  const std::unique_ptr<hook::PublishQueue> queue_;
  std::list<Rejection> rejections_;  // of the messages with Outcome::kRejected
  PacketIdSet qos2_;
  std::size_t open_ = 0;
  bool blocks_packet_ = false;  // MustWait() has paused reading.
};

}  // namespace tern::session
