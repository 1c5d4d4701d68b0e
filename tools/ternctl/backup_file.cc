#include "tools/ternctl/backup_file.h"

#include <array>
#include <ctime>
#include <iomanip>
#include <sstream>
#include <stdexcept>

#include "broker/config/version.h"
#include "tools/ternctl/account_transfer.h"

namespace tern::ctl {
namespace {

constexpr int kVersion = 3;
constexpr int kVersionWithoutAccounts = 2;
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

}  // namespace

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

BackupWriter::BackupWriter(std::ostream& out, bool sealed, bool has_accounts)
    : out_(out), sealed_(sealed) {
  if (!sealed_) return;
  const Json head = {{"ternmq_backup", has_accounts ? kVersion : kVersionWithoutAccounts},
                     {"program", config::Version()},
                     {"time", TimeText(std::chrono::system_clock::now())}};
  const std::string line = head.dump() + "\n";
  sum_.Add(line);
  out_ << line;
}

void BackupWriter::Write(const char* kind, const Json& content) {
  const std::string line = Json{{kind, content}}.dump() + "\n";
  sum_.Add(line);
  out_ << line;
}

void BackupWriter::Account(const char* kind, const Json& record) {
  Write(kind, record);
  ++counts_.accounts;
}

void BackupWriter::Retained(const Json& message) {
  Write("retained", message);
  ++counts_.retained;
}

void BackupWriter::Session(const Json& session) {
  Write("session", session);
  ++counts_.sessions;
}

void BackupWriter::Queued(const Json& message) {
  Write("queued", message);
  ++counts_.queued;
}

void BackupWriter::Will(const Json& will) {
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
      } else if (kind == "will") {
        ++read.counts.wills;
      } else if (kind == "queued" && read.counts.sessions > 0) {
        ++read.counts.queued;
      } else {
        throw std::runtime_error(place + "unexpected " + kind + " record");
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
