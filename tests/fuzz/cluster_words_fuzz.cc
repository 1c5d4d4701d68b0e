// What nodes say of their lives and of clients, on any bytes: cards, words of members, the
// directory as a checkpoint keeps it, requests and events of the store. The first byte says which.
//
// Demands: nothing is read outside the bytes; what is taken comes back as it was read.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/replica/office/events.h"
#include "broker/replica/office/requests.h"
#include "cluster/directory/directory.h"
#include "cluster/life/admission.h"
#include "cluster/life/record.h"
#include "cluster/life/words.h"
#include "tests/fuzz/expect.h"

using namespace tern;  // NOLINT: a program of its own
using tern::fuzz::Expect;

namespace {

void Words(std::span<const std::uint8_t> bytes) {
  const SharedBytes shared = SharedBytes::Copy(bytes);
  if (const auto word = life::DecodeWord(shared)) {
    const SharedBytes again = life::EncodeWord(*word);
    Expect(std::ranges::equal(again.bytes(), bytes), "a word comes back");
  }
  if (const auto card = life::DecodeCard(bytes)) {
    Expect(life::DecodeCard(life::EncodeCard(*card)) == card, "a card comes back");
  }
  if (const auto newcomer = life::DecodeNewcomer(bytes)) {
    Expect(std::ranges::equal(life::EncodeNewcomer(*newcomer), bytes), "a newcomer comes back");
  }
  if (const auto admission = life::DecodeAdmission(bytes)) {
    Expect(life::DecodeAdmission(life::EncodeAdmission(*admission)) == admission,
           "an admission comes back");
  }
}

void State(std::span<const std::uint8_t> bytes) {
  directory::Directory directory;
  if (!directory.Decode(bytes).ok()) return;
  directory::Directory again;
  Expect(again.Decode(directory.Encode()).ok(), "a directory comes back");
}

// Keeps announced sizes within the fuzzer's memory.
constexpr std::size_t kBodyBytesMax = 65536;

// Writes what it reads.
void Requests(std::span<const std::uint8_t> bytes) {
  replica::RequestWriter writer;
  replica::BodyCounters counters;
  replica::BodyReceiver bodies(counters, kBodyBytesMax);
  const bool whole = replica::ReadRequests(bytes, writer, &bodies);
  const std::vector<std::uint8_t> written = writer.Take();
  replica::RequestWriter again;
  Expect(replica::ReadRequests(written, again), "requests that were read can be read again");
  Expect(again.Take() == written, "and are the same");
  static_cast<void>(whole);
}

void Events(std::span<const std::uint8_t> bytes) {
  replica::EventWriter writer;
  replica::BodyEnvironment environment;
  const replica::BodyCounters& counters = environment.counters;
  replica::BodyReceiver bodies(environment, kBodyBytesMax);
  static_cast<void>(replica::ReadEvents(bytes, writer, &bodies));
  bodies.Clear();
  Expect(counters.incoming_bytes.Value() == 0, "every body is accounted for");
  const std::vector<std::uint8_t> written = writer.Take();
  replica::EventWriter again;
  Expect(replica::ReadEvents(written, again), "events that were read can be read again");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::span<const std::uint8_t> bytes(data + 1, size - 1);
  switch (data[0] % 4) {
    case 0:
      Words(bytes);
      break;
    case 1:
      State(bytes);
      break;
    case 2:
      Requests(bytes);
      break;
    default:
      Events(bytes);
  }
  return 0;
}
