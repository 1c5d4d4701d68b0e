// The system that a sink writes to. Batching, retries and dead letters are the Writer's.
//
// Used by one thread. A call may block for the sink's timeout, and returns soon after `cancelled`
// is set. No error or description contains a secret.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/sink_settings.h"
#include "broker/mqtt/message.h"
#include "broker/sink/position.h"
#include "broker/sink/value.h"

namespace tern::sink {

// A record. Its views are valid until the batch is written or cleared.
struct Item {
  mqtt::MessageView message = {};
  std::string_view client_id = {};
  std::string_view user = {};
  std::uint64_t time_us = 0;
  // {id} joins these three with colons.
  std::string_view stream_id = {};
  std::uint32_t partition = 0;
  std::uint64_t offset = 0;
  std::string_view tenant = {};  // of the topic
  bool is_retry = false;         // of a dead letter, and so older than the items before it
};

// Sets `item.tenant`. A tenant's sink gets local names, and no publisher from outside the tenant.
[[nodiscard]] Item LocalizeItem(const config::Sink& settings, Item item);

// Names a cursor among those of a sink.
struct CursorKey {
  std::string_view stream_id = {};
  std::uint32_t partition = 0;
};

// What a target that keeps a cursor does together with a batch.
struct CursorMove {
  CursorKey key = {};
  std::optional<Cursor> from = {};  // what the target must have now
  Cursor to = {};
  // It may call this once it no longer needs the batch, to have the next one encoded.
  std::function<void()> meanwhile = [] {};
};

struct Result {
  enum class Kind : std::uint8_t {
    kOk,
    kRetry,     // The batch may have been written or not. Open() comes next.
    kRejected,  // The target will never take at least one record of the batch.
    kDeferred,  // It has no place for at least one record now, as if a partition is missing.
    kMoved,     // The target's cursor is another one, and nothing was written.
  };

  Kind kind = Kind::kOk;
  std::string error = {};
  std::int64_t retry_after_ms = 0;  // if the target has asked for a pause

  [[nodiscard]] bool ok() const { return kind == Kind::kOk; }
};

class Target {
 public:
  virtual ~Target() = default;

  // Drops any earlier connection, reads the secrets and connects. Changes nothing in the target.
  virtual Result Open() = 0;
  // After Open(): checks what it can of the target and of the batch, and leaves nothing written. A
  // target that defers records must try them.
  virtual Result Probe() { return {}; }
  // If Open() has missed a table: a statement that creates one for such items.
  [[nodiscard]] virtual std::string SuggestTable(const Item& /*item*/) { return {}; }

  // Whether it stores the cursor together with each batch.
  [[nodiscard]] virtual bool keeps_cursor() const { return false; }
  // If so: reads it, after any batch that is under way.
  virtual Result LoadCursor(const CursorKey& /*key*/, std::optional<Cursor>& /*cursor*/) {
    return {};
  }

  [[nodiscard]] virtual std::size_t batch_items_max() const { return SIZE_MAX; }
  virtual void ClearBatch() = 0;
  // After Open(). Returns why the item can never be written; the batch is unchanged then.
  virtual std::optional<Refusal> Add(const Item& item) = 0;
  // Writes the batch, and moves the cursor. Only a target that keeps one gets empty batches.
  virtual Result Write(const CursorMove& move) = 0;
  // A batch of one item as a person wants to read it, in UTF-8.
  [[nodiscard]] virtual std::string DescribeBatch() const = 0;
};

// Whether `exclude` matches the item, which is localized.
[[nodiscard]] bool IsExcluded(const config::Sink& settings, const Item& item);
[[nodiscard]] inline bool IsSkipped(const config::Sink& settings, const Refusal& refusal) {
  return refusal.lacks_value && settings.if_missing == config::SinkIfMissing::kSkip;
}

// None of them blocks. Both arguments outlive the target, and the settings have been checked.
std::unique_ptr<Target> MakePostgresqlTarget(const config::Sink& settings,
                                             const std::atomic<bool>& cancelled);
std::unique_ptr<Target> MakeHttpTarget(const config::Sink& settings,
                                       const std::atomic<bool>& cancelled);
std::unique_ptr<Target> MakeInfluxdbTarget(const config::Sink& settings,
                                           const std::atomic<bool>& cancelled);
std::unique_ptr<Target> MakeKafkaTarget(const config::Sink& settings,
                                        const std::atomic<bool>& cancelled);
// The one that the settings name.
std::unique_ptr<Target> MakeTarget(const config::Sink& settings,
                                   const std::atomic<bool>& cancelled);

// At startup, reload and --check: what is wrong with the URL, templates or files, beginning with
// the key, such as "postgresql.columns.device: ...". They connect nowhere.
std::optional<std::string> CheckPostgresqlSettings(const config::SinkPostgresql& settings);
std::optional<std::string> CheckHttpSettings(const config::SinkHttp& settings);
std::optional<std::string> CheckInfluxdbSettings(const config::SinkInfluxdb& settings);
std::optional<std::string> CheckKafkaSettings(const config::SinkKafka& settings);
std::optional<std::string> CheckTargetSettings(const config::Sink& settings);

// "postgresql", "http", "influxdb" or "kafka".
std::string_view NameTarget(const config::Sink& settings);

}  // namespace tern::sink
