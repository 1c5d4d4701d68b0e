// Removes the users and data of the tenants that are being deleted, and then the tenants.
//
// It works on the directory's leader. Every step can be repeated, so the next leader simply starts
// over. The main thread calls it; the work runs on a thread of its own, while there is any.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <map>
#include <string>

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

class TenantDeleter {
 public:
  // Adds the call with which the leader deletes sessions on this node.
  TenantDeleter(TenantService& service, Cluster& cluster);

  // About once a second.
  void Poll();
  // While the node's loops still run.
  void Stop();

 private:
  void DeleteAll(const std::vector<tenancy::Tenant>& tenants);

  TenantService& service_;
  std::uint64_t idle_revision_ = 0;            // of accounts without such a tenant
  std::map<std::string, std::string> logged_;  // the last attempt's errors, by tenant
  std::atomic<bool> is_stopping_ = false;
  std::future<void> attempt_;
};

}  // namespace tern::admin
