#include "tests/routing/random_topics.h"

namespace tern::routing {

std::string RandomTopics::Level() {
  static const char* const kLevels[] = {
      "", "a", "b", "ab", "a\x01", "\xc3\xa4", "c-much-longer-level"};
  return kLevels[Below(7)];
}

std::string RandomTopics::Topic() {
  std::string topic = Below(8) == 0 ? "$" + Level() : Level();
  for (std::uint32_t more = Below(5); more > 0; --more) topic += "/" + Level();
  return topic.empty() ? "a" : topic;
}

std::string RandomTopics::Filter() {
  if (Below(3) == 0) return Topic();
  std::string filter = Below(8) == 0 ? "$" + Level() : Below(3) == 0 ? "+" : Level();
  for (std::uint32_t more = Below(5); more > 0; --more) {
    filter += Below(3) == 0 ? "/+" : "/" + Level();
  }
  if (Below(4) == 0) filter += "/#";
  if (filter.empty() || Below(40) == 0) return "#";
  return filter;
}

}  // namespace tern::routing
