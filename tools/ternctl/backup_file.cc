#include "tools/ternctl/backup_file.h"

#include <array>
#include <ctime>
#include <iomanip>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "broker/config/version.h"
#include "broker/tenancy/names.h"
#include "tools/ternctl/account_transfer.h"

namespace tern::ctl {
namespace {

constexpr int kVersion = 6;
constexpr int kVersionWithoutTenants = 5;
constexpr int kVersionWithoutStreams = 4;
// In Base64. A shorter payload is repeated.
constexpr std::size_t kSharedPayloadBytesMin = 256;
// Of one generation; about 8 MiB.
constexpr std::size_t kRememberedPayloadsMax = 50'000;
constexpr const char* kTimeFormat = "%Y-%m-%dT%H:%M:%SZ";

std::string TimeText(std::chrono::system_clock::time_point time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::ostringstream text;
  text << std::put_time(&parts, kTimeFormat);
  return text.str();
}

std::chrono::system_clock::time_point ParseTime(const std::string& text) {
  std::tm parts{};
  std::istringstream in(text);
  in >> std::get_time(&parts, kTimeFormat);
  if (in.fail()) throw std::runtime_error("line 1: invalid timestamp");
  return std::chrono::system_clock::from_time_t(timegm(&parts));
}

Json ToJson(const BackupCounts& counts) {
  Json json = {{"retained", counts.retained},
               {"sessions", counts.sessions},
               {"queued", counts.queued},
               {"wills", counts.wills}};
  if (counts.accounts > 0) json["accounts"] = counts.accounts;
  counts.streams.WriteTo(json);
  return json;
}

std::chrono::system_clock::time_point ReadHead(const Json& line) {
  if (!line.contains("ternmq_backup") || !line["ternmq_backup"].is_number_integer()) {
    throw std::runtime_error("line 1: not a TernMQ backup file");
  }
  if (line["ternmq_backup"].get<int>() > kVersion) {
    throw std::runtime_error("the backup was written by a newer ternctl (" +
                             line.value("program", "?") + "); use that version");
  }
  return ParseTime(line.value("time", ""));
}

void CheckEnd(const Json& end, const BackupCounts& counts, const std::string& sum) {
  Json wanted = ToJson(counts);
  if (!end.contains("wills")) wanted.erase("wills");  // version 1 has none
  wanted["sha256"] = sum;
  if (end != wanted) {
    throw std::runtime_error("the backup is corrupted: its checksum or record counts do not match");
  }
}

// Replaces `payload_at` by the payload of the line that it refers to.
class PayloadResolver {
 public:
  explicit PayloadResolver(std::istream& in) : in_(in) {}

  // False if no earlier line at that offset has a payload.
  [[nodiscard]] bool Resolve(Json& message) {
    if (!message.contains("payload_at")) return true;
    if (!message["payload_at"].is_number_unsigned()) return false;
    const auto offset = message["payload_at"].get<std::uint64_t>();
    if (payload_.is_null() || offset != offset_) payload_ = ReadPayload(offset);
    offset_ = offset;
    message.erase("payload_at");
    message["payload"] = payload_;
    return payload_.is_string();
  }

 private:
  Json ReadPayload(std::uint64_t offset) {
    const std::streamoff position = in_.tellg();
    if (std::cmp_greater_equal(offset, position)) return nullptr;
    std::string line;
    std::getline(in_.seekg(static_cast<std::streamoff>(offset)), line);
    in_.seekg(position);
    Json object = Json::parse(line, nullptr, false);
    if (!object.is_object() || object.empty() || !object.front().is_object()) return nullptr;
    return std::move(object.front()["payload"]);
  }

  std::istream& in_;
  std::uint64_t offset_ = 0;
  Json payload_;  // of the line at `offset_`
};

}  // namespace

void StreamCounts::Add(std::string_view kind) {
  if (kind == "stream") ++streams;
  if (kind == "queue") ++queues;
  if (kind == "sink") ++sinks;
  if (kind == "record") ++records;
}

void StreamCounts::WriteTo(Json& counts) const {
  if (*this == StreamCounts()) return;
  counts.update({{"streams", streams}, {"queues", queues}, {"records", records}});
  if (sinks > 0) counts["sinks"] = sinks;
}

// ---- Sum --------------------------------------------------------------------------------------

Sha256::Sha256() : context_(EVP_MD_CTX_new(), &EVP_MD_CTX_free) {
  if (context_ == nullptr || EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) != 1) {
    throw std::runtime_error("OpenSSL does not provide SHA-256");
  }
}

void Sha256::Add(std::string_view bytes) {
  EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size());
}

std::string Sha256::Take() {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_DigestFinal_ex(context_.get(), digest.data(), &size);
  std::ostringstream text;
  text << std::hex << std::setfill('0');
  for (unsigned i = 0; i < size; ++i) text << std::setw(2) << static_cast<unsigned>(digest[i]);
  return text.str();
}

// ---- Writing ----------------------------------------------------------------------------------

BackupWriter::BackupWriter(std::ostream& out, bool sealed, bool has_streams,
                           const std::optional<std::vector<Json>>& tenants)
    : out_(out), sealed_(sealed) {
  if (sealed_) {
    const int older_version = has_streams ? kVersionWithoutTenants : kVersionWithoutStreams;
    WriteLine({{"ternmq_backup", tenants && !tenants->empty() ? kVersion : older_version},
               {"program", config::Version()},
               {"time", TimeText(std::chrono::system_clock::now())}});
  }
  if (!tenants) return;
  tenants_.emplace();
  for (const Json& tenant : *tenants) {
    tenants_->insert(tenant.value("name", ""));
    Account("tenant", tenant);
  }
}

bool BackupWriter::IsSkipped(std::string_view tenant) const {
  return tenants_ && !tenant.empty() && !tenants_->contains(tenant);
}

bool BackupWriter::IsClientSkipped(const Json& record) const {
  return IsSkipped(tenancy::SplitName(record.value("client_id", "")).tenant);
}

void BackupWriter::WriteLine(const Json& object) {
  const std::string line = object.dump() + "\n";
  sum_.Add(line);
  out_ << line;
  offset_ += line.size();
}

void BackupWriter::Write(const char* kind, const Json& content) {
  WriteLine(Json{{kind, content}});
}

void BackupWriter::WriteMessage(const char* kind, const Json& message) {
  if (!sealed_ || !message.contains("payload")) return Write(kind, message);
  const auto& payload = message["payload"].get_ref<const std::string&>();
  if (payload.size() < kSharedPayloadBytesMin) return Write(kind, message);
  if (payloads_.size() == kRememberedPayloadsMax) older_payloads_ = std::exchange(payloads_, {});
  Sha256 sum;
  sum.Add(payload);
  const std::string digest = sum.Take();
  const auto older = older_payloads_.find(digest);
  const std::uint64_t offset =
      payloads_.try_emplace(digest, older == older_payloads_.end() ? offset_ : older->second)
          .first->second;
  if (offset == offset_) return Write(kind, message);
  Json reference = message;
  reference.erase("payload");
  reference["payload_at"] = offset;
  Write(kind, reference);
}

bool BackupWriter::Account(const char* kind, const Json& record) {
  if (IsSkipped(record.value("tenant", "")) ||
      IsSkipped(tenancy::SplitName(record.value("value", "")).tenant)) {
    return false;
  }
  Write(kind, record);
  ++counts_.accounts;
  return true;
}

void BackupWriter::WriteStreamLine(const std::string& kind, const Json& content) {
  const std::string name = content.value(kind == "record" ? "stream" : "name", "");
  if (IsSkipped(tenancy::SplitStream(name).tenant)) return;
  Write(kind.c_str(), content);
  counts_.streams.Add(kind);
}

void BackupWriter::Retained(const Json& message) {
  if (IsSkipped(tenancy::SplitTopic(message.value("topic", "")).tenant)) return;
  WriteMessage("retained", message);
  ++counts_.retained;
}

void BackupWriter::Session(const Json& session) {
  skips_session_ = IsClientSkipped(session);
  if (skips_session_) return;
  Write("session", session);
  ++counts_.sessions;
}

void BackupWriter::Queued(const Json& message) {
  if (skips_session_) return;
  WriteMessage("queued", message);
  ++counts_.queued;
}

void BackupWriter::Connection(const Json& connection) {
  if (IsClientSkipped(connection)) return;
  Write("connection", connection);
}

void BackupWriter::Will(const Json& will) {
  if (IsClientSkipped(will)) return;
  Write("will", will);
  ++counts_.wills;
}

void BackupWriter::End() {
  if (!sealed_) return;
  Json end = ToJson(counts_);
  end["sha256"] = sum_.Take();
  out_ << Json{{"end", end}}.dump() << "\n";
}

// ---- Reading ----------------------------------------------------------------------------------

BackupRead ReadBackup(std::istream& in, bool sealed, const TakeLine& take) {
  BackupRead read;
  Sha256 sum;
  PayloadResolver payloads(in);
  bool ended = false;
  std::uint64_t number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    const std::string place = "line " + std::to_string(number) + ": ";
    if (ended) throw std::runtime_error(place + "unexpected data after the end record");
    Json object = Json::parse(line, nullptr, false);
    if (!object.is_object())
      throw std::runtime_error(place + "not a JSON object; the file may be truncated or corrupted");
    if (sealed && number == 1) {
      read.time = ReadHead(object);
    } else if (object.size() != 1) {
      throw std::runtime_error(place + "expected an object with one field");
    } else if (const std::string kind = object.begin().key(); sealed && kind == "end") {
      CheckEnd(object["end"], read.counts, sum.Take());
      ended = true;
      continue;
    } else {
      if (kind == "retained") {
        ++read.counts.retained;
      } else if (kind == "session") {
        ++read.counts.sessions;
      } else if (IsAccountRecord(kind)) {
        ++read.counts.accounts;
      } else if (IsStreamLine(kind) && object[kind].is_object()) {
        read.counts.streams.Add(kind);
      } else if (kind == "will") {
        ++read.counts.wills;
      } else if (kind == "queued" && read.counts.sessions > 0) {
        ++read.counts.queued;
      } else if (kind != "connection") {
        throw std::runtime_error(place + "unexpected " + kind + " record");
      }
      if (!sealed && object[kind].contains("payload_at")) {
        throw std::runtime_error(place +
                                 "payload_at works only in a whole backup. Restore it into a spare "
                                 "node, and take the lines from `ternctl export`");
      }
      if (!payloads.Resolve(object[kind])) {
        throw std::runtime_error(place +
                                 "the backup is corrupted: payload_at refers to no payload");
      }
      take(kind, object[kind]);
    }
    sum.Add(line);
    sum.Add("\n");
  }
  if (sealed && !ended)
    throw std::runtime_error("the backup is truncated: the end record is missing");
  return read;
}

}  // namespace tern::ctl
