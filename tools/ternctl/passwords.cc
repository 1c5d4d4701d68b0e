#include "tools/ternctl/passwords.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <optional>
#include <stdexcept>

#include "broker/auth/password_file.h"
#include "broker/auth/password_text.h"
#include "broker/auth/scram.h"
#include "storage/base/text_file.h"
#include "tools/ternctl/scram_entry.h"

namespace tern::ctl {
namespace {

constexpr mode_t kNewFileMode = 0600;

std::string ErrnoText(int error) {
  return std::strerror(error);
}

std::string MakeLine(std::string_view user, std::string_view password, std::uint32_t iterations) {
  const std::optional<std::string> hash = auth::HashPassword(password, iterations);
  if (!hash) throw std::runtime_error("the password could not be hashed");
  return std::string(user) + ':' + *hash;
}

// The lines of a file that can be read whole, without their ends.
struct Lines {
  std::vector<std::string> lines;
  std::string problem;  // a sentence; not empty: nothing else counts
};

Lines ReadLines(const std::string& file, bool scram) {
  std::string problem;
  const std::optional<std::string> bytes = ReadWholeFile(file, problem);
  if (!bytes) return {{}, file + ' ' + problem};
  const std::vector<auth::LineProblem> problems =
      scram ? auth::ParseScramFile(*bytes).problems : auth::ParsePasswords(*bytes).problems;
  if (!problems.empty()) {
    const auth::LineProblem& first = problems.front();
    return {{},
            file + ':' + std::to_string(first.line) + ": " + first.sentence +
                "; the file was not changed"};
  }
  Lines result;
  const std::string text = DecodeText(*bytes);
  for (std::string_view rest = text; !rest.empty();)
    result.lines.emplace_back(tern::TakeLine(rest));
  return result;
}

bool IsOf(std::string_view line, std::string_view user) {
  line = TrimLine(line);
  const std::size_t colon = line.find(':');
  return colon != std::string_view::npos && !line.starts_with('#') &&
         Trim(line.substr(0, colon)) == user;
}

// Writes all of it to disk. False with errno set otherwise.
bool WriteAll(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(fd, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return fsync(fd) == 0;
}

// The new file has the owner and the permissions of the old one, where there is one.
bool TakeOver(int fd, const std::string& file) {
  struct stat old {};
  if (stat(file.c_str(), &old) != 0) return fchmod(fd, kNewFileMode) == 0;
  if (fchmod(fd, old.st_mode & 0777U) != 0) return false;
  return fchown(fd, old.st_uid, old.st_gid) == 0 || errno == EPERM;
}

// A sentence about what went wrong, or nothing.
std::optional<std::string> Replace(const std::string& link, const std::vector<std::string>& lines) {
  // What a link points to is replaced, not the link.
  std::array<char, PATH_MAX> resolved{};
  const std::string file =
      realpath(link.c_str(), resolved.data()) == nullptr ? link : resolved.data();
  std::string temporary = file + ".XXXXXX";
  const int fd = mkstemp(temporary.data());
  if (fd < 0) return "cannot create a temporary file next to " + file + ": " + ErrnoText(errno);
  std::string text;
  for (const std::string& line : lines) text += line + '\n';
  const bool good =
      WriteAll(fd, text) && TakeOver(fd, file) && rename(temporary.c_str(), file.c_str()) == 0;
  const int error = errno;
  close(fd);
  if (good) return std::nullopt;
  unlink(temporary.c_str());
  return file + " cannot be written: " + ErrnoText(error);
}

std::optional<std::string> WrongName(std::string_view user) {
  // As the reader of the file sees it.
  const auth::ParsedPasswords parsed = auth::ParsePasswords(MakeLine(user, "", 1));
  if (user.find_first_of("\r\n") == std::string_view::npos && parsed.problems.empty() &&
      parsed.file.users.contains(user)) {
    return std::nullopt;
  }
  return "\"" + std::string(user) +
         "\" is not a valid user name: it must not be empty, begin with #, or contain a colon or a "
         "control character";
}

Lines Begin(const PasswordChange& change) {
  const bool there = access(change.file.c_str(), F_OK) == 0;
  if (change.create && there) return {{}, change.file + " already exists; omit --create"};
  if (change.create) return {};
  if (!there) return {{}, change.file + " does not exist; use --create to create it"};
  return ReadLines(change.file, change.scram);
}

Answer Finish(const PasswordChange& change, const std::vector<std::string>& lines,
              std::string_view what) {
  if (const auto problem = Replace(change.file, lines)) return Failure(*problem);
  return {0, change.file + ": " + change.user + ' ' + std::string(what) + '\n', {}};
}

std::string ReadLine() {
  std::string line;
  if (!std::getline(std::cin, line)) throw std::runtime_error("no password was given");
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

// The terminal shows nothing of what is typed while this lives.
class Hidden {
 public:
  Hidden() {
    tcgetattr(STDIN_FILENO, &before_);
    termios hidden = before_;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
  }
  ~Hidden() { tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_); }
  Hidden(const Hidden&) = delete;
  Hidden& operator=(const Hidden&) = delete;

 private:
  termios before_{};
};

std::string AskHidden(const char* prompt) {
  const Hidden hidden;
  std::cerr << prompt << std::flush;
  std::string line = ReadLine();
  std::cerr << '\n';
  return line;
}

}  // namespace

Answer SetPassword(const PasswordChange& change, std::string_view password) {
  if (const auto wrong = WrongName(change.user)) return Failure(*wrong);
  if (password.empty()) return Failure("the password is empty");
  Lines file = Begin(change);
  if (!file.problem.empty()) return Failure(file.problem);
  std::string line = change.scram ? MakeScramEntry(change.user, password, change.iterations)
                                  : MakeLine(change.user, password, change.iterations);
  for (std::string& old : file.lines) {
    if (!IsOf(old, change.user)) continue;
    const std::size_t comment = FindComment(old, old.find(':'));
    if (comment != std::string::npos) line.append(" ").append(old, comment);
    old = line;
    // Of several lines for one user, the broker takes the last.
    std::erase_if(file.lines, [&](const std::string& other) {
      return other != line && IsOf(other, change.user);
    });
    return Finish(change, file.lines, "has a new password");
  }
  file.lines.push_back(std::move(line));
  return Finish(change, file.lines, "added");
}

Answer DeleteUser(const PasswordChange& change) {
  Lines file = Begin(change);
  if (!file.problem.empty()) return Failure(file.problem);
  const auto erased =
      std::erase_if(file.lines, [&](const std::string& line) { return IsOf(line, change.user); });
  if (erased == 0) return Failure(change.file + " has no user " + change.user);
  return Finish(change, file.lines, "deleted");
}

std::string ReadPassword() {
  if (isatty(STDIN_FILENO) == 0) return ReadLine();
  std::string password = AskHidden("Password: ");
  if (AskHidden("Repeat password: ") != password)
    throw std::runtime_error("the passwords do not match");
  return password;
}

}  // namespace tern::ctl
