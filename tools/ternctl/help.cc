#include "tools/ternctl/help.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <memory>

#include "tools/ternctl/words.h"

namespace tern::ctl {
namespace {

// CLI11 names a value by its C++ type and its validators, as in "TEXT:{keep,drop}".
std::string GetPlaceholder(const CLI::Option& option) {
  std::string type = option.get_type_name();
  if (const std::size_t open = type.find('{'); open != std::string::npos) {
    std::string choices = type.substr(open + 1, type.find('}') - open - 1);
    std::ranges::replace(choices, ',', '|');
    return choices;
  }
  if (type.starts_with("UINT") || type.starts_with("INT")) return "N";
  if (!type.starts_with("TEXT")) return type;
  // --response-topic TOPIC
  std::string word = option.get_name();
  word.erase(0, word.rfind('-') + 1);
  for (char& letter : word) {
    letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  }
  return word;
}

class HelpLayout final : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    const bool takes_value = option->nonpositional() && option->get_expected_min() > 0;
    return takes_value ? " " + GetPlaceholder(*option) : "";
  }

  std::string make_option_desc(const CLI::Option* option) const override {
    std::string text = option->get_description();
    if (!option->get_default_str().empty()) text += " (default: " + option->get_default_str() + ")";
    for (const CLI::Option* other : option->get_needs()) {
      text += " (only with " + other->get_name() + ")";
    }
    for (const CLI::Option* other : option->get_excludes()) {
      text += " (not with " + other->get_name() + ")";
    }
    if (!option->get_envname().empty()) text += "\nEnvironment: " + option->get_envname();
    return text;
  }
};

}  // namespace

void UseHelpLayout(CLI::App& app) {
  const auto layout = std::make_shared<HelpLayout>();
  layout->label("Positionals", "Arguments");
  app.formatter(layout);
}

Answer ShowHelp(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  std::string path = app.get_name();
  for (const std::string& word : words) {
    const auto found = command->get_subcommands(
        [&word](const CLI::App* candidate) { return candidate->check_name(word); });
    if (found.empty()) {
      const std::string wrong = WrongWord(app, words);
      return {kUsage,
              {},
              "ternctl: " + (wrong.empty() ? "unknown command " + word : wrong) +
                  "\nTry ternctl --help.\n"};
    }
    command = found.front();
    path += " " + command->get_name();
  }
  return {0, app.get_formatter()->make_help(command, path, CLI::AppFormatMode::Normal), {}};
}

}  // namespace tern::ctl
