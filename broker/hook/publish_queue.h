// The messages of one connection that wait for hooks, and those that wait behind them.
//
// Each message goes through the stages whose filters match it, and leaves the queue in the order in
// which it came (G4). A connection is in one call at a time, so a service also sees its messages in
// that order. Home: the connection's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/hook/backend.h"
#include "broker/hook/link.h"

namespace tern::hook {

struct HeldPublish {
  enum class Outcome : std::uint8_t {
    kAccept,
    kDrop,
    kRefuse,    // by an interceptor, with `reason`
    kDeny,      // by a hook that authorizes
    kFail,      // a hook failed
    kRejected,  // by the broker, before it was queued; no hook is asked
  };

  Message message;
  std::uint32_t will_delay_s = 0;
  std::uint32_t throttle_ms = 0;  // the longest that a hook asked for
  mqtt::PacketId packet_id = 0;
  Outcome outcome = Outcome::kAccept;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
  bool dup = false;
  bool will = false;
  bool replaced = false;
  bool topic_changed = false;
  bool needs_rules = false;  // the last hook had no opinion: accept it only if access rules do
};

class PublishQueue final : public Requester {
 public:
  // Of one connection. Reading should pause beyond these.
  static constexpr std::size_t kMessagesMax = 1024;
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;

  // `on_decided` runs when TakeDecided() has something; never inside Push(). It must not destroy
  // the queue.
  PublishQueue(Link& link, std::shared_ptr<const ClientInfo> client,
               std::function<void()> on_decided);
  ~PublishQueue() override;

  void Push(HeldPublish publish);
  // The oldest message, if no hook has to be asked about it any more.
  [[nodiscard]] std::optional<HeldPublish> TakeDecided();
  // The oldest message in any case; the answer of a call in progress is then ignored.
  [[nodiscard]] std::optional<HeldPublish> TakeAbandoned();

  [[nodiscard]] bool empty() const noexcept { return items_.empty(); }
  // Reading from the connection should pause. Never true of an empty queue.
  [[nodiscard]] bool full() const noexcept {
    return hook_full_ || items_.size() >= kMessagesMax || bytes_ >= kBytesMax;
  }

 private:
  struct Item {
    HeldPublish publish;
    std::size_t stage = 0;  // the next to ask; kDecided: none
    std::size_t hook = 0;   // whose max_queued_bytes it counts against
    std::size_t bytes = 0;
  };
  static constexpr std::size_t kDecided = SIZE_MAX;

  void OnScheduled() override;
  void OnAnswers(std::span<OrFailure<AccessResult>> results) override;
  void OnAnswers(std::span<OrFailure<PublishResult>> results) override;

  void FindStage(Item& item, std::size_t first);
  [[nodiscard]] std::string_view MakeKey(const Message& message);
  void AskNextStage();
  void FinishCall();
  void ReportDecided() const;
  void Recount(Item& item, std::size_t bytes);
  [[nodiscard]] HeldPublish PopFront();

  const std::function<void()> on_decided_;
  std::deque<Item> items_;
  std::vector<Item*> asked_;  // of the call in progress
  std::size_t bytes_ = 0;
  bool calling_ = false;
  bool hook_full_ = false;  // until this queue is empty
};

}  // namespace tern::hook
