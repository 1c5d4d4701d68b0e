#include "tools/ternctl/words.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "broker/config/nearest_key.h"

namespace tern::ctl {
namespace {

// How far the words lead into the tree of commands.
struct Place {
  const CLI::App* app;
  const CLI::Option* open = nullptr;  // an option whose value comes next
  std::string unknown;                // the first word that is neither command nor option
};

const CLI::Option* FindOption(const CLI::App* app, const std::string& name) {
  for (; app != nullptr; app = app->get_parent()) {
    if (const CLI::Option* option = app->get_option_no_throw(name)) return option;
  }
  return nullptr;
}

bool HasCommands(const CLI::App& app) {
  return !app.get_subcommands([](const CLI::App*) { return true; }).empty();
}

Place Follow(const CLI::App& app, std::span<const std::string> words) {
  Place place{&app, nullptr, {}};
  for (const std::string& word : words) {
    if (place.open != nullptr) {
      place.open = nullptr;
      continue;
    }
    if (word.size() > 1 && word.front() == '-') {
      const CLI::Option* option = FindOption(place.app, word.substr(0, word.find('=')));
      if (option == nullptr) {
        place.unknown = word;
        return place;
      }
      if (option->get_expected_min() > 0 && word.find('=') == std::string::npos) {
        place.open = option;
      }
      continue;
    }
    if (!HasCommands(*place.app)) continue;  // an argument
    const auto next = place.app->get_subcommands(
        [&word](const CLI::App* command) { return command->check_name(word); });
    if (next.empty()) {
      place.unknown = word;
      return place;
    }
    place.app = next.front();
  }
  return place;
}

void AddCommands(const CLI::App& app, std::vector<std::string>& words) {
  for (const CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; })) {
    words.push_back(command->get_name());
  }
}

void AddOptions(const CLI::App* app, std::vector<std::string>& words) {
  for (; app != nullptr; app = app->get_parent()) {
    for (const CLI::Option* option : app->get_options()) {
      for (const std::string& name : option->get_lnames()) words.push_back("--" + name);
    }
  }
  std::ranges::sort(words);
  words.erase(std::unique(words.begin(), words.end()), words.end());
}

}  // namespace

void AddCommandAliases(CLI::App& app) {
  for (const std::string singular : {"client", "session", "subscription", "topic", "file"}) {
    app.get_subcommand(singular + "s")->alias(singular);
  }
  for (const std::string singular :
       {"user", "role", "ban", "bridge", "hook", "stream", "queue", "sink"}) {
    app.get_subcommand(singular)->alias(singular + "s");
  }
}

std::vector<std::string> NextWords(const CLI::App& app, std::span<const std::string> words) {
  const Place place = Follow(app, words);
  std::vector<std::string> next;
  if (!place.unknown.empty()) return next;
  if (place.open != nullptr) {
    if (place.open->check_lname("output")) next = {"json", "table"};
    return next;
  }
  AddCommands(*place.app, next);
  AddOptions(place.app, next);
  return next;
}

std::string WrongWord(const CLI::App& app, std::span<const std::string> words) {
  const Place place = Follow(app, words);
  if (place.unknown.empty()) return {};
  const bool option = place.unknown.front() == '-';
  std::vector<std::string> known;
  if (option) {
    AddOptions(place.app, known);
  } else {
    AddCommands(*place.app, known);
  }
  std::string sentence =
      std::string("unknown ") + (option ? "option " : "command ") + place.unknown;
  if (const auto nearest = config::NearestKey(place.unknown, known)) {
    sentence += "; did you mean " + *nearest + "?";
  }
  return sentence;
}

std::string_view BashCompletion() {
  // Where ternctl has no words to offer, the shell offers files.
  return R"(_ternctl() {
  local words
  words=$("${COMP_WORDS[0]}" complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}")
}
complete -o default -F _ternctl ternctl
)";
}

}  // namespace tern::ctl
