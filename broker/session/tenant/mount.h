// The one edge at which a client's topics are translated. Inside the broker they have a prefix:
// that of its tenant (tenancy/names.h), followed by its listener's mount point.
//
// A name is qualified when its packet is decoded, and stripped when it is written to the client or
// shown to a hook. Everything in between sees only qualified names. An empty Mount changes nothing.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "broker/tenancy/names.h"

namespace tern::session {

inline constexpr const char* kTopicTooLong = "the topic exceeds 65,535 bytes with its prefix";
inline constexpr const char* kReservedForTenants = "client identifiers under $tenant are reserved";

class Mount {
 public:
  Mount() = default;
  // The mounts of a reactor share `buffer`.
  Mount(std::string_view tenant, std::string_view mount_point, std::string& buffer);

  [[nodiscard]] bool empty() const noexcept { return prefix_ == nullptr; }
  // Empty for a global client.
  [[nodiscard]] std::string_view tenant() const noexcept {
    return empty() ? std::string_view() : prefix_->tenant;
  }

  // The result is valid until the buffer's next use, and may exceed the longest topic.
  [[nodiscard]] std::string_view QualifyTopic(std::string_view topic) const {
    return empty() ? topic : AddPrefix(topic);
  }
  // The result may be no valid filter.
  [[nodiscard]] std::string QualifySubscription(std::string_view text) const;

  // Whether QualifyTopic() returns this for some topic.
  [[nodiscard]] bool Contains(std::string_view topic) const noexcept {
    if (empty()) return true;
    const std::string& text = prefix_->text;
    if (topic.size() > text.size() && topic.starts_with(text)) [[likely]] {
      return prefix_->has_mount_point || topic[text.size()] != '$';
    }
    return !prefix_->has_mount_point && tenancy::SplitTopic(topic).tenant == tenant();
  }
  // These two are for a topic that it contains.
  [[nodiscard]] std::size_t GetPrefixSize(std::string_view topic) const noexcept {
    if (empty()) return 0;
    const std::string& text = prefix_->text;
    return text.size() + (topic[text.size() - 1] == text.back() ? 0 : 1);
  }
  [[nodiscard]] std::string_view StripTopic(std::string_view topic) const {
    return topic.substr(GetPrefixSize(topic));
  }
  [[nodiscard]] std::string_view StripClientId(std::string_view id) const noexcept {
    return tenant().empty() ? id : tenancy::SplitName(id).local;
  }

 private:
  struct Prefix {
    std::string text;  // A tenant's `$` topics have one more `$` before its last slash.
    std::string& buffer;
    bool has_mount_point;
    std::string_view tenant = {};  // within `text`
  };

  [[nodiscard]] std::string_view AddPrefix(std::string_view topic) const;

  std::unique_ptr<Prefix> prefix_;
};

}  // namespace tern::session
