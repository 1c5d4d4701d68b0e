// The files of the web console (README.md). They hold no data and need no token: the console gets
// everything that it shows from the admin API.
#pragma once

#include <span>
#include <string_view>

namespace tern::admin {

struct PageFile {
  std::string_view path;  // "/page.css"
  std::string_view type;  // of its content
  std::string_view text;
};

[[nodiscard]] std::span<const PageFile> ListPageFiles();

// Null: there is no such file.
[[nodiscard]] const PageFile* FindPageFile(std::string_view path);

// Headers for all of them: nothing but these files runs, nothing comes from or goes to elsewhere,
// and no other page can show this one inside itself.
inline constexpr std::string_view kPageHeaders =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n";

}  // namespace tern::admin
