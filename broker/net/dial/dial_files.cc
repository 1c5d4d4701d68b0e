#include "broker/net/dial/dial_files.h"

#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "broker/net/dial/dialer.h"
#include "broker/net/tls/pem.h"
#include "storage/base/text_file.h"

namespace tern::net {
namespace {

constexpr std::size_t kPasswordBytesMax = 65535;

// Reading a FIFO or a terminal could block forever.
bool RejectSpecialFile(const char* key, const std::string& path,
                       std::vector<tls::Complaint>& problems) {
  std::error_code ignored;
  if (!std::filesystem::is_other(path, ignored)) return false;
  problems.push_back({key, path + " is not a regular file"});
  return true;
}

bool RejectSpecialTlsFiles(const config::BridgeTls& files, std::vector<tls::Complaint>& problems) {
  return RejectSpecialFile("tls.ca", files.ca, problems) ||
         RejectSpecialFile("tls.cert", files.cert, problems) ||
         RejectSpecialFile("tls.key", files.key, problems) ||
         RejectSpecialFile("tls.psk_file", files.psk_file, problems);
}

std::optional<std::string> ReadPassword(const std::string& path,
                                        std::vector<tls::Complaint>& problems) {
  if (path.empty() || RejectSpecialFile("password_file", path, problems)) return std::nullopt;
  std::string problem;
  const std::optional<std::string> text = tls::ReadFile(path, problem);
  if (!text) {
    problems.push_back({"password_file", problem});
    return std::nullopt;
  }
  // Blanks and '#' are part of a password; the line endings after it are not.
  std::string password = DecodeText(*text);
  while (password.ends_with('\n') || password.ends_with('\r')) password.pop_back();
  if (password.size() > kPasswordBytesMax) {
    problems.push_back(
        {"password_file", path + " exceeds MQTT's limit of 65535 bytes for a password"});
    return std::nullopt;
  }
  return password;
}

tls::ConnectorOptions MakeConnectorOptions(const config::BridgeTls& settings,
                                           const std::string& host) {
  return {
      .server_name = settings.server_name.empty() ? host : settings.server_name,
      .ca = settings.ca,
      .cert = settings.cert,
      .key = settings.key,
      .psk_file = settings.psk_file,
      .psk_line = settings.psk.empty() ? "" : settings.psk_identity + ':' + settings.psk,
      .alpn = settings.alpn,
      .min_version =
          settings.min_version == config::TlsVersion::k12 ? tls::Version::k12 : tls::Version::k13,
      .verify_name = settings.verify_name,
  };
}

void AppendTlsProblems(const std::vector<tls::Complaint>& found,
                       std::vector<tls::Complaint>& problems) {
  for (const tls::Complaint& problem : found)
    problems.push_back({"tls." + problem.key, problem.sentence});
}

}  // namespace

DialFiles LoadDialFiles(const config::Bridge& bridge, const config::BridgeAddress& address) {
  DialFiles files;
  files.password = ReadPassword(bridge.password_file, files.problems);
  if (!bridge.password.empty()) files.password = bridge.password;
  if (!address.tls || RejectSpecialTlsFiles(bridge.tls, files.problems)) return files;
  std::vector<tls::Complaint> found;
  files.connector = tls::Connector::Load(MakeConnectorOptions(bridge.tls, address.host), found);
  AppendTlsProblems(found, files.problems);
  return files;
}

std::vector<tls::Complaint> CheckDialFiles(const config::Bridge& bridge) {
  std::vector<tls::Complaint> problems;
  ReadPassword(bridge.password_file, problems);
  if (!RejectSpecialTlsFiles(bridge.tls, problems)) {
    AppendTlsProblems(tls::Connector::CheckFiles(MakeConnectorOptions(bridge.tls, "")), problems);
  }
  return problems;
}

}  // namespace tern::net
