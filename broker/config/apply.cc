#include "broker/config/apply.h"

#include <algorithm>
#include <set>

#include "broker/config/known_keys.h"
#include "broker/config/nearest_key.h"
#include "broker/config/setting_table.h"

namespace tern::config {
namespace {

using Kind = Assignment::Kind;

constexpr std::string_view kVariable = "environment ";  // how Assignment::where begins

// Keys are suggested the way they were written.
std::string UnknownKey(std::string_view key, bool variable) {
  const std::vector<std::string> candidates = Candidates(key);
  const auto nearest = NearestKey(key, candidates);
  if (!nearest) return "unknown key";
  return "unknown key; did you mean " + (variable ? VariableOfKey(*nearest) : *nearest) + "?";
}

std::string Quoted(std::string_view text) {
  constexpr std::size_t kShown = 60;
  std::string quoted = "\"";
  quoted.append(text.substr(0, kShown));
  return quoted.append(text.size() > kShown ? "...\"" : "\"");
}

// The part of Apply() that is about one source.
class Source {
 public:
  explicit Source(Loaded& loaded) : loaded_(loaded) {}

  void Apply(const Assignment& assignment) {
    if (BelowRefused(assignment.key)) return;
    if (assignment.key == "listeners") {
      ReplaceListeners(assignment);
    } else if (const auto listener = ParseListenerKey(assignment.key)) {
      ApplyToListener(assignment, *listener);
    } else {
      ApplyToRow(assignment, assignment.key, NodeSettings(), loaded_.settings);
    }
  }

 private:
  void Refuse(const Assignment& assignment, std::string_view sentence) {
    loaded_.problems.push_back(Problem(assignment.where, assignment.key, sentence));
    refused_.insert(assignment.key);
  }

  // One problem for an unknown section, not one for each key in it.
  [[nodiscard]] bool BelowRefused(std::string_view key) const {
    return std::ranges::any_of(refused_, [&](const std::string& section) {
      return key.size() > section.size() && key.starts_with(section) &&
             (key[section.size()] == '.' || key[section.size()] == '[');
    });
  }

  void ReplaceListeners(const Assignment& assignment) {
    if (assignment.kind != Kind::kList || !assignment.items.empty()) {
      Refuse(assignment,
             "expected a list of listeners, for example "
             "[{type: mqtt, bind: \"127.0.0.1:1883\"}]");
      return;
    }
    loaded_.settings.listeners.clear();
    std::erase_if(loaded_.origins,
                  [](const auto& origin) { return origin.first.starts_with("listeners["); });
    loaded_.origins["listeners"] = assignment.where;
  }

  void ApplyToListener(const Assignment& assignment, const ListenerKey& key) {
    std::vector<Listener>& listeners = loaded_.settings.listeners;
    if (key.index > listeners.size()) {
      Refuse(assignment,
             "listener index out of range; listeners are numbered from 0 without gaps, and the "
             "next index is " +
                 std::to_string(listeners.size()));
      return;
    }
    if (key.key.empty() && assignment.kind != Kind::kSection) {
      Refuse(assignment, "expected a listener, for example {type: mqtt, bind: \"127.0.0.1:1883\"}");
      return;
    }
    if (key.index == listeners.size()) listeners.emplace_back();
    if (key.key.empty()) return;
    ApplyToRow(assignment, key.key, ListenerSettings(), listeners[key.index]);
  }

  template <typename Struct>
  void ApplyToRow(const Assignment& assignment, std::string_view key,
                  std::span<const Setting<Struct>> rows, Struct& target) {
    const auto row = std::ranges::find(rows, key, &Setting<Struct>::key);
    if (row != rows.end()) {
      Set(assignment, *row, target);
    } else if (!IsSection(assignment.key)) {
      Refuse(assignment, UnknownKey(assignment.key, assignment.where.starts_with(kVariable)));
    } else if (assignment.kind != Kind::kSection && assignment.kind != Kind::kNothing) {
      Refuse(assignment, "is a section; expected nested keys");
    }
  }

  template <typename Struct>
  void Set(const Assignment& assignment, const Setting<Struct>& setting, Struct& target) {
    // The new value is made apart, so that a refused one changes nothing.
    Struct changed = target;
    const Field field = setting.field(changed);
    if (auto problem = Write(assignment, setting, field)) {
      Refuse(assignment, *problem);
      return;
    }
    Struct defaults;
    const bool is_default =
        FormatValue(setting.form, field) == FormatValue(setting.form, setting.field(defaults));
    if (setting.since == Since::kLater ||
        (setting.since == Since::kLaterButForDefault && !is_default)) {
      Refuse(assignment, "is not supported in this version of TernMQ; remove it");
      return;
    }
    target = std::move(changed);
    loaded_.origins[assignment.key] = assignment.where;
  }

  // Returns the problem, if there is one.
  template <typename Struct>
  static std::optional<std::string> Write(const Assignment& assignment,
                                          const Setting<Struct>& setting, const Field& field) {
    const std::string expected = "expected " + DescribeValues(setting.form, setting.range, field);
    if (assignment.kind == Kind::kNothing) return "has no value; " + expected;
    if (assignment.kind == Kind::kSection) return "must not have nested keys; " + expected;
    auto* texts = std::get_if<std::vector<std::string>*>(&field);
    auto* addresses = std::get_if<std::vector<HostPort>*>(&field);
    const bool is_list = assignment.kind == Kind::kList;
    if (texts != nullptr) (*texts)->clear();
    if (addresses != nullptr) (*addresses)->clear();
    if (is_list && IsList(field)) {
      for (const std::string& item : assignment.items) {
        const std::string text = InItsFolder(assignment, item, setting.form);
        const auto problem = ParseValue(text, setting.form, setting.range, field);
        if (problem) return Quoted(item) + " is not valid; " + *problem;
      }
      return std::nullopt;
    }
    if (is_list || addresses != nullptr) {
      return (IsList(field) ? "is not a list; " : "is a list; ") + expected;
    }
    const std::string text = InItsFolder(assignment, assignment.text, setting.form);
    const auto problem = ParseValue(text, setting.form, setting.range, field);
    if (problem) return Quoted(assignment.text) + " is not valid; " + *problem;
    return std::nullopt;
  }

  static std::string InItsFolder(const Assignment& assignment, const std::string& text, Form form) {
    const std::filesystem::path path(text);
    const bool relative = form == Form::kPath && !text.empty() && path.is_relative();
    if (!relative || assignment.folder.empty() || assignment.folder == ".") return text;
    return (assignment.folder / path).string();
  }

  Loaded& loaded_;
  std::set<std::string> refused_;
};

}  // namespace

void Apply(const std::vector<Assignment>& assignments, Loaded& loaded) {
  Source source(loaded);
  for (const Assignment& assignment : assignments) source.Apply(assignment);
}

}  // namespace tern::config
