#include "tests/sim/mqtt/story.h"

#include <string_view>

namespace tern::sim::mqtt {
namespace {

std::string_view Name(Kind kind) {
  switch (kind) {
    case Kind::kConnect:
      return "connect";
    case Kind::kConnack:
      return "connack";
    case Kind::kGone:
      return "gone";
    case Kind::kTakenOver:
      return "taken over";
    case Kind::kDisconnect:
      return "disconnect";
    case Kind::kSubscribe:
      return "subscribe";
    case Kind::kSuback:
      return "suback";
    case Kind::kUnsubscribe:
      return "unsubscribe";
    case Kind::kUnsuback:
      return "unsuback";
    case Kind::kSend:
      return "send";
    case Kind::kAcked:
      return "acked";
    case Kind::kFinished:
      return "finished";
    case Kind::kGot:
      return "got";
    case Kind::kOverheard:
      return "overheard";
    case Kind::kRead:
      return "read";
    case Kind::kUnconfirmed:
      return "delivered unconfirmed";
    case Kind::kRecord:
      return "record";
    case Kind::kConsumer:
      return "consumer";
    case Kind::kCrash:
      return "crash";
    case Kind::kLeads:
      return "leads the store";
    case Kind::kTrouble:
      return "trouble";
    case Kind::kFault:
      return "fault";
    case Kind::kDrained:
      return "drained";
  }
  return "?";
}

// The part of `text` up to the next '/', which is taken away with it.
std::string_view TakeLevel(std::string_view& text, bool& more) {
  const std::size_t end = text.find('/');
  const std::string_view level = text.substr(0, end);
  more = end != std::string_view::npos;
  text.remove_prefix(more ? end + 1 : text.size());
  return level;
}

}  // namespace

std::string MakeClientName(std::string_view tenant, std::string_view id) {
  return std::string(tenant).append(tenant.empty() ? "" : ":").append(id);
}

std::string_view GetTenant(std::string_view name) {
  const std::size_t colon = name.find(':');
  return name.substr(0, colon == std::string_view::npos ? 0 : colon);
}

std::string_view GetClientId(std::string_view name) {
  return name.substr(name.find(':') + 1);
}

std::string Message::Text() const {
  return topic + " " + publisher + "/q" + std::to_string(qos) + "#" + std::to_string(number);
}

std::string Event::Text() const {
  std::string text = std::to_string(at) + " us  " + client;
  if (conn != 0) text += "@" + std::to_string(conn);
  text += " " + std::string(Name(kind));
  if (message) text += " " + message->Text();
  if (!filter.empty()) text += " " + filter;
  if (kind == Kind::kGot || kind == Kind::kSuback) text += " qos " + std::to_string(qos);
  const auto flag = [&](bool set, const char* name) {
    if (set) text += std::string(" ") + name;
  };
  if (kind == Kind::kUnconfirmed) text += " after " + std::to_string(delay_s) + " s";
  flag(stopping, "stopping");
  flag(clean, "clean");
  flag(durable, "durable");
  flag(present, "present");
  flag(by_broker, "by broker");
  flag(dup, "dup");
  flag(retain, "retain");
  flag(empty, "empty");
  return text;
}

bool Matches(const std::string& filter, const std::string& topic) {
  std::string_view wanted = filter;
  std::string_view levels = topic;
  bool more_wanted = true;
  bool more_levels = true;
  if (wanted.starts_with("$share/")) {
    TakeLevel(wanted, more_wanted);
    TakeLevel(wanted, more_wanted);
  }
  while (more_wanted) {
    const std::string_view level = TakeLevel(wanted, more_wanted);
    if (level == "#") return true;
    if (!more_levels) return false;
    const std::string_view have = TakeLevel(levels, more_levels);
    if (level != "+" && level != have) return false;
  }
  return !more_levels;
}

}  // namespace tern::sim::mqtt
