#include "broker/session/observe/trace.h"

#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/session/store.h"
#include "broker/tenancy/names.h"

namespace tern::session {

namespace {

// Messages of one loop that await their answers while they are traced; others are told no answer.
constexpr std::size_t kOpenMax = 10'000;

// A tenant chooses its names and starts its own traces, and no quota counts their memory.
std::string_view TruncateTenantName(std::string_view name) {
  std::size_t size = 512;
  if (name.size() <= size || !tenancy::HasPrefix(name)) return name;
  while ((static_cast<std::uint8_t>(name[size]) & 0xC0U) == 0x80U) --size;
  return name.substr(0, size);
}

}  // namespace

Trace::Trace(std::string client_id, std::string filter, std::uint32_t events_max,
             std::string tenant)
    : client_id_(std::move(client_id)),
      client_hash_(HashClientId(client_id_)),
      filter_(std::move(filter)),
      tenant_(std::move(tenant)),
      events_max_(events_max),
      events_(std::make_unique<std::atomic<const TraceEvent*>[]>(events_max)) {}

Trace::~Trace() {
  for (std::uint32_t i = 0; i < events_max_; ++i) delete events_[i].load();
}

bool Trace::Wants(std::string_view client_id, std::uint32_t publisher,
                  std::string_view topic) const {
  if (!tenant_.empty() &&
      (tenancy::SplitTopic(topic).tenant != tenant_ ||
       (!client_id.empty() && tenancy::SplitName(client_id).tenant != tenant_))) {
    return false;
  }
  const bool of_client = client_id_.empty() || client_id == client_id_ ||
                         (publisher != 0 && publisher == client_hash_);
  return of_client && (filter_.empty() || mqtt::Matches(filter_, topic));
}

void Trace::Add(const TraceEvent& event) {
  if (full()) return;  // so that the counter never comes round
  const std::uint32_t place = next_.fetch_add(1, std::memory_order_relaxed);
  if (place >= events_max_) return;
  events_[place].store(new TraceEvent(event), std::memory_order_release);
}

void Tracer::Use(std::vector<std::shared_ptr<Trace>> traces) {
  traces_ = std::move(traces);
  on_ = !traces_.empty();
  if (!on_) open_.clear();
}

void Tracer::Tell(TraceStep step, std::string_view client_id, const mqtt::MessageView& message,
                  const Details& details) {
  Open told;
  for (const auto& trace : traces_) {
    if (!trace->full() && trace->Wants(client_id, details.publisher, message.topic)) {
      told.traces.push_back(trace);
    }
  }
  if (told.traces.empty()) return;
  TraceEvent& event = told.event;
  event.time = std::chrono::system_clock::now();
  event.step = step;
  event.client_id = TruncateTenantName(client_id);
  event.topic = TruncateTenantName(message.topic);
  event.reason = details.reason;
  event.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
  event.filters = details.filters;
  event.packet_id = details.packet_id;
  event.qos = message.qos;
  event.retain = message.retain;
  event.duplicate = details.duplicate;
  for (const auto& trace : told.traces) trace->Add(event);
  const bool awaits_answer = step == TraceStep::kReceived || step == TraceStep::kSent;
  if (!awaits_answer || details.packet_id == 0 || open_.size() >= kOpenMax) return;
  open_[{step == TraceStep::kSent, details.connection, details.packet_id}] = std::move(told);
}

void Tracer::TellAnswer(TraceStep step, net::ConnectionHandle connection, mqtt::PacketId packet_id,
                        std::string_view reason) {
  const auto found = open_.find({step == TraceStep::kAcknowledged, connection, packet_id});
  if (found == open_.end()) return;
  TraceEvent& event = found->second.event;
  event.time = std::chrono::system_clock::now();
  event.step = step;
  event.reason = reason;
  event.duplicate = false;
  for (const auto& trace : found->second.traces) trace->Add(event);
  open_.erase(found);
}

}  // namespace tern::session
