// Lets the hooks that rewrite UNSUBSCRIBE replace its filters, in their order. Runs on the
// connection's reactor.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <vector>

#include "broker/hook/backend.h"
#include "broker/hook/link.h"

namespace tern::hook {

class UnsubscribeCheck final : public Requester {
 public:
  // Gets at least one filter. A hook that fails leaves the filters unchanged.
  using Done = std::function<void(const AccessRequest&)>;

  // `done` runs once, after the constructor has returned, and may destroy this object.
  UnsubscribeCheck(Link& link, AccessRequest request, Done done);

 private:
  void OnScheduled() override;
  void OnAnswers(std::span<OrFailure<AccessResult>> results) override;
  void OnAnswers(std::span<OrFailure<PublishResult>> /*results*/) override {}

  AccessRequest request_;
  Done done_;
  std::size_t next_ = 0;  // in Link::unsubscribe_hooks()
};

}  // namespace tern::hook
