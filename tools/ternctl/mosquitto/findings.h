// Problems or warnings of an import, grouped by cause so that a large file gives a short report.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace tern::ctl::mosquitto {

class Findings {
 public:
  // `cause` says what is wrong and what to do, and must be a literal. `subject` is the client ID,
  // topic or offset concerned. `needed` is the value that the limit named in `cause` must have.
  void Add(std::string_view cause, std::string_view subject, std::uint64_t needed = 0);

  // One line for each cause, with its count and the first few subjects. Nothing is escaped.
  [[nodiscard]] std::vector<std::string> Format() const;

 private:
  struct Group {
    std::uint64_t count = 0;
    std::uint64_t needed = 0;
    std::vector<std::string> subjects;
    bool has_more = false;
  };

  std::map<std::string_view, Group> groups_;
};

}  // namespace tern::ctl::mosquitto
