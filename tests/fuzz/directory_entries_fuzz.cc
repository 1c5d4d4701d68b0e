// Entries of the directory's log, several in a row: one byte of length, then so many bytes, applied
// to a directory that is founded.
//
// Demands: what is read is written again as the same bytes; a refusal has a sentence; and whatever
// is applied, what hangs together goes on doing so.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "cluster/directory/directory.h"
#include "tests/fuzz/expect.h"

using namespace tern;             // NOLINT: a program of its own
using namespace tern::directory;  // NOLINT
using tern::fuzz::Expect;

namespace {

void Found(Directory& directory) {
  FoundEntry found;
  found.shards = 4;
  found.replicas = 3;
  found.founders = {{"a", {1}, "a:1", FormatVersion(1)}, {"b", {2}, "b:1", FormatVersion(1)}};
  Applied applied;
  Expect(directory.Apply(EncodeEntry(found), applied).ok() && applied.changed, "it is founded");
}

void Check(const Directory& directory) {
  for (const auto& [id, node] : directory.nodes().all()) {
    Expect(node.Gone() || directory.nodes().FindName(node.name) == &node,
           "of the nodes that are not gone each has a name of its own");
  }
  for (const ShardPlace& place : directory.placement().shards()) {
    Expect(place.Voters() >= 1, "a shard keeps a voter");
    for (const Seat& seat : place.seats) {
      Expect(seat.replica <= place.highest, "a replica's id was given");
      Expect(place.On(seat.node) == &seat, "a node has a shard once");
      Expect(directory.nodes().Find(seat.node) != nullptr, "a replica is on a node");
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Directory directory;
  Found(directory);
  std::span<const std::uint8_t> rest(data, size);
  while (!rest.empty()) {
    const std::size_t length = std::min<std::size_t>(rest[0], rest.size() - 1);
    const std::span<const std::uint8_t> bytes = rest.subspan(1, length);
    rest = rest.subspan(1 + length);
    Entry entry;
    const Status status = DecodeEntry(bytes, entry);
    Expect(status.ok() == status.sentence().empty(), "a refusal has a sentence");
    if (status.ok()) {
      Expect(std::ranges::equal(EncodeEntry(entry), bytes), "an entry has one way to be written");
    }
    Applied applied;
    Expect(directory.Apply(bytes, applied).ok() == status.ok(), "applying reads the same");
  }
  Check(directory);
  return 0;
}
