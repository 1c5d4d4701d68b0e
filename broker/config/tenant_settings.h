// The keys `tenancy` and `tenants`.
#pragma once

#include <string>

#include "broker/tenancy/tenant.h"

namespace tern::config {

struct Tenancy {
  bool auto_create = false;
  bool required = false;
  tenancy::Quotas defaults = {};
};

struct Tenant {
  std::string name = {};
  tenancy::Quotas quotas = {};  // Load() takes those that are not given from Tenancy::defaults.

  bool operator==(const Tenant&) const = default;
};

}  // namespace tern::config
