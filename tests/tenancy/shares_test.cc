// What a tenant is charged for, and how resources are divided among tenants (G13), on virtual time.

#include "broker/auth/account_source.h"
#include "broker/auth/acl_file.h"
#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using testing::ElementsAre;
using testing::SizeIs;

class TenantShares : public testing::Test {
 protected:
  void Start(std::uint64_t max_stored_bytes = 0, std::uint64_t quiet_bytes = 0) {
    auto accounts = std::make_shared<auth::Accounts>(*source_.Get());
    ++accounts->revision;
    accounts->tenants.Put({"loud", 1, {.max_stored_bytes = max_stored_bytes}});
    accounts->tenants.Put({"quiet", 2, {.max_stored_bytes = quiet_bytes}});
    accounts->reserves_tenant_prefix = true;
    source_.Publish(accounts);
    options_.accounts = &source_;
    options_.pressure = &pressure_;
    options_.access.acl =
        auth::ParseAcl("topic #\ntopic $tenant/#\ntopic $queue/#\ntopic $stream/#\n").file;
    rig_ = nullptr;
    rig_ = std::make_unique<Rig>(options_);
    rig_->EnforceAccounts();
  }
  Peer& Knock(const std::string& tenant, mqtt::Connect connect) {
    rig_->UseListener({.policy = {true}, .tenant = tenant});
    connect.properties.receive_maximum = window_;
    Peer& peer = rig_->Open();
    peer.Send(connect);
    return peer;
  }
  static mqtt::Connect MakeConnect(std::string_view id, bool is_durable = false) {
    mqtt::Connect connect;
    connect.client_id = id;
    connect.clean_start = !is_durable;
    connect.properties.session_expiry_s = is_durable ? 1000 : 0;
    return connect;
  }
  Peer& Join(const std::string& tenant, std::string_view id, std::string_view filter = {},
             bool is_durable = false) {
    Peer& peer = Knock(tenant, MakeConnect(id, is_durable));
    EXPECT_EQ(peer.TakeConnack().value().reason, Reason::kSuccess);
    if (!filter.empty()) peer.Subscribe(filter, QoS::k1);
    return peer;
  }
  void Pass(int steps = 3) {
    for (; steps > 0; --steps) rig_->Pass(std::chrono::milliseconds(25));
  }
  // Returns how many of the messages are accepted. Each has a topic of its own.
  int Publish(const std::string& tenant, int count, std::size_t bytes = 1, bool retain = false) {
    Peer& peer = Join(tenant, "publisher");
    int accepted = 0;
    for (; count > 0; --count) {
      peer.Publish("t/" + std::to_string(topics_++), std::string(bytes, 'x'), QoS::k1, retain);
      Pass(1);
      accepted += mqtt::IsError(peer.TakeAck().value().reason) ? 0 : 1;
    }
    return accepted;
  }
  // Returns the topics that begin with `prefix`.
  static std::vector<std::string> Drain(Peer& peer, std::string_view prefix = {}) {
    std::vector<std::string> topics;
    for (auto some = peer.TakePublishes(); !some.empty(); some = peer.TakePublishes()) {
      if (some[0].topic.starts_with(prefix)) topics.push_back(some[0].topic);
      peer.Acknowledge(some);
    }
    return topics;
  }
  std::uint64_t GetStored(std::string_view kind) {
    Pass();
    rig_->Pass(std::chrono::seconds(1));
    const auto index =
        std::ranges::find(tenancy::kStoredKinds, kind) - tenancy::kStoredKinds.begin();
    return rig_->store().shared().ledger.Read("loud").stored_by_kind.at(
        static_cast<std::size_t>(index));
  }
  void ExpectExceeded(tenancy::Resource resource) {
    EXPECT_THAT(rig_->store().shared().ledger.ListExceededShares(Rig::ReadClock() / 1'000'000),
                ElementsAre(testing::Pair("loud", resource)));
  }
  void DefineGlobal(bool is_queue, std::uint64_t max_age_ms = streams::kNever,
                    std::uint32_t partitions = 1, std::uint64_t max_bytes = 100'000) {
    using Role = streams::Stream::Role;
    const streams::Retention retention{max_age_ms, max_bytes};
    streams::Definitions defined{.last_id = 2};
    defined.streams[1] = {
        1,         "all",   is_queue ? Role::kOfQueue : Role::kPlain, 1, 0, 0, {"$tenant/+/t/#"},
        retention, is_queue};
    defined.streams[1].partitions = partitions;
    if (is_queue) {
      defined.streams[2] = {2, "all.dead", Role::kDeadLetters, 1, 0, 0, {}, retention};
      defined.queues[1] = {.id = 1, .name = "all", .stream = 1, .filter = "$tenant/+/t/#"};
    }
    rig_->store().shared().catalog_source.Publish(defined);
    Pass();
  }

  auth::AccountSource source_;
  admission::PressureGauge pressure_;
  Rig::Options options_;
  std::unique_ptr<Rig> rig_;
  int topics_ = 0;
  std::uint16_t window_ = 1;
};

TEST_F(TenantShares, TheBacklogOfACleanSessionCountsUntilItIsConsumed) {
  Start(100'000);
  Peer& slow = Join("loud", "slow", "#");
  const int accepted = Publish("loud", 20, 10'000);
  EXPECT_LT(accepted, 15);
  EXPECT_GE(GetStored("clients"), 100'000U);
  EXPECT_THAT(Drain(slow), SizeIs(accepted));
  EXPECT_EQ(GetStored("clients"), 0U);
}

TEST_F(TenantShares, Qos0ForAStalledSubscriberLeavesMostOfTheQuota) {
  Start(8'000'000);
  Peer& stalled = Join("loud", "stalled");
  stalled.Subscribe("#", QoS::k0);
  stalled.StopReading();
  EXPECT_EQ(Publish("loud", 200, 100'000), 200);
  EXPECT_GT(GetStored("clients"), 1'000'000U);
  EXPECT_LT(GetStored("clients"), 4'000'000U);
  EXPECT_GT(rig_->Dropped(DropReason::kSlowSubscriber), 0U);
}

TEST_F(TenantShares, APayloadThatManyClientsAwaitCountsOnce) {
  Start();
  for (int i = 0; i < 10; ++i) Join("loud", std::to_string(i), "#");
  Publish("loud", 2, 50'000);
  EXPECT_NEAR(static_cast<double>(GetStored("clients")), 51'000, 1000);
}

TEST_F(TenantShares, BeyondItsShareOfMemoryATenantLosesItsLargestClient) {
  options_.settings.max_packet_size = 100'000;
  pressure_.budget_bytes.Set(1'200'000);
  Start();
  Peer& other = Join("quiet", "slow", "#");
  Publish("quiet", 3, 20'000);
  Peer& small = Join("loud", "small", "t/3");
  small.Subscribe("t/4", QoS::k1);
  Peer& large = Join("loud", "large", "#");
  Publish("loud", 20, 20'000);
  EXPECT_THAT(large.TakePublishes(), SizeIs(1));
  EXPECT_EQ(large.TakeDisconnect(), Reason::kQuotaExceeded);
  EXPECT_THAT(Drain(small), SizeIs(2));
  EXPECT_THAT(Drain(other), SizeIs(3));
  ExpectExceeded(tenancy::Resource::kMemory);

  std::vector<Peer*> uploads;
  for (int i = 0; i < 5; ++i) {
    uploads.emplace_back(&Join("loud", std::to_string(i)))->SendBytes("\x30\xff\xff\x05");
    Pass();
    uploads.back()->SendBytes(std::string(90'000, 'x'));
  }
  Pass();
  EXPECT_EQ(
      std::ranges::count_if(uploads, [](Peer* peer) { return peer->TakeDisconnect().has_value(); }),
      2);
}

TEST_F(TenantShares, LongFiltersCountAndStayWithinTheShare) {
  pressure_.budget_bytes.Set(800'000);
  for (const bool is_durable : {false, true}) {
    Start();
    const auto subscribe = [](Peer& peer, char letter) {
      const std::string filter(10'000, letter);
      PacketBytes().Subscribe({{filter, QoS::k0, false, false, 0}}).SendTo(peer);
      return peer.TakeSuback().at(0);
    };
    Peer& peer = Join("loud", "c", {}, is_durable);
    for (const char letter : {'a', 'a', 'b', 'c'}) EXPECT_EQ(subscribe(peer, letter), 0);
    EXPECT_EQ(subscribe(peer, 'd'), 0x97);
    peer.Subscribe("short", QoS::k0);
    EXPECT_EQ(subscribe(Join("quiet", "c"), 'a'), 0);
    EXPECT_EQ(GetStored(is_durable ? "sessions" : "clients") / 1000, 30U);
    Join("loud", "c");
    EXPECT_EQ(GetStored("sessions") + GetStored("clients"), 0U);
  }
}

TEST_F(TenantShares, OneTenantLeavesRoomInTheRetainedStore) {
  options_.settings.retain_max_messages = 200;
  options_.settings.retain_max_bytes = 400'000;
  for (const auto& [bytes, fitting] : {std::pair{1U, 200}, {4000, 96}}) {
    Start();
    const int accepted = Publish("loud", fitting + 20, bytes, true);
    EXPECT_GE(accepted, fitting * 3 / 4);
    EXPECT_EQ(Publish("quiet", fitting / 10, bytes, true), fitting / 10);
    ExpectExceeded(tenancy::Resource::kRetainedStore);
  }
}

TEST_F(TenantShares, AtTheQuotaAWillIsDeliveredAndReplacesAValueButAddsNoTopic) {
  Start(1000);
  Publish("loud", 1, 1, true);
  Publish("loud", 1, 1000, true);
  Join("loud", "away", "+", true).Close();
  for (const auto& [topic, qos] : {std::pair{"a", QoS::k1}, {"b", QoS::k2}, {"t/0", QoS::k1}}) {
    mqtt::Connect connect = MakeConnect("device");
    connect.will = {topic, mqtt::AsBytes("gone"), qos, true, 0, {}};
    Knock("loud", connect).Close();
    Pass();
  }
  EXPECT_THAT(Drain(Join("loud", "away", {}, true)), ElementsAre("a", "b"));
  EXPECT_THAT(Drain(Join("loud", "late", "+")), SizeIs(0));
  EXPECT_EQ(rig_->Dropped(DropReason::kTenantFull), 2U);
  EXPECT_EQ(rig_->Dropped(DropReason::kQuota), 0U);
  EXPECT_EQ(Join("loud", "late", "t/0").TakePublishes().at(0).payload, "gone");
}

TEST_F(TenantShares, FarBeyondTheQuotaWillsAndDeletionsAreNotQueued) {
  Start(1000);
  Join("loud", "away", "#", true).Close();
  Peer& live = Join("loud", "live", "#");
  tenancy::Ledger& ledger = rig_->store().shared().ledger;
  ASSERT_TRUE(ledger.AddText(*ledger.Find("loud"), 100'000'000, UINT64_MAX, 0));
  Pass();
  mqtt::Connect connect = MakeConnect("device");
  connect.will = {"will", mqtt::AsBytes("gone"), QoS::k1, false, 0, {}};
  Knock("loud", connect).Close();
  EXPECT_EQ(Publish("loud", 1, 0, true), 1);
  EXPECT_THAT(live.TakePublishes(), SizeIs(2));
  EXPECT_EQ(GetStored("sessions"), 0U);
}

TEST_F(TenantShares, CopiesInAGlobalSessionCountUntilTheyAreConsumed) {
  Start(10'000);
  Join("", "backend", "$tenant/+/t/#", true).Close();
  EXPECT_EQ(Publish("loud", 20, 900), 10);
  EXPECT_EQ(GetStored("global_copies") / 1000, 10U);
  EXPECT_THAT(Drain(Join("", "backend", {}, true)), SizeIs(10));
  EXPECT_EQ(GetStored("global_copies"), 0U);
}

TEST_F(TenantShares, CopiesForACleanGlobalClientCountAndStayWithinTheShareOfMemory) {
  Start(10'000);
  Peer& gone = Join("", "backend", "$tenant/+/t/#");
  EXPECT_LT(Publish("loud", 20, 900), 15);
  gone.Close();
  EXPECT_EQ(GetStored("clients"), 0U);

  options_.settings.max_packet_size = 100'000;
  pressure_.budget_bytes.Set(1'200'000);
  Start();
  Peer& backend = Join("", "backend", "$tenant/+/t/#");
  Publish("loud", 30, 20'000);
  EXPECT_LT(GetStored("clients"), 330'000U);
  Publish("quiet", 3, 20'000);
  EXPECT_THAT(Drain(backend, "$tenant/quiet/"), SizeIs(3));
  EXPECT_EQ(GetStored("clients"), 0U);
}

TEST_F(TenantShares, ABurstPaysForWhatWaitsBehindItAtALaggingBackEnd) {
  for (const std::string kind : {"clean", "durable", "queue"}) {
    SCOPED_TRACE(kind);
    Start(200'000, 10'000);
    if (kind == "queue") DefineGlobal(/*is_queue=*/true, streams::kNever, 1, 300'000);
    Peer& backend =
        Join("", "backend", kind == "queue" ? "$queue/all" : "$tenant/+/t/#", kind == "durable");
    EXPECT_LT(Publish("loud", 220, 1000), 220);
    int accepted = 0;
    int arrived = 0;
    for (int round = 0; round < 120; ++round) {
      for (int i = 0; i < 3; ++i) {
        const auto some = backend.TakePublishes();
        ASSERT_THAT(some, SizeIs(1));
        arrived += some[0].topic.starts_with("$tenant/quiet/") ? 1 : 0;
        backend.Acknowledge(some);
        Pass(1);
      }
      accepted += Publish("quiet", 1, 1000);
      Publish("loud", 3, 1000);
    }
    EXPECT_EQ(accepted, 120);
    const int waiting = accepted - arrived;
    EXPECT_GT(waiting, 40);  // four times its quota

    // While the back end stands still, each pays for what it adds.
    const int added = Publish("quiet", 20, 1000);
    EXPECT_THAT(added, testing::AllOf(testing::Gt(5), testing::Lt(13)));
    EXPECT_THAT(Drain(backend, "$tenant/quiet/"), SizeIs(waiting + added));
    EXPECT_EQ(GetStored("clients") + GetStored("global_copies"), 0U);
    EXPECT_EQ(Publish("quiet", 1, 1000), 1);
  }
}

TEST_F(TenantShares, AShareThatOneBackEndFillsDropsNothingThatIsPaidForAtAnother) {
  options_.settings.max_packet_size = 100'000;
  options_.settings.queue_full = config::QueueFull::kDropOldest;
  pressure_.budget_bytes.Set(1'200'000);
  Start();
  Peer& lagging = Join("", "lagging", "$tenant/+/t/#");
  Publish("loud", 70, 1000);
  Publish("quiet", 20, 1000);
  for (int i = 0; i < 50; ++i) lagging.Acknowledge(lagging.TakePublishes());
  Peer& stuck = Join("", "stuck", "$tenant/quiet/other");
  Peer& device = Join("quiet", "device");
  for (int i = 0; i < 30; ++i) device.Publish("other", std::string(50'000, 'x'), QoS::k1);
  Publish("quiet", 1);
  EXPECT_THAT(Drain(stuck), SizeIs(testing::Lt(30U)));
  EXPECT_THAT(Drain(lagging, "$tenant/quiet/"), SizeIs(21));
}

TEST_F(TenantShares, NobodyPaysForAnotherTenantsStuckJobs) {
  Start();
  DefineGlobal(/*is_queue=*/true);
  for (int i = 0; i < 10; ++i) Join("", "stuck" + std::to_string(i), "$queue/all");
  Publish("quiet", 10, 1000);
  Peer& worker = Join("", "worker", "$queue/all");
  for (int i = 0; i < 10; ++i) {
    Publish("loud", 3, 1000);
    EXPECT_THAT(Drain(worker), SizeIs(3));
  }
  EXPECT_EQ(GetStored("global_copies"), 0U);
}

TEST_F(TenantShares, ASmallTenantGetsIntoAGlobalSessionThatIsFull) {
  options_.settings.max_queued_bytes = options_.settings.durable_queue_bytes = 20'000;
  for (const bool is_durable : {false, true}) {
    Start();
    Peer& backend = Join("", "backend", "$tenant/+/t/#", is_durable);
    Publish("loud", 3, 25'000);
    Publish("quiet", 5);
    EXPECT_THAT(Drain(backend, "$tenant/quiet/"), SizeIs(5));
  }
}

TEST_F(TenantShares, EachTenantHasTheLimitsOfAGlobalSessionToItself) {
  options_.settings.max_queued_messages = options_.settings.durable_queue_messages = 40;
  for (const auto policy : {config::QueueFull::kRejectNewest, config::QueueFull::kDropOldest}) {
    for (const bool is_durable : {false, true}) {
      options_.settings.queue_full = policy;
      Start();
      Peer& backend = Join("", "backend", "$tenant/+/t/#", is_durable);
      backend.Subscribe("t/#", QoS::k1);
      for (int round = 0; round < 2; ++round) {
        Publish("quiet", 19);
        Publish("", 45);
        Publish("loud", 45);
      }
      const std::vector<std::string> topics = Drain(backend);
      const auto count = [&topics](const char* prefix) {
        return std::ranges::count_if(
            topics, [prefix](const auto& each) { return each.starts_with(prefix); });
      };
      EXPECT_EQ(count("$tenant/quiet/"), 38);
      EXPECT_EQ(count("$tenant/loud/"), 40);
      EXPECT_THAT(count("t/"), testing::AnyOf(40, 41));  // One message is in flight.
      EXPECT_EQ(topics.back().ends_with(std::to_string(topics_ - 1)),
                policy == config::QueueFull::kDropOldest);
    }
  }
}

TEST_F(TenantShares, EachTenantHasTheLimitsOfQos0ToItself) {
  options_.settings.max_queued_messages = 40;
  // With a small budget, the memory for bursts runs out before the queue's limits.
  for (const auto& [is_durable, budget] : {std::pair{false, 0}, {true, 0}, {false, 8'000'000}}) {
    pressure_.budget_bytes.Set(budget);
    Start();
    Peer& backend = Join("", "backend", {}, is_durable);
    backend.Subscribe("$tenant/+/t/#", QoS::k0);
    backend.StopReading();
    Publish("loud", 150, 50'000);
    Publish("quiet", 40);
    EXPECT_GT(rig_->Dropped(DropReason::kSlowSubscriber), 0U);
    backend.GoOnReading();
    EXPECT_THAT(
        backend.TakePublishes(),
        testing::Contains(testing::Field(&Received::topic, testing::StartsWith("$tenant/quiet/")))
            .Times(40));
  }
}

TEST_F(TenantShares, ABacklogOfQos0TakesTurnsWithTheQos1OfOthers) {
  options_.settings.max_queued_messages = 400;
  const std::string payload(10'000, 'x');
  // In each step the back end reads ten such messages. It starts late, so that they back up.
  for (const auto& [is_durable, per_step] : {std::pair{false, 7}, {true, 7}, {false, 20}}) {
    Start();
    Peer& backend = Join("", "backend", "$tenant/+/t/#", is_durable);
    backend.StopReading();
    Peer& loud = Join("loud", "flood");
    Peer& quiet = Join("quiet", "device");
    int waiting = 0;
    int sent = 0;
    std::vector<int> numbers;
    const auto consume = [&] {
      const std::vector<Received> received = backend.TakePublishes();
      for (const Received& each : received) {
        if (each.qos == QoS::k0) numbers.push_back(std::stoi(each.payload));
        waiting -= each.qos == QoS::k0 ? 0 : 1;
      }
      backend.Acknowledge(received);
      Pass(1);
    };
    for (int step = 0; step < 200; ++step) {
      for (int i = 0; i < per_step; ++i) loud.Publish("t/flood", std::to_string(sent++) + payload);
      if (step % 5 == 0) {
        quiet.Publish("t/value", "x", QoS::k1);
        ASSERT_LE(++waiting, 10) << step;
      }
      if (step >= 30) backend.ReadAtMost(10 * payload.size());
      consume();
    }
    backend.GoOnReading();
    for (int step = 0; step < 20; ++step) consume();
    EXPECT_EQ(waiting, 0);
    EXPECT_TRUE(std::ranges::is_sorted(numbers));
    EXPECT_EQ(numbers.size() + rig_->Dropped(DropReason::kSlowSubscriber), sent);
    EXPECT_GE(numbers.size(), 200U * 7);
  }
}

TEST_F(TenantShares, ARetainedValuePassesNoQos0ThatWaitsForItsTurn) {
  for (const bool is_durable : {false, true}) {
    Start();
    Peer& backend = Join("", "backend", "$tenant/+/t/#", is_durable);
    Peer& device = Join("loud", "device");
    device.Publish("state", "new", QoS::k1, /*retain=*/true);
    device.Publish("t/first", "x", QoS::k1);
    Pass();
    const std::vector<Received> first = backend.TakePublishes();
    backend.StopReading();
    for (int i = 0; i < 40; ++i) {
      device.Publish("t/flood", std::string(50'000, 'x'));
      Pass(1);
    }
    backend.GoOnReading();
    const std::size_t written = backend.TakePublishes().size();
    ASSERT_LT(written, 40U);
    backend.Subscribe("$tenant/loud/state", QoS::k1);
    backend.Acknowledge(first);
    Pass();
    const std::vector<Received> rest = backend.TakePublishes();
    ASSERT_THAT(rest, SizeIs(40 - written + 1));
    EXPECT_TRUE(rest.back().retain);
  }
}

TEST_F(TenantShares, ASingleQos1GetsItsTurnAlsoAfterTheBurstHasEnded) {
  for (const auto& [is_durable, window] :
       {std::pair{false, 1}, {true, 1}, {false, 20}, {true, 20}}) {
    window_ = static_cast<std::uint16_t>(window);
    Start();
    Peer& backend = Join("", "backend", "$tenant/+/t/#", is_durable);
    backend.StopReading();
    Peer& loud = Join("loud", "burst");
    for (int i = 0; i < 60; ++i) loud.Publish("t/burst", std::string(50'000, 'x'));
    Publish("quiet", 1);
    Pass(12);
    backend.GoOnReading();
    const std::vector<Received> received = backend.TakePublishes();
    EXPECT_LT(std::ranges::find(received, QoS::k1, &Received::qos) - received.begin(), 40);
  }
}

TEST_F(TenantShares, Qos0DoesNotWaitForAClientThatOnlyAcknowledgesLate) {
  Start();
  Peer& backend = Join("", "backend", "$tenant/+/t/#");
  Publish("loud", 3);
  ASSERT_THAT(backend.TakePublishes(), SizeIs(1));
  Peer& device = Join("quiet", "device");
  for (int i = 0; i < 40; ++i) {
    device.Publish("t/value", std::string(10'000, 'x'));
    ASSERT_THAT(backend.TakePublishes(), SizeIs(1));
    Pass(1);
  }
}

TEST_F(TenantShares, AGlobalQueueRefusesOnlyTheTenantThatFillsItEvenByABurst) {
  Start();
  DefineGlobal(/*is_queue=*/true);
  Peer& burst = Join("loud", "burst");
  rig_->HoldStore();
  for (int i = 0; i < 50; ++i) burst.Publish("t/burst", std::string(3000, 'x'), QoS::k1);
  rig_->ReleaseStore();
  EXPECT_EQ(Publish("quiet", 5, 3000), 5);
  EXPECT_EQ(Publish("loud", 1), 0);
  ExpectExceeded(tenancy::Resource::kGlobalStream);
  EXPECT_GT(GetStored("global_copies"), 150'000U);

  EXPECT_THAT(Drain(Join("", "worker", "$queue/all")), SizeIs(55));
  EXPECT_EQ(GetStored("global_copies"), 0U);
  EXPECT_EQ(Publish("loud", 1), 1);
}

TEST_F(TenantShares, FinishedJobsBehindAnotherTenantsOpenJobDoNotCount) {
  Start();
  DefineGlobal(/*is_queue=*/true);
  Join("", "stuck", "$queue/all");
  Publish("quiet", 1);
  Publish("loud", 10, 1000);
  EXPECT_THAT(Drain(Join("", "worker", "$queue/all")), SizeIs(10));
  EXPECT_EQ(GetStored("global_copies"), 0U);
}

TEST_F(TenantShares, IfTheQuotasFitAStreamOneBusyTopicDisplacesNothingFromItsPartition) {
  Start(50'000, 50'000);
  DefineGlobal(/*is_queue=*/false, 1'000'000, 4);
  Publish("quiet", 20);
  Peer& busy = Join("loud", "busy");
  for (int i = 0; i < 45; ++i) {
    busy.Publish("t/one", std::string(1000, 'x'), QoS::k1);
    Pass(1);
  }
  EXPECT_EQ(Publish("quiet", 20), 20);
  EXPECT_THAT(Drain(Join("", "reader", "$stream/all@earliest"), "$tenant/quiet/"), SizeIs(40));
}

TEST_F(TenantShares, AFullTenantDoesNotDisconnectAGlobalClientOfMqtt3) {
  Start(1);
  Publish("loud", 1, 1, true);
  Peer& device = Join("quiet", "device", "#");
  rig_->UseListener({.policy = {true}});
  Peer& backend = rig_->Connect("backend", mqtt::Version::k311);
  for (const char* topic : {"$tenant/loud/c", "$tenant/quiet/c"})
    backend.Publish(topic, "x", QoS::k1);
  EXPECT_THAT(Drain(device), ElementsAre("c"));
  EXPECT_EQ(rig_->Dropped(DropReason::kTenantFull), 1U);
}

TEST_F(TenantShares, ADeletionBehindARefusedPublishOfMqtt3TakesEffectUnanswered) {
  Start(1);
  Publish("loud", 1, 1, true);
  Peer& device = rig_->Connect("device", mqtt::Version::k311);
  device.Publish("status", "online", QoS::k1);
  device.Publish("t/0", "", QoS::k1, true);
  EXPECT_FALSE(device.TakeAck());
  rig_->Pass(std::chrono::seconds(2));
  EXPECT_EQ(GetStored("retained"), 0U);
}

TEST_F(TenantShares, ARefusedConsumerOfMqtt3StaysUntilItHasAcknowledgedItsBatch) {
  for (const bool acknowledges : {true, false}) {
    Start(10'000);
    rig_->UseListener({.policy = {true}, .tenant = "loud"});
    mqtt::Connect connect;
    connect.version = mqtt::Version::k311;
    connect.client_id = "worker";
    connect.clean_start = false;
    connect.keep_alive_s = 60;
    Peer& worker = rig_->Connect(connect);
    worker.Subscribe("#", QoS::k1);
    EXPECT_LT(Publish("loud", 20, 1000), 20);
    worker.Publish("result", "x", QoS::k1);
    rig_->Pass(std::chrono::seconds(100));
    ASSERT_FALSE(worker.closed());
    if (acknowledges) worker.Acknowledge(worker.TakePublishes());
    rig_->Pass(std::chrono::seconds(acknowledges ? 2 : 202));
    EXPECT_TRUE(worker.closed());
    EXPECT_EQ(Publish("loud", 1), acknowledges ? 1 : 0);
  }
}

TEST(TenantShare, TwentyLargeTenantsInARowLeaveRoom) {
  std::uint64_t total = 0;
  std::uint64_t own = 0;
  for (int tenant = 0; tenant <= 20; ++tenant) {
    for (own = 0; !tenancy::ExceedsShare(own + 1, total + 1, 500'000); ++own) ++total;
  }
  EXPECT_GT(own, 100U);
}

TEST_F(TenantShares, AGlobalHistoryCountsOnlyIfItAges) {
  Start(10'000);
  DefineGlobal(/*is_queue=*/false, 10'000);
  EXPECT_LT(Publish("loud", 20, 1000), 12);
  const std::uint64_t full = GetStored("global_copies");
  Join("loud", "sensor").Publish("t/0", "QoS 0 is not kept either");
  EXPECT_EQ(GetStored("global_copies"), full);
  rig_->Pass(std::chrono::seconds(12));
  EXPECT_EQ(GetStored("global_copies"), 0U);

  Start(10'000);
  DefineGlobal(/*is_queue=*/false);
  EXPECT_EQ(Publish("loud", 20, 1000), 20);
}

}  // namespace
}  // namespace tern::session
