// The commands that ask a node's admin API: what they take, what they ask, what they show.
//
// One table, from which the command line, its help and its completion are made. A command of a
// further subject is a further row, in a list of its own beside these.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

// What the command line says of one field of the request.
struct Parameter {
  enum class Kind { kArgument, kOptionalArgument, kOption, kNumber, kFlag };
  Kind kind;
  const char* name;   // "CLIENT" or "--limit"
  const char* field;  // "client_id"
  const char* help;
};

struct Column {
  const char* title;
  const char* field;                                 // null: the whole row
  std::string (*show)(const Json& value) = nullptr;  // else Shown()
};

struct AdminCommand {
  const char* group;  // "clients"
  const char* name;   // "list"
  const char* help;
  const char* verb;
  const char* path;  // see AdminPort::Ask()
  std::vector<Parameter> parameters;
  // Of a list: the field that has the rows, and what a table shows of each. Otherwise the answer is
  // shown field by field, or, where `done` is given, that sentence in front of what was named.
  const char* rows = nullptr;
  std::vector<Column> columns = {};
  const char* done = nullptr;
  std::string (*format)(const Json& answer) = nullptr;  // replaces the table of fields
  Json (*fetch)(const AdminPort& port) = nullptr;       // of a list: replaces the request
};

[[nodiscard]] std::span<const AdminCommand> AdminCommands();

// Lists are written page by page, as they come.
[[nodiscard]] Answer Run(const AdminCommand& command, const AdminPort& port,
                         const AdminPort::Fields& fields, Output output);

// The value of a field as a table shows it.
[[nodiscard]] std::string Shown(const Json& value);
// A line for each node that should have answered, too: `missing` of an answer.
[[nodiscard]] std::string ShowMissing(const Json& missing);
// An answer field by field, as a table or as JSON.
[[nodiscard]] std::string ShowObject(const Json& object, Output output);

}  // namespace tern::ctl
