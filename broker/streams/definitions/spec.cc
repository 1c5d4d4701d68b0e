#include "broker/streams/definitions/spec.h"

#include <utility>

#include "broker/tenancy/names.h"

namespace tern::streams {

StreamSpec Qualify(StreamSpec spec) {
  const std::string tenant = std::exchange(spec.tenant, {});
  spec.name = tenancy::QualifyStream(tenant, spec.name);
  for (std::string& filter : spec.filters) {
    if (!filter.empty()) filter = tenancy::QualifyTopic(tenant, filter);
  }
  return spec;
}

QueueSpec Qualify(QueueSpec spec) {
  const std::string tenant = std::exchange(spec.tenant, {});
  spec.name = tenancy::QualifyStream(tenant, spec.name);
  if (!spec.filter.empty()) spec.filter = tenancy::QualifyTopic(tenant, spec.filter);
  if (!spec.stream.empty()) spec.stream = tenancy::QualifyStream(tenant, spec.stream);
  return spec;
}

}  // namespace tern::streams
