// In whose name a will is published, as bytes that outlive the node which let the client in: enough
// for auth::Gate to decide again when the will fires, perhaps on another node and after a reload.
//
// A shard keeps the bytes (FORMAT.md, "owner of a will") and does not look into them.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/auth/identity.h"
#include "storage/base/status.h"

namespace tern::replica {

[[nodiscard]] std::vector<std::uint8_t> EncodeOwner(const auth::Identity& identity);

// kCorrupt, kNotSupported: as DecodeEntry().
Status DecodeOwner(std::span<const std::uint8_t> bytes, std::string_view client_id,
                   std::shared_ptr<const auth::Identity>& identity);

}  // namespace tern::replica
