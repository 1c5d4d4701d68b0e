#include "broker/bridge/failure.h"

#include <cstddef>

namespace tern::bridge {

namespace {

constexpr std::size_t kQuotedBytesMax = 200;

}  // namespace

std::string QuoteText(std::string_view text) {
  std::string quoted = "'";
  for (const char c : text.substr(0, kQuotedBytesMax)) quoted += c >= ' ' && c <= '~' ? c : '?';
  return quoted + (text.size() > kQuotedBytesMax ? "...'" : "'");
}

std::string DescribeReason(mqtt::Reason reason, std::optional<std::string_view> text) {
  std::string description(mqtt::Name(reason));
  if (text) description += " (" + QuoteText(*text) + ")";
  return description;
}

std::string DescribeRedirect(std::optional<std::string_view> server_reference) {
  if (!server_reference) return {};
  return "; it redirects to " + QuoteText(*server_reference) +
         ", which a bridge does not follow: add that server to addresses";
}

std::string DescribeMalformed(const mqtt::Malformed& error) {
  return std::string("received a malformed packet: ") + error.rule +
         "; check that the address is an MQTT listener with this transport";
}

}  // namespace tern::bridge
