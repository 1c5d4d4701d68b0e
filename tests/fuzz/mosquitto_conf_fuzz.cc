// A mosquitto.conf. Text after a form feed is the one file in every include_dir.
//
// Demands: nothing throws; every message is one line; and the YAML that an accepted file converts
// to gives the same settings.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/apply.h"
#include "broker/config/convert.h"
#include "broker/config/mosquitto_file.h"
#include "broker/config/mosquitto_source.h"
#include "tests/fuzz/expect.h"

namespace {

namespace config = tern::config;
using tern::fuzz::Expect;

config::MosquittoHost MakeHost(std::string_view included) {
  config::MosquittoHost host;
  host.name = "box";
  host.has_ipv6_loopback = true;
  host.resolve_name = [](const std::string& name) {
    return name.size() % 2 == 0 ? std::vector<std::string>{}
                                : std::vector<std::string>{"127.0.0.1", "::1"};
  };
  host.resolve_interface = host.resolve_name;
  host.read_directory = [included](const std::string&, std::string&) {
    return std::vector<config::MosquittoHost::File>{{"included.conf", std::string(included)}};
  };
  return host;
}

void ExpectSingleLines(const std::vector<std::string>& messages) {
  for (const std::string& message : messages) {
    Expect(!message.empty() && !message.contains('\n'), "a message is one line",
           [&] { return message; });
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::size_t split = input.find('\f');
  const std::string_view text = input.substr(0, split);
  const config::MosquittoHost host =
      MakeHost(split == std::string_view::npos ? "" : input.substr(split + 1));
  (void)config::IsMosquittoConfiguration("mosquitto.conf", text);

  const config::Converted converted = config::ConvertMosquittoText("mosquitto.conf", text, host);
  ExpectSingleLines(converted.problems);
  ExpectSingleLines(converted.warnings);
  Expect(converted.yaml.empty() != converted.problems.empty(), "there is YAML or a problem");
  if (converted.yaml.empty()) return 0;

  config::Loaded direct;
  config::Apply(config::ReadMosquittoSource("mosquitto.conf", text, host, direct).assignments,
                direct);
  config::Loaded again;
  std::vector<config::Assignment> assignments;
  config::ReadYamlText("ternmq.yaml", converted.yaml, assignments, again.problems);
  config::Apply(assignments, again);
  Expect(again.ok(), "the YAML is accepted", [&] { return converted.yaml + again.problems[0]; });
  for (const config::Change& change : config::Changes(direct.settings, again.settings)) {
    Expect(false, "the YAML means the same", [&] { return converted.yaml + change.key; });
  }
  return 0;
}
