// Replaces broker/routing/keyed_hash.cc. Incremental work follows the order of hash tables, so with
// random keys a seed would not replay.
#include "broker/routing/keyed_hash.h"

namespace tern::routing {

HashKey HashKey::Random() {
  return {0x9e3779b97f4a7c15, 0xbf58476d1ce4e5b9};
}

}  // namespace tern::routing
