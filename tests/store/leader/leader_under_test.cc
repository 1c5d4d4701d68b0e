#include "tests/store/leader/led_store.h"

namespace tern::replica {

std::unique_ptr<TestedStore> MakeStoreUnderTest(const TestedStore::Environment& environment) {
  return MakeLedStore(environment);
}

}  // namespace tern::replica
