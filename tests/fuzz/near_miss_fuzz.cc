// A filter and a topic, as for topic_filter. Any difference between them can be put into valid
// text.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/admin/explain/near_miss.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace mqtt = tern::mqtt;
  if (size < 1) return 0;
  const std::size_t filter_size = std::min<std::size_t>(data[0], size - 1);
  const std::string filter(data + 1, data + 1 + filter_size);
  const std::string topic(data + 1 + filter_size, data + size);
  if (!mqtt::ValidTopicFilter(filter) || mqtt::IsShared(filter) || !mqtt::ValidTopicName(topic) ||
      mqtt::Matches(filter, topic)) {
    return 0;
  }
  const std::string text = tern::admin::FilterDifference(filter, topic).Describe();
  tern::fuzz::Expect(!text.empty() && mqtt::ValidUtf8(text), "the description is valid UTF-8");
  return 0;
}
