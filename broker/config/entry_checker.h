// What the checks of one entry of a list, such as a bridge or a hook, have in common.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/config/load.h"
#include "broker/config/setting_table.h"

namespace tern::config {

class EntryChecker {
 protected:
  // `key` names the entry: "hooks[1]". `parse_problems` are those found before any entry was
  // checked, and must outlive the checker.
  EntryChecker(Loaded& loaded, std::string key, std::span<const std::string> parse_problems)
      : loaded_(loaded), key_(std::move(key)), parse_problems_(parse_problems) {}

  [[nodiscard]] Loaded& loaded() const { return loaded_; }
  [[nodiscard]] const std::string& entry_key() const { return key_; }

  // All of these take complete keys: "hooks[1].tls.ca".
  [[nodiscard]] bool WasRejected(const std::string& key) const;
  // A key that is not set is reported at the entry that lacks it.
  [[nodiscard]] std::string FindOrigin(std::string key) const;
  // Does nothing for a value that failed to parse, which has its problem already.
  void Report(const std::string& key, std::string_view sentence);

  // Checks the entry's tls.cert, tls.key and tls.server_name.
  void CheckTlsClient(const std::string& cert, const std::string& key,
                      const std::string& server_name);

  // Checks that the files are readable, not their contents. `directory_key` may name a directory.
  template <typename Entry>
  void CheckFiles(std::span<const Setting<Entry>> rows, Entry& entry,
                  std::string_view directory_key = {}) {
    for (const Setting<Entry>& row : rows) {
      if (row.form != Form::kPath) continue;
      CheckFile(row.key, FormatValue(row.form, row.field(entry)), row.key == directory_key);
    }
  }

 private:
  void CheckFile(std::string_view row_key, const std::string& path, bool may_be_directory);

  Loaded& loaded_;
  std::string key_;
  std::span<const std::string> parse_problems_;
};

}  // namespace tern::config
