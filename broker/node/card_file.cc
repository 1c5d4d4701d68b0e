#include "broker/node/card_file.h"

#include <string>
#include <vector>

#include "storage/base/crc32c.h"
#include "storage/base/fields.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/whole_file.h"

namespace tern::node {
namespace {

constexpr std::uint64_t kFileBytesMax = 64 * 1024;

}  // namespace

void RefuseDirectory(const std::string& sentence) {
  throw disk::DataDirError(disk::DataDirError::Kind::kOther, sentence);
}

std::optional<life::Card> RecallCard(disk::Files& files) {
  std::string text;
  const Status status = disk::ReadWhole(files, kCardFile, kFileBytesMax, text);
  if (status.kind() == Status::Kind::kNotFound) return std::nullopt;
  if (!status.ok()) RefuseDirectory(status.sentence());
  const auto bytes = AsBytes(text);
  if (bytes.size() > sizeof(std::uint32_t)) {
    const auto card = bytes.subspan(sizeof(std::uint32_t));
    if (GetLittle<std::uint32_t>(bytes.data()) == Crc32c(card)) {
      if (auto decoded = life::DecodeCard(card)) return decoded;
    }
  }
  RefuseDirectory(files.Describe(kCardFile) +
                  ": is corrupted or was written by a newer version. Restore it from a backup of "
                  "the data directory, or move the directory away to start as a new node");
}

void KeepCard(disk::Files& files, const life::Card& card) {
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
  const Status status = disk::ReplaceWhole(files, kCardFile, out.text());
  if (!status.ok()) RefuseDirectory(status.sentence());
}

}  // namespace tern::node
