#include "tests/store/forward/proxied_store.h"

namespace tern::replica {

std::unique_ptr<TestedStore> MakeStoreUnderTest(const TestedStore::Environment& environment) {
  return MakeProxiedStore(environment);
}

}  // namespace tern::replica
