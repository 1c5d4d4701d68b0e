#include "broker/replica/office/local_set.h"

#include <cstddef>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/replica/office/batches.h"

namespace tern::replica {

void LocalSet::Submit(StoreRequest&& request, RequestSender /*sender*/) {
  if (load_.is_collecting() || has_queued()) return Enqueue(std::move(request));
  DispatchRequest(std::move(request), *leader_);
}

void LocalSet::Forward(LeaderRequest&& request) {
  const auto forward = [this]<typename Request>(Request& value) {
    if constexpr (std::is_same_v<Request, request::ScanRetained>) {
      Enqueue(std::move(value));
    } else if constexpr (std::is_same_v<Request, request::ReadRetainedFloor>) {
      RunQueued();  // The floor covers the writes that came before it.
      ExecuteRequest(std::move(value), *leader_);
    } else if constexpr (std::is_constructible_v<StoreRequest, Request>) {
      Submit(std::move(value), RequestSender::kThisSet);
    } else {
      ExecuteRequest(std::move(value), *leader_);  // It borrows the message of an outbox.
    }
  };
  std::visit(forward, request);
}

void LocalSet::Enqueue(StoreRequest&& request) {
  if (load_.is_collecting()) load_.AddItems(number_, 1);
  queued_.push_back(std::move(request));
}

void LocalSet::RunQueued() {
  constexpr std::size_t kKeptRequestsMax = 4096;
  if (!has_queued()) return;
  running_.swap(queued_);  // A page may lead to the next scan.
  VisitBatch(running_,
             [this](StoreRequest& request) { DispatchRequest(std::move(request), *leader_); });
  running_.clear();
  if (running_.capacity() > kKeptRequestsMax) running_.shrink_to_fit();
}

}  // namespace tern::replica
