#include "tests/sim/mqtt/cast.h"

#include <string>
#include <utility>

#include "tests/sim/mqtt/impatient.h"

namespace tern::sim::mqtt {
namespace {

// Publishes QoS 0, 1 and 2 to topics of its own, sometimes in the middle of a broken connection.
class Publisher final : public Client {
 public:
  Publisher(Stage& stage, Rng rng, const std::string& name, bool durable, const Pace& pace)
      : Client(stage, rng, name, durable), pace_(pace) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kUp && Client::Idle(); }

 private:
  void Act() override {
    if (state_ == State::kAway) Connect();
    if (state_ != State::kUp || stage_.draining()) return;
    while (flow_.size() < window_ && rng_.Chance(pace_.publish)) {
      const std::string topic = "n/" + GetId() + "/" + std::to_string(rng_.Below(2));
      Publish(topic, static_cast<int>(rng_.Below(3)));
    }
    if (rng_.Chance(pace_.leave)) Drop();
  }

  const Pace pace_;
};

// Keeps its filters; comes and goes, or stays away from its first SUBACK to the end, or stays.
class Subscriber : public Client {
 public:
  enum class Habit : std::uint8_t { kStays, kComesAndGoes, kStaysAway };
  Subscriber(Stage& stage, Rng rng, const std::string& name, bool durable, Habit habit,
             const Pace& pace, std::map<std::string, int> filters)
      : Client(stage, rng, name, durable), pace_(pace), habit_(habit) {
    filters_ = std::move(filters);
    ack_delay_ = pace.ack_delay;
  }

  [[nodiscard]] bool Idle() const override { return Settled() && Client::Idle(); }

 protected:
  void Act() override {
    if (state_ == State::kAway) {
      const bool back = habit_ == Habit::kStaysAway ? !settled_once_ : rng_.Chance(pace_.back);
      if (stage_.draining() || habit_ == Habit::kStays || !settled_once_ || back) Connect();
    } else if (Settled() && !stage_.draining()) {
      settled_once_ = true;
      const bool away = habit_ == Habit::kStaysAway;
      if (away || (habit_ == Habit::kComesAndGoes && rng_.Chance(pace_.leave))) {
        rng_.Chance(0.5) ? Leave() : Drop();
      }
    }
  }

  const Pace pace_;

 private:
  const Habit habit_;
  bool settled_once_ = false;
};

// Unsubscribes one filter and subscribes it again, over and over.
class Toggler final : public Subscriber {
 public:
  Toggler(Stage& stage, Rng rng, const std::string& name, const Pace& pace)
      : Subscriber(stage, rng, name, true, Habit::kStays, pace, {{"n/+/0", 2}, {kToggled, 2}}) {}

 private:
  static constexpr const char* kToggled = "n/+/1";

  void Act() override {
    Subscriber::Act();
    if (!Settled() || !(stage_.draining() || rng_.Chance(pace_.leave))) return;
    if (!filters_.contains(kToggled)) {
      Subscribe(kToggled, 2);
    } else if (!stage_.draining()) {
      Unsubscribe(kToggled);
    }
  }
};

// Takes its session over from its own older connection, which still speaks when it has lost.
class Contender final : public Subscriber {
 public:
  Contender(Stage& stage, Rng rng, const std::string& name, bool durable, const Pace& pace)
      : Subscriber(stage, rng, name, durable, Habit::kStays, pace, {{"n/+/0", 2}}) {}

  [[nodiscard]] bool Idle() const override { return old_.empty() && Subscriber::Idle(); }

 private:
  static constexpr std::uint16_t kFirstLateId = 1000;

  void Act() override {
    Subscriber::Act();
    if (Settled() && !stage_.draining() && rng_.Chance(3 * pace_.leave)) Replace();
    if (state_ == State::kConnecting) return;
    for (const auto& wire : old_) {
      if (wire->closed() || said_ > 500) continue;
      Outgoing out{static_cast<std::uint16_t>(kFirstLateId + said_), Late(said_), false, false,
                   false};
      ++said_;
      SendPublish(*wire, out, false);
    }
  }
  void OnOldAck(Wire& wire, const tern::mqtt::Ack& ack) override {
    if (ack.type == tern::mqtt::PacketType::kPuback && ack.packet_id >= kFirstLateId) {
      Tell(Kind::kAcked, wire, Late(ack.packet_id - kFirstLateId));
    }
  }
  [[nodiscard]] Message Late(std::uint32_t number) const { return {name_, "x/late", 1, number}; }

  std::uint32_t said_ = 0;
};

// Sets and deletes retained values, one write at a time.
class RetainedWriter final : public Client {
 public:
  RetainedWriter(Stage& stage, Rng rng, const std::string& name, bool durable,
                 std::vector<std::string> topics, const Pace& pace)
      : Client(stage, rng, name, durable), pace_(pace), topics_(std::move(topics)) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kUp && Client::Idle(); }

 private:
  void Act() override {
    if (state_ == State::kAway) Connect();
    if (state_ != State::kUp || stage_.draining() || !flow_.empty()) return;
    if (rng_.Chance(pace_.leave)) return Drop();
    if (!rng_.Chance(pace_.publish / 2)) return;
    const std::string& topic = topics_[rng_.Below(topics_.size())];
    ++GetRetained(topic).busy;
    const bool deletes = rng_.Chance(0.25);
    Publish(topic, static_cast<int>(1 + rng_.Below(2)), true, deletes);
  }
  void OnFinished(const Outgoing& out) override {
    Stage::Shown& shown = GetRetained(out.message.topic);
    --shown.busy;
    shown.set = !out.empty;
  }
  // Nobody knows what the topic holds from now on.
  void OnAbandoned(const Outgoing& out) override {
    GetRetained(out.message.topic).busy += 1ULL << 32U;
  }

  const Pace pace_;
  const std::vector<std::string> topics_;
};

// Subscribes one retained topic anew, waits for its value, tells what it read, begins again. How
// long it waits for nothing depends on what its writers know; what it may read is for the judge.
class RetainedReader final : public Client {
 public:
  RetainedReader(Stage& stage, Rng rng, const std::string& name, std::vector<std::string> topics)
      : Client(stage, rng, name, false), topics_(topics), left_(std::move(topics)) {}

  [[nodiscard]] bool Idle() const override { return left_.empty() && state_ == State::kAway; }

 private:
  static constexpr Micros kLong = 10 * kSecond, kShort = 50 * kMillisecond,
                          kLinger = 15 * kMillisecond;
  static constexpr int kLooks = 10;

  void Act() override {
    if (state_ == State::kAway) {
      if (stage_.draining() && left_.empty()) return;
      topic_ = stage_.draining() ? left_.back() : topics_[rng_.Below(topics_.size())];
      filters_ = {{topic_, 2}};
      got_ = early_ = false;
      const Stage::Shown& shown = GetRetained(topic_);
      const bool is_set = shown.set && shown.busy == 0;
      wait_ = is_set ? kLong + stage_.stall_max() : kShort;
      sure_ = is_set || stage_.stall_max() == 0;
      if (Connect()) until_ = UINT64_MAX;
    } else if (Settled()) {
      if (until_ == UINT64_MAX) {
        until_ = stage_.now() + (early_ ? kLong + stage_.stall_max() : wait_);
        looks_ = 0;
      }
      if (got_ && until_ > stage_.now() + kLinger) until_ = stage_.now() + kLinger;
      // Time may leap over all that there was to wait.
      if (stage_.now() < until_ || (!got_ && ++looks_ < kLooks)) return;
      if (got_ || early_ || sure_) Tell(Kind::kRead, *wire_).filter = topic_;
      if (stage_.draining() && topic_ == left_.back()) left_.pop_back();
      rng_.Chance(0.5) ? Leave() : Drop();
    }
  }
  void OnGot() override { (Settled() ? got_ : early_) = true; }

  const std::vector<std::string> topics_;
  std::vector<std::string> left_;  // to be read in the end
  std::string topic_;
  Micros wait_ = 0, until_ = 0;
  int looks_ = 0;  // since then
  bool got_ = false;
  bool early_ = false;  // a live copy came before the SUBACK: the stored value is still to come
  bool sure_ = false;   // that there is nothing, if nothing comes
};

// One life after another with a will: ended without a word, by DISCONNECT, by the broker's end, or
// by a return before the will's delay has passed.
class Mortal final : public Client {
 public:
  Mortal(Stage& stage, Rng rng, const std::string& name, const Pace& pace)
      : Client(stage, rng, name, false), stem_(name), pace_(pace) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kAway && !ToResume(); }

 private:
  enum class Way : std::uint8_t { kDrop, kLeave, kStay, kResume, kResumed };
  static constexpr std::uint32_t kDelay_s = 4;

  void Act() override {
    if (state_ == State::kAway) {
      if (ToResume()) {
        clean_ = false;
        if (Connect()) way_ = Way::kResumed;
      } else if (!stage_.draining() && rng_.Chance(pace_.back)) {
        Begin();
      }
    } else if (state_ == State::kUp) {
      if (way_ == Way::kResumed) return Leave();
      if (!stage_.draining() && !rng_.Chance(way_ == Way::kStay ? 0.001 : 0.03)) return;
      way_ == Way::kLeave ? Leave() : Drop();
    }
  }
  void OnUp() override { born_ = true; }
  [[nodiscard]] bool ToResume() const { return born_ && way_ == Way::kResume; }
  void Begin() {
    name_ = MakeClientName(GetTenant(name_), stem_) + "-" + std::to_string(++lives_);
    born_ = false;
    way_ = static_cast<Way>(rng_.Below(4));
    durable_ = way_ == Way::kResume;
    expiry_s_ = 60;
    clean_ = true;
    const Message will{name_, "w/" + std::to_string(lives_ % 3), rng_.Chance(0.7) ? 2 : 1, 1};
    Connect(WillToGive{will, durable_ ? kDelay_s : 0});
  }

  const std::string stem_;
  const Pace pace_;
  int lives_ = 0;
  Way way_ = Way::kDrop;
  bool born_ = false;
};

// Topics that somebody has just subscribed to, for those who wait for nothing else.
using Calls = std::vector<std::string>;
constexpr int kSpeakers = 3;
constexpr int kSayings = 2;  // of each

// Subscribes anew, calls when it has its SUBACK, and stays until all have answered.
class Caller final : public Client {
 public:
  Caller(Stage& stage, Rng rng, const std::string& name, std::shared_ptr<Calls> calls,
         const Pace& pace)
      : Client(stage, rng, name, false), pace_(pace), calls_(std::move(calls)) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kAway; }

 private:
  // Longer than a node may stand still and then read what was sent to it meanwhile.
  static constexpr Micros kLong = 15 * kSecond;

  void Act() override {
    if (state_ == State::kAway) {
      if (stage_.draining() || !rng_.Chance(pace_.back)) return;
      topic_ = "c/" + std::to_string(rng_.Below(3));
      filters_ = {{topic_, 1}};
      answers_left_ = kSpeakers * kSayings;
      until_ = 0;
      Connect();
    } else if (Settled()) {
      if (until_ == 0) {
        calls_->push_back(topic_);
        until_ = stage_.now() + kLong;
      }
      if (answers_left_ <= 0 || stage_.now() >= until_) rng_.Chance(0.5) ? Leave() : Drop();
    }
  }
  void OnGot() override { --answers_left_; }

  const Pace pace_;
  const std::shared_ptr<Calls> calls_;
  std::string topic_;
  int answers_left_ = 0;
  Micros until_ = 0;  // 0: it has not called yet
};

// Connected for long, says nothing by itself. So the first that its node reads when it has stood
// still may be what was sent behind a SUBACK.
class Speaker final : public Client {
 public:
  Speaker(Stage& stage, Rng rng, const std::string& name, std::shared_ptr<Calls> calls)
      : Client(stage, rng, name, false), calls_(std::move(calls)) {}

  [[nodiscard]] bool Idle() const override {
    return state_ == State::kUp && Client::Idle() && said_ == kSayings * calls_->size();
  }

 private:
  void Act() override {
    if (state_ == State::kAway) Connect();
    if (state_ != State::kUp || !flow_.empty() || said_ == kSayings * calls_->size()) return;
    Publish((*calls_)[said_++ / kSayings], 1);
  }

  const std::shared_ptr<Calls> calls_;
  std::size_t said_ = 0;
};

// Subscribes to its own topic, calls when it has its SUBACK, and unsubscribes again.
class Device final : public Subscriber {
 public:
  // `topic` is its own, or that of another device.
  Device(Stage& stage, Rng rng, const std::string& name, std::string topic,
         std::shared_ptr<Calls> calls, const Pace& pace)
      : Subscriber(stage, rng, name, true, Habit::kStays, pace, {{topic, 1}}),
        topic_(std::move(topic)),
        calls_(std::move(calls)) {}

 private:
  void Act() override {
    Subscriber::Act();
    if (!Settled() || stage_.draining()) return;
    const bool is_subscribed = filters_.contains(topic_);
    if (!std::exchange(has_called_, true) || rng_.Chance(pace_.leave)) calls_->push_back(topic_);
    if (!rng_.Chance(pace_.leave)) return;
    is_subscribed ? Unsubscribe(topic_) : Subscribe(topic_, 1);
    has_called_ = false;
  }

  const std::string topic_;
  const std::shared_ptr<Calls> calls_;
  bool has_called_ = false;
};

void AddDevices(Stage& stage, Rng& rng, const Pace& pace,
                std::vector<std::unique_ptr<Client>>& cast) {
  const auto calls = std::make_shared<Calls>();
  for (int number = 0; number < 8; ++number) {
    cast.push_back(std::make_unique<Device>(stage, rng.Fork(), "d" + std::to_string(number),
                                            "d/d" + std::to_string(number % 6), calls, pace));
  }
  for (int speaker = 0; speaker < kSpeakers; ++speaker) {
    cast.push_back(
        std::make_unique<Speaker>(stage, rng.Fork(), "d-" + std::to_string(speaker), calls));
  }
  // Their IDs are levels of filters that others have too, with all QoS levels and retained values.
  for (const char* name : {"0", "1"})
    cast.push_back(std::make_unique<Toggler>(stage, rng.Fork(), name, pace));
  cast.push_back(std::make_unique<Subscriber>(stage, rng.Fork(), "r", true,
                                              Subscriber::Habit::kComesAndGoes, pace,
                                              std::map<std::string, int>{{"r/#", 2}}));
}

constexpr std::string_view kKinds[kCastKinds] = {"ephemeral-publisher",
                                                 "come-and-go",
                                                 "away",
                                                 "ephemeral-subscriber",
                                                 "toggler",
                                                 "group",
                                                 "retained",
                                                 "wills",
                                                 "takeover",
                                                 "calls",
                                                 "fire-and-leave",
                                                 "refusals"};

}  // namespace

std::string_view CastKindName(int kind) {
  return kKinds[kind];
}

std::vector<std::unique_ptr<Client>> MakeCast(Stage& stage, Rng& rng, std::uint32_t plan_bits,
                                              const Pace& pace) {
  using Habit = Subscriber::Habit;
  std::vector<std::unique_ptr<Client>> cast;
  const auto has = [&](int kind) { return (plan_bits >> kind & 1U) != 0; };
  const auto subscriber = [&](const char* name, bool durable, Habit habit,
                              std::map<std::string, int> filters) {
    cast.push_back(std::make_unique<Subscriber>(stage, rng.Fork(), name, durable, habit, pace,
                                                std::move(filters)));
  };
  cast.push_back(std::make_unique<Publisher>(stage, rng.Fork(), "p-dur", true, pace));
  subscriber("s-dur", true, Habit::kStays, {{"n/#", 2}, {"x/#", 2}, {"r/#", 2}});
  if (has(0)) cast.push_back(std::make_unique<Publisher>(stage, rng.Fork(), "p-eph", false, pace));
  if (has(1)) subscriber("s-flaky", true, Habit::kComesAndGoes, {{"n/#", 2}});
  if (has(1)) subscriber("s-q1", true, Habit::kComesAndGoes, {{"n/p-dur/+", 1}});
  if (has(2)) subscriber("s-away", true, Habit::kStaysAway, {{"n/+/1", 2}});
  if (has(3)) subscriber("s-eph", false, Habit::kComesAndGoes, {{"n/#", 2}});
  if (has(4)) cast.push_back(std::make_unique<Toggler>(stage, rng.Fork(), "s-toggle", pace));
  if (has(5)) {
    subscriber("g-1", true, Habit::kStays, {{"$share/g/n/#", 2}});
    subscriber("g-2", true, Habit::kComesAndGoes, {{"$share/g/n/#", 2}});
    // Of eight shards they have two of one section, which is not the publisher's.
    subscriber("g-3", true, Habit::kStays, {{"$share/g/n/#", 2}});
    subscriber("g-5", true, Habit::kStays, {{"$share/g/n/#", 2}});
  }
  if (has(6)) {
    const std::vector<std::string> all = {"r/1", "r/2", "r/3"};
    const auto writer = [&](const char* name, bool durable, std::vector<std::string> topics) {
      cast.push_back(std::make_unique<RetainedWriter>(stage, rng.Fork(), name, durable,
                                                      std::move(topics), pace));
    };
    writer("r-w1", false, {"r/1"});
    writer("r-w2", true, {"r/2"});
    writer("r-w3", false, {"r/3"});
    writer("r-w4", true, {"r/3"});
    cast.push_back(std::make_unique<RetainedReader>(stage, rng.Fork(), "r-r1", all));
    cast.push_back(std::make_unique<RetainedReader>(stage, rng.Fork(), "r-r2", all));
  }
  if (has(7)) {
    subscriber("s-wills", true, Habit::kStays, {{"w/#", 2}});
    subscriber("s-wills-2", true, Habit::kComesAndGoes, {{"w/#", 2}});
    cast.push_back(std::make_unique<Mortal>(stage, rng.Fork(), "m-a", pace));
    cast.push_back(std::make_unique<Mortal>(stage, rng.Fork(), "m-b", pace));
  }
  if (has(8)) {
    cast.push_back(std::make_unique<Contender>(stage, rng.Fork(), "c-dur", true, pace));
    cast.push_back(std::make_unique<Contender>(stage, rng.Fork(), "c-eph", false, pace));
  }
  if (has(9)) {
    const auto calls = std::make_shared<Calls>();
    cast.push_back(std::make_unique<Caller>(stage, rng.Fork(), "c-new", calls, pace));
    for (int speaker = 0; speaker < kSpeakers; ++speaker) {
      cast.push_back(
          std::make_unique<Speaker>(stage, rng.Fork(), "c-" + std::to_string(speaker), calls));
    }
  }
  if (has(10)) {
    cast.push_back(std::make_unique<FireAndLeave>(stage, rng.Fork(), "f-eph", false, pace.back));
    cast.push_back(std::make_unique<FireAndLeave>(stage, rng.Fork(), "f-dur", true, pace.back));
  }
  if (has(11))
    cast.push_back(std::make_unique<OftenRefused>(stage, rng.Fork(), "q-dur", pace.publish));
  if ((plan_bits & kCastOfDevices) != 0) AddDevices(stage, rng, pace, cast);
  return cast;
}

void AddTenantCast(Stage& stage, Rng& rng, std::string_view tenant, std::uint32_t plan_bits,
                   const Pace& pace, std::vector<std::unique_ptr<Client>>& cast) {
  auto own = MakeCast(stage, rng, plan_bits, pace);
  own.push_back(std::make_unique<Subscriber>(stage, rng.Fork(), "s-all", true,
                                             Subscriber::Habit::kStays, pace,
                                             std::map<std::string, int>{{"#", 2}}));
  for (auto& client : own) {
    client->JoinTenant(tenant);
    cast.push_back(std::move(client));
  }
}

void AddFanOut(Stage& stage, Rng& rng, int count, const Pace& pace,
               std::vector<std::unique_ptr<Client>>& cast) {
  for (int number = 0; number < count; ++number) {
    const auto habit = static_cast<Subscriber::Habit>(number % 3);
    cast.push_back(std::make_unique<Subscriber>(stage, rng.Fork(),
                                                "s-fan-" + std::to_string(number), true, habit,
                                                pace, std::map<std::string, int>{{"n/+/0", 1}}));
  }
}

}  // namespace tern::sim::mqtt
