// Which subscriptions somebody asks for: by a topic filter that covers theirs, by a topic that they
// match, or both.
//
//   a/#  covers  a  a/b  a/+/c  a/b/#        not  #  +/b
//   a/+  covers  a/b  a/+                    not  a/#
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/tenancy/names.h"

namespace tern::admin {

class SubscriptionQuery {
 public:
  // What is wrong with them, with the name of the parameter.
  [[nodiscard]] static std::optional<std::string> Problem(std::string_view filter,
                                                          std::string_view topic);

  // Valid; empty: any. With a tenant, both are local.
  SubscriptionQuery(std::string filter, std::string topic, std::string_view tenant = {})
      : filter_(std::move(filter)),
        topic_(std::move(topic)),
        prefix_(tenancy::QualifyName(tenant, "")) {}

  // Of the identifiers of all clients that are asked for.
  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  // `text`: as the client subscribed, "$share/..." included. What is shared is asked for by the
  // filter behind the share name, or with its own.
  [[nodiscard]] bool Wants(std::string_view text) const;

 private:
  std::string filter_;
  std::string topic_;
  std::string prefix_;
};

}  // namespace tern::admin
