#include "cluster/bootstrap/cluster_file.h"

#include <string>
#include <vector>

#include "storage/base/crc32c.h"
#include "storage/base/fields.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/whole_file.h"

namespace tern::bootstrap {
namespace {

constexpr std::uint64_t kFileBytesMax = std::uint64_t{64} << 10U;

}  // namespace

void RejectDataDirectory(const std::string& error) {
  throw disk::DataDirError(disk::DataDirError::Kind::kOther, error);
}

std::optional<life::Card> ReadClusterFile(disk::Files& files) {
  std::string text;
  const Status status = disk::ReadWhole(files, kClusterFile, kFileBytesMax, text);
  if (status.kind() == Status::Kind::kNotFound) return std::nullopt;
  if (!status.ok()) RejectDataDirectory(status.sentence());
  const auto bytes = AsBytes(text);
  if (bytes.size() > sizeof(std::uint32_t)) {
    const auto card = bytes.subspan(sizeof(std::uint32_t));
    if (GetLittle<std::uint32_t>(bytes.data()) == Crc32c(card)) {
      if (auto decoded = life::DecodeCard(card)) return decoded;
    }
  }
  RejectDataDirectory(
      files.Describe(kClusterFile) +
      ": is corrupted or was written by a newer version. Run that version, or check that the other "
      "nodes serve and move the contents of the data directory away: the node rejoins empty");
}

void WriteClusterFile(disk::Files& files, const life::Card& card) {
  // A record supersedes the vote, and older releases can read the file without it.
  life::Card stored = card;
  if (stored.record) {
    stored.vote.reset();
    stored.spreads_retained = stored.record->spreads_retained;
  }
  const std::vector<std::uint8_t> bytes = life::EncodeCard(stored);
  FieldWriter out;  // a checksum and the card
  out.Put(Crc32c(bytes));
  out.Append(bytes);
  const Status status = disk::ReplaceWhole(files, kClusterFile, out.text());
  if (!status.ok()) RejectDataDirectory(status.sentence());
}

}  // namespace tern::bootstrap
