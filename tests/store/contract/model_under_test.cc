#include "tests/store/contract/tested_store.h"

namespace tern::replica {

std::unique_ptr<TestedStore> MakeStoreUnderTest(const TestedStore::Environment& environment) {
  return MakeModelStore(environment);
}

}  // namespace tern::replica
