#include "tests/sim/mqtt/ledger.h"

#include <algorithm>

namespace tern::sim::mqtt {
namespace {

Subscription* Find(Session& session, const std::string& filter) {
  for (Subscription& one : session.subscriptions) {
    if (one.filter == filter && !one.leaving) return &one;
  }
  return nullptr;
}

}  // namespace

Ledger::Ledger(const Story& told) : story(told) {
  for (Place place = 0; place < story.size(); ++place) {
    const Event& event = story[place];
    Connection* connection = event.conn == 0 ? nullptr : &connections[event.conn];
    switch (event.kind) {
      case Kind::kConnect:
        connection->number = event.conn;
        connection->client = event.client;
        connection->opened = place;
        of_client[event.client].push_back(connection);
        break;
      case Kind::kConnack:
        Connack(place, event);
        break;
      case Kind::kGone:
        connection->gone = place;
        if (connection->session != nullptr && !connection->session->durable) {
          connection->session->gone = place;
        }
        break;
      case Kind::kDisconnect:
        connection->disconnect = place;
        break;
      case Kind::kSubscribe:
      case Kind::kSuback:
      case Kind::kUnsubscribe:
      case Kind::kUnsuback:
        Subscribed(place, event);
        break;
      case Kind::kSend: {
        const auto [entry, is_new] = sent.try_emplace(*event.message);
        if (is_new) entry->second.first = place;
        entry->second.sends.push_back(place);
        break;
      }
      case Kind::kAcked:
        if (auto& acked = sent[*event.message].acked; !acked) acked = place;
        break;
      case Kind::kGot:
        Got(place, event);
        break;
      case Kind::kCrash:
        crashes.push_back(place);
        break;
      case Kind::kDrained:
        drained = place;
        break;
      case Kind::kLeads:
      case Kind::kTakenOver:
      case Kind::kFinished:
      case Kind::kOverheard:
      case Kind::kRead:
      case Kind::kUnconfirmed:
      case Kind::kRecord:
      case Kind::kConsumer:
      case Kind::kTrouble:
      case Kind::kFault:
        break;
    }
  }
}

void Ledger::Connack(Place place, const Event& event) {
  Connection& connection = connections[event.conn];
  connection.connack = place;
  const Event& connect = story[connection.opened];
  const auto known = open_.find(event.client);
  const bool has = known != open_.end();
  if (has && !connect.clean) answers.push_back({place, known->second, event.present});
  if (has && event.present) {
    connection.session = known->second;
  } else {
    connection.session = &sessions.emplace_back();
    connection.session->client = event.client;
    connection.session->durable = connect.durable;
    connection.session->since = place;
  }
  if (connect.durable) {
    open_[event.client] = connection.session;
  } else if (has) {
    open_.erase(known);
  }
}

void Ledger::Subscribed(Place place, const Event& event) {
  Session& session = *connections[event.conn].session;
  Subscription* found = Find(session, event.filter);
  switch (event.kind) {
    case Kind::kSubscribe:
      if (found == nullptr) session.subscriptions.push_back({event.filter, event.qos, {}, {}, {}});
      break;
    case Kind::kSuback:
      if (found != nullptr && !found->since) found->since = place;
      break;
    case Kind::kUnsubscribe:
      if (found != nullptr) found->leaving = place;
      break;
    default:
      for (Subscription& one : session.subscriptions) {
        if (one.filter == event.filter && one.leaving && !one.left) one.left = place;
      }
  }
}

void Ledger::Got(Place place, const Event& event) {
  Session* session = connections[event.conn].session;
  if (!event.message || session == nullptr) return;
  const Message& message = *event.message;
  std::vector<Place>& places = session->got[message];
  places.push_back(place);
  if (places.size() == 1) {
    session->streams[{message.publisher, message.topic, message.qos}].push_back(message);
  }
}

std::vector<Message> Ledger::Accepted(const std::string& filter, Place after,
                                      std::optional<Place> before) const {
  std::vector<Message> accepted;
  for (const auto& [message, facts] : sent) {
    if (message.qos == 0 || facts.first <= after || !facts.acked) continue;
    if (before && *facts.acked >= *before) continue;
    if (story[facts.first].empty || !Matches(filter, message.topic)) continue;
    accepted.push_back(message);
  }
  return accepted;
}

std::vector<Place> Ledger::Told(const Message& message) const {
  std::vector<Place> places;
  for (Place place = 0; place < story.size(); ++place) {
    if (story[place].message == message) places.push_back(place);
  }
  return places;
}

}  // namespace tern::sim::mqtt
