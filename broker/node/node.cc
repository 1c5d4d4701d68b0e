#include "broker/node/node.h"

#include <algorithm>
#include <functional>
#include <random>
#include <string>
#include <thread>
#include <utility>

#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/explain/explain_calls.h"
#include "broker/admin/handlers/bridge_calls.h"
#include "broker/admin/handlers/config_calls.h"
#include "broker/admin/handlers/dynamic_security.h"
#include "broker/admin/handlers/hook_calls.h"
#include "broker/admin/handlers/quorum_calls.h"
#include "broker/admin/handlers/split_calls.h"
#include "broker/admin/handlers/topic_metrics_calls.h"
#include "broker/admin/search/coordinator.h"
#include "broker/admin/sinks/sink_calls.h"
#include "broker/admin/streams/definition_calls.h"
#include "broker/admin/streams/stream_calls.h"
#include "broker/admin/tenants/tenant_service.h"
#include "broker/admission/allocator.h"
#include "broker/admission/code_pages.h"
#include "broker/admission/process_limits.h"
#include "broker/config/field.h"
#include "broker/node/admission_of.h"
#include "broker/node/cluster_settings.h"
#include "broker/node/hook_setup.h"
#include "broker/session/streams/stream_subscriptions.h"
#include "storage/base/log.h"

namespace tern::node {

namespace {

// Secret numbers: client identifiers, shared picks.
std::uint64_t RandomSeed() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

std::uint32_t ReactorCount(const config::Node& settings) {
  if (settings.threads != 0) return settings.threads;
  // One number is the admin API's.
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(
      admission::ReadProcessLimits().cpus, net::ConnectionHandle::kReactorsMax - 1));
}

std::uint32_t CountStoreWorkers(const config::Node& settings) {
  if (settings.workers != 0) return settings.workers;
  constexpr std::uint32_t kDefaultWorkersMax = 8;
  return std::clamp<std::uint32_t>(ReactorCount(settings) / 4, 1, kDefaultWorkersMax);
}

net::ReactorOptions OptionsOf(const config::Mqtt& mqtt) {
  net::ReactorOptions options;
  options.limits.output_high_water = mqtt.output_high_water;
  options.limits.output_low_water = mqtt.output_high_water / 4;
  options.limits.output_bytes_max = mqtt.max_output_bytes;
  options.limits.unit_bytes_max = mqtt.max_packet_size + session::kBridgePacketSlack;
  return options;
}

std::uint32_t HandshakerCount(const config::Node& settings, std::size_t reactors) {
  if (settings.handshake_threads != 0) return settings.handshake_threads;
  return static_cast<std::uint32_t>((reactors + 3) / 4);
}

// The loops run on the steady clock.
std::int64_t ReadWallOffsetMs() {
  const auto offset = std::chrono::system_clock::now().time_since_epoch() -
                      std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(offset).count();
}

// The reactors' histories may take a 128th of the memory budget, and so may the shards'.
std::size_t CountHistoryClients(const config::Node& settings) {
  return admission::BudgetOf(settings.memory) / 128 / session::ClientHistory::kBytesPerClient;
}

replica::StoreOptions MakeStoreOptions(const config::Settings& settings) {
  return {.leader = {.seed = RandomSeed(),
                     .wall_offset_ms = &ReadWallOffsetMs,
                     .history_clients = std::min(replica::LeaderOptions().history_clients,
                                                 CountHistoryClients(settings.node)),
                     .read_wall_us = &session::ReadWallTimeUs},
          .queue_memory = settings.storage.queue_memory};
}

void WatchStoreDrops(const replica::ShardLoops& store, hook::Hooks& hooks) {
  for (const auto& each : store.all()) {
    for (std::size_t i = 0; i < session::kDropReasons; ++i) {
      hooks.WatchDrops(ToString(static_cast<session::DropReason>(i)), each->counters().dropped[i]);
    }
  }
}

}  // namespace

Node::Node(const config::Settings& settings, std::shared_ptr<const auth::AccessSet> access,
           Storage& storage, Configuration* configuration, std::unique_ptr<AdminPort> admin_port)
    : settings_(settings),
      storage_(storage),
      configuration_(configuration),
      file_budget_(PlanFileBudget(settings)),
      listeners_(settings.listeners),
      entrance_(EntranceOptionsOf(settings.limits, RandomSeed()), pressure_),
      guard_(FlappingRuleOf(settings.limits), RandomSeed()),
      hooks_(MakeHookDefinitions(settings, storage.node_name()), settings.mqtt),
      index_(epochs_),
      authority_(settings.auth, std::move(access), nullptr, hooks_.MakeLoginProvider()),
      peers_(MakePeers(settings, storage, disk_)),
      store_({epochs_,
              index_,
              settings.mqtt,
              storage.data().identity().shards,
              CountStoreWorkers(settings.node),
              MakeStoreOptions(settings),
              {},
              replica::AlignToWallClock(
                  std::chrono::nanoseconds(settings.storage.group_commit).count()),
              peers_->environment(),
              FormatsOf(settings.cluster),
              replica::PlanShardCapacity(storage.data(), settings.cluster.shards,
                                         /*is_standalone=*/peers_->environment() == nullptr)},
             [this](net::Loop& loop, group::Transport* transport) {
               return std::make_unique<replica::ShardGroups>(loop, storage_.backing(),
                                                             peers_->GetGroupPeers(transport));
             }),
      admin_(admin_port ? std::move(admin_port) : std::make_unique<AdminPort>(settings)) {
  peers_->Attach(store_);
  authority_.UseAccounts(accounts_.source());
  store_.WatchResources(pressure_, disk_);
  store_.Guard([this](net::Loop& loop) { return authority_.GateOn(loop); });
  WatchStoreDrops(store_, hooks_);
  const Peers::ReactorNumbers numbers = peers_->GetReactorNumbers();
  const std::uint32_t count = std::min(ReactorCount(settings.node), numbers.count_max);
  net::ReactorOptions options = OptionsOf(settings.mqtt);
  options.licence = peers_->lease();
  const admission::MemoryPlan memory = PlanMemory(settings.node);
  std::vector<session::Sessions*> all;
  for (std::uint32_t id = 0; id < count; ++id) {
    auto& reactor =
        reactors_.emplace_back(std::make_unique<net::Reactor>(numbers.first + id, options));
    // The link is asked first at the end of a turn, then the sessions pass their quiet point.
    links_.push_back(std::make_unique<replica::StoreLink>(*reactor, store_, &pressure_));
    links_.back()->UseGroupCommit();
    session::Sessions::Environment environment{*reactor,
                                               settings.mqtt,
                                               epochs_,
                                               index_,
                                               authority_.GateOn(*reactor),
                                               RandomSeed(),
                                               auth::ListenerPolicy{},
                                               settings.auth.deny_3_1_1 == config::Denied::kClose};
    environment.guard = &guard_;
    environment.pressure = &pressure_;
    environment.door = &entrance_;
    environment.handoff_bytes_max = memory.handoff_bytes;
    environment.publish_bytes_max = memory.publish_bytes / count;
    environment.reactors = count;
    environment.stream_page_bytes = memory.stream_page_bytes / count;
    environment.resumed_clients_max =
        std::max<std::size_t>(environment.resumed_clients_max, memory.resumed_clients / count);
    environment.history_clients = std::clamp<std::size_t>(
        CountHistoryClients(settings.node) / count, 16, environment.history_clients);
    environment.disk = &disk_;
    environment.presence = &settings.presence;
    environment.hooks = &hooks_;
    environment.rates = PublishRatesOf(settings.limits);
    environment.protect_sessions = settings.auth.protect_sessions;
    environment.drop_denied_wills = settings.auth.deny_will == config::Denied::kDrop;
    environment.requires_tenant = settings.tenancy.required;
    environment.expects_tenants =
        settings.tenancy.required || settings.tenancy.auto_create || !settings.tenants.empty();
    if (settings.tenancy.auto_create) {
      environment.create_tenant = [this](std::string tenant, admin::TenantCreator::Done done) {
        tenant_creator_->Create(std::move(tenant), std::move(done));
      };
    }
    route_links_.push_back(peers_->LinkRoutes(environment));
    sessions_.push_back(std::make_unique<session::Sessions>(environment));
    all.push_back(sessions_.back().get());
  }
  for (std::uint32_t id = 0; id < count; ++id) {
    sessions_[id]->Wire(*links_[id], all);
    store_.AddReactor(*sessions_[id]);
    peers_->AddReactor(*sessions_[id]);
  }
  dialer_ = net::MakeDialer();
  bridges_ = std::make_unique<bridge::Bridges>(
      all, bridge::Environment{*dialer_, home::ToText(storage.data().identity().cluster),
                               RandomSeed(), [this] { return WhyBridgesAreBlocked(); },
                               &bridge::MakeSocketPair, peers_->lease()});
  calls_ = std::make_unique<admin::NodeCalls>(
      storage_.membership() ? storage_.membership()->self.name : settings.node.name,
      admin::StoreClient::Environment{store_, sessions_, epochs_, index_, settings.mqtt,
                                      RandomSeed()},
      disk_, accounts_.source());
  cluster_ = std::make_unique<admin::Cluster>(calls_->name(), store_.map(), store_.shared().shards,
                                              peers_->MakeNodeList(calls_->name()));
  rebalance_ = std::make_unique<admin::RebalanceService>(*cluster_);
  accounts_.Attach({calls_.get(), peers_->lease(), storage.has_account_group(),
                    [this] { return storage_.RecordAccountGroup(); },
                    [this](const std::string& user_name) { return HasOtherLogin(user_name); },
                    [this](const auth::User& user) { return MayBecomeGlobal(user); }});
  disk_.SetFanOut(store_.map().capacity, reactors_.size());
  MakeDefinitionServices();
  std::vector<std::string> problems;  // in the log
  SetBanFile(settings.limits.ban_file);
  ban_file_.Reload(problems);
}

// One that could not start has opened its store: it ends as in Stop(), while what it speaks to is
// there. The journal reports to the store until it is closed.
Node::~Node() {
  admin_->Close();
  hooks_.Stop({});
  sinks_.Configure({});
  store_.Stop();
  peers_->Stop();
  storage_.Close();
}

admission::DiskWatch::Device Node::MakeDiskDevice() {
  const auto get_working_bytes = [this] {
    return storage_.GetWorkingBytes(static_cast<std::uint64_t>(pressure_.log_bytes.Value()));
  };
  const auto reclaim = [this] {
    store_.PostToAll([](replica::ShardLoop& loop) { loop.hosting().host()->HastenCheckpoint(); });
    storage_.ScheduleCompaction();
  };
  const auto limits_cluster = [this](std::uint64_t free_bytes) {
    return serving_ && peers_->lease() != nullptr &&
           admission::RaisesDiskAlarm(
               storage_.DescribeFullDisk(free_bytes), storage_.ReadCapacity(),
               {.is_drained = peers_->is_drained(), .is_catching_up = !peers_->CheckCatchUp().ok});
  };
  return {[this] { return storage_.FreeBytes(); }, [this] { return storage_.WaitsForRoom(); },
          get_working_bytes, reclaim, limits_cluster};
}

void Node::MakeDefinitionServices() {
  definitions_ = std::make_unique<admin::DefinitionService>(*calls_, *cluster_, accounts_, [this] {
    return config::NodeCapacity{
        storage_.GetUsableBytes(), memory_watch_->budget_bytes(),
        config::GetConnectionLimit(settings_, file_budget_.client_fd_limit)};
  });
  tenants_ = std::make_unique<admin::TenantService>(*calls_, *cluster_, accounts_, *definitions_,
                                                    settings_);
  tenants_->SetDefaults(settings_.tenancy.defaults);
  tenant_creator_ = std::make_unique<admin::TenantCreator>(*tenants_);
  tenant_deleter_ = std::make_unique<admin::TenantDeleter>(*tenants_, *cluster_);
  file_definitions_ = std::make_unique<admin::FileDefinitions>(
      *definitions_, accounts_.source(),
      [this](auto edits) {
        std::vector<std::string> logged;
        return tenants_->ChangeAndWarn(std::move(edits), logged);
      },
      settings_);
}

bool Node::Start(const std::function<bool()>& stopped) {
  // The reactors have their descriptors by now. Without room, the store would fail less clearly.
  RequireRoomForClients(file_budget_);
  ProtectStateTopics(settings_.bridges);
  admin::CountTopics(settings_.admin.topic_metrics, *calls_, topic_metrics_);
  store_.Open();
  std::vector<net::Reactor*> reactors;
  for (const auto& reactor : reactors_) reactors.push_back(reactor.get());
  std::vector<net::Handshaker*> handshakers = MakeHandshakers(reactors);
  net::AcceptorOptions acceptor_options;
  acceptor_options.door = &entrance_;
  acceptor_options.client_fd_limit = file_budget_.client_fd_limit;
  acceptor_ = std::make_unique<net::Acceptor>(std::move(reactors), acceptor_options,
                                              std::move(handshakers));
  admission::MemoryWatch::Memory memory = admission::MemoryWatch::OfProcess();
  memory.give_back = [this, trim_heap = memory.give_back] {
    // Otherwise only the next change frees removed filters, and rejected clients make none.
    index_.Reclaim();
    storage_.data().tables().ReleaseCache();
    trim_heap();
  };
  memory.wake_store = [this] { store_.Wake(); };
  memory_watch_ = std::make_unique<admission::MemoryWatch>(
      *acceptor_, admission::BudgetOf(settings_.node.memory), pressure_, std::move(memory));
  memory_watch_->Begin();
  disk_watch_ = std::make_unique<admission::DiskWatch>(*acceptor_, settings_.storage.free_bytes_min,
                                                       disk_, MakeDiskDevice());
  disk_watch_->Begin();
  LogResourceLimits();
  if (!peers_->Join(*admin_, stopped)) return false;
  storage_.NoteConverted();
  if (!settings_.auth.dynamic_security_file.empty()) {
    store_.Start();
    const auto set_phase = [this](std::string phase) { admin_->SetPhase(std::move(phase)); };
    const auto poll = [this] { LookForPlace(); };
    if (!admin::ImportDynamicSecurity(settings_, accounts_, set_phase, stopped, poll)) return false;
  }
  OpenListeners();
  return true;
}

void Node::LogResourceLimits() const {
  const admission::ResourceLimits limits = admission::ReadProcessLimits();
  log::Info("resource limits", {{"cpus", limits.cpus},
                                {"reactors", reactors_.size()},
                                {"memory_bytes", limits.memory_bytes},
                                {"memory_budget_bytes", memory_watch_->budget_bytes()},
                                {"open_files", file_budget_.limit},
                                {"reserved_files", file_budget_.reserve},
                                {"shard_threads", store_.all().size()}});
  if (store_.all().size() > 4 * limits.cpus) {
    log::Warn(
        "there are many more shard threads than CPUs, which slows this node and can cost it its "
        "serving lease; lower node.workers",
        {{"shard_threads", store_.all().size()}, {"cpus", limits.cpus}});
  }
  if (memory_watch_->budget_bytes() > limits.memory_bytes) {
    log::Warn(
        "node.memory exceeds the memory that this process may use, so it can be killed before "
        "backpressure starts; lower node.memory",
        {{"budget_bytes", memory_watch_->budget_bytes()}, {"memory_bytes", limits.memory_bytes}});
  }
  if (file_budget_.reserve < file_budget_.wanted_reserve) {
    log::Warn(
        "the limit on open files is too low for a full reserve for storage, peers and the admin "
        "port; raise the hard limit (ulimit -n, LimitNOFILE, --ulimit nofile)",
        {{"open_files", file_budget_.limit},
         {"reserved_files", file_budget_.reserve},
         {"wanted", file_budget_.wanted_reserve}});
  }
}

void Node::SampleOverview() {
  store_watch_.Poll();
  expiry_watch_.Poll();
  overview_->Poll();
  topic_metrics_.Sample(admin::TopicMetrics::Clock::now());
}

void Node::CheckShardSetting() {
  if (has_checked_shards_ || !Ready().ok) return;
  has_checked_shards_ = true;
  const std::uint32_t configured = settings_.cluster.shards;
  const std::uint32_t shards = store_.target_shards();
  if (configured == shards || configured == 2 * shards) return;
  log::Warn("cluster.shards is ignored; set it to the current number, or to twice that for a split",
            {{"configured", configured}, {"shards", shards}});
}

void Node::UpdateScheduling() {
  admission::PublishTotals publishes;
  for (const auto& sessions : sessions_) {
    const HistogramSnapshot acknowledged = sessions->counters().publish_ack_durable.Snapshot();
    for (const std::uint64_t count : acknowledged.counts) publishes.count += count;
    publishes.latency_s += acknowledged.sum;
  }
  scheduling_.Update(publishes, admission::BatchScheduling::Clock::now());
}

admin::StatusSources Node::GetStatusSources() {
  // Nodes that are ready only as the last resort would otherwise make each other unready again.
  const auto check = [this] {
    const admin::Health health = Ready();
    const std::string lag = health.ok ? peers_->CheckCatchUp().reason : "";
    return lag.empty() ? health : admin::Health{false, lag};
  };
  return {*calls_, peers_->lease(), check};
}

ExpiryWatch::Layers Node::ListTlsLayers() const {
  ExpiryWatch::Layers layers;
  const auto add = [&layers](const config::HostPort& bind, const tls::TlsLayer* layer) {
    if (layer != nullptr) layers.emplace_back(config::FormatHostPort(bind), layer);
  };
  for (std::size_t i = 0; i < settings_.listeners.size() && !is_arbiter(); ++i) {
    add(settings_.listeners[i].bind, listeners_.tls_layer(i));
  }
  add(settings_.admin.http, admin_->tls_layer());
  return layers;
}

void Node::ReadServiceFacts(admin::NodeFacts& facts) const {
  facts.waits = store_watch_.ListWaits();
  if (serving_) facts.unready_reason = readiness_->Check();
  if (const admin::QuorumWatch* const quorum = peers_->quorum()) {
    facts.has_lease = peers_->lease()->Good();
    facts.reachable = quorum->GetStatus().reachable;
    facts.broken_links = quorum->ListBrokenLinks();
    if (serving_ && facts.has_lease) facts.catch_up = peers_->CheckCatchUp().reason;
    for (const auto& loop : store_.all())
      facts.discarded_snapshots += loop->cluster()->transfers().received().unstored.Value();
  }
  facts.expiring = expiry_watch_.ListExpiring();
  for (const auto& [address, layer] : ListTlsLayers()) {
    if (layer->stale()) facts.invalid_tls_listeners.push_back(address);
  }
  facts.is_auth_breaker_open =
      authority_.http() != nullptr && authority_.http()->counters().open.Value() != 0;
  facts.has_refused_files = access_files_.is_refused() || ban_file_.is_refused() ||
                            admin_->HasRefusedFiles() ||
                            (configuration_ != nullptr && configuration_->is_refused());
  facts.hooks = admin::DescribeHooks(settings_.hooks, hooks_);
  facts.unapplied_definitions = file_definitions_->ListProblems();
  for (const config::Listener& listener : settings_.listeners) {
    if (tenancy::IsValidName(listener.tenant) && !settings_.tenancy.auto_create &&
        calls_->GetAccounts()->tenants.Find(listener.tenant) == nullptr) {
      facts.unknown_tenants[config::FormatHostPort(listener.bind)] = listener.tenant;
    }
  }
  facts.stream_excess = definitions_->ExplainDiskExcess();
  facts.bridges = admin::DescribeBridges(calls_->name(), *bridges_);
}

metrics::NodeSources Node::GetMetricSources() {
  return {reactors_,
          sessions_,
          handshakers_,
          *acceptor_,
          authority_,
          hooks_,
          *bridges_,
          store_,
          storage_.data(),
          storage_.io(),
          entrance_,
          guard_,
          *memory_watch_,
          *disk_watch_,
          disk_,
          scheduling_,
          *calls_,
          *overview_,
          peers_->environment(),
          peers_->quorum(),
          file_budget_.reserve,
          sinks_,
          [this] { return CountFailedReloads(); }};
}

std::vector<std::string> Node::BindPorts() {
  std::vector<std::string> addresses;
  for (const config::Listener& listener : settings_.listeners) {
    factories_.push_back(std::make_unique<HomeFactory>(
        sessions_, session::MakeListenerOptions(listener, settings_.auth)));
  }
  std::vector<net::HandlerFactory*> factories;
  for (const auto& factory : factories_) factories.push_back(factory.get());
  for (const net::ListenerOptions& options : listeners_.Options(factories)) {
    if (is_arbiter()) break;
    const std::uint16_t port = acceptor_->Listen(options);
    ports_.push_back(port);
    addresses.push_back(
        config::FormatHostPort({settings_.listeners[addresses.size()].bind.host, port}));
  }
  RequireRoomForClients(file_budget_);
  overview_ = std::make_unique<admin::OverviewService>(
      admin::NodeReporter(GetStatusSources(), settings_.node, *memory_watch_, sinks_,
                          [this](admin::NodeFacts& facts) { ReadServiceFacts(facts); }),
      peers_->quorum(), *cluster_, settings_.mqtt.sys_interval);
  metrics::AddNodeMetrics(metrics_, GetMetricSources());
  listeners_.RegisterMetrics(metrics_);
  store_watch_.RegisterMetrics(metrics_);
  expiry_watch_.RegisterMetrics(metrics_);
  accounts_.RegisterMetrics(metrics_);
  tenant_creator_->RegisterMetrics(metrics_);
  topic_metrics_.RegisterMetrics(metrics_);
  // Other nodes ask this one also where it has no port for people.
  AddCalls();
  if (!settings_.admin.http.empty()) OpenAdminPort();
  expiry_watch_.Configure(settings_, settings_, ListTlsLayers());
  return addresses;
}

void Node::OpenListeners() {
  std::vector<std::string> addresses;
  try {
    addresses = BindPorts();
  } catch (const std::exception& error) {
    // Throws if the cause is a lack of threads, with which gRPC would hang in an orderly stop.
    std::thread([] {}).join();
    throw ListenError(error.what());
  }
  admission::ReleaseCodePages();
  store_.Start();
  store_.PostToAll([](replica::ShardLoop& /*loop*/) { admission::DeferPageRelease(); });
  calls_->Start();
  for (const auto& reactor : reactors_) {
    reactor->PostCall([] { admission::DeferPageRelease(); });
    reactor->Start();
  }
  peers_->SetAnswering(true);
  file_definitions_->Start();
  if (settings_.tenancy.auto_create) tenant_creator_->Start();
  sinks_.Configure(settings_.sinks);
  for (const auto& handshaker : handshakers_) handshaker->Start();
  acceptor_->Start();
  if (settings_.mqtt.sys_interval.count() != 0) {
    sys_publisher_ = std::make_unique<metrics::SysPublisher>(
        *sessions_[0], metrics::MakeSysTopics(GetMetricSources(), settings_.mqtt.sys_interval));
    sys_publisher_->Start();
  }
  readiness_ = std::make_unique<ReadinessCheck>(
      ReadinessCheck::Sources{*acceptor_, handshakers_, sessions_, store_, listeners_, file_budget_,
                              peers_->lease() == nullptr ? &storage_.data().journal() : nullptr});
  serving_ = true;
  bridges_->Apply(settings_.bridges);
  if (is_arbiter()) log::Info("this node is an arbiter and opens no MQTT listeners");
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    log::Info("listening",
              {{"type", TypeText(settings_.listeners[i].type)}, {"address", addresses[i]}});
  }
}

void Node::AddCalls() {
  admin::Cluster& cluster = *cluster_;
  const admin::StatusSources sources = GetStatusSources();
  calls_->AddTo(cluster);
  admin::AddAccountCalls(accounts_, cluster);
  admin::AddBridgeCalls(*calls_, *bridges_, cluster);
  admin::AddClientShedding(sources, is_arbiter(), cluster);
  admin::AddConfigCalls(
      configuration_, [this] { return file_definitions_->ListUnapplied(); },
      std::bind_front(&admin::FileDefinitions::IsDefined, file_definitions_.get()), cluster);
  admin::AddDefinitionCalls(*definitions_, cluster);
  admin::AddExplainCalls(*calls_, settings_, sinks_, cluster);
  admin::AddFileCalls(*calls_, settings_, file_bans_, cluster);
  admin::AddHookCalls(settings_.hooks, hooks_, cluster);
  admin::AddSearchCalls(*calls_, cluster);
  admin::AddShardCalls(sources, cluster);
  admin::AddSplitCalls(*calls_, settings_, *memory_watch_, cluster);
  admin::AddSinkCalls(*calls_, sinks_, *definitions_, cluster);
  admin::AddStatusCalls(sources, cluster);
  admin::AddStreamBackupCalls(*calls_, cluster);
  admin::AddStreamCalls(*calls_, cluster);
  admin::AddTenantCalls(*tenants_, cluster);
  admin::AddTopicMetricsCall(topic_metrics_, cluster);
  peers_->UseCalls(cluster);
}

void Node::OpenAdminPort() {
  admin::Api::QuorumStage report_quorum;
  if (const admin::QuorumWatch* const quorum = peers_->quorum()) {
    report_quorum = std::bind_front(admin::RunAndReportQuorum, std::cref(*quorum));
  }
  api_ = std::make_unique<admin::Api>(cluster_->table(), nullptr, &accounts_.source(),
                                      std::move(report_quorum));
  admin_->Open();
  admin_->RegisterMetrics(metrics_);
  admin::Probes probes;
  probes.healthy = [this] { return Ready(); };
  // ternctl health looks for the beginning of the reason.
  probes.ready = [this] {
    return is_arbiter() ? admin::Health{false, "this node is an arbiter: it accepts no clients"}
                        : Ready();
  };
  admin_->Serve(metrics_, std::move(probes), api_.get());
}

std::vector<net::Handshaker*> Node::MakeHandshakers(const std::vector<net::Reactor*>& reactors) {
  const std::uint32_t count = HandshakerCount(settings_.node, reactors.size());
  net::HandshakerOptions options;
  options.door = &entrance_;
  options.at_once = std::max(1U, settings_.node.max_handshakes / count);
  std::vector<net::Handshaker*> all;
  for (std::uint32_t id = 0; id < count; ++id) {
    handshakers_.push_back(std::make_unique<net::Handshaker>(id, reactors, options));
    all.push_back(handshakers_.back().get());
  }
  return all;
}

void Node::MaybeBeginShutdownDrain() {
  constexpr auto kTimePerClientMax = std::chrono::milliseconds(20);
  std::int64_t clients = 0;
  for (const auto& sessions : sessions_) clients += sessions->counters().connected.Value();
  const auto duration = std::min<std::chrono::milliseconds>(settings_.node.shutdown_drain,
                                                            clients * kTimePerClientMax);
  if (duration < std::chrono::seconds(1) || !peers_->CanHandOverClients()) return;
  log::Info("disconnecting clients gradually; a second signal stops the node at once",
            {{"clients", clients}, {"duration_ms", duration.count()}});
  // Load balancers retry a refused connection elsewhere, while some clients give up for good after
  // a refusal in the CONNACK.
  acceptor_->CloseListeners();
  peers_->BeginShutdownDrain(duration);
}

void Node::Stop() {
  serving_ = false;
  acceptor_->RequestStop();
  acceptor_->Join();
  for (const auto& handshaker : handshakers_) handshaker->RequestStop();
  for (const auto& handshaker : handshakers_) handshaker->Join();
  // While everybody still answers; but this thread reloads nothing any more.
  if (configuration_ != nullptr) configuration_->Stop();
  if (api_ != nullptr) api_->Close();
  tenant_deleter_->Stop();
  tenant_creator_->Stop();
  file_definitions_->Stop();
  peers_->SetAnswering(false);
  calls_->Stop();
  for (const auto& reactor : reactors_) reactor->RequestStop();
  for (const auto& reactor : reactors_) reactor->Join();
  hooks_.Stop();
  authority_.Stop();
  sinks_.Configure({});
  peers_->Leave();
  store_.Stop();
  peers_->Stop();
  admin_->Close();
}

std::string_view Node::WhyBridgesAreBlocked() {
  if (is_arbiter()) return "this node is an arbiter";
  if (peers_->is_drained()) return "this node is drained";
  return {};
}

admin::Health Node::Ready() const {
  if (!serving_) return {false, "not listening"};
  const admin::Health catch_up = peers_->CheckCatchUp();
  admission::NodeState state{
      peers_->ExplainNotServing(), readiness_->Check(), {catch_up.ok, catch_up.reason}};
  if (disk_.full() || storage_.WaitsForRoom()) {
    state.full_disk =
        storage_.DescribeFullDisk(static_cast<std::uint64_t>(disk_watch_->free_bytes().Value()));
  }
  state.is_memory_full = pressure_.level() == admission::Pressure::kFull;
  state.can_draining_relieve_memory = memory_watch_->CanDrainingRelieve();
  admission::Readiness readiness = admission::JudgeReadiness(state);
  return {readiness.ok, std::move(readiness.reason)};
}

}  // namespace tern::node
