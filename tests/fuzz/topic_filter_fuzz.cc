// A filter and a topic: one byte with the filter's length, the filter, the topic.
//
// Demands: validity and matching as the slow versions say, and shared filters come apart into what
// they were put together from. So do the names of tenants, whose prefix changes no match.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/tenancy/names.h"
#include "tests/fuzz/expect.h"
#include "tests/mqtt/slow_decoder.h"

using namespace tern::mqtt;           // NOLINT: a program of its own
using namespace tern::mqtt::testing;  // NOLINT
using tern::fuzz::Expect;

namespace {

void CheckText(const std::string& text) {
  const auto details = [&text] { return Escaped(text); };
  Expect(ValidUtf8(text) == SlowUtf8(text), "UTF-8 is judged the same", details);
  Expect(ValidTopicName(text) == SlowValidName(text), "names are judged the same", details);
  Expect(ValidTopicFilter(text) == SlowValidFilter(text), "filters are judged the same", details);
  std::string joined;
  std::size_t levels = 0;
  for (LevelCursor level(text); level.valid(); level.Next()) {
    if (levels++ > 0) joined += '/';
    joined += *level;
  }
  Expect(joined == text && levels == LevelCount(text), "levels make up the topic", details);
}

void CheckTenants(const std::string& filter, const std::string& topic) {
  namespace names = tern::tenancy;
  const auto details = [&] { return Escaped(filter) + " " + Escaped(topic); };
  const auto split = names::SplitSubscription(filter);
  Expect(names::QualifySubscription(split.tenant, split.local) == filter, "splitting loses nothing",
         details);
  if (!ValidTopicFilter(filter) || !ValidTopicName(topic)) return;
  Expect(names::SplitSubscription(names::QualifySubscription("a", filter)).local == filter,
         "qualifying loses nothing", details);
  const std::string qualified = names::QualifyTopic("a", filter);
  Expect(Matches(qualified, names::QualifyTopic("a", topic)) == Matches(filter, topic),
         "a tenant's filter matches as a global one", details);
  Expect(!Matches(qualified, names::QualifyTopic("ab", topic)), "tenants are apart", details);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::size_t filter_size = std::min<std::size_t>(data[0], size - 1);
  const char* const text = reinterpret_cast<const char*>(data + 1);
  std::string filter(text, filter_size);
  const std::string topic(text + filter_size, size - 1 - filter_size);
  const auto details = [&] { return Escaped(filter) + " " + Escaped(topic); };
  CheckText(filter);
  CheckText(topic);
  CheckTenants(filter, topic);
  if (!ValidTopicFilter(filter)) {
    Expect(!ParseShared(filter), "an invalid filter is no shared one", details);
    return 0;
  }
  const auto shared = ParseShared(filter);
  Expect(shared.has_value() == IsShared(filter), "a valid filter with $share/ is a shared one");
  if (shared) {
    Expect(
        "$share/" + std::string(shared->share_name) + "/" + std::string(shared->filter) == filter,
        "a shared filter comes apart into its parts", details);
    filter = shared->filter;
  }
  if (ValidTopicName(topic)) {
    Expect(Matches(filter, topic) == SlowMatches(filter, topic), "matching is the same", details);
  }
  return 0;
}
