#include "tools/ternctl/stream_import.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "broker/streams/catalog.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/request_size.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {

bool StreamImporter::CheckDefinition(const std::string& kind, const Json& definition) {
  if (!existing_) existing_ = ReadStreamDefinitions(port_);
  const std::string name = definition.value("name", "");
  const auto conflict = [&](const std::string& why) {
    return std::runtime_error("cannot restore " + kind + " " + Printable(name) + ": " + why +
                              "; delete it, or define it as in the backup");
  };
  const bool is_queue = kind == "queue";
  if ((is_queue ? existing_->streams : existing_->queues).contains(name)) {
    throw conflict(is_queue ? "a stream has that name" : "a queue has that name");
  }
  const auto& same_kind = is_queue ? existing_->queues : existing_->streams;
  const auto found = same_kind.find(name);
  if (found == same_kind.end()) return false;
  for (const std::string key : {"stream", "filter", "partitions"}) {
    const Json has = found->second.value(key, Json());
    const Json wanted = definition.value(key, Json());
    if (has != wanted) {
      throw conflict(
          Printable("it exists with " + key + " " + has.dump() + ", not " + wanted.dump()));
    }
  }
  if (found->second != definition) {
    differing_.insert({name, name + std::string(streams::kDeadSuffix)});
    warnings_.insert(kind + " " + name + " keeps its settings, which differ from the backup's");
  }
  return true;
}

void StreamImporter::Add(const std::string& kind, Json content, std::int64_t elapsed_s) {
  if (kind != "record") {
    counts_.Add(kind);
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
    warnings_.insert("queue " + queue.get<std::string>() +
                     " already had a long backlog, so it treats all restored records as new");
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
