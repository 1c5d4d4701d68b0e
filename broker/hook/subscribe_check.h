// Asks the hooks that authorize subscriptions about the filters of one SUBSCRIBE, in their order.
// Home: the connection's reactor.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/hook/backend.h"
#include "broker/hook/link.h"

namespace tern::hook {

struct CheckedFilter {
  TopicAccess access;                             // as the hooks have left it
  mqtt::Reason refusal = mqtt::Reason::kSuccess;  // no hook is asked about a refused filter
  bool needs_rules = false;                       // see HeldPublish
};

class SubscribeCheck final : public Requester {
 public:
  using Done = std::function<void(std::vector<CheckedFilter>)>;

  // `done` runs once, after the constructor has returned, and may destroy this object.
  SubscribeCheck(Link& link, std::shared_ptr<const ClientInfo> client,
                 std::vector<CheckedFilter> filters, FilterProperties properties, Done done);

 private:
  void OnScheduled() override;
  void OnAnswers(std::span<OrFailure<AccessResult>> results) override;
  void OnAnswers(std::span<OrFailure<PublishResult>> /*results*/) override {}

  [[nodiscard]] AccessRequest MakeRequest() const;
  [[nodiscard]] std::string_view MakeKey(const AccessRequest& request);
  // Null: the hook failed.
  void ApplyResult(const AccessResult* result);

  std::vector<CheckedFilter> filters_;
  const FilterProperties properties_;
  Done done_;
  std::size_t next_ = 0;  // in Link::subscribe_hooks()
};

}  // namespace tern::hook
