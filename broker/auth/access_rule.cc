#include "broker/auth/access_rule.h"

#include <optional>
#include <utility>

#include "broker/mqtt/filter_overlap.h"
#include "broker/mqtt/topic.h"

namespace tern::auth {

namespace {

bool Internal(std::string_view topic) noexcept {
  return !topic.empty() && topic.front() == '$';
}

// The placeholder at filter[at], or nothing.
std::optional<std::string_view> NameAt(std::string_view filter, std::size_t at,
                                       const Names& names) noexcept {
  if (filter[at] != '%' || at + 1 >= filter.size()) return std::nullopt;
  if (filter[at + 1] == 'c') return names.client_id;
  if (filter[at + 1] == 'u') return names.user_name;
  if (filter[at + 1] == 't' && !names.tenant.empty()) return names.tenant;
  return std::nullopt;
}

bool Uses(std::string_view filter, std::string_view placeholder) noexcept {
  return filter.find(placeholder) != std::string_view::npos;
}

// May the placeholders of a rule be filled with these names? A name that is missing fills nothing.
// One with a slash would reach into levels that belong to somebody else, so it grants nothing; it
// does not escape from a denial.
bool Fills(const AccessRule& rule, const Names& names) noexcept {
  if (!rule.pattern) return true;
  const auto good = [&](std::string_view name) {
    return !name.empty() &&
           (rule.access == Access::kDeny || name.find('/') == std::string_view::npos);
  };
  return (!Uses(rule.filter, "%u") || good(names.user_name)) &&
         (!Uses(rule.filter, "%c") || good(names.client_id));
}

// The filter with its placeholders replaced; only for names without wildcards.
std::string Filled(const AccessRule& rule, const Names& names) {
  if (!rule.pattern) return rule.filter;
  std::string filled;
  for (std::size_t at = 0; at < rule.filter.size(); ++at) {
    if (const auto name = NameAt(rule.filter, at, names)) {
      filled += *name;
      ++at;
    } else {
      filled += rule.filter[at];
    }
  }
  return filled;
}

bool HasWildcards(std::string_view name) noexcept {
  return name.find_first_of("+#") != std::string_view::npos;
}

}  // namespace

bool MatchesTopic(const AccessRule& rule, std::string_view topic, const Names& names) noexcept {
  const std::string_view filter = rule.filter;
  if (Internal(topic) != Internal(filter)) return false;
  std::size_t t = 0;
  for (std::size_t f = 0; f < filter.size(); ++f) {
    const char c = filter[f];
    // Wildcards are whole levels: the filter is valid.
    if (c == '#') return true;
    if (c == '+') {
      while (t < topic.size() && topic[t] != '/') ++t;
      continue;
    }
    if (rule.pattern) {
      if (const auto name = NameAt(filter, f, names)) {
        if (topic.substr(t, name->size()) != *name) return false;
        t += name->size();
        ++f;
        continue;
      }
    }
    if (t == topic.size()) return filter.substr(f) == "/#";  // "a/#" matches "a" as well
    if (topic[t] != c) return false;
    ++t;
  }
  return t == topic.size();
}

bool HasWildcardName(const Names& names) noexcept {
  return HasWildcards(names.user_name) || HasWildcards(names.client_id);
}

std::optional<std::string> FillPlaceholders(const AccessRule& rule, const Names& names) {
  if (!Fills(rule, names)) return std::nullopt;
  if (rule.pattern && ((Uses(rule.filter, "%u") && HasWildcards(names.user_name)) ||
                       (Uses(rule.filter, "%c") && HasWildcards(names.client_id)))) {
    return std::nullopt;
  }
  std::string filter = Filled(rule, names);
  if (Internal(filter) != Internal(rule.filter)) return std::nullopt;
  return filter;
}

bool Overlap(std::string_view a, std::string_view b) noexcept {
  return mqtt::FiltersOverlap(a, b);
}

bool Covers(std::string_view a, std::string_view b) noexcept {
  if (Internal(a) != Internal(b)) return false;
  mqtt::LevelCursor wide(a);
  mqtt::LevelCursor narrow(b);
  while (wide.valid() && narrow.valid()) {
    if (*wide == "#") return true;
    if (*narrow == "#") return false;
    if (*wide != "+" && *wide != *narrow) return false;
    wide.Next();
    narrow.Next();
  }
  if (wide.valid()) return *wide == "#";
  return !narrow.valid();
}

void RuleList::Add(AccessRule rule) {
  if (rule.access == Access::kDeny) {
    rules_.insert(rules_.begin() + static_cast<std::ptrdiff_t>(denials_++), std::move(rule));
  } else {
    rules_.push_back(std::move(rule));
  }
}

Opinion RuleList::Ask(Action action, std::string_view topic, const Names& names) const {
  const AccessRule* const rule = Find(action, topic, names);
  if (rule == nullptr) return Opinion::kSilent;
  return rule->access == Access::kDeny ? Opinion::kDenied : Opinion::kAllowed;
}

const AccessRule* RuleList::Find(Action action, std::string_view topic, const Names& names) const {
  for (const AccessRule& rule : rules_) {
    const bool denial = rule.access == Access::kDeny;
    if ((!denial && !Grants(rule.access, action)) || !Fills(rule, names)) continue;
    bool matches;
    if (action != Action::kSubscribe) {
      matches = MatchesTopic(rule, topic, names);
    } else {
      // What is filled in is compared as a filter here, so nothing may be filled in that is one.
      if (rule.pattern && HasWildcardName(names)) continue;
      const std::string filter = Filled(rule, names);
      if (Internal(filter) != Internal(rule.filter)) continue;
      matches = denial ? Covers(filter, topic) : Overlap(filter, topic);
    }
    if (matches) return &rule;
  }
  return nullptr;
}

}  // namespace tern::auth
