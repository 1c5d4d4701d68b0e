#include "storage/home/identity.h"

#include <charconv>
#include <span>

#include "storage/base/check.h"
#include "storage/base/crc32c.h"
#include "storage/base/damage.h"
#include "storage/disk/whole_file.h"

namespace tern::home {
namespace {

// More is not ours.
constexpr std::uint64_t kFileBytesMax = 4096;
constexpr std::string_view kMagic = "ternmq-data-directory";

std::span<const std::uint8_t> BytesOf(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

void AppendLine(std::string& text, std::string_view word, std::string_view value) {
  text.append(word).append(" ").append(value).append("\n");
}

std::string ChecksumText(std::string_view text) {
  constexpr char kDigits[] = "0123456789abcdef";
  const std::uint32_t checksum = Crc32c(BytesOf(text));
  std::string hex;
  for (int shift = 28; shift >= 0; shift -= 4) hex += kDigits[(checksum >> shift) & 0xFU];
  return hex;
}

// Takes "word value\n" off the front.
std::optional<std::string_view> TakeLine(std::string_view& rest, std::string_view word) {
  const std::size_t end = rest.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view line = rest.substr(0, end);
  if (!line.starts_with(word) || line.size() <= word.size() || line[word.size()] != ' ') {
    return std::nullopt;
  }
  rest.remove_prefix(end + 1);
  return line.substr(word.size() + 1);
}

bool ParseNumber(std::string_view text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

bool ParseId(std::string_view text, Id& id) {
  if (text.size() != 2 * id.size()) return false;
  for (std::size_t i = 0; i < id.size(); ++i) {
    const char* const at = text.data() + 2 * i;
    const auto [end, error] = std::from_chars(at, at + 2, id[i], 16);
    if (error != std::errc() || end != at + 2) return false;
  }
  return true;
}

Status Damaged(const char* what) {
  return {Status::Kind::kCorrupt, std::string("is corrupted: ") + what};
}

// The fields between the first line and the checksum.
bool ParseFields(std::string_view rest, Identity& identity) {
  const auto directory = TakeLine(rest, "directory");
  const auto cluster = TakeLine(rest, "cluster");
  const auto node = TakeLine(rest, "node");
  const auto shards_text = TakeLine(rest, "shards");
  const auto boot = TakeLine(rest, "boot");
  const auto complete = TakeLine(rest, "complete");
  if (!directory || !cluster || !node || !shards_text || !boot || !complete || !rest.empty())
    return false;
  if (*complete != "0" && *complete != "1") return false;
  identity.complete = *complete == "1";
  identity.node = *node;
  std::uint64_t shards = 0;
  if (!ParseNumber(*shards_text, shards) || shards == 0 || shards > UINT32_MAX) return false;
  identity.shards = static_cast<std::uint32_t>(shards);
  return !node->empty() && node->size() <= kNodeNameMax &&
         ParseId(*directory, identity.directory) && ParseId(*cluster, identity.cluster) &&
         ParseNumber(*boot, identity.boot);
}

}  // namespace

std::string ToText(const Id& id) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  for (const std::uint8_t byte : id) {
    text += kDigits[byte >> 4U];
    text += kDigits[byte & 0xFU];
  }
  return text;
}

std::string EncodeIdentity(const Identity& identity) {
  TERN_CHECK(!identity.node.empty() && identity.node.size() <= kNodeNameMax &&
                 identity.node.find('\n') == std::string::npos,
             "a node's name is one line");
  std::string text;
  AppendLine(text, kMagic, std::to_string(kIdentityVersion));
  AppendLine(text, "directory", ToText(identity.directory));
  AppendLine(text, "cluster", ToText(identity.cluster));
  AppendLine(text, "node", identity.node);
  AppendLine(text, "shards", std::to_string(identity.shards));
  AppendLine(text, "boot", std::to_string(identity.boot));
  AppendLine(text, "complete", identity.complete ? "1" : "0");
  AppendLine(text, "crc32c", ChecksumText(text));
  return text;
}

Status DecodeIdentity(std::string_view text, Identity& identity) {
  std::string_view rest = text;
  const auto version_text = TakeLine(rest, kMagic);
  std::uint64_t version = 0;
  if (!version_text || !ParseNumber(*version_text, version) || version == 0) {
    return Damaged("invalid header");
  }
  // Later versions may have other lines, but begin in the same way.
  if (version > kIdentityVersion) {
    return {Status::Kind::kNotSupported, "has format version " + std::to_string(version) +
                                             ", but this TernMQ supports version " +
                                             std::to_string(kIdentityVersion)};
  }
  const std::size_t last = text.rfind("crc32c ");
  if (last == std::string_view::npos) return Damaged("the checksum is missing");
  std::string_view tail = text.substr(last);
  const auto checksum = TakeLine(tail, "crc32c");
  if (!checksum || !tail.empty() || *checksum != ChecksumText(text.substr(0, last))) {
    return Damaged("checksum mismatch");
  }
  const std::size_t begin = text.size() - rest.size();
  if (last < begin || !ParseFields(text.substr(begin, last - begin), identity)) {
    return Damaged("invalid or missing fields");
  }
  return {};
}

Status ReadIdentity(disk::Files& files, Identity& identity) {
  std::string text;
  Status status = disk::ReadWhole(files, kIdentityName, kFileBytesMax, text);
  if (!status.ok()) return status;
  status = DecodeIdentity(text, identity);
  if (status.ok()) return status;
  const std::string where = files.Describe(kIdentityName) + ": ";
  if (status.kind() == Status::Kind::kNotSupported) {
    return {status.kind(),
            where + status.sentence() + "; run the TernMQ version that wrote it, or a newer one"};
  }
  return {status.kind(), where + status.sentence() + kCorruptionAdvice};
}

Status WriteIdentity(disk::Files& files, const Identity& identity) {
  return disk::ReplaceWhole(files, kIdentityName, EncodeIdentity(identity));
}

}  // namespace tern::home
