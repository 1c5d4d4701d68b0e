#include "broker/hook/unsubscribe_check.h"

#include <utility>
#include <variant>

#include "broker/hook/footprint.h"

namespace tern::hook {

UnsubscribeCheck::UnsubscribeCheck(Link& link, AccessRequest request, Done done)
    : Requester(link, request.client), request_(std::move(request)), done_(std::move(done)) {
  link.Schedule(*this);
}

void UnsubscribeCheck::OnScheduled() {
  if (next_ < link().unsubscribe_hooks().size()) {
    return link().AskAboutUnsubscribe(*this, link().unsubscribe_hooks()[next_++], request_,
                                      CountBytes(request_));
  }
  const Done done = std::move(done_);
  const AccessRequest request = std::move(request_);
  done(request);
}

void UnsubscribeCheck::OnAnswers(std::span<OrFailure<AccessResult>> results) {
  auto* result = std::get_if<AccessResult>(&results.front());
  if (result != nullptr && !result->unsubscribe_from.empty()) {
    request_.topics = std::move(result->unsubscribe_from);
  }
  link().Schedule(*this);
}

}  // namespace tern::hook
