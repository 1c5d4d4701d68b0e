#include "tools/ternctl/backup.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "broker/session/reserved_ids.h"
#include "tools/ternctl/account_transfer.h"
#include "tools/ternctl/backup_file.h"
#include "tools/ternctl/backup_io.h"
#include "tools/ternctl/connection_ends.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/progress.h"
#include "tools/ternctl/request_size.h"
#include "tools/ternctl/session_export.h"
#include "tools/ternctl/stream_import.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr std::size_t kSessionsMax = 500;  // of one request
constexpr long kTooLarge = 413;
constexpr long kUnavailable = 503;
constexpr long kTimeout = 504;
// While the store finds another leader.
constexpr auto kPatience = std::chrono::seconds(30);
constexpr auto kPause = std::chrono::milliseconds(200);

// Tenants, run-time users, roles and bans.
struct AccountCounts {
  std::uint64_t tenants = 0;
  std::uint64_t users = 0;
  std::uint64_t roles = 0;
  std::uint64_t bans = 0;

  void Add(std::string_view kind) {
    if (kind == "tenant") ++tenants;
    if (kind == "user") ++users;
    if (kind == "role") ++roles;
    if (kind == "ban") ++bans;
  }
};

std::string Sentence(const char* done, const BackupCounts& counts, const AccountCounts& accounts) {
  std::string text = std::string(done) + " " + FormatCount(counts.sessions, "session") + " with " +
                     FormatCount(counts.queued, "queued message") + ", " +
                     FormatCount(counts.retained, "retained message") + ", " +
                     FormatCount(counts.wills, "will");
  if (accounts.tenants > 0) text += ", " + FormatCount(accounts.tenants, "tenant");
  if (counts.accounts > accounts.tenants) {
    text += ", " + FormatCount(accounts.users, "user") + ", " +
            FormatCount(accounts.roles, "role") + ", " + FormatCount(accounts.bans, "ban");
  }
  if (counts.streams != StreamCounts()) {
    if (counts.streams.sinks > 0) text += ", " + FormatCount(counts.streams.sinks, "sink");
    text += ", " + FormatCount(counts.streams.streams, "stream") + " and " +
            FormatCount(counts.streams.queues, "queue") + " with " +
            FormatCount(counts.streams.records, "record");
  }
  return text + "\n";
}

Answer Done(const char* done, const BackupCounts& counts, const AccountCounts& accounts,
            const std::string& problems, Output output) {
  std::string text = Sentence(done, counts, accounts);
  if (output == Output::kJson) {
    Json json = {{"sessions", counts.sessions},
                 {"queued", counts.queued},
                 {"retained", counts.retained},
                 {"wills", counts.wills}};
    if (counts.accounts > 0) json["accounts"] = counts.accounts;
    counts.streams.WriteTo(json);
    text = json.dump() + "\n";
  }
  return {problems.empty() ? 0 : kFailed, std::move(text), problems};
}

std::string FormatProgress(const std::string& activity, const BackupCounts& counts) {
  return activity + ": " + FormatCount(counts.sessions, "session") + ", " +
         FormatCount(counts.queued, "queued message") + ", " +
         FormatCount(counts.retained, "retained message") +
         (counts.streams.records == 0 ? "" : ", " + FormatCount(counts.streams.records, "record"));
}

AskWithRetry BindPort(const AdminPort& port) {
  return std::bind_front(&AskUntilItIsDone, std::cref(port));
}

// ---- Backup -----------------------------------------------------------------------------------

class Exporter {
 public:
  Exporter(const AdminPort& port, BackupWriter& writer, bool show_progress)
      : port_(port), writer_(writer), progress_(show_progress) {}

  void Run(const StreamDefinitions& streams, bool history, const std::string& scratch_folder) {
    // First, so that nothing that a restore publishes is appended before them.
    ExportStreams(port_, streams, history, [this](const std::string& kind, const Json& content) {
      writer_.WriteStreamLine(kind, content);
      progress_.Update([this] { return FormatProgress("saving", writer_.counts()); });
    });
    ForEachPage("/export/retained", {{"cursor", ""}}, [this](const Json& page) {
      for (const Json& message : page.at("messages")) writer_.Retained(message);
    });
    ExportSessions(port_, scratch_folder, [this](const std::string& kind, const Json& content) {
      kind == "session" ? writer_.Session(content) : writer_.Queued(content);
      progress_.Update([this] { return FormatProgress("saving", writer_.counts()); });
    });
    // Last, so that whoever has subscribed to one is there again when it is published.
    ForEachPage("/export/wills", {{"cursor", ""}}, [this](const Json& page) {
      for (const Json& connection : page.value("connections", Json::array())) {
        writer_.Connection(connection);
      }
      for (const Json& will : page.at("wills")) writer_.Will(will);
    });
  }

 private:
  // The last field is the cursor.
  template <typename Take>
  void ForEachPage(const char* path, AdminPort::Fields fields, const Take& take) {
    do {
      const Json page = AskUntilItIsDone(port_, "GET", path, fields);
      take(page);
      progress_.Update([this] { return FormatProgress("saving", writer_.counts()); });
      fields.back().second = page.value("next", "");
    } while (!fields.back().second.empty());
  }

  const AdminPort& port_;
  BackupWriter& writer_;
  Progress progress_;
};

// ---- Restore ----------------------------------------------------------------------------------

// What the bridges of the target broker create by themselves.
struct BridgeTraces {
  std::set<std::string> empty_sessions;
  std::set<std::string> state_topics;
};

BridgeTraces ReadBridgeTraces(const AdminPort& port) {
  BridgeTraces traces;
  if (!port.tenant().empty()) return traces;
  const Json answer = AskUntilItIsDone(port, "GET", "/bridges", {});
  for (const Json& bridge : answer.at("bridges")) {
    if (bridge.at("state") == "unconfigured") continue;
    traces.state_topics.insert(bridge.value("state_topic", ""));
    if (!bridge.contains("queue") || bridge["queue"].at("messages") != 0) continue;
    traces.empty_sessions.insert(std::string(session::kBridgeSessionPrefix) +
                                 bridge.value("name", ""));
  }
  return traces;
}

// Messages, wills or sessions for one request.
class Load {
 public:
  void Add(Json item) {
    bytes_ += item.dump().size();
    items_.push_back(std::move(item));
  }
  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] bool full() const { return bytes_ > kRequestBytes; }
  [[nodiscard]] Json Take() {
    bytes_ = 0;
    return std::exchange(items_, Json::array());
  }

 private:
  Json items_ = Json::array();
  std::size_t bytes_ = 0;
};

std::pair<Json, Json> Halves(const Json& items) {
  const auto middle = items.begin() + static_cast<std::ptrdiff_t>(items.size() / 2);
  return {Json(items.begin(), middle), Json(middle, items.end())};
}

// Gathers lines into requests.
class Importer {
 public:
  // `elapsed_s`: since the backup was made.
  Importer(const AdminPort& port, std::int64_t elapsed_s, std::set<std::string> state_topics,
           ConnectionEnds& ends)
      : port_(port), elapsed_s_(elapsed_s), state_topics_(std::move(state_topics)), ends_(ends) {}

  void Take(const std::string& kind, Json& content) {
    if (kind == "session") {
      SendRetained(retained_.Take());  // A will that a replaced session publishes is newer.
      EndSession();
      session_ = std::move(content);
      ++counts_.sessions;
    } else if (kind == "connection") {
      connections_.Add(std::move(content));
      if (connections_.size() == kSessionsMax || connections_.full()) SendWills();
    } else if (kind == "will") {
      wills_.Add(std::move(content));
      ++counts_.wills;
      if (wills_.full()) SendWills();
    } else if (!Age(content)) {
      return;
    } else if (kind == "retained") {
      if (state_topics_.contains(content.value("topic", ""))) return;
      retained_.Add(std::move(content));
      ++counts_.retained;
      if (retained_.full()) SendRetained(retained_.Take());
    } else {
      queued_.Add(std::move(content));
      ++counts_.queued;
      if (!queued_.full()) return;
      AddSession();
      SendSessions(sessions_.Take());
    }
  }
  void FlushSessions() {
    EndSession();
    SendSessions(sessions_.Take());
  }
  // Everything that was taken is where it belongs.
  void Finish() {
    SendWills();
    NoteLost();
  }
  [[nodiscard]] const BackupCounts& counts() const { return counts_; }
  // What has found no place, as lines.
  [[nodiscard]] const std::string& problems() const { return problems_; }

 private:
  // False: its time is over.
  bool Age(Json& message) const {
    if (!message.contains("expires_in_s")) return true;
    const std::int64_t left_s = message["expires_in_s"].get<std::int64_t>() - elapsed_s_;
    message["expires_in_s"] = left_s;
    return left_s > 0;
  }

  void LeaveOut(const Json& message) {
    problems_ += "ternctl: skipped a message that is too large for the node, on topic " +
                 Printable(message.value("topic", "")) + "\n";
  }

  void SendRetained(const Json& messages) {
    if (messages.empty()) return;
    try {
      AskUntilItIsDone(port_, "POST", "/import/retained", {}, {{"messages", messages}});
    } catch (const Refusal& refusal) {
      if (refusal.status() != kTooLarge) throw;
      if (messages.size() == 1) return LeaveOut(messages[0]);
      const auto [one, other] = Halves(messages);
      SendRetained(one);
      SendRetained(other);
    }
  }

  // Behind everything that came before them: they may be published at once.
  void SendWills() {
    FlushSessions();
    SendRetained(retained_.Take());
    Json body = Json::object();
    if (connections_.size() > 0) body["connections"] = connections_.Take();
    if (wills_.size() > 0) body["wills"] = wills_.Take();
    if (!body.empty()) static_cast<void>(port_.Ask("POST", "/import/wills", {}, body));
  }

  // The session with what has been gathered for it; what comes later is added to its queue.
  void AddSession() {
    sessions_.Add({{"session", session_}, {"queued", queued_.Take()}, {"goes_on", begun_}});
    begun_ = true;
    session_["subscriptions"] = Json::array();
  }

  void EndSession() {
    if (session_.is_null()) return;
    const bool goes_on = begun_;
    if (!goes_on || queued_.size() > 0) AddSession();
    session_ = nullptr;
    begun_ = false;
    // What goes on is sent alone: others may be sent once more when one of them is refused.
    if (goes_on || sessions_.full() || sessions_.size() == kSessionsMax) {
      SendSessions(sessions_.Take());
    }
  }

  void SendSessions(const Json& sessions) {
    if (sessions.empty()) return;
    const bool goes_on = sessions[0].at("goes_on");
    if (goes_on && last_.refused) return;
    Json answer;
    try {
      const Json body = {{"sessions", sessions}};
      answer = goes_on ? port_.Ask("POST", "/import/sessions", {}, body)
                       : AskUntilItIsDone(port_, "POST", "/import/sessions", {}, body);
    } catch (const Refusal& refusal) {
      if (refusal.status() != kTooLarge) throw;
      if (sessions.size() == 1) return SendSmaller(sessions[0]);
      const auto [one, other] = Halves(sessions);
      SendSessions(one);
      return SendSessions(other);
    }
    for (std::size_t i = 0; i < sessions.size(); ++i) {
      if (!goes_on) {
        NoteLost();
        last_ = {sessions[i].at("session").value("client_id", "")};
      }
      last_.sent += sessions[i].at("queued").size();
      const Json& imported = answer.at("sessions").at(i);
      ends_.RecordImport(last_.client_id, imported);
      last_.in_queue = imported.value("queued", std::uint64_t{0});
      if (imported.contains("dropped")) {
        // A running bridge has already sent some of them.
        const std::uint64_t dropped = std::stoull(imported["dropped"].get<std::string>());
        last_.in_queue = last_.sent - std::min(last_.sent, dropped);
      }
      const std::string problem = imported.value("problem", "");
      if (problem.empty()) continue;
      last_.refused = true;
      problems_ += "ternctl: session of " + Printable(last_.client_id) + ": " + problem + "\n";
    }
  }

  // A session with the messages that are too large for the node, together or one of them.
  void SendSmaller(Json session) {
    const Json queued = std::exchange(session["queued"], Json::array());
    if (queued.empty()) throw std::runtime_error("the session is too large for the node");
    if (queued.size() == 1) {
      LeaveOut(queued[0]);
      if (!session["goes_on"]) SendSessions(Json::array({session}));
      return;
    }
    const auto [one, other] = Halves(queued);
    session["queued"] = one;
    SendSessions(Json::array({session}));
    session["queued"] = other;
    session["goes_on"] = true;
    session["session"]["subscriptions"] = Json::array();
    SendSessions(Json::array({session}));
  }

  // Of the session that was sent last.
  void NoteLost() {
    if (last_.refused || last_.in_queue >= last_.sent) return;
    problems_ += "ternctl: " + std::to_string(last_.sent - last_.in_queue) +
                 " messages did not fit into the queue of " + Printable(last_.client_id) + "\n";
  }

  const AdminPort& port_;
  const std::int64_t elapsed_s_;
  const std::set<std::string> state_topics_;  // of running bridges: their saved values are stale
  ConnectionEnds& ends_;
  Load retained_;
  Json session_;        // that the next messages are for; null: none
  Load queued_;         // for it
  bool begun_ = false;  // it has been added
  Load sessions_;       // with their messages
  Load connections_;
  Load wills_;
  struct {
    std::string client_id;
    std::uint64_t sent = 0;      // to its queue
    std::uint64_t in_queue = 0;  // as the node says
    bool refused = false;        // it is not there as it was saved
  } last_;                       // session that was sent
  BackupCounts counts_;
  std::string problems_;
};

// An import into a tenant must not change what the whole cluster shares.
class ClusterRecordFilter {
 public:
  bool Skip(const std::string& kind, const Json& content) {
    if (kind != "queued") is_bridge_ = kind == "session" && content.contains("bridge");
    has_owners_ = has_owners_ || kind == "will" || kind == "retained";
    if (!is_bridge_ && !IsAccountRecord(kind)) return false;
    ++skipped_;
    return true;
  }

  [[nodiscard]] std::string FormatWarning() const {
    std::string text;
    if (has_owners_) {
      text =
          "ternctl: note: where a run-time user is missing from this tenant, its wills are "
          "dropped, and its retained messages may be withheld until you add it\n";
    }
    if (skipped_ == 0) return text;
    return text + "ternctl: warning: skipped " + FormatCount(skipped_, "line") +
           ": --tenant imports no users, roles, bans, tenants or bridge queues\n";
  }

 private:
  bool is_bridge_ = false;
  bool has_owners_ = false;
  std::uint64_t skipped_ = 0;
};

// Whether a list has a row whose `key` is not in `ignored`.
bool HasOtherRows(const AdminPort& port, const char* path, const char* rows, const char* key,
                  const std::set<std::string>& ignored, const char* filter = "") {
  std::string cursor;
  do {
    const Json page = AskUntilItIsDone(port, "GET", path,
                                       {{"limit", "1"}, {"filter", filter}, {"cursor", cursor}});
    for (const Json& row : page.at(rows)) {
      if (!ignored.contains(row.value(key, ""))) return true;
    }
    cursor = page.value("next", "");
  } while (!cursor.empty());
  return false;
}

void DemandEmpty(const AdminPort& port, const BridgeTraces& bridges, bool has_tenants) {
  if (HasOtherRows(port, "/sessions", "sessions", "client_id", bridges.empty_sessions) ||
      HasOtherRows(port, "/retained", "topics", "topic", bridges.state_topics) ||
      (has_tenants &&
       HasOtherRows(port, "/retained", "topics", "topic", bridges.state_topics, "$tenant/#"))) {
    throw std::runtime_error(
        "the broker already has sessions or retained messages; use --replace to restore anyway and "
        "overwrite those found in the backup");
  }
}

}  // namespace

Json AskUntilItIsDone(const AdminPort& port, const char* verb, const char* path,
                      const AdminPort::Fields& fields, const Json& body) {
  for (const auto end = std::chrono::steady_clock::now() + kPatience;;
       std::this_thread::sleep_for(kPause)) {
    try {
      return port.Ask(verb, path, fields, body);
    } catch (const Refusal& refusal) {
      const bool is_read = std::string_view(verb) == "GET";
      const bool may_pass =
          refusal.status() == kUnavailable || (is_read && refusal.status() == kTimeout);
      if (!may_pass || std::chrono::steady_clock::now() > end) throw;
    }
  }
}

std::string ImportRecords(const AdminPort& port,
                          const std::function<void(const RecordSink&)>& produce) {
  ConnectionEnds none;
  Importer importer(port, 0, ReadBridgeTraces(port).state_topics, none);
  Progress progress;
  produce([&](const std::string& kind, Json content) {
    importer.Take(kind, content);
    progress.Update([&] { return FormatProgress("importing", importer.counts()); });
  });
  importer.Finish();
  return importer.problems();
}

Answer Backup(const AdminPort& port, const BackupArguments& arguments, Output output) {
  BackupOutput file(arguments.file);
  const auto tenants = port.tenant().empty() ? ExportTenants(BindPort(port)) : std::nullopt;
  const bool has_accounts = port.tenant().empty() && HasAccounts(BindPort(port));
  const StreamDefinitions streams = ReadStreamDefinitions(port);
  BackupWriter writer(file.stream(), arguments.sealed, !streams.empty(), tenants);
  AccountCounts account_counts{.tenants = writer.counts().accounts};
  if (has_accounts) {
    ExportAccounts(BindPort(port), [&](const char* kind, const Json& record) {
      if (writer.Account(kind, record)) account_counts.Add(kind);
    });
  }
  // Exported lines may reach the same terminal, also through a pipe.
  Exporter exporter(port, writer, !file.is_stdout() || (arguments.sealed && !file.is_terminal()));
  exporter.Run(streams, arguments.history, file.GetScratchFolder());
  writer.End();
  file.Commit();
  if (file.is_stdout()) return {};
  Answer answer = Done("saved", writer.counts(), account_counts, {}, output);
  if (!arguments.history && !streams.streams.empty() && output != Output::kJson) {
    answer.output += "the history of streams is left out; --history saves it too\n";
  }
  return answer;
}

Answer Restore(const AdminPort& port, const BackupArguments& arguments, Output output) {
  BackupInput file(arguments.file, arguments.sealed);
  std::int64_t elapsed_s = 0;
  bool has_tenants = false;
  ConnectionEnds ends;
  StreamImporter streams(port);
  if (arguments.sealed) {
    Progress verification;
    const BackupRead read =
        ReadBackup(file.stream(), true, [&](const std::string& kind, Json& content) {
          has_tenants = has_tenants || kind == "tenant";
          if (arguments.replace) ends.Add(kind, content);
          if (IsStreamLine(kind) && kind != "record") streams.CheckDefinition(kind, content);
          verification.Update([&] { return "verifying" + file.FormatPercentRead(); });
        });
    const auto elapsed = std::chrono::system_clock::now() - read.time;
    elapsed_s = std::max<std::int64_t>(
        std::chrono::duration_cast<std::chrono::seconds>(elapsed).count(), 0);
    file.Rewind();
  }
  const BridgeTraces bridges = ReadBridgeTraces(port);
  if (arguments.sealed && !arguments.replace) DemandEmpty(port, bridges, has_tenants);
  Importer importer(port, elapsed_s, bridges.state_topics, ends);
  AccountUploader accounts(BindPort(port), arguments.replace || !arguments.sealed);
  AccountCounts account_counts;
  Progress progress;
  const auto describe = [&] {
    return FormatProgress("restoring" + file.FormatPercentRead(), importer.counts());
  };
  ClusterRecordFilter cluster_records;
  bool is_watcher = false;  // the last session read
  ReadBackup(file.stream(), arguments.sealed, [&](const std::string& kind, Json& content) {
    progress.Update(describe);
    if (!port.tenant().empty() && cluster_records.Skip(kind, content)) return;
    account_counts.Add(kind);
    if (IsAccountRecord(kind)) return accounts.Add(kind, std::move(content));
    accounts.Flush();  // wills are checked against them
    if (IsStreamLine(kind)) return streams.Add(kind, std::move(content), elapsed_s);
    streams.Flush();
    if (kind == "session") is_watcher = ends.AddSession(content);
    if (ends.empty() || kind == "retained" || (is_watcher && !IsConnectionEnd(kind)))
      importer.Take(kind, content);
  });
  accounts.Flush();
  streams.Finish();
  if (!ends.empty()) {
    // The sessions that subscribe to wills and presence events are in place. Now the others.
    importer.FlushSessions();
    file.Rewind();
    ReadBackup(file.stream(), true, [&](const std::string& kind, Json& content) {
      progress.Update(describe);
      if (IsAccountRecord(kind) || IsStreamLine(kind) || kind == "retained") return;
      if (kind == "session") is_watcher = ends.AddSession(content);
      if (IsConnectionEnd(kind)) importer.FlushSessions();
      if (IsConnectionEnd(kind) ? ends.MustPublish(content) : !is_watcher)
        importer.Take(kind, content);
    });
  }
  importer.Finish();
  BackupCounts counts = importer.counts();
  counts.accounts = accounts.sent();
  counts.streams = streams.counts();
  Answer answer = Done("restored", counts, account_counts,
                       importer.problems() + streams.FormatProblems(), output);
  answer.problem += streams.FormatWarnings() + cluster_records.FormatWarning();
  return answer;
}

}  // namespace tern::ctl
