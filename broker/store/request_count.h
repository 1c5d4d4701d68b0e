// The number of requests that store leaders have executed on the calling thread, for any node.
// `cluster_sim --work` compares it between store threads.
#pragma once

#include <cstdint>

namespace tern::replica {

inline thread_local std::uint64_t requests_executed = 0;

}  // namespace tern::replica
