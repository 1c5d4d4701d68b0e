// Each input is tried as definitions of streams, as a page of records, as a start position and as a
// subscription.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/mqtt/topic.h"
#include "broker/streams/definitions/editor.h"
#include "broker/streams/definitions/encoding.h"
#include "broker/streams/record.h"
#include "broker/streams/subscription.h"
#include "tests/fuzz/expect.h"

namespace tern::streams {
namespace {

using fuzz::Expect;

void CheckDefinitions(std::span<const std::uint8_t> bytes) {
  Definitions definitions;
  if (!DecodeDefinitions(bytes, definitions).ok()) return;
  Expect(std::ranges::equal(EncodeDefinitions(definitions), bytes), "there is one encoding");
  const Catalog catalog(definitions, 4);
  std::vector<const Stream*> found;
  catalog.Match("a/b", found);
  for (const auto& [id, stream] : definitions.streams) {
    const bool matches = std::ranges::any_of(
        stream.filters, [](const auto& filter) { return mqtt::Matches(filter, "a/b"); });
    Expect(std::ranges::count(found, id, &Stream::id) == (matches ? 1 : 0),
           "each matching stream is found once");
  }
}

void CheckRecords(const std::span<const std::uint8_t> page) {
  std::span<const std::uint8_t> skipped = page;
  SkipRecords(skipped, 2);
  bool has_reached = false;
  std::span<const std::uint8_t> rest = page;
  for (Record record; TakeRecord(rest, record);) {
    if (!has_reached && record.position.offset >= 2) {
      has_reached = true;
      Expect(skipped.data() == record.encoded.data(), "skipping stops at the wanted record");
    }
    FieldWriter out;
    WriteRecord(out, record);
    std::span<const std::uint8_t> written = AsBytes(out.text());
    Record again;
    Expect(TakeRecord(written, again) && written.empty() && again.position == record.position &&
               again.message.topic == record.message.topic && again.reason == record.reason &&
               again.details == record.details &&
               std::ranges::equal(again.message.payload, record.message.payload),
           "a record is read as it was written");
  }
}

Definitions DefineExample() {
  Editor editor({}, {});
  Expect(!editor.Put(StreamSpec{"s", {"a/#"}}) && !editor.Put(QueueSpec{"q", "a/+", "s"}),
         "the example is valid");
  return editor.definitions();
}

void CheckTenantFilter(const std::string& filter) {
  if (Validate(StreamSpec{"a:s", {filter}})) return;
  Expect(filter.starts_with("$tenant/a/") || filter.starts_with("$tenant/a$/$"),
         "a tenant's stream has only its own topics");
  Expect(FindFilterProblem(filter) == nullptr, "what is accepted can be decoded");
}

void CheckText(std::string_view text) {
  constexpr std::uint64_t kNowUs = 1'800'000'000'000'000;
  const auto start = ParseTime(text, kNowUs);
  Expect(!start || !text.starts_with('-') || *start <= kNowUs, "an age is not in the future");
  CheckTenantFilter(std::string("$tenant/").append(text));
  if (!mqtt::ValidTopicFilter(text)) return;
  static const Catalog kCatalog(DefineExample(), 4);
  const Target target = ResolveSubscription(kCatalog, text);
  if (target.stream == nullptr) {
    return Expect((target.error != nullptr) == IsReservedTopic(text), "only reserved topics fail");
  }
  Expect(target.error == nullptr && MayNameStream(text), "only the prefixes name a stream");
  Expect(
      target.start.empty() || ParseStart(target.start, target.stream->partitions, kNowUs).size() ==
                                  target.stream->partitions,
      "the start is valid");
}

}  // namespace
}  // namespace tern::streams

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  tern::streams::CheckDefinitions({data, size});
  tern::streams::CheckRecords({data, size});
  tern::streams::CheckText(tern::AsText({data, size}));
  return 0;
}
