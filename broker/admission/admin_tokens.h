// Who may use the admin API, as an operator lists them in admin.token_file:
//
//   # token                           role   name
//   3f6c1f0e8a5d4f6c9b7a2e1d0c5b4a39  write  alice
//   9d1e7c3b5a8f4e2d6c0b9a7f8e5d4c3b  read   grafana
//   5b0e2d7c4a9f4b1e8c3d6a5f7e9b0c1d  write  bob      tenant=acme
//
// One token a line, of at least 16 printable characters. A token alone may write and is called
// after its line. The tokens themselves are not kept: a look-up compares SHA-256 sums, all of them
// and each as a whole, so its time says nothing about what is in the file. Plain values, any
// thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tern::admission {

enum class AdminRole : std::uint8_t { kRead, kWrite };

class AdminTokens {
 public:
  struct Owner {
    std::string name;  // for the log
    AdminRole role = AdminRole::kRead;
    std::string tenant = {};  // that the token is confined to; empty: none
  };

  // What is wrong with it; nothing: it is one of the list now.
  const char* Add(std::string_view token, Owner owner);
  // Null: nobody has this token.
  [[nodiscard]] const Owner* Find(std::string_view token) const;
  [[nodiscard]] bool empty() const { return entries_.empty(); }

 private:
  using Sum = std::array<std::uint8_t, 32>;
  struct Entry {
    Sum sum;
    Owner owner;
  };
  static Sum SumOf(std::string_view token);

  std::vector<Entry> entries_;
};

struct ParsedAdminTokens {
  AdminTokens tokens;
  std::vector<std::string> problems;  // "3: ..."; without a token in them; empty when all is right
  std::vector<std::size_t> doubtful_lines;  // whose name may be a misspelled tenant=
};

[[nodiscard]] ParsedAdminTokens ParseAdminTokens(std::string_view text);

// The same of a file, whose path then stands before each problem; one that cannot be read, or has
// no token, is a problem.
[[nodiscard]] ParsedAdminTokens ReadAdminTokens(const std::string& path);

}  // namespace tern::admission
