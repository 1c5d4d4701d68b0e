#include "broker/config/mosquitto_host.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "broker/config/assignment.h"

namespace tern::config {
namespace {

constexpr std::size_t kIncludedFilesMax = 256;

bool CanBindIpv6Loopback() {
  const int fd = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_addr = in6addr_loopback;
  const bool bound = ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  ::close(fd);
  return bound;
}

// Skips link-local IPv6 addresses, whose zone a listener's address cannot express.
void AppendNumericAddress(const sockaddr* address, std::vector<std::string>& addresses) {
  if (address == nullptr) return;
  if (address->sa_family != AF_INET && address->sa_family != AF_INET6) return;
  const auto size = static_cast<socklen_t>(address->sa_family == AF_INET ? sizeof(sockaddr_in)
                                                                         : sizeof(sockaddr_in6));
  std::array<char, NI_MAXHOST> buffer{};
  if (getnameinfo(address, size, buffer.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST) != 0) {
    return;
  }
  std::string text = buffer.data();
  if (text.contains('%')) return;
  if (std::ranges::find(addresses, text) == addresses.end()) addresses.push_back(std::move(text));
}

std::vector<std::string> ResolveHostName(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  std::vector<std::string> addresses;
  if (getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0) return addresses;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    AppendNumericAddress(entry->ai_addr, addresses);
  }
  freeaddrinfo(found);
  return addresses;
}

std::vector<std::string> ResolveInterface(const std::string& name) {
  ifaddrs* found = nullptr;
  std::vector<std::string> addresses;
  if (getifaddrs(&found) != 0) return addresses;
  for (const ifaddrs* entry = found; entry != nullptr; entry = entry->ifa_next) {
    if (name == entry->ifa_name) AppendNumericAddress(entry->ifa_addr, addresses);
  }
  freeifaddrs(found);
  return addresses;
}

std::vector<MosquittoHost::File> ReadIncludeDirectory(const std::string& directory,
                                                      std::string& problem) {
  std::vector<MosquittoHost::File> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    if (path.extension() != ".conf") continue;
    if (files.size() == kIncludedFilesMax) {
      problem = directory + " has more than " + std::to_string(kIncludedFilesMax) + " .conf files";
      return {};
    }
    std::optional<std::string> bytes = ReadConfigurationFile(path, problem);
    if (!bytes) {
      problem.insert(0, path.string() + ' ');
      return {};
    }
    files.push_back({path.string(), std::move(*bytes)});
  }
  if (error) problem = directory + " cannot be read: " + error.message();
  return files;
}

}  // namespace

MosquittoHost InspectMosquittoHost() {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  return {name.data(), CanBindIpv6Loopback(), ResolveHostName, ResolveInterface,
          ReadIncludeDirectory};
}

}  // namespace tern::config
