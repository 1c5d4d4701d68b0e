#include "broker/admin/overview/problem_log.h"

#include <algorithm>
#include <utility>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Current before resolved. Among the current, likely causes come before their effects.
auto RankProblem(const v1::ProblemItem& item) {
  const bool is_about_nodes = item.subject_type() == "cluster" || item.subject_type() == "node" ||
                              item.subject_type() == "link";
  return std::tuple(item.has_until(), -item.until().seconds(),
                    item.severity() != problem::kCritical, !is_about_nodes);
}

}  // namespace

ProblemLog::Key ProblemLog::MakeKey(const Item& item) {
  return {item.kind(), item.subject_type(), item.subject(), item.node()};
}

ProblemLog::Item* ProblemLog::FindEntry(const Item& item, std::int64_t from_s, std::int64_t to_s) {
  const auto found = std::ranges::find_if(entries_, [&](const Item& entry) {
    return entry.subject() == item.subject() && MakeKey(entry) == MakeKey(item) &&
           entry.since().seconds() <= to_s + kFlapSeconds &&
           (!entry.has_until() || entry.until().seconds() >= from_s - kFlapSeconds);
  });
  return found == entries_.end() ? nullptr : &*found;
}

void ProblemLog::Update(ProblemCheck check, std::int64_t now_s) {
  const std::map<Key, std::int64_t> before = std::exchange(found_since_s_, {});
  is_unchecked_ = std::move(check.is_unchecked);
  // The clock may have been set back.
  for (Item& entry : entries_) {
    entry.mutable_since()->set_seconds(std::min(entry.since().seconds(), now_s));
  }
  for (auto& [item, grace_s, is_over] : check.findings) {
    const auto known = before.find(MakeKey(item));
    const std::int64_t since_s = known == before.end() ? now_s : std::min(known->second, now_s);
    if (!is_over) found_since_s_.emplace(MakeKey(item), since_s);
    Item* entry = FindEntry(item, since_s, now_s);
    const bool is_current = entry != nullptr && !entry->has_until();
    if (!is_current && now_s - since_s < grace_s) continue;
    if (entry == nullptr) {
      entry = &entries_.emplace_back();
      entry->mutable_since()->set_seconds(since_s);
    }
    *item.mutable_since() = entry->since();
    item.set_occurrences(entry->occurrences() + (is_current ? 0 : 1));
    *entry = std::move(item);
  }
  for (Item& entry : entries_) {
    if (entry.has_until() || found_since_s_.contains(MakeKey(entry))) continue;
    if (!is_unchecked_(entry)) entry.mutable_until()->set_seconds(now_s);
  }
  SortAndTrim(now_s);
}

void ProblemLog::Import(const v1::ListProblemsResponse& other, std::int64_t now_s) {
  for (const Item& item : other.problems()) ImportItem(item, now_s);
  for (const Item& item : other.resolved()) ImportItem(item, now_s);
  SortAndTrim(now_s);
}

void ProblemLog::ImportItem(const Item& item, std::int64_t now_s) {
  const std::int64_t until_s =
      item.has_until() ? std::clamp<std::int64_t>(item.until().seconds(), 0, now_s) : now_s;
  const std::int64_t since_s = std::clamp<std::int64_t>(item.since().seconds(), 0, until_s);
  Item* entry = FindEntry(item, since_s, until_s);
  if (entry == nullptr) {
    entry = &entries_.emplace_back(item);
    entry->mutable_until()->set_seconds(until_s);
  }
  entry->mutable_since()->set_seconds(std::min(entry->since().seconds(), since_s));
  entry->set_occurrences(std::max(entry->occurrences(), item.occurrences()));
  if (!item.has_until() && (found_since_s_.contains(MakeKey(item)) || is_unchecked_(item))) {
    entry->clear_until();
  } else if (entry->has_until()) {
    entry->mutable_until()->set_seconds(std::max(entry->until().seconds(), until_s));
  }
}

void ProblemLog::SortAndTrim(std::int64_t now_s) {
  std::ranges::sort(entries_, [](const Item& a, const Item& b) {
    if (RankProblem(a) != RankProblem(b)) return RankProblem(a) < RankProblem(b);
    return MakeKey(a) < MakeKey(b);
  });
  std::map<std::string, std::size_t> resolved_by_kind;
  std::vector<Item> kept;
  for (Item& entry : entries_) {
    if (!entry.has_until() || (entry.until().seconds() > now_s - kSpanSeconds &&
                               ++resolved_by_kind[entry.kind()] <= kResolvedPerKindMax)) {
      kept.push_back(std::move(entry));
    }
  }
  entries_ = std::move(kept);
}

void ProblemLog::Read(v1::ListProblemsResponse& response) const {
  for (const Item& entry : entries_) {
    *(entry.has_until() ? response.add_resolved() : response.add_problems()) = entry;
  }
}

}  // namespace tern::admin
