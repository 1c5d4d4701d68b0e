// What may stand next on a command line, by the command line's own description: for completion in a
// shell, and to name the nearest word where one is wrong.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
}

namespace tern::ctl {

// Accepts each group of commands in the singular and in the plural: "client list", "users list".
void AddCommandAliases(CLI::App& app);

// The commands and options, or the values, that may follow these words; none where anything may.
[[nodiscard]] std::vector<std::string> NextWords(const CLI::App& app,
                                                 std::span<const std::string> words);

// "there is no command clinets; did you mean clients?", for the first word that is none; empty
// where that is not what is wrong.
[[nodiscard]] std::string WrongWord(const CLI::App& app, std::span<const std::string> words);

// What a shell has to read so that it completes commands: "source <(ternctl completion bash)".
[[nodiscard]] std::string_view BashCompletion();

}  // namespace tern::ctl
