// Turns a parsed mosquitto.conf into assignments. Ranges and combinations are left to the checks
// that every source gets; an assignment's origin names the Mosquitto line and key for their errors.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/assignment.h"
#include "broker/config/mosquitto_file.h"

namespace tern::config {

// The origin of a value that no line sets.
inline constexpr const char* kMosquittoDefault = "default for mosquitto.conf";

// Appends assignments whose keys begin with a prefix such as "listeners[0].".
class AssignmentWriter {
 public:
  AssignmentWriter(std::vector<Assignment>& assignments, std::string prefix)
      : assignments_(assignments), prefix_(std::move(prefix)) {}

  void Set(std::string_view key, std::string text, std::string origin);
  void SetList(std::string_view key, std::vector<std::string> items, std::string origin);
  // These do nothing if `option` is null.
  void Copy(std::string_view key, const MosquittoOption* option);
  // Mosquitto resolves a relative path against the working directory, not the file's.
  void CopyPath(std::string_view key, const MosquittoOption* option);
  // For a limit where 0 or less means unlimited, which is `max`.
  void CopyLimit(std::string_view key, const MosquittoOption* option, std::int64_t min,
                 std::int64_t max);
  void CopyTlsVersion(std::string_view key, const MosquittoOption* option, MosquittoReport& report);

 private:
  std::vector<Assignment>& assignments_;
  std::string prefix_;
};

// Warns about each of `keys` that the section has.
void WarnOfUnusedKeys(const MosquittoSection& section, std::initializer_list<std::string_view> keys,
                      std::string_view reason, MosquittoReport& report);

// The file of `file_key`, or else the directory of `directory_key`; null if there is neither.
[[nodiscard]] const MosquittoOption* SelectCaOption(const MosquittoSection& section,
                                                    std::string_view file_key,
                                                    std::string_view directory_key,
                                                    MosquittoReport& report);

void TranslateMosquittoGlobals(const MosquittoSection& global, std::vector<Assignment>& assignments,
                               MosquittoReport& report);
// Also sets `auth`, which depends on the listeners.
void TranslateMosquittoListeners(const std::string& path, const MosquittoFile& file,
                                 const MosquittoHost& host, std::vector<Assignment>& assignments,
                                 MosquittoReport& report);
void TranslateMosquittoPlugins(const MosquittoFile& whole, std::vector<Assignment>& assignments,
                               MosquittoReport& report);
void TranslateMosquittoBridges(const MosquittoFile& file, const MosquittoHost& host,
                               std::vector<Assignment>& assignments, MosquittoReport& report);

}  // namespace tern::config
