// A reactor's link to the store that finds out which retained writes the reactor has delivered
// without the store's confirmation. It changes no request.
//
// The reactor counts them in ternmq_retained_unordered_total just before it ends their connection.
// They are reported only if that count accounts for every open write of the connection.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/session/sessions.h"
#include "broker/store/loop/store_link.h"
#include "tests/sim/plan.h"

namespace tern::sim::cluster {

struct RetainedWrite {
  std::string topic;  // with its tenant's prefix
  std::string payload;
  Micros since = 0;
};

class RetainedWatchLink final : public replica::StoreLink {
 public:
  using Report = std::function<void(const RetainedWrite&)>;
  using StoreLink::StoreLink;

  void Watch(session::Sessions& sessions, Report report) {
    sessions_ = &sessions;
    report_ = std::move(report);
  }
  // Between the reactor's turns.
  void ForgetAnswered();

  void Submit(replica::Request&& request) override;

 private:
  void ReportUnconfirmed(net::ConnectionHandle connection);
  std::uint64_t TakeNewCount();

  session::Sessions* sessions_ = nullptr;
  Report report_;
  std::map<net::ConnectionHandle, std::vector<RetainedWrite>> open_;
  std::uint64_t counted_ = 0;
  bool has_seen_qos0_ = false;  // Such writes raise the count at any time, so it proves nothing.
};

}  // namespace tern::sim::cluster
