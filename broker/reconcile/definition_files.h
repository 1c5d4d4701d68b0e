// Puts the `tenants`, `streams`, `queues` and `sinks` of the configuration into effect.
//
// Each node compares its own entries with the catalog. While they differ, it asks all live nodes
// for theirs once a second, and commits those on which all agree. The main thread calls everything
// but the const functions; the attempts run on a thread of their own, because they wait for other
// nodes.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/accounts/change.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/auth/account_source.h"
#include "broker/config/settings.h"
#include "broker/config/unapplied.h"

namespace tern::admin {

class FileDefinitions {
 public:
  using TenantChange = std::function<Outcome(std::vector<accounts::Edit>)>;

  FileDefinitions(DefinitionService& service, const auth::AccountSource& source,
                  TenantChange change_tenants, const config::Settings& settings)
      : service_(service), accounts_(source), change_tenants_(std::move(change_tenants)) {
    TakeEntries(settings);
  }

  // Before the node accepts clients. Waits a few seconds for nodes that are starting too.
  void Start();
  // Waits a few seconds for the result, and returns the entries that are not in effect.
  [[nodiscard]] std::vector<config::UnappliedEntry> Reload(const config::Settings& settings);
  // About once a second.
  void Poll();
  // While the node's loops still run.
  void Stop();

  // Why entries are not in effect, by name.
  [[nodiscard]] std::map<std::string, std::string> ListProblems() const;
  [[nodiscard]] std::vector<config::UnappliedEntry> ListUnapplied() const;
  // Whether it exists in the cluster, whoever has defined it.
  [[nodiscard]] bool IsDefined(std::string_view kind, const std::string& name) const;

 private:
  // An entry that is not in effect, or that was removed and is still read-only.
  using Difference = config::UnappliedEntry;

  struct Entries {
    std::vector<streams::StreamSpec> stream_specs;
    std::vector<streams::QueueSpec> queue_specs;  // also those of sinks
    std::map<std::string, tenancy::Quotas> tenants;
    DefinitionService::FileEntries checksums = {};
    std::map<std::string, std::string> keys;  // such as "queues[0]", indexed like `checksums`
  };

  void TakeEntries(const config::Settings& settings);
  [[nodiscard]] bool AwaitIdle(std::chrono::seconds timeout) const;
  void Synchronize(const std::shared_ptr<const Entries>& entries, std::chrono::seconds patience);
  // Both return the differences, each with a reason if it remains.
  std::vector<Difference> SynchronizeTenants(const Entries& entries, std::chrono::seconds patience);
  std::vector<Difference> SynchronizeStreams(const Entries& entries,
                                             std::span<const Difference> tenants,
                                             std::chrono::seconds patience);
  [[nodiscard]] static std::vector<Difference> ListDifferences(const Entries& entries,
                                                               const auth::Accounts& current);
  [[nodiscard]] static std::vector<Difference> ListDifferences(const Entries& entries,
                                                               const streams::Catalog& catalog);
  void CheckTenant(const Entries& entries, const DefinitionService::Files& files,
                   Difference& difference) const;
  static streams::MaybeRejection Apply(const Entries& entries, const Difference& difference,
                                       streams::Editor& editor);
  // Applies the differences on which all nodes agree, and gives the others a reason.
  static void Resolve(const Entries& entries, std::span<const Difference> tenants,
                      const DefinitionService::Files& files, streams::Editor& editor,
                      std::span<Difference> differences);
  void SetProblems(const std::vector<Difference>& problems);

  DefinitionService& service_;
  const auth::AccountSource& accounts_;
  const TenantChange change_tenants_;
  std::shared_ptr<const Entries> entries_;
  std::optional<std::uint64_t>
      matching_revision_;     // of accounts that have the tenants of `entries_`
  mutable std::mutex mutex_;  // of the next
  std::vector<Difference> problems_;
  std::future<void> attempt_;
};

}  // namespace tern::admin
