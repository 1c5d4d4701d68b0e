#include "tests/sim/mqtt/judge.h"

#include <algorithm>
#include <set>

#include "tests/sim/mqtt/ledger.h"

namespace tern::sim::mqtt {
namespace {

// One pass over the ledger for each promise; each adds what it finds.
class Court {
 public:
  explicit Court(const Story& story) : ledger_(story), story_(story) {}

  std::vector<Verdict> Sit() {
    Faults();
    Sessions();
    for (const Session& session : ledger_.sessions) {
      Owed(session);
      Unanswered(session);
      Repeated(session);
      Overtaken(session);
      Strangers(session);
      CheckWillOrder(session);
      CheckOrderAfterRetained(session);
    }
    Groups();
    Owners();
    Wills();
    Retained();
    return std::move(found_);
  }

 private:
  void Add(std::string promise, std::string kind, std::string text, std::vector<Place> places) {
    std::sort(places.begin(), places.end());
    for (const Place place : places) {
      text += "\n    [" + std::to_string(place) + "] " + story_[place].Text();
    }
    found_.push_back({std::move(promise), std::move(kind), std::move(text)});
  }

  void Faults() {
    for (Place place = 0; place < story_.size(); ++place) {
      if (story_[place].kind == Kind::kFault) Add("G9", "fault", story_[place].filter, {place});
    }
  }

  void Sessions() {
    for (const Answer& answer : ledger_.answers) {
      if (answer.present) continue;
      Add("G1", "session lost", "the session of " + answer.expected->client + " was not there",
          {answer.expected->since, answer.place});
    }
  }

  // G1 for durable sessions; G3 for others, whose connection may cut off what comes last.
  void Owed(const Session& session) {
    for (const Subscription& one : session.subscriptions) {
      if (one.shared() || !one.since || one.qos == 0) continue;
      const std::optional<Place> end = one.leaving ? one.leaving : session.gone;
      for (const Message& message : ledger_.Accepted(one.filter, *one.since, end)) {
        if (session.got.contains(message)) continue;
        const bool behind = LaterCame(session, message);
        const bool final = ledger_.drained && !session.gone;
        if (!final && (session.durable || !behind)) continue;
        std::vector<Place> places = ledger_.Told(message);
        places.push_back(*one.since);
        Add(session.durable ? "G1" : "G3", session.durable ? "lost" : "missed",
            session.client + " never got " + message.Text(), std::move(places));
      }
    }
  }

  // What a client sent before it left takes effect although nobody waited for the answer, unless a
  // node failed meanwhile.
  void Unanswered(const Session& session) {
    if (!session.durable || !ledger_.drained) return;
    for (const Subscription& one : session.subscriptions) {
      if (one.shared() || !one.since || one.leaving || one.qos == 0) continue;
      for (const auto& [message, facts] : ledger_.sent) {
        const Event& send = story_[facts.first];
        if (!send.unanswered || facts.first < *one.since || session.got.contains(message)) continue;
        if (!Matches(one.filter, message.topic)) continue;
        if (!EndedUndisturbed(ledger_.connections.at(send.conn))) continue;
        Add("G1", "read and lost", session.client + " never got " + message.Text(),
            ledger_.Told(message));
      }
    }
  }

  // The client's next CONNACK shows that the broker is done with the connection.
  [[nodiscard]] bool EndedUndisturbed(const Connection& connection) const {
    if (!connection.gone || story_[*connection.gone].by_broker) return false;
    Place done = *ledger_.drained;
    for (const Connection* later : ledger_.of_client.at(connection.client)) {
      if (later->opened > connection.opened && later->connack)
        done = std::min(done, *later->connack);
    }
    // In a cluster a fault lasts for up to 10 s, and a lease outlives it.
    constexpr Micros kAftermath = 15 * kSecond;
    const Micros opened = story_[connection.opened].at;
    bool clustered = false;
    for (Place place = 0; place < done; ++place) {
      const Event& event = story_[place];
      clustered |= event.kind == Kind::kLeads;
      if (event.kind != Kind::kCrash && event.kind != Kind::kTrouble) continue;
      const bool is_in_force = clustered && event.at + event.lasts + kAftermath > opened;
      if (place > connection.opened || is_in_force) return false;
    }
    return true;
  }

  static bool LaterCame(const Session& session, const Message& message) {
    const auto stream = session.streams.find({message.publisher, message.topic, message.qos});
    if (stream == session.streams.end()) return false;
    return std::any_of(stream->second.begin(), stream->second.end(),
                       [&](const Message& other) { return other.number > message.number; });
  }

  // The value that a new subscription is given may come live as well; RETAIN tells the two apart.
  void Repeated(const Session& session) {
    for (const auto& [message, all] : session.got) {
      std::vector<Place> places;
      std::copy_if(all.begin(), all.end(), std::back_inserter(places),
                   [&](Place place) { return !story_[place].retain; });
      const auto sent = ledger_.sent.find(message);
      if (places.size() < 2 || sent == ledger_.sent.end()) continue;
      int qos = 2;
      std::size_t unmarked = 0;
      for (const Place place : places) {
        qos = std::min(qos, story_[place].qos);
        if (!story_[place].dup) ++unmarked;
      }
      if (qos != 1 || unmarked > sent->second.sends.size()) {
        Add("G2", qos == 1 ? "unmarked" : "duplicated",
            session.client + " got " + message.Text() + " " + std::to_string(places.size()) +
                " times",
            ledger_.Told(message));
      }
    }
  }

  void Overtaken(const Session& session) {
    for (const Subscription& one : session.subscriptions) {
      if (one.shared()) return;
    }
    for (const auto& [stream, messages] : session.streams) {
      const Message* highest = nullptr;
      for (const Message& message : messages) {
        if (!SentToSubscriber(session, message)) continue;
        if (highest != nullptr && message.number < highest->number) {
          if (ledger_.RepeatsRefused(message)) continue;
          Add("G4", "overtaken",
              session.client + " got " + message.Text() + " behind " + highest->Text(),
              {session.got.at(*highest).front(), session.got.at(message).front()});
        } else {
          highest = &message;
        }
      }
    }
  }

  // Sent when the SUBACK had come. What was on its way before that, or when an UNSUBSCRIBE came,
  // and is sent again because it was not acknowledged, may come behind what was sent later.
  [[nodiscard]] bool SentToSubscriber(const Session& session, const Message& message) const {
    const auto sent = ledger_.sent.find(message);
    if (sent == ledger_.sent.end()) return false;
    const Place first = sent->second.first;
    return std::any_of(
        session.subscriptions.begin(), session.subscriptions.end(), [&](const Subscription& one) {
          const Place last = sent->second.sends.back();
          if (last != first && one.leaving && *one.leaving < last) return false;
          return one.since && *one.since < first && (!one.left || first < *one.left) &&
                 Matches(one.filter, message.topic);
        });
  }

  void Strangers(const Session& session) {
    for (const auto& [message, places] : session.got) {
      const auto sent = ledger_.sent.find(message);
      if (sent == ledger_.sent.end()) {
        if (!message.topic.starts_with("w/")) {
          Add("G1", "stranger", session.client + " got " + message.Text() + ", which nobody sent",
              places);
        }
        continue;
      }
      const Place first = sent->second.first;
      const std::string& topic = message.topic;
      const bool wanted = std::any_of(
          session.subscriptions.begin(), session.subscriptions.end(), [&](const Subscription& one) {
            return Matches(one.filter, topic) && (!one.left || first < *one.left);
          });
      if (!wanted) {
        Add("G3", "stranger", session.client + " got " + message.Text() + " after its UNSUBACK",
            ledger_.Told(message));
      }
    }
  }

  // Shared groups of durable members that stay subscribed.
  void Groups() {
    std::map<std::string, Place> groups;  // filter -> when the last member had its SUBACK
    for (const Session& session : ledger_.sessions) {
      for (const Subscription& one : session.subscriptions) {
        if (one.shared() && one.since) {
          Place& since = groups[one.filter];
          since = std::max(since, *one.since);
        }
      }
    }
    for (const auto& [filter, since] : groups) Group(filter, since);
  }

  void Group(const std::string& filter, Place since) {
    std::map<Message, std::size_t> got;
    for (const Session& session : ledger_.sessions) {
      const bool member =
          std::any_of(session.subscriptions.begin(), session.subscriptions.end(),
                      [&](const Subscription& one) { return one.filter == filter; });
      if (!member) continue;
      for (const auto& [message, places] : session.got) got[message] += places.size();
    }
    for (const Message& message : ledger_.Accepted(filter, since, {})) {
      if (ledger_.drained && !got.contains(message)) {
        Add("G1", "lost", "no member of " + filter + " got " + message.Text(),
            ledger_.Told(message));
      }
    }
    for (const auto& [message, times] : got) {
      if (times > 1 && message.qos == 2) {
        Add("G2", "duplicated", "members of " + filter + " got " + message.Text() + " twice",
            ledger_.Told(message));
      }
    }
  }

  // After the CONNACK of a newer connection the older one has no effect and is sent nothing new.
  void Owners() {
    std::map<std::uint32_t, Place> replaced;
    for (const auto& [client, connections] : ledger_.of_client) {
      std::optional<Place> granted;
      for (auto it = connections.rbegin(); it != connections.rend(); ++it) {
        if (granted) replaced[(*it)->number] = *granted;
        if ((*it)->connack) granted = (*it)->connack;
      }
    }
    std::map<Message, Place> late;
    for (const auto& [message, facts] : ledger_.sent) {
      const bool all = std::all_of(facts.sends.begin(), facts.sends.end(), [&](Place place) {
        const auto found = replaced.find(story_[place].conn);
        return found != replaced.end() && place > found->second;
      });
      if (all) late[message] = facts.first;
    }
    for (Place place = 0; place < story_.size(); ++place) {
      const Event& event = story_[place];
      if (!event.message) continue;
      const bool effect = event.kind == Kind::kGot || event.kind == Kind::kAcked;
      if (effect && late.contains(*event.message)) {
        Add("G5", "double owner", event.message->Text() + " had an effect after a takeover",
            {late[*event.message], place});
      }
      if (event.kind != Kind::kGot && event.kind != Kind::kOverheard) continue;
      const auto old = replaced.find(event.conn);
      const auto sent = ledger_.sent.find(*event.message);
      if (old != replaced.end() && sent != ledger_.sent.end() && sent->second.first > old->second) {
        Add("G5", "double owner", event.client + " was sent a newer message on an old connection",
            {old->second, sent->second.first, place});
      }
    }
  }

  void Wills() {
    for (const auto& [client, connections] : ledger_.of_client) {
      for (std::size_t at = 0; at < connections.size(); ++at) {
        if (!story_[connections[at]->opened].message) continue;
        const auto [least, most] = Expected(connections, at);
        for (const Session& session : ledger_.sessions) {
          if (session.durable) JudgeWill(*connections[at], session, least, most);
        }
      }
    }
  }

  void JudgeWill(const Connection& connection, const Session& session, std::size_t least,
                 std::size_t most) {
    const Message& will = *story_[connection.opened].message;
    const bool watches = std::any_of(
        session.subscriptions.begin(), session.subscriptions.end(), [&](const Subscription& one) {
          return one.since && *one.since < connection.opened && Matches(one.filter, will.topic);
        });
    if (!watches) return;
    std::vector<Place> places;
    if (const auto got = session.got.find(will); got != session.got.end()) places = got->second;
    // A copy that may be a repetition says so, unless QoS 2 rules repetitions out.
    const auto fresh =
        static_cast<std::size_t>(std::count_if(places.begin(), places.end(), [&](Place place) {
          return will.qos == 2 || !story_[place].dup;
        }));
    const bool missing = places.size() < least && ledger_.drained;
    if (!missing && fresh <= most) return;
    for (const auto& place : {connection.connack, connection.disconnect, connection.gone}) {
      if (place) places.push_back(*place);
    }
    places.push_back(connection.opened);
    const char* kind = missing ? "will missing" : most == 0 ? "will unwanted" : "will double";
    Add("G6", kind, session.client + ": " + will.Text(), std::move(places));
  }

  // How often this will may reach a durable watcher.
  [[nodiscard]] std::pair<std::size_t, std::size_t> Expected(
      const std::vector<const Connection*>& connections, std::size_t at) const {
    const Connection& connection = *connections[at];
    if (!connection.connack || !connection.gone) return {0, 1};
    const Event& gone = story_[*connection.gone];
    if (connection.disconnect) {
      // A clean end counts when it is committed; the broker closes only then. A node that has just
      // been declared down may be closing the connection already.
      const Micros disconnected = story_[*connection.disconnect].at;
      const bool crashed =
          std::any_of(ledger_.crashes.begin(), ledger_.crashes.end(), [&](Place place) {
            return place > *connection.connack && place < *connection.gone &&
                   story_[place].at + 100 * kMillisecond > disconnected;
          });
      const std::size_t most = gone.by_broker && !crashed ? 0 : 1;
      return {0, most};
    }
    const std::uint32_t delay = story_[connection.opened].delay_s;
    if (delay == 0 || at + 1 == connections.size()) return {1, 1};
    const Connection& next = *connections[at + 1];
    if (!next.connack) return {0, 1};
    const Micros away = story_[*next.connack].at - FindEarliestEnd(connection);
    const std::size_t most = away < delay * kSecond / 2 ? 0 : 1;
    return {0, most};
  }

  // A node that is paused or cut off is declared down, which starts the will delay, while its
  // clients still consider themselves connected.
  [[nodiscard]] Micros FindEarliestEnd(const Connection& connection) const {
    for (Place place = *connection.connack; place < *connection.gone; ++place) {
      if (story_[place].kind == Kind::kTrouble) return story_[place].at;
    }
    return story_[*connection.gone].at;
  }

  // G6. A failover, like a reconnect of the subscriber, lets QoS 0 pass what is queued.
  void CheckWillOrder(const Session& session) {
    for (const auto& [number, connection] : ledger_.connections) {
      const std::optional<Message>& will = story_[connection.opened].message;
      if (!will || !connection.connack || !session.got.contains(*will)) continue;
      const Place will_got = session.got.at(*will).front();
      for (const auto& [message, places] : session.got) {
        if (message.publisher != connection.client || places.front() > will_got) continue;
        const auto sent = ledger_.sent.find(message);
        if (sent == ledger_.sent.end() || story_[sent->second.first].conn <= number) continue;
        const Place subscriber_opened = ledger_.connections.at(story_[will_got].conn).opened;
        if (message.qos == 0 &&
            (subscriber_opened > connection.opened || HasFailover(connection.opened, will_got))) {
          continue;
        }
        Add("G6", "will overtaken",
            session.client + " got " + will->Text() + " behind " + message.Text(),
            {places.front(), will_got});
      }
    }
  }

  // G7, within its bound for the delay of a live copy.
  void CheckOrderAfterRetained(const Session& session) {
    constexpr Micros kLiveCopyMax = 200 * kMillisecond;
    for (const auto& [newer, copies] : session.got) {
      const Place stored = copies.front();
      if (!story_[stored].retain || !ledger_.sent.contains(newer)) continue;
      for (const auto& [older, places] : session.got) {
        const Place live = places.front();
        if (live <= stored || older.publisher != newer.publisher || older.topic != newer.topic)
          continue;
        const auto sent = ledger_.sent.find(older);
        if (sent == ledger_.sent.end()) continue;
        const Place first = sent->second.first;
        if (!story_[first].retain || sent->second.sends.back() > ledger_.sent.at(newer).first)
          continue;
        if (story_[live].at - story_[first].at >= kLiveCopyMax || HasFailover(first, live))
          continue;
        Add("G7", "stepped back",
            session.client + " got " + older.Text() + " behind the retained " + newer.Text(),
            {stored, live});
      }
    }
  }

  [[nodiscard]] bool HasFailover(Place from, Place to) const {
    for (Place place = from; place < to; ++place) {
      if (story_[place].kind == Kind::kLeads || story_[place].kind == Kind::kCrash) return true;
    }
    return false;
  }

  struct Write {
    Place began = 0;
    std::optional<Place> past;  // acknowledged or seen: everything later comes after it
    bool empty = false;
  };

  // Each topic is a register: a reader may see a value unless another write began after that one
  // was past and was itself past when the reader subscribed.
  void Retained() {
    std::map<Message, Write> writes;
    for (const auto& [message, facts] : ledger_.sent) {
      if (!story_[facts.first].retain) continue;
      writes[message] = {facts.first, facts.acked, story_[facts.first].empty};
    }
    const std::vector<Read> reads = Reads();
    for (const Read& read : reads) {
      if (!read.value || !writes.contains(*read.value)) continue;
      if (IsUnconfirmedCopy(read.done)) continue;
      // Who sends a write again may let it take effect again.
      Write& write = writes[*read.value];
      if (ledger_.sent.at(*read.value).sends.back() > read.done) continue;
      write.past = write.past ? std::min(*write.past, read.done) : read.done;
    }
    for (const Read& read : reads) JudgeRead(read, writes);
  }

  // A live copy proves that its value is stored, unless a node had given up that write at one of
  // the bounds in promises.md, "Two writers of one retained topic".
  [[nodiscard]] bool IsUnconfirmedCopy(Place got) const {
    constexpr std::uint32_t kWaitSeconds = 10;
    constexpr std::uint32_t kShutdownWaitSeconds = 2;
    if (story_[got].retain) return false;
    for (Place place = ledger_.sent.at(*story_[got].message).first; place < got; ++place) {
      const Event& event = story_[place];
      if (event.kind != Kind::kUnconfirmed || event.message != story_[got].message) continue;
      if (event.delay_s >= (event.stopping ? kShutdownWaitSeconds : kWaitSeconds)) return true;
    }
    return false;
  }

  struct Read {
    std::string client, topic;
    Place began = 0, done = 0;
    std::optional<Message> value;
  };

  [[nodiscard]] std::vector<Read> Reads() const {
    std::map<std::pair<std::uint32_t, std::string>, Read> open;
    std::vector<Read> reads;
    for (Place place = 0; place < story_.size(); ++place) {
      const Event& event = story_[place];
      const auto key = std::pair(event.conn, event.filter);
      if (event.kind == Kind::kSubscribe) {
        open[key] = {event.client, event.filter, place, place, {}};
      } else if (event.kind == Kind::kGot && open.contains(key)) {
        open[key].value = event.empty ? std::nullopt : event.message;
        open[key].done = place;
      } else if (event.kind == Kind::kRead) {
        Read read = open[key];
        if (!read.value) read.done = place;
        reads.push_back(std::move(read));
      }
    }
    return reads;
  }

  void JudgeRead(const Read& read, const std::map<Message, Write>& writes) {
    const Write* newest = nullptr;
    bool may_be_absent = false;
    for (const auto& [message, write] : writes) {
      if (message.topic != read.topic || !write.past || *write.past >= read.began) continue;
      if (newest == nullptr || write.began > newest->began) newest = &write;
    }
    if (newest == nullptr) return;
    for (const auto& [message, write] : writes) {
      if (message.topic == read.topic && write.empty && write.began < read.done &&
          (!write.past || *write.past >= newest->began)) {
        may_be_absent = true;
      }
    }
    if (!read.value) {
      if (may_be_absent) return;
    } else {
      const auto write = writes.find(*read.value);
      if (write == writes.end() || !write->second.past || *write->second.past >= newest->began) {
        return;
      }
    }
    Add("G7", "stale retained",
        read.client + " read " + (read.value ? read.value->Text() : "nothing on " + read.topic) +
            " although a newer write was acknowledged",
        {newest->began, *newest->past, read.began, read.done});
  }

  const Ledger ledger_;
  const Story& story_;
  std::vector<Verdict> found_;
};

}  // namespace

std::vector<Verdict> Judge(const Story& story) {
  return Court(story).Sit();
}

}  // namespace tern::sim::mqtt
