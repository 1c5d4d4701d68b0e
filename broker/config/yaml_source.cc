// The YAML file. yaml-cpp is used in this file only.
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>

#include "broker/config/assignment.h"
#include "broker/config/bridge_table.h"
#include "broker/tenancy/names.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

// A configuration is a page or two; what goes beyond these is not one (or is a bomb of aliases).
constexpr std::size_t kFileBytesMax = 1U << 20U;
constexpr std::size_t kAssignmentsMax = 10'000;
// Counted separately: six for each rule, room for a bridge's other keys, and eight for each tenant.
constexpr std::size_t kLongListAssignmentsMax =
    kMaxBridges * (kMaxBridgeRules * 6 + 64) + tenancy::kTenantsMax * 8;
constexpr int kDepthMax = 20;

bool IsInLongList(std::string_view key) {
  return key.starts_with("tenants[") || key.starts_with("bridges[");
}

// Turns a tree of YAML nodes into assignments.
class Flattener {
 public:
  Flattener(std::string name, std::filesystem::path folder, std::vector<Assignment>& assignments,
            std::vector<std::string>& problems)
      : name_(std::move(name)),
        folder_(std::move(folder)),
        assignments_(assignments),
        problems_(problems) {}

  // `mark` is where the key stands.
  void Value(const std::string& key, const YAML::Node& node, const YAML::Mark& mark, int depth) {
    const bool too_many = IsInLongList(key)
                              ? long_list_assignments_ >= kLongListAssignmentsMax
                              : assignments_.size() - long_list_assignments_ >= kAssignmentsMax;
    if (too_many || depth > kDepthMax) {
      if (!overflowed_)
        problems_.push_back(Problem(Where(mark), key, "too many entries, or nested too deeply"));
      overflowed_ = true;
      return;
    }
    if (node.IsMap()) {
      Add(key, Assignment::Kind::kSection, mark);
      Map(key, node, depth);
    } else if (node.IsSequence()) {
      Sequence(key, node, mark, depth);
    } else if (node.IsScalar()) {
      Add(key, Assignment::Kind::kScalar, mark).text = node.Scalar();
    } else {
      Add(key, Assignment::Kind::kNothing, mark);
    }
  }

  void Map(const std::string& prefix, const YAML::Node& node, int depth) {
    for (const auto& entry : node) {
      const YAML::Mark mark = entry.first.Mark();
      if (!entry.first.IsScalar()) {
        problems_.push_back(Problem(Where(mark), prefix, "a key must be a plain word"));
        continue;
      }
      const std::string key =
          prefix.empty() ? entry.first.Scalar() : prefix + '.' + entry.first.Scalar();
      const auto [first, fresh] = lines_.try_emplace(key, mark.line + 1);
      if (!fresh) {
        problems_.push_back(Problem(
            Where(mark), key, "duplicate key, first set in line " + std::to_string(first->second)));
        continue;
      }
      Value(key, entry.second, mark, depth + 1);
    }
  }

 private:
  void Sequence(const std::string& key, const YAML::Node& node, const YAML::Mark& mark, int depth) {
    Assignment& list = Add(key, Assignment::Kind::kList, mark);
    bool all_scalars = true;
    for (const YAML::Node& item : node) all_scalars = all_scalars && item.IsScalar();
    if (all_scalars) {
      for (const YAML::Node& item : node) list.items.push_back(item.Scalar());
      return;
    }
    std::size_t index = 0;
    for (const YAML::Node& item : node) {
      Value(key + '[' + std::to_string(index++) + ']', item, item.Mark(), depth + 1);
    }
  }

  Assignment& Add(const std::string& key, Assignment::Kind kind, const YAML::Mark& mark) {
    if (IsInLongList(key)) ++long_list_assignments_;
    return assignments_.emplace_back(Assignment{key, kind, {}, {}, Where(mark), folder_});
  }

  [[nodiscard]] std::string Where(const YAML::Mark& mark) const {
    return from_file() ? name_ + ':' + std::to_string(mark.line + 1) : name_;
  }
  [[nodiscard]] bool from_file() const { return !folder_.empty(); }

  std::string name_;
  std::filesystem::path folder_;
  std::vector<Assignment>& assignments_;
  std::vector<std::string>& problems_;
  std::map<std::string, int> lines_;
  std::size_t long_list_assignments_ = 0;
  bool overflowed_ = false;
};

// yaml-cpp reports a tab in the indentation as some other error, in that line or a later one.
std::string DescribeYamlError(const std::string& bytes, const YAML::Exception& error) {
  const std::string text = DecodeText(bytes);
  std::string_view rest = text;
  int tab_line = 0;
  for (int number = 1; number <= error.mark.line + 1 && !rest.empty(); ++number) {
    const std::string_view line = TakeLine(rest);
    const std::size_t indentation = line.find_first_not_of(" \t");
    if (indentation != std::string_view::npos && line[indentation] != '#' &&
        line.find('\t') < indentation) {
      tab_line = number;
    }
  }
  if (tab_line == 0) return error.msg;
  return error.msg + "; line " + std::to_string(tab_line) +
         " is indented with a tab, which YAML forbids; indent with spaces";
}

// Reads documents without making anything of them.
class Skipper final : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t,
                const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}
};

// Not by YAML::LoadAll(): where a document would begin with a comma it finds one after the other,
// all empty, until there is no memory.
bool HoldsSeveralDocuments(const std::string& text) {
  std::istringstream in(text);
  YAML::Parser parser(in);
  Skipper skipper;
  return parser.HandleNextDocument(skipper) && parser.HandleNextDocument(skipper);
}

}  // namespace

std::optional<std::string> ReadConfigurationFile(const std::filesystem::path& file,
                                                 std::string& problem) {
  std::error_code error;
  if (std::filesystem::is_directory(file, error)) {
    problem = "is a directory, not a file";
    return std::nullopt;
  }
  std::ifstream in(file, std::ios::binary);
  if (!in) {
    problem = std::string("cannot be read: ") + std::strerror(errno);
    return std::nullopt;
  }
  std::string text;
  text.resize(kFileBytesMax + 1);
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.size() > kFileBytesMax) {
    problem = "exceeds the 1 MiB limit for configuration files";
    return std::nullopt;
  }
  // yaml-cpp decodes UTF-16 and UTF-32, which contain zero bytes, but takes no lone CR for a line
  // ending: one comment would hide the rest of the file.
  if (text.find('\0') == std::string::npos) {
    for (std::size_t at = 0; at < text.size(); ++at) {
      if (text[at] == '\r' && text[at + 1] != '\n') text[at] = '\n';
    }
  }
  return text;
}

void ReadYamlText(const std::filesystem::path& file, const std::string& text,
                  std::vector<Assignment>& assignments, std::vector<std::string>& problems) {
  try {
    if (HoldsSeveralDocuments(text)) {
      problems.push_back(Problem(file.string(), "", "contains more than one YAML document"));
      return;
    }
    const YAML::Node root = YAML::Load(text);
    if (root.IsNull()) return;
    if (!root.IsMap()) {
      problems.push_back(Problem(file.string() + ':' + std::to_string(root.Mark().line + 1), "",
                                 "expected sections such as \"mqtt:\""));
      return;
    }
    std::filesystem::path folder = file.parent_path();
    if (folder.empty()) folder = ".";
    Flattener(file.string(), folder, assignments, problems).Map("", root, 0);
  } catch (const YAML::Exception& error) {
    problems.push_back(Problem(file.string() + ':' + std::to_string(error.mark.line + 1), "",
                               "invalid YAML: " + DescribeYamlError(text, error)));
  }
}

void ReportYamlNoBreakSpace(const std::filesystem::path& file, std::string_view bytes,
                            std::vector<std::string>& problems) {
  bool reported = false;
  ForEachLine(bytes, [&](std::size_t number, std::string_view line) {
    const std::size_t at = StripComment(line).find(kNoBreakSpace);
    if (reported || at == std::string_view::npos) return;
    const std::string_view before = Trim(line.substr(0, at));
    // After a value's first character it may be data.
    if (before.find(':') != std::string_view::npos && before.back() != ':' && before.back() != ',')
      return;
    reported = true;
    const std::string_view key = before.substr(0, before.find(':'));
    problems.push_back(Problem(file.string() + ':' + std::to_string(number),
                               before.ends_with(':') ? key : "", kNoBreakSpaceAdvice));
  });
}

void ReadYamlValue(std::string_view key, const std::string& value, const std::string& where,
                   std::vector<Assignment>& assignments, std::vector<std::string>& problems) {
  try {
    const YAML::Node node = YAML::Load(value);
    Flattener(where, {}, assignments, problems).Value(std::string(key), node, {}, 0);
  } catch (const YAML::Exception& error) {
    problems.push_back(Problem(where, key, "invalid YAML: " + error.msg));
  }
}

}  // namespace tern::config
