#include "tools/raftread/trace_words.h"

#include <algorithm>
#include <charconv>
#include <istream>
#include <map>
#include <optional>
#include <ostream>
#include <string_view>

namespace tern::raftread {
namespace {

// Takes the next word, with the spaces around it, off the front of `text`.
std::string_view TakeWord(std::string_view& text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(' ')));
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

// The number that `text` begins with.
std::optional<std::uint64_t> TakeNumber(std::string_view& text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return number;
}

struct Message {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::string kind;
};

// "1->2 Append ..."
std::optional<Message> ParseMessage(std::string_view text) {
  std::string_view way = TakeWord(text);
  const auto from = TakeNumber(way);
  if (!from || !way.starts_with("->")) return std::nullopt;
  way.remove_prefix(2);
  const auto to = TakeNumber(way);
  if (!to || !way.empty()) return std::nullopt;
  return Message{*from, *to, std::string(TakeWord(text))};
}

struct Event {
  std::optional<std::uint64_t> replica;  // who does it
  std::string verb;                      // "is", "store", "applies", "sends", "gets", ...
  std::string_view rest;                 // after the verb
  std::optional<Message> message;
};

// "r1.2 verb ..."; the process of a replica is of no account here.
bool ParseActor(std::string_view text, Event& event) {
  std::string_view who = TakeWord(text);
  if (!who.starts_with('r')) return false;
  who.remove_prefix(1);
  event.replica = TakeNumber(who);
  if (!event.replica || !(who.empty() || who.front() == '.' || who.front() == ':')) return false;
  event.verb = TakeWord(text);
  if (event.verb.ends_with(':')) event.verb.pop_back();
  event.rest = text;
  return true;
}

Event Parse(std::string_view line) {
  std::string_view text = line;
  std::string_view ahead = text;
  (void)TakeWord(ahead);
  if (TakeWord(ahead) == "ms") text = ahead;
  Event event;
  if (ParseActor(text, event)) {
    event.message = ParseMessage(event.rest);
  } else {
    event.replica.reset();
    event.message = ParseMessage(text);
    if (event.message) event.verb = "gets";
  }
  return event;
}

bool Passes(const Event& event, const TraceFilter& filter) {
  if (event.message && filter.without.contains(event.message->kind)) return false;
  if (filter.without.contains(event.verb)) return false;
  if (filter.replicas.empty() || (!event.replica && !event.message)) return true;
  if (event.replica && filter.replicas.contains(*event.replica)) return true;
  return !event.replica && event.message &&
         (filter.replicas.contains(event.message->from) ||
          filter.replicas.contains(event.message->to));
}

struct Summary {
  std::string office = "role unknown";
  std::map<std::string, std::uint64_t> deeds;  // how often, by verb
  std::map<std::string, std::uint64_t> got;    // messages that it was sent, by kind
};

// "r1 leader term 3 ...": where it stands, said by a status.
bool IsRole(std::string_view word) {
  return word == "follower" || word == "pre-candidate" || word == "candidate" || word == "leader";
}

void Count(const Event& event, std::map<std::uint64_t, Summary>& all) {
  if (event.message && event.verb == "gets") ++all[event.message->to].got[event.message->kind];
  if (!event.replica || event.message) return;
  Summary& summary = all[*event.replica];
  if (event.verb == "is") {
    std::string_view office = event.rest;
    std::string_view ahead = office;
    if (TakeWord(ahead) == "now") office = ahead;
    summary.office = std::string(office);
  } else if (IsRole(event.verb)) {
    summary.office = event.verb + " " + std::string(event.rest);
  } else {
    ++summary.deeds[event.verb];
  }
}

void PrintCounts(std::string_view title, const std::map<std::string, std::uint64_t>& counts,
                 std::ostream& out) {
  if (counts.empty()) return;
  out << "   " << title;
  for (const auto& [what, count] : counts) out << ' ' << what << ' ' << count;
  out << '\n';
}

}  // namespace

void PrintTrace(std::istream& in, const TraceFilter& filter, std::ostream& out) {
  std::map<std::uint64_t, Summary> summaries;
  std::uint64_t lines = 0;
  std::uint64_t shown = 0;
  for (std::string line; std::getline(in, line); ++lines) {
    const Event event = Parse(line);
    Count(event, summaries);
    if (!Passes(event, filter)) continue;
    out << line << '\n';
    ++shown;
  }
  out << "--- " << lines << " lines, " << shown << " shown; at the end:\n";
  for (const auto& [replica, summary] : summaries) {
    if (!filter.replicas.empty() && !filter.replicas.contains(replica)) continue;
    out << 'r' << replica << ": " << summary.office << '\n';
    PrintCounts("did:", summary.deeds, out);
    PrintCounts("was sent:", summary.got, out);
  }
}

}  // namespace tern::raftread
