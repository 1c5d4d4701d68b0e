// What the meaning of a mosquitto.conf depends on besides its text. Tests and the fuzzer supply
// their own, so that they touch neither DNS nor the file system.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace tern::config {

struct MosquittoHost {
  struct File {
    std::string path;
    std::string bytes;
  };

  std::string name;
  bool has_ipv6_loopback = false;
  // Numeric addresses of a host name, or of a network interface; empty if there are none.
  std::function<std::vector<std::string>(const std::string&)> resolve_name;
  std::function<std::vector<std::string>(const std::string&)> resolve_interface;
  // The *.conf files of a directory, in any order. Sets `problem` on failure.
  std::function<std::vector<File>(const std::string& directory, std::string& problem)>
      read_directory;
  // From -p: the ports of a file without listeners. Empty: 1883.
  std::vector<std::uint16_t> local_ports = {};
};

// This machine. The functions block.
[[nodiscard]] MosquittoHost InspectMosquittoHost();

}  // namespace tern::config
