#include "broker/config/mosquitto_file.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/config/assignment.h"
#include "broker/config/field.h"
#include "broker/config/nearest_key.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

constexpr std::size_t kMosquittoProblemsMax = 50;
constexpr std::size_t kMosquittoOptionsMax = 20'000;
constexpr std::size_t kMosquittoListenersMax = 256;
constexpr std::size_t kShownWordBytes = 60;

bool IsKeyCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '.';
}

// Alphabetical, with the upper case of each letter before its lower case.
bool IsIncludedEarlier(const MosquittoHost::File& a, const MosquittoHost::File& b) {
  const auto rank = [](char c) {
    const bool lower = c >= 'a' && c <= 'z';
    return std::pair(lower ? c - 'a' + 'A' : static_cast<unsigned char>(c), lower);
  };
  return std::ranges::lexicographical_compare(a.path, b.path, {}, rank, rank);
}

std::optional<std::string_view> FindChoice(std::string_view choices, std::string_view word) {
  while (!choices.empty()) {
    std::string_view choice = TakeWord(choices);
    if (choice.ends_with(',')) choice.remove_suffix(1);
    if (EqualsIgnoringCase(choice, word)) return choice;
  }
  return std::nullopt;
}

// Whether each line with this key adds something, instead of replacing a value.
bool IsRepeatableKey(std::string_view key) {
  return key == "log_type" || key == "log_dest" || key == "websockets_origin" || key == "topic" ||
         key == "address" || key.ends_with('*') || key.contains("plugin");
}

// Whether the key names a file that decides who may connect, or do what.
bool IsAccessFileKey(std::string_view key) {
  return key == "acl_file" || key == "password_file" || key == "psk_file" || key == "cafile" ||
         key == "capath" || key == "crlfile";
}

class MosquittoParser {
 public:
  MosquittoParser(const MosquittoHost& host, MosquittoReport& report)
      : host_(host), report_(report) {}

  MosquittoFile Run(const std::string& path, std::string_view bytes) {
    ParseText(path, bytes, false);
    return std::move(file_);
  }

 private:
  // Each file begins outside of any listener and bridge.
  struct Position {
    bool included = false;
    std::optional<std::size_t> listener = std::nullopt;
    std::optional<std::size_t> bridge = std::nullopt;
  };

  void ParseText(const std::string& path, std::string_view bytes, bool included) {
    Position position{.included = included};
    ForEachLine(bytes, [&](std::size_t number, std::string_view line) {
      if (stopped_) return;
      const std::string where = path + ':' + std::to_string(number);
      stopped_ = report_.problems.size() >= kMosquittoProblemsMax ||
                 ++options_ > kMosquittoOptionsMax ||
                 file_.listeners.size() > kMosquittoListenersMax;
      if (stopped_) {
        report_.problems.push_back(
            Problem(where, "", "too many errors, lines or listeners; the rest was not read"));
      } else {
        ParseLine(where, line, position);
      }
    });
  }

  void ParseLine(const std::string& where, std::string_view line, Position& position) {
    const std::string_view name = TakeWord(line);
    MosquittoOption option;
    option.key = FindMosquittoKey(name);
    option.where = where;
    // What follows a mistyped separator may be a password.
    const auto key_end = std::ranges::find_if_not(name, IsKeyCharacter);
    option.written_key = std::string(name.begin(), key_end).substr(0, kShownWordBytes);
    if (option.key == nullptr) {
      ReportUnknownKey(option, name);
      return;
    }
    if (!ParseOptionValue(line, option)) return;
    ReportSupport(option);
    if (option.key->name == "include_dir") {
      IncludeDirectory(option, position);
    } else if (MosquittoSection* section = SelectSection(option, position)) {
      ReportReplacedValue(*section, option);
      section->options.push_back(std::move(option));
    }
  }

  // Mosquitto 2.0 refuses a second text value, and takes the last number or boolean.
  void ReportReplacedValue(const MosquittoSection& section, const MosquittoOption& option) {
    const MosquittoKey& key = *option.key;
    if (key.support != MosquittoKey::Support::kTranslated || IsRepeatableKey(key.name)) return;
    const MosquittoOption* earlier = section.Find(key.name);
    if (earlier == nullptr || earlier->text == option.text) return;
    const std::string advice =
        key.scope == MosquittoKey::Scope::kSecurity && !per_listener_
            ? " for all listeners; remove one line, or put \"per_listener_settings true\" first to "
              "give each listener its own"
            : "; remove one line";
    if (IsAccessFileKey(key.name)) {
      report_.AddProblem(option, "is already set in " + earlier->where + advice);
    } else {
      report_.AddWarning(option, "replaces the value of " + earlier->where + advice);
    }
  }

  void ReportUnknownKey(const MosquittoOption& option, std::string_view first_word) {
    if (first_word.contains(kNoBreakSpace)) {
      report_.AddProblem(option, kNoBreakSpaceAdvice);
      return;
    }
    if (option.written_key.empty() || FindMosquittoKey(option.written_key) != nullptr) {
      report_.AddProblem(option, "expected a key, a space and a value, as in \"listener 1883\"");
      return;
    }
    std::vector<std::string> names;
    for (const MosquittoKey& key : ListMosquittoKeys()) names.emplace_back(key.name);
    const std::optional<std::string> nearest = NearestKey(option.written_key, names);
    report_.AddProblem(option, nearest ? "unknown Mosquitto key; did you mean " + *nearest + '?'
                                       : "unknown Mosquitto key");
  }

  bool ParseOptionValue(std::string_view rest, MosquittoOption& option) {
    const bool is_text = option.key->value == MosquittoKey::Value::kText;
    if (rest.empty() || (!is_text && rest.starts_with('#'))) {
      report_.AddProblem(option, "has no value");
      return false;
    }
    if (rest.contains('\0')) {
      report_.AddProblem(option, "contains a zero byte");
      return false;
    }
    if (is_text) {
      option.text = rest;
      return true;
    }
    const std::string_view word = TakeWord(rest);
    if (const std::optional<std::string> expected = ParseWord(word, option)) {
      report_.AddProblem(option, '"' + std::string(word.substr(0, kShownWordBytes)) +
                                     "\" is not valid; expected " + *expected);
      return false;
    }
    if (!rest.empty() && !rest.starts_with('#') &&
        option.key->support == MosquittoKey::Support::kTranslated) {
      report_.AddWarning(
          option, "is " + option.text + "; as in Mosquitto, the rest of the line " + "is ignored");
    }
    return true;
  }

  // Returns what was expected, if `word` is something else.
  static std::optional<std::string> ParseWord(std::string_view word, MosquittoOption& option) {
    const MosquittoKey& key = *option.key;
    if (key.value == MosquittoKey::Value::kBoolean) {
      bool value = word == "1";
      if (!value && word != "0" && ParseValue(word, Form::kPlain, {}, &value)) {
        return "true or false";
      }
      option.text = value ? "true" : "false";
    } else if (key.value == MosquittoKey::Value::kNumber) {
      const std::optional<std::int64_t> number = ParseMosquittoNumber(word);
      if (!number) return "a whole number without a unit";
      option.number = *number;
      option.text = std::to_string(*number);
    } else if (key.choices.empty()) {
      option.text = word;
    } else {
      const std::optional<std::string_view> choice = FindChoice(key.choices, word);
      if (!choice) return "one of " + std::string(key.choices);
      option.text = *choice;
    }
    return std::nullopt;
  }

  void ReportSupport(const MosquittoOption& option) {
    const MosquittoKey& key = *option.key;
    if (EqualsIgnoringCase(option.text, key.harmless)) return;
    if (key.support == MosquittoKey::Support::kNoEffect) {
      report_.AddWarning(option, "has no effect: " + std::string(key.advice));
    } else if (key.support == MosquittoKey::Support::kIgnored) {
      report_.AddNote(option, "has no effect: " + std::string(key.advice));
    } else if (key.support == MosquittoKey::Support::kRefused) {
      report_.AddProblem(option, "is not supported: " + std::string(key.advice));
    }
  }

  void IncludeDirectory(const MosquittoOption& option, const Position& position) {
    if (position.included) {
      report_.AddWarning(option, "has no effect in an included file, as in Mosquitto");
      return;
    }
    std::string problem;
    std::vector<MosquittoHost::File> files = host_.read_directory(option.text, problem);
    if (!problem.empty()) {
      report_.AddProblem(option, problem);
      return;
    }
    std::ranges::sort(files, IsIncludedEarlier);
    for (const MosquittoHost::File& file : files) ParseText(file.path, file.bytes, true);
  }

  // Null if the line is misplaced, which has then been reported.
  MosquittoSection* SelectSection(const MosquittoOption& option, Position& position) {
    const std::string_view name = option.key->name;
    if (name == "listener") {
      position.listener = file_.listeners.size();
      file_.listeners.emplace_back();
    } else if (name == "connection") {
      position.bridge = file_.bridges.size();
      file_.bridges.emplace_back();
    } else if (name == "port" || name == "bind_address") {
      return &file_.default_listener;
    } else if (name == "per_listener_settings") {
      SetPerListenerSettings(option);
    }
    MosquittoSection& listener =
        position.listener ? file_.listeners[*position.listener] : file_.default_listener;
    switch (option.key->scope) {
      case MosquittoKey::Scope::kGlobal:
        return &file_.global;
      case MosquittoKey::Scope::kListener:
        return &listener;
      case MosquittoKey::Scope::kSecurity:
        has_security_options_ = true;
        return per_listener_ ? &listener : &file_.global;
      case MosquittoKey::Scope::kBridge:
        if (position.bridge) return &file_.bridges[*position.bridge];
        report_.AddProblem(option, "belongs to a bridge; put it after a connection line");
    }
    return nullptr;
  }

  void SetPerListenerSettings(const MosquittoOption& option) {
    const bool value = option.text == "true";
    if (value != per_listener_ && has_security_options_) {
      report_.AddProblem(
          option, "must come before allow_anonymous, password_file and other security settings");
    }
    per_listener_ = value;
  }

  const MosquittoHost& host_;
  MosquittoReport& report_;
  MosquittoFile file_;
  std::size_t options_ = 0;
  bool per_listener_ = false;
  bool has_security_options_ = false;
  bool stopped_ = false;
};

}  // namespace

const MosquittoOption* MosquittoSection::Find(std::string_view key) const {
  const auto last = std::find_if(options.rbegin(), options.rend(),
                                 [key](const auto& option) { return option.key->name == key; });
  return last == options.rend() ? nullptr : &*last;
}

std::vector<const MosquittoOption*> MosquittoSection::FindAll(std::string_view key) const {
  std::vector<const MosquittoOption*> found;
  for (const MosquittoOption& option : options) {
    if (option.key->name == key) found.push_back(&option);
  }
  return found;
}

bool MosquittoSection::HasValue(std::string_view key, std::string_view text) const {
  const MosquittoOption* option = Find(key);
  return option != nullptr && option->text == text;
}

void MosquittoReport::AddProblem(const MosquittoOption& option, std::string_view sentence) {
  problems.push_back(Problem(option.where, option.written_key, sentence));
}

void MosquittoReport::AddWarning(const MosquittoOption& option, std::string_view sentence) {
  if (warned_keys_.insert(option.key->name).second) {
    warnings.push_back(Problem(option.where, option.written_key, sentence));
  }
}

void MosquittoReport::AddNote(const MosquittoOption& option, std::string_view sentence) {
  if (noted_keys_.insert(option.key->name).second) {
    notes.push_back(Problem(option.where, option.written_key, sentence));
  }
}

bool IsMosquittoConfiguration(const std::filesystem::path& file, std::string_view bytes) {
  std::string first_line;
  ForEachLine(bytes, [&](std::size_t, std::string_view line) {
    if (first_line.empty()) first_line = line;
  });
  const bool named_yaml = file.extension() == ".yaml" || file.extension() == ".yml";
  const bool named_mosquitto = !named_yaml && file.filename().string().contains("mosquitto");
  // The stock file of Mosquitto's image has only comments.
  if (first_line.empty()) return named_mosquitto;
  std::string_view rest = first_line;
  const std::string_view word = TakeWord(rest);
  if (!IsKeyCharacter(word.front()) || word.contains(':') || word.contains('\0') ||
      rest.starts_with(':')) {
    return false;
  }
  return FindMosquittoKey(word) != nullptr || named_mosquitto || file.extension() == ".conf";
}

MosquittoFile ParseMosquittoFile(const std::string& path, std::string_view bytes,
                                 const MosquittoHost& host, MosquittoReport& report) {
  return MosquittoParser(host, report).Run(path, bytes);
}

std::optional<std::int64_t> ParseMosquittoNumber(std::string_view word) {
  word = word.substr(0, word.find('#'));
  std::int64_t number = 0;
  const char* end = word.data() + word.size();
  const auto [rest, error] = std::from_chars(word.data(), end, number);
  if (error != std::errc{} || rest != end) return std::nullopt;
  return number;
}

}  // namespace tern::config
