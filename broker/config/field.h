// One typed place in the Settings, and text to and from it: the only code that knows how a number,
// a size, a duration, an address or one of several words is written.
//
// A Field points into a Settings that must outlive it. No state, any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "broker/config/settings.h"

namespace tern::config {

using Field =
    std::variant<bool*, std::uint8_t*, std::uint16_t*, std::uint32_t*, std::uint64_t*,
                 std::chrono::milliseconds*, std::chrono::seconds*, std::string*, HostPort*,
                 std::vector<HostPort>*, std::vector<std::string>*, ListenerType*, AllowAnonymous*,
                 Denied*, TlsVersion*, TlsUserName*, QueueFull*, SharedStrategy*, Sync*,
                 log::Level*, log::Format*, std::vector<BridgeAddress>*, BridgeVersion*,
                 BridgeDirection*, HookOnFailure*, NodeRole*, streams::WhenFull*,
                 streams::QueueStart*, streams::QueueOrder*, SinkHttpFormat*, SinkMapping*,
                 TlsTenant*, SinkIfMissing*>;

// What the C++ type alone does not say about a value.
enum class Form : std::uint8_t {
  kPlain,
  kSecret,     // text that is never shown
  kBytes,      // a number of bytes: "1MiB"
  kOrNever,    // a duration, or "never" for the maximum of its range (milliseconds: of the type)
  kName,       // text of letters, digits, '.', '_' and '-', at most 64
  kLabel,      // the same, or empty
  kPath,       // a file or folder, relative to the folder of the configuration file
  kUrl,        // its user, password and query are never shown
  kTemplate,   // text with placeholders: "{topic}"
  kUrlPath,    // begins with '/'
  kBind,       // a numeric address (or localhost) of this machine, and a port; or a Unix socket
  kBindOrOff,  // an address and a port, or "off"
  kService,    // HOST:PORT, or "unix:" and a path that is relative like kPath
  kNetwork,    // "10.0.0.0/8", one address, or "unix"
  kMode        // permissions of a file, octal: "0660"
};

// Bounds of a number, inclusive, in its own unit (pieces, bytes, milliseconds or seconds).
struct Range {
  std::uint64_t min = 0;
  std::uint64_t max = std::numeric_limits<std::uint64_t>::max();
  // For ParseQuota().
  bool is_quota = false;
  bool is_rate = false;
};

// Writes the value of `text` to the field. Returns what was expected, as the end of a sentence
// ("expected a number from 1 to 65535"), and leaves the field alone, if that cannot be done.
[[nodiscard]] std::optional<std::string> ParseValue(std::string_view text, Form form, Range range,
                                                    const Field& field);

// As ParseValue() accepts it, in the largest unit that keeps it exact.
[[nodiscard]] std::string FormatValue(Form form, const Field& field);

// "1 to 65535", "reject_newest or drop_oldest", "address:port": what may be written.
[[nodiscard]] std::string DescribeValues(Form form, Range range, const Field& field);

// Sequences are written as lists (where it is one of texts, one text alone will do); everything
// else is one scalar.
[[nodiscard]] bool IsList(const Field& field);

// An IPv4 or IPv6 address, without brackets.
[[nodiscard]] bool IsNumericAddress(const std::string& host);
[[nodiscard]] bool IsHostName(std::string_view host);

// "127.0.0.1:1883", "[::1]:1883".
[[nodiscard]] std::string FormatHostPort(const HostPort& address);

}  // namespace tern::config
