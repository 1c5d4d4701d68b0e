#include "broker/config/mosquitto_source.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "broker/config/mosquitto_translator.h"

namespace tern::config {
namespace {

std::string FindDatabasePath(const MosquittoSection& global) {
  if (!global.IsTrue("persistence")) return "";
  const MosquittoOption* location = global.Find("persistence_location");
  const MosquittoOption* name = global.Find("persistence_file");
  std::string path = location != nullptr ? location->text : "";
  if (!path.empty() && !path.ends_with('/')) path += '/';
  return path.append(name != nullptr ? name->text : "mosquitto.db");
}

// An existing directory counts as usable: starting elsewhere would hide the data in it.
bool CanUseDataDirectory(std::filesystem::path directory) {
  std::error_code ignored;
  if (std::filesystem::exists(directory, ignored)) return true;
  while (directory.has_relative_path() && !std::filesystem::exists(directory, ignored)) {
    directory = directory.parent_path();
  }
  return access(directory.c_str(), W_OK | X_OK) == 0;
}

void CheckDataDirectory(const Assignment& assignment, Loaded& loaded) {
  if (CanUseDataDirectory(assignment.text)) return;
  loaded.settings.node.data_dir = Node().data_dir;
  loaded.origins.erase(assignment.key);
  loaded.warnings.push_back(Problem(assignment.where, "",
                                    "this user cannot create " + assignment.text +
                                        ", so data is stored in " + Node().data_dir +
                                        "; set node.data_dir to choose the directory"));
}

void CheckAccessFile(const Assignment& assignment, Loaded& loaded) {
  if (access(assignment.text.c_str(), R_OK) == 0) return;
  const int error = errno;
  std::string sentence = assignment.text + " cannot be read: ";
  sentence += std::generic_category().message(error);
  if (error == EACCES) sentence += "; run TernMQ as its owner, or give this user access";
  loaded.problems.push_back(Problem(assignment.where, assignment.key, sentence));
}

// Mosquitto needs no directory unless it persists, so its users do not expect one.
void NoteDefaultDataDirectory(Loaded& loaded) {
  std::error_code ignored;
  const std::filesystem::path directory = std::filesystem::absolute(Node().data_dir, ignored);
  loaded.notes.push_back("data is stored in " + directory.lexically_normal().string() +
                         ", below the working directory; set persistence_location or "
                         "node.data_dir to find it from anywhere");
}

void SuggestImport(const std::string& database, Loaded& loaded) {
  if (database.empty() || access(database.c_str(), F_OK) != 0) return;
  std::string sentence = "TernMQ does not read or change this file. To import it once, ";
  if (loaded.settings.admin.http.empty()) sentence += "start with --set admin.http=8080 and ";
  sentence.append("run: ternctl import --mosquitto-db ").append(database);
  loaded.warnings.push_back(Problem(database, "", sentence));
}

}  // namespace

MosquittoSource ReadMosquittoSource(const std::string& path, std::string_view bytes,
                                    const MosquittoHost& host, Loaded& loaded) {
  MosquittoReport report;
  MosquittoSource source;
  const MosquittoFile file = ParseMosquittoFile(path, bytes, host, report);
  // A rejected line would cause misleading errors about what its section lacks.
  if (report.problems.empty()) {
    TranslateMosquittoPlugins(file, source.assignments, report);
    TranslateMosquittoGlobals(file.global, source.assignments, report);
    TranslateMosquittoListeners(path, file, host, source.assignments, report);
    TranslateMosquittoBridges(file, host, source.assignments, report);
    source.database = FindDatabasePath(file.global);
  }
  if (!report.problems.empty()) source.assignments.clear();
  loaded.problems.insert(loaded.problems.end(), report.problems.begin(), report.problems.end());
  loaded.warnings.insert(loaded.warnings.end(), report.warnings.begin(), report.warnings.end());
  loaded.notes.insert(loaded.notes.end(), report.notes.begin(), report.notes.end());
  return source;
}

void FinishMosquittoSource(const MosquittoSource& source, Loaded& loaded) {
  if (source.assignments.empty()) return;
  if (!loaded.origins.contains("node.data_dir")) NoteDefaultDataDirectory(loaded);
  for (const Assignment& assignment : source.assignments) {
    const std::string& key = assignment.key;
    const auto origin = loaded.origins.find(key);
    if (origin == loaded.origins.end() || origin->second != assignment.where) continue;
    if (key == "node.data_dir") {
      CheckDataDirectory(assignment, loaded);
    } else if (key == "mqtt.durable_queue_messages") {
      if (loaded.origins["mqtt.max_queued_messages"] == assignment.where) continue;
      loaded.settings.mqtt.durable_queue_messages = 0;
      loaded.origins.erase(key);
    } else if (key.ends_with(".password_file") || key.ends_with(".acl_file") ||
               key == "auth.dynamic_security_file") {
      CheckAccessFile(assignment, loaded);
    }
  }
  SuggestImport(source.database, loaded);
}

}  // namespace tern::config
