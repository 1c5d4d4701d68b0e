// The largest packet that this node accepts now. Any thread.
//
// A node of an older version cannot replicate a message of the present default size, so that
// default applies only once every node supports it. A configured size always applies.
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/config/settings.h"
#include "storage/base/counter.h"

namespace tern::session {

class PacketLimit {
 public:
  // `cluster_format`: the newest that all nodes support; null on a standalone node.
  PacketLimit(const config::Mqtt& settings, const Gauge* cluster_format)
      : settings_(settings), cluster_format_(cluster_format) {}

  [[nodiscard]] bool upgrading() const noexcept {
    return cluster_format_ != nullptr && cluster_format_->Value() < kLargePacketFormat;
  }
  [[nodiscard]] std::uint32_t bytes() const noexcept {
    if (!upgrading() || settings_.max_packet_size_given) return settings_.max_packet_size;
    return std::min(settings_.max_packet_size, config::Mqtt::kFormerPacketSize);
  }

 private:
  static constexpr std::int64_t kLargePacketFormat = 8;

  const config::Mqtt& settings_;
  const Gauge* cluster_format_;
};

}  // namespace tern::session
