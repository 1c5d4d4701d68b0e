// Creates, changes and deletes streams, queues and sinks in a copy of the definitions. Only the
// proposer runs this; the log carries the result (FORMAT.md). Deterministic, without I/O.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>

#include "broker/streams/catalog.h"
#include "broker/streams/definitions/validation.h"
#include "broker/tenancy/tenant.h"

namespace tern::streams {

[[nodiscard]] StreamSpec MakeSpec(const Stream& stream);
[[nodiscard]] QueueSpec MakeSpec(const Definitions& definitions, const Queue& queue);

// A rejected edit changes nothing, and no edit changes the revision.
class Editor {
 public:
  struct Environment {
    std::uint32_t shards = 1;
    std::uint64_t seed = 0;             // of Stream::uid
    std::uint64_t disk_bytes = kNever;  // the smallest disk, without journal and reserve
    std::string disk_node = {};         // the node that has it
    // Returns null for an unknown tenant. If unset, tenants are not checked.
    std::function<const tenancy::Tenant*(std::string_view)> find_tenant = nullptr;
    bool allows_prefetch = true;  // by the cluster's format
  };

  enum class Mode : std::uint8_t {
    kCreate,
    kUpdate,
    kFile,  // creates or updates, and makes the definition read-only for the other modes
  };

  Editor(Definitions definitions, Environment environment)
      : definitions_(std::move(definitions)),
        environment_(std::move(environment)),
        random_(environment_.seed) {}

  [[nodiscard]] const Definitions& definitions() const { return definitions_; }

  // Reads the definition named `spec.name`, if Mode::kUpdate may change it.
  [[nodiscard]] MaybeRejection Get(StreamSpec& spec) const;
  [[nodiscard]] MaybeRejection Get(QueueSpec& spec) const;
  [[nodiscard]] MaybeRejection Put(const StreamSpec& spec, Mode mode = Mode::kCreate);
  [[nodiscard]] MaybeRejection Put(const QueueSpec& spec, Mode mode = Mode::kCreate);
  [[nodiscard]] MaybeRejection DeleteStream(const std::string& name);
  // Also deletes its dead letters, and the stream that it owns.
  [[nodiscard]] MaybeRejection DeleteQueue(const std::string& name);
  // The same for a sink that no file has any more.
  [[nodiscard]] MaybeRejection DeleteSink(const std::string& name);
  [[nodiscard]] MaybeRejection SetSinkPaused(const std::string& name, bool is_paused);
  // Deletes all its definitions, even those of files. Always changes something, so that a
  // concurrent change that still saw the tenant fails.
  void DeleteTenant(std::string_view tenant);
  // Undoes the effect of Mode::kFile on who may change a stream or queue.
  void ReleaseFromFile(const std::string& name);

 private:
  // `kind` is "stream", "queue" or "sink".
  [[nodiscard]] MaybeRejection DeleteConsumer(const std::string& name, const std::string& kind);
  [[nodiscard]] MaybeRejection CheckMode(const std::string& name, const std::string& kind,
                                         Mode mode) const;
  // Keeps the fixed fields of the stream `id`, if that exists.
  [[nodiscard]] Stream MakeStream(Id id, Stream::Role role, const StreamSpec& spec, Mode mode);
  // Stores all of them if the result is within the limits. `queue` may be null.
  [[nodiscard]] MaybeRejection Store(const std::vector<Stream>& streams, const Queue* queue);
  [[nodiscard]] MaybeRejection CheckLimits(const Definitions& next) const;
  [[nodiscard]] MaybeRejection CheckTenant(std::string_view name) const;
  [[nodiscard]] MaybeRejection CheckTenantBudget(std::string_view tenant,
                                                 const Definitions& next) const;
  // What its streams may take together; kNever if there is no such limit.
  [[nodiscard]] std::uint64_t GetTenantBudget(std::string_view tenant) const;
  [[nodiscard]] std::uint64_t ChooseMaxBytes(const Stream& stream) const;

  Definitions definitions_;
  const Environment environment_;
  std::mt19937_64 random_;
};

// Why a tenant's streams do not fit this max_stored_bytes; empty if they do. Such a tenant would be
// full whatever it consumes, and its backup could not be restored.
[[nodiscard]] std::string ExplainTooSmallQuota(const Definitions& definitions,
                                               const std::string& tenant, std::uint64_t quota);

// How much of a disk, without its journal and reserve, size limits may promise.
[[nodiscard]] std::uint64_t GetDiskBudget(std::uint64_t disk_bytes);
// Empty if the size limits of all streams fit. The disk is as in Editor::Environment.
[[nodiscard]] std::string ExplainDiskExcess(const Definitions& definitions,
                                            std::uint64_t disk_bytes, const std::string& disk_node);

}  // namespace tern::streams
