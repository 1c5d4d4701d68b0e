// Adapters between store events as values, as calls and as bytes.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/store/forward/event_codec.h"

namespace tern::replica {

class EventCaller final : public EventSink {
 public:
  explicit EventCaller(session::StoreEvents& target) : target_(target) {}
  void Submit(Event&& event) override { DispatchEvent(event, target_); }

 private:
  session::StoreEvents& target_;
};

// Encodes the events of one record.
class EventWriter final : public EventSink {
 public:
  void Submit(Event&& event) override { EncodeEvent(event, last_message_, out_); }
  void DetachAbove(std::size_t bytes) { out_.DetachAbove(bytes); }
  [[nodiscard]] bool empty() const { return out_.text().empty(); }
  [[nodiscard]] std::vector<std::uint8_t> Take() {
    last_message_ = {};
    return out_.Take();
  }

 private:
  OperationWriter out_;
  session::MessageRef last_message_;
};

}  // namespace tern::replica
