// Creates the tenants that authentication names (tenancy.auto_create), in batches, on a thread of
// its own.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "broker/admin/metrics.h"
#include "broker/admin/tenants/tenant_service.h"
#include "broker/mqtt/protocol.h"

namespace tern::admin {

class TenantCreator {
 public:
  using Done = std::function<void(mqtt::Reason)>;

  explicit TenantCreator(TenantService& service) : service_(service) {}
  ~TenantCreator() { Stop(); }

  void RegisterMetrics(Metrics& metrics) const;

  // Both while the node's loops run. Stop() returns when all requests have their responses.
  void Start();
  void Stop();

  // Any thread; does not block. Calls `done` once, possibly before it returns.
  void Create(std::string tenant, Done done);

 private:
  using Requests = std::multimap<std::string, Done>;

  void Run();
  Outcome CreateBatch(const Requests& batch);

  TenantService& service_;
  std::mutex mutex_;  // of the next four
  Requests requests_;
  Gauge waiting_;
  std::uint64_t rejected_ = 0;  // since the last batch
  bool is_stopping_ = false;
  std::condition_variable changed_;
  std::thread thread_;
};

}  // namespace tern::admin
