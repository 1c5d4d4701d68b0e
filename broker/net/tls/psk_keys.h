// The pre-shared keys of a listener, in the format of mosquitto's psk_file: one identity:key a
// line, the key in hexadecimal digits. Empty lines and lines that begin with # mean nothing.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace tern::tls {

class PskKeys {
 public:
  // OpenSSL's limits. A client needs one more byte after the identity.
  static constexpr std::size_t kIdentityBytesMax = 255;
  static constexpr std::size_t kKeyBytesMax = 512;
  // A shorter key can be guessed from one recorded handshake.
  static constexpr std::size_t kKeyBytesGood = 16;

  PskKeys() = default;
  PskKeys(PskKeys&&) noexcept = default;
  PskKeys& operator=(PskKeys&&) noexcept = default;
  ~PskKeys();

  // False, and a sentence that names the line in `problem`, when the text is not such a file; the
  // object is then of no use.
  [[nodiscard]] bool Parse(std::string_view text, std::string& problem);

  // Empty: nobody of that name.
  [[nodiscard]] std::span<const std::uint8_t> Find(std::string_view identity) const;
  // The identity of a file with exactly one key; otherwise empty.
  [[nodiscard]] std::string_view only_identity() const noexcept {
    return keys_.size() == 1 ? std::string_view(keys_.begin()->first) : std::string_view();
  }
  [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }
  [[nodiscard]] bool has_short_key() const noexcept { return has_short_key_; }
  // Lines that are accepted, as by Mosquitto, but are probably mistakes.
  [[nodiscard]] const std::vector<std::string>& warnings() const noexcept { return warnings_; }

 private:
  [[nodiscard]] const char* AddLine(std::size_t number, std::string_view line);

  std::unordered_map<std::string, std::vector<std::uint8_t>> keys_;
  std::vector<std::string> warnings_;
  bool has_short_key_ = false;
};

}  // namespace tern::tls
