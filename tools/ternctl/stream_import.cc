#include "tools/ternctl/stream_import.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <stdexcept>
#include <thread>
#include <utility>

#include "broker/streams/catalog.h"
#include "broker/tenancy/names.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/request_size.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

bool IsSinkConfigured(const AdminPort& port, const std::string& name) {
  const Json config = AskUntilItIsDone(port, "GET", "/config", {});
  std::map<std::string, std::string> values;
  for (const Json& setting : config.at("settings")) values[setting.at("key")] = setting.at("value");
  for (std::size_t i = 0;; ++i) {
    const std::string key = "sinks[" + std::to_string(i) + "].";
    if (!values.contains(key + "name")) return false;
    if (tenancy::QualifyStream(values[key + "tenant"], values[key + "name"]) == name) return true;
  }
}

// As the configuration file has it. `name` is qualified.
Json MakeSinkEntry(const std::string& name, Json entry) {
  entry.erase("paused");
  const auto [tenant, local] = tenancy::SplitStream(name);
  if (tenant.empty()) return entry;
  entry["name"] = local;
  entry["tenant"] = tenant;
  entry["filter"] = tenancy::SplitTopic(entry.value("filter", "")).local;
  if (entry.contains("stream"))
    entry["stream"] = tenancy::SplitStream(entry.value("stream", "")).local;
  return entry;
}

}  // namespace

bool StreamImporter::CheckDefinition(const std::string& kind, const Json& definition) {
  if (!existing_) existing_ = ReadStreamDefinitions(port_);
  const std::string name = definition.value("name", "");
  const auto conflict = [&](const std::string& why) {
    return std::runtime_error("cannot restore " + kind + " " + Printable(name) + ": " + why +
                              "; delete it, or define it as in the backup");
  };
  const std::string existing_kind = existing_->GetKind(name);
  if (existing_kind.empty()) {
    const std::string qualified = tenancy::QualifyStream(port_.tenant(), name);
    if (kind != "sink" || IsSinkConfigured(port_, qualified)) return false;
    const Json entry = MakeSinkEntry(qualified, definition);
    throw std::runtime_error(
        Printable("cannot restore sink " + name + ": the broker's configuration lacks it; add " +
                  entry.dump() + " with a target to the sinks of every node, and reload"));
  }
  if (existing_kind != kind) throw conflict("a " + existing_kind + " has that name");
  const Json& existing = (kind == "stream" ? existing_->streams : existing_->queues).at(name);
  for (const std::string key : {"stream", "filter", "partitions"}) {
    const Json has = existing.value(key, Json());
    const Json wanted = definition.value(key, Json());
    if (has != wanted) {
      throw conflict(
          Printable("it exists with " + key + " " + has.dump() + ", not " + wanted.dump()));
    }
  }
  if (kind == "sink") {
    // Its limits are not in the backup.
    differing_.insert({name, name + std::string(streams::kDeadSuffix)});
  } else if (existing != definition) {
    differing_.insert({name, name + std::string(streams::kDeadSuffix)});
    warnings_.insert(kind + " " + name + " keeps its settings, which differ from the backup's");
  }
  return true;
}

void StreamImporter::Add(const std::string& kind, Json content, std::int64_t elapsed_s) {
  if (kind != "record") {
    counts_.Add(kind);
    if (kind == "sink") return PauseSink(content);
    if (CheckDefinition(kind, content)) return;
    const Json change =
        AskUntilItIsDone(port_, "POST", kind == "queue" ? "/queues" : "/streams", {}, content);
    for (const Json& warning : change.at("warnings")) warnings_.insert(warning.get<std::string>());
    if (content.contains("stream"))
      created_queues_[content["stream"]].insert(content.value("name", ""));
    return;
  }
  std::string stream = content.value("stream", "");
  if (stream != stream_ || content["partition"] != partition_ || batch_bytes_ > kRequestBytes)
    Flush();
  stream_ = std::move(stream);
  partition_ = content["partition"];
  content.erase("stream");
  content.erase("partition");
  // An expired record is kept, because a queue makes a dead letter of it.
  if (Json& message = content["message"]; message.contains("expires_in_s")) {
    message["expires_in_s"] =
        std::max<std::int64_t>(message["expires_in_s"].get<std::int64_t>() - elapsed_s, 0);
  }
  batch_bytes_ += content.dump().size();
  batch_.push_back(std::move(content));
}

void StreamImporter::Flush() {
  if (!batch_.empty()) Send(std::exchange(batch_, Json::array()));
  batch_bytes_ = 0;
}

void StreamImporter::Finish() {
  Flush();
  for (const std::string& name : sinks_to_resume_) {
    AskUntilItIsDone(port_, "POST", "/sinks/{name}/resume", {{"name", name}}, Json::object());
  }
}

// A running sink would write finished records before its position has passed them.
void StreamImporter::PauseSink(const Json& definition) {
  const std::string name = definition.value("name", "");
  // If the restore has just created its stream, the sink takes effect within seconds.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (!CheckDefinition("sink", definition)) {
    if (std::chrono::steady_clock::now() > deadline) {
      throw std::runtime_error("cannot restore sink " + Printable(name) +
                               ": it is configured, but not in effect; ternctl health says why");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    existing_.reset();
  }
  AskUntilItIsDone(port_, "POST", "/sinks/{name}/pause", {{"name", name}}, Json::object());
  if (definition.value("paused", false) || existing_.value().queues.at(name).at("paused")) {
    WarnOfPause(name);
  } else {
    sinks_to_resume_.insert(name);
  }
}

void StreamImporter::WarnOfPause(const std::string& sink) {
  warnings_.insert("sink " + sink + " stays paused until ternctl sink resume " +
                   tenancy::QualifyStream(port_.tenant(), sink));
}

void StreamImporter::Send(const Json& records) {
  constexpr long kStatusTooLarge = 413;
  Json response;
  try {
    // A new queue on an existing stream may have started behind its jobs.
    response = AskUntilItIsDone(port_, "POST", "/import/records", {},
                                {{"stream", stream_},
                                 {"partition", partition_},
                                 {"records", records},
                                 {"rewind", created_queues_[stream_]}});
  } catch (const Refusal& refusal) {
    if (refusal.status() != kStatusTooLarge) throw;
    if (records.size() == 1) {
      problems_.insert("skipped records of stream " + stream_ +
                       " that exceed mqtt.max_packet_size");
      return;
    }
    const auto middle = records.begin() + static_cast<std::ptrdiff_t>(records.size() / 2);
    Send(Json(records.begin(), middle));
    return Send(Json(middle, records.end()));
  }
  const std::uint64_t appended = response.at("appended");
  counts_.records += appended;
  skipped_ += records.size() - appended;
  if (response.at("retimed")) {
    warnings_.insert("stream " + stream_ +
                     " already had newer records; the restored ones follow them, with new times");
  }
  // With equal limits, the stream of the backup was as full.
  if (response.at("overflows") && (differing_.contains(stream_) || response.at("retimed"))) {
    problems_.insert("stream " + stream_ +
                     " now exceeds its max_bytes, and may drop its oldest records");
  }
  for (const Json& queue : response.at("unmoved")) {
    const std::string name = queue;
    warnings_.insert(
        existing_ && existing_->sinks.contains(name)
            ? "sink " + name +
                  " already had unwritten messages, so it also writes restored ones that it had "
                  "written"
            : "queue " + name +
                  " already had a long backlog, so it treats all restored records as new");
    // Whether to accept the repeats is the operator's decision.
    if (sinks_to_resume_.erase(name) != 0) WarnOfPause(name);
  }
}

std::string StreamImporter::FormatProblems() const {
  std::string text;
  for (const std::string& problem : problems_) text += "ternctl: " + Printable(problem) + "\n";
  return text;
}

std::string StreamImporter::FormatWarnings() const {
  std::string text;
  for (const std::string& warning : warnings_)
    text += "ternctl: warning: " + Printable(warning) + "\n";
  if (skipped_ == 0) return text;
  return text + "ternctl: warning: skipped " + FormatCount(skipped_, "stream record") +
         ": already there, or not newer than those of an earlier restore\n";
}

}  // namespace tern::ctl
