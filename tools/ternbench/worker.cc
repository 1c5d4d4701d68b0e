#include "tools/ternbench/worker.h"

#include <algorithm>

namespace tern::bench {
namespace {

constexpr std::uint64_t kMillisecond = kSecond / 1000;
constexpr std::uint64_t kTurnTimeout = 10 * kMillisecond;  // a change of phase is seen by then
constexpr std::size_t kConnectsAtOnce = 64;
constexpr std::uint64_t kStallLookEvery = 100 * kMillisecond;
constexpr std::uint64_t kLinger = 50 * kMillisecond;  // for deliveries that nobody asked for
constexpr std::uint64_t kQuietQos0 = kSecond;  // nothing for so long: the rest of QoS 0 is lost
constexpr std::uint64_t kEraseTimeout = 10 * kSecond;  // in which no session is erased

// The receive buffer holds at least two of the largest packets of the run.
std::size_t ReadBytes(const Settings& settings) {
  constexpr std::size_t kOverhead = 70000;  // longest topic, headers, a CONNACK's properties
  return std::max<std::size_t>(std::size_t{256} << 10, 2 * (settings.payload_bytes + kOverhead));
}

}  // namespace

Worker::Worker(const Settings& settings, const Payload& payload, const Places& places,
               SourceAddresses& sources, Control& control, unsigned part, unsigned parts)
    : settings_(settings),
      control_(control),
      scene_(settings, payload, sources, control, ReadBytes(settings)),
      population_(Populate(scene_, places, part, parts)) {}

void Worker::Run() {
  SetUp();
  SendUntilDrain();
  Drain();
  CloseAll();
  control_.Finished(Phase::kClose);
}

void Worker::Turn() {
  std::uint64_t timeout = kTurnTimeout;
  if (paced_) {
    const std::uint64_t due = NextDue();
    const std::uint64_t now = NowNs();
    timeout = due <= now ? 0 : std::min(timeout, due - now);
  }
  scene_.loop.Wait(timeout);
  if (paced_) ReleaseDue();
  scene_.loop.Send();
  if (scene_.loop.Now() - stall_look_ns_ < kStallLookEvery) return;
  stall_look_ns_ = scene_.loop.Now();
  for (const auto& [sender, number] : population_.senders) sender->LookForStall(stall_look_ns_);
}

void Worker::SetUp() {
  const std::vector<Connection*>& to_open = population_.to_open;
  std::size_t opened = 0;
  bool finished = false;
  while (control_.CurrentPhase() == Phase::kSetup) {
    const std::size_t ready = scene_.counters.connected.Value();
    while (opened < to_open.size() && opened - ready < kConnectsAtOnce && !control_.Failed()) {
      to_open[opened++]->Open();
    }
    if (!finished && ready == to_open.size()) {
      finished = true;
      control_.Finished(Phase::kSetup);
    }
    Turn();
  }
}

void Worker::BeginSending() {
  for (const auto& [sender, number] : population_.senders) {
    sender->SetBudget(Sender::kUnlimited);
    sender->Start();
  }
  if (settings_.rate <= 0 || population_.senders.empty()) return;
  paced_ = true;
  interval_ns_ = static_cast<double>(kSecond) / settings_.rate;
  pace_from_ns_ = NowNs();
  const double step = interval_ns_ * static_cast<double>(SendersOfRun(settings_));
  for (const auto& [sender, number] : population_.senders) {
    const auto offset = static_cast<std::uint64_t>(static_cast<double>(number) * interval_ns_);
    sender->Schedule(pace_from_ns_ + offset, step);
  }
}

std::uint64_t Worker::NextDue() const {
  const double place =
      static_cast<double>(next_round_) * static_cast<double>(SendersOfRun(settings_)) +
      static_cast<double>(population_.senders[next_sender_].number);
  return pace_from_ns_ + static_cast<std::uint64_t>(place * interval_ns_);
}

void Worker::ReleaseDue() {
  const std::uint64_t now = scene_.loop.Now();
  while (NextDue() <= now) {
    population_.senders[next_sender_].sender->Due();
    if (++next_sender_ == population_.senders.size()) {
      next_sender_ = 0;
      ++next_round_;
    }
  }
}

void Worker::BeginMeasuring() {
  // What this thread has sent or released until now belongs to the warm-up.
  scene_.measure_from = paced_ ? scene_.loop.Now() + 1 : NowNs();
  if (settings_.count == 0) return;
  const std::uint64_t senders = SendersOfRun(settings_);
  for (const auto& [sender, number] : population_.senders) {
    const std::uint64_t share = settings_.count / senders;
    sender->SetBudget(share + (number < settings_.count % senders ? 1 : 0));
    sender->Start();
  }
  if (settings_.replay.empty()) return;
  for (const auto& flow : population_.flows) {
    for (const auto& publisher : flow->Publishers()) publisher->AssumeSent();
    for (const auto& subscriber : flow->Subscribers()) subscriber->Subscribe();
  }
}

void Worker::SendUntilDrain() {
  bool sending = false;
  bool measuring = false;
  bool finished = false;
  std::uint64_t looked_ns = 0;
  for (Phase phase = control_.CurrentPhase(); phase < Phase::kDrain;
       phase = control_.CurrentPhase()) {
    if (!sending) BeginSending();
    sending = true;
    if (phase == Phase::kMeasure && !measuring) {
      measuring = true;
      BeginMeasuring();
    }
    Turn();
    if (!measuring || finished || settings_.count == 0) continue;
    if (scene_.loop.Now() - looked_ns < kMillisecond) continue;
    looked_ns = scene_.loop.Now();
    finished = BudgetsUsedUp() && AllSettled();
    if (finished) control_.Finished(Phase::kMeasure);
  }
  paced_ = false;
  for (const auto& [sender, number] : population_.senders) {
    backlog_ += sender->Backlog();
    sender->SetBudget(0);
  }
}

bool Worker::BudgetsUsedUp() const {
  return std::all_of(population_.senders.begin(), population_.senders.end(),
                     [](const auto& each) { return each.sender->Budget() == 0; });
}

bool Worker::AllSettled() const {
  return std::all_of(population_.senders.begin(), population_.senders.end(),
                     [](const auto& each) { return each.sender->Settled(); });
}

void Worker::Drain() {
  const bool may_lose =
      Delivers(settings_) && std::min(settings_.qos, settings_.subscriber_qos) == 0;
  scene_.progress_ns = std::max(scene_.progress_ns, NowNs());
  std::uint64_t settled_ns = 0;
  bool finished = false;
  while (control_.CurrentPhase() == Phase::kDrain) {
    Turn();
    if (finished) continue;
    const std::uint64_t now = scene_.loop.Now();
    const bool quiet = may_lose && now > scene_.progress_ns + kQuietQos0;
    if (settled_ns == 0 && (quiet || AllSettled())) settled_ns = now;
    if (settled_ns != 0 && now >= settled_ns + kLinger) {
      finished = true;
      control_.Finished(Phase::kDrain);
    }
  }
}

void Worker::CloseAll() {
  // Subscribers first, so that nobody gets what takes the retained messages away.
  for (const auto& client : population_.others) client->Leave();
  for (const auto& flow : population_.flows) {
    for (const auto& subscriber : flow->Subscribers()) subscriber->Leave();
  }
  for (const auto& flow : population_.flows) {
    for (const auto& publisher : flow->Publishers()) {
      if (settings_.retain) publisher->ClearRetained();
      publisher->Leave();
    }
  }
  if (settings_.durable) EraseSessions();
}

void Worker::EraseSessions() {
  const std::vector<Connection*>& clients = population_.to_open;
  std::uint64_t deadline = NowNs() + kEraseTimeout;
  std::size_t begun = 0;
  std::size_t erased = 0;
  while (erased < clients.size() && NowNs() < deadline) {
    while (begun < clients.size() && begun - erased < kConnectsAtOnce) clients[begun++]->Erase();
    Turn();
    for (; erased < begun && clients[erased]->Erased(); ++erased) {
      deadline = scene_.loop.Now() + kEraseTimeout;
    }
  }
  if (erased < clients.size()) control_.Note("timed out deleting the durable sessions");
}

Faults Worker::CountFaults() const {
  Faults faults;
  for (const auto& flow : population_.flows) faults += flow->Count();
  return faults;
}

std::uint64_t Worker::Stalls() const {
  std::uint64_t stalls = 0;
  for (const auto& flow : population_.flows) {
    for (const auto& publisher : flow->Publishers()) stalls += publisher->Stalls();
  }
  return stalls;
}

}  // namespace tern::bench
