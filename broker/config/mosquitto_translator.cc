#include "broker/config/mosquitto_translator.h"

#include <algorithm>
#include <utility>

namespace tern::config {

void AssignmentWriter::Set(std::string_view key, std::string text, std::string origin) {
  Assignment& assignment = assignments_.emplace_back();
  assignment.key = prefix_ + std::string(key);
  assignment.text = std::move(text);
  assignment.where = std::move(origin);
}

void AssignmentWriter::SetList(std::string_view key, std::vector<std::string> items,
                               std::string origin) {
  Set(key, "", std::move(origin));
  assignments_.back().kind = Assignment::Kind::kList;
  assignments_.back().items = std::move(items);
}

void AssignmentWriter::Copy(std::string_view key, const MosquittoOption* option) {
  if (option != nullptr) Set(key, option->text, option->origin());
}

void AssignmentWriter::CopyPath(std::string_view key, const MosquittoOption* option) {
  if (option == nullptr) return;
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(option->text, error);
  Set(key, error ? option->text : path.string(), option->origin());
}

void AssignmentWriter::CopyLimit(std::string_view key, const MosquittoOption* option,
                                 std::int64_t min, std::int64_t max) {
  if (option == nullptr) return;
  const std::int64_t limit = option->number <= 0 ? max : std::clamp(option->number, min, max);
  Set(key, std::to_string(limit), option->origin());
}

void AssignmentWriter::CopyTlsVersion(std::string_view key, const MosquittoOption* option,
                                      MosquittoReport& report) {
  if (option == nullptr) return;
  if (option->text != "tlsv1.2" && option->text != "tlsv1.3") {
    report.AddWarning(*option, option->text + " is not supported; the minimum is TLS 1.2");
  }
  Set(key, option->text == "tlsv1.3" ? "1.3" : "1.2", option->origin());
}

void WarnOfUnusedKeys(const MosquittoSection& section, std::initializer_list<std::string_view> keys,
                      std::string_view reason, MosquittoReport& report) {
  for (const std::string_view key : keys) {
    const MosquittoOption* option = section.Find(key);
    if (option != nullptr && option->text != "false") {
      report.AddWarning(*option, std::string("has no effect: ").append(reason));
    }
  }
}

const MosquittoOption* SelectCaOption(const MosquittoSection& section, std::string_view file_key,
                                      std::string_view directory_key, MosquittoReport& report) {
  const MosquittoOption* file = section.Find(file_key);
  if (file == nullptr) return section.Find(directory_key);
  WarnOfUnusedKeys(section, {directory_key},
                   "only " + std::string(file_key) + " is read; put all trusted CAs into it",
                   report);
  return file;
}

}  // namespace tern::config
