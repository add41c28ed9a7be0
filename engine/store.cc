#include "engine/store.h"

#include <fmt/core.h>

#include <algorithm>
#include <fstream>

#include "aof/write/log_front.h"
#include "engine/acl/default_password.h"
#include "engine/acl/user_file.h"
#include "engine/commands/shared/info_view.h"
#include "engine/commands/spec/absent_commands.h"
#include "engine/config/loss_report.h"
#include "engine/config/memory_rules.h"
#include "engine/config/storage_rules.h"
#include "engine/core/change_feed.h"
#include "engine/core/cluster_role.h"
#include "engine/core/map_keeper.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/applier.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/eviction_cycle.h"
#include "engine/execution/memory/expire_cycle.h"
#include "engine/execution/populate.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/state/invalidations.h"
#include "engine/keyspace/eviction_action.h"
#include "engine/keyspace/policy_states.h"
#include "engine/keyspace/shard_size.h"
#include "engine/module/loaded_modules.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/exposed_files.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/directory/start_advice.h"
#include "engine/persistence/store_persistence.h"
#include "engine/process_host.h"
#include "engine/replication/store_replication.h"
#include "engine/scratch/command_trial.h"
#include "engine/scratch/scratch_store.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/hot_listing.h"
#include "engine/tier/warm_up.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "memtable/json/patterns.h"

namespace holdfast {

namespace {

// Whether all that the directory is wanted for is a place for what does not fit in memory, and
// nobody asked for that by name.
bool SpillsByDefaultAlone(const config::Config& config) {
  return config::Spills(config) && !config.IsSet("eviction-action") &&
         !config::PersistsByItself(config);
}

// As redis-server, a store that keeps nothing starts where it may not write.
void DoWithoutDirectory(const StoreParts& parts) {
  const Status may = DataDirectory::CheckWritable(*parts.file_system, *parts.config);
  if (may) return;
  parts.config->SetDefault("eviction-action", static_cast<int64_t>(config::EvictionAction::kDrop));
  if (parts.logger == nullptr) return;
  parts.logger->Write(
      LogLevel::kWarning,
      fmt::format("All data stays in memory, because the data directory is not writable "
                  "(eviction-action drop): {}",
                  may.error().message));
}

// A store that can keep its data evicts to the disk, one that cannot drops.
Status SettleDefaults(const StoreParts& parts) {
  using config::EvictionAction;
  config::Config& config = *parts.config;
  if (!parts.in_memory && SpillsByDefaultAlone(config)) DoWithoutDirectory(parts);
  if (parts.in_memory) {
    config.SetDefault("eviction-action", static_cast<int64_t>(EvictionAction::kDrop));
    if (config::Spills(config))
      return MakeError(ErrorCode::kInvalidArgument,
                       "eviction-action spill: there is no data directory to spill to");
  }
  config.SetDefault(
      "maxmemory-policy",
      static_cast<int64_t>(config::DefaultPolicy(config.Enum<EvictionAction>("eviction-action"))));
  return {};
}

// While this is true, the store ranks keys by their idle time, as it does without a limit. That
// costs less than the state of an adaptive policy, and keeps OBJECT IDLETIME exact.
bool IsFarFromDerivedLimit(const config::Config& config, uint64_t used_bytes) {
  return config::HasDerivedLimit(config) && used_bytes < config::MaxmemoryBytes(config) / 2;
}

// Whether the policy has begun to need a state that the keys do not have yet.
bool LacksPolicyState(Core& core) {
  const EvictionRules rules = core.eviction_rules().Get();
  return rules.has_derived_limit &&
         rules.use != eviction::StateUseOf(rules.policy, /*limited=*/true) &&
         !IsFarFromDerivedLimit(core.config(), core.keyspace().budget().used());
}

void ReportDerivedLimit(const config::Config& config, Logger& logger) {
  if (!config::HasDerivedLimit(config)) return;
  const config::ProcessMemory memory = config.process_memory();
  logger.Write(LogLevel::kNotice,
               fmt::format("maxmemory is {}mb, because the {} {} MiB. Further data moves to the "
                           "disk. Set 'maxmemory' to choose another limit, or 0 for none.",
                           config.Integer("maxmemory") >> 20,
                           memory.has_cgroup_limit ? "cgroup allows" : "machine has",
                           memory.available_bytes >> 20));
}

void WarnOfAbsentCategories(Core& core) {
  std::string rules;
  for (const acl::Users::UserRef& user : core.users().All()) {
    for (const acl::Selector& selector : user->selectors()) rules += selector.CommandRules() + ' ';
  }
  for (const std::string_view category : commands::kAbsentCategories) {
    if (!rules.contains(fmt::format("@{} ", category))) continue;
    core.Report(LogLevel::kWarning,
                fmt::format("ACL rules for @{} have no effect, because there are no such commands",
                            category));
  }
}

struct SkippedModule {
  std::string_view file;
  std::string_view reason;
};

// The packages and containers of Redis and Valkey load these, whether or not anybody uses them.
constexpr SkippedModule kSkippedModules[] = {
    {"rejson.so", "JSON documents are built in"},
    {"librejson.so", "JSON documents are built in"},
    {"libjson.so", "JSON documents are built in"},
    {"json.so", "JSON documents are built in"},
    {"bloom.so", "Bloom filters are built in"},
    {"search.so", "Holdfast cannot load modules of Valkey; the commands FT.* are missing"},
    {"tls.so", "TLS is built in"},
    {"rdma.so", "Holdfast cannot load modules of Valkey; RDMA is missing"},
    {"rediscompat.so", "Holdfast cannot load modules of Redis"},
    {"redisgears.so", "Holdfast cannot load modules of Redis; the commands TF* are missing"},
    {"redisbloom.so",
     "Bloom filters are built in; the commands CF.*, CMS.*, TOPK.* and TDIGEST.* are missing"},
    {"libvalkey_bloom.so", "Bloom filters are built in"},
    {"libvalkeylua.so", "Lua is built in"},
    {"redistimeseries.so", "Holdfast cannot load modules of Redis; the commands TS.* are missing"},
    {"redisearch.so", "Holdfast cannot load modules of Redis; the commands FT.* are missing"},
    {"libsearch.so", "Holdfast cannot load modules of Valkey; the commands FT.* are missing"}};

// This looks for the name of the entry point, because opening a foreign library would run its code.
bool IsHoldfastModule(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  for (std::string name; std::getline(file, name, '\0');) {
    if (name.ends_with("hf_module_load")) return true;
    if (name == "RedisModule_OnLoad" || name == "ValkeyModule_OnLoad") return false;
  }
  return false;
}

// The result is empty if the module has to be loaded. A user's module may have one of those names.
std::string_view WhyModuleIsSkipped(const std::string& path) {
  const std::string_view file = std::string_view(path).substr(path.rfind('/') + 1);
  const auto* known = std::ranges::find(kSkippedModules, file, &SkippedModule::file);
  if (known == std::end(kSkippedModules) || IsHoldfastModule(path)) return {};
  return known->reason;
}

eviction::DiskContents DiskContentsOf(const DiskLimit& limit) {
  const DiskLedger ledger = limit.Ledger();
  if (!ledger.drops()) return {};
  const uint64_t limit_bytes = ledger.LimitOrZero();
  return {.limit_bytes = limit_bytes,
          .room_bytes = ledger.TierCapacity(limit_bytes),
          .used_bytes = ledger.usage().tier};
}

}  // namespace

Store::Store(const StoreParts& parts) : core_(parts) {
  core_.log().set_configured_ring_bytes(static_cast<uint64_t>(config().Integer("aof-ring-size")));
}

Result<std::unique_ptr<Store>> Store::Open(const StoreParts& parts) {
  auto store = Create(parts);
  const Status recovered = store ? (*store)->Recover() : Status{};
  if (store && recovered) return store;
  return std::unexpected(WithAdvice(store ? recovered.error() : store.error(), parts));
}

Result<std::unique_ptr<Store>> Store::Create(const StoreParts& parts) {
  std::unique_ptr<Store> store = HF_TRY(CreateTemporary(parts, ""));
  store->EnableRebuilds();
  store->persistence_->missing_files().Enable();
  store->persistence_->use_recorder().Enable();
  if (Logger* logger = store->core_.logger()) {
    ReportDerivedLimit(store->config(), *logger);
    const config::StoreTraits traits{.has_cold_tier = store->cold_tier_ != nullptr,
                                     .is_cluster_node = store->core_.role() != nullptr};
    store->subscriptions_.push_back(config::ReportLossChanges(store->config(), traits, *logger));
  }
  return store;
}

Result<std::unique_ptr<Store>> Store::CreateTemporary(const StoreParts& parts,
                                                      const std::string& checkpoint) {
  return WithThreads([&] { return CreateParts(parts, checkpoint); });
}

// The temporary store takes little memory, because this one goes on serving beside it.
void Store::EnableRebuilds() {
  persistence_->damage_repair().EnableRebuilds(
      [this](const std::string& prefix,
             const std::string& path) -> Result<std::unique_ptr<ReplayTarget>> {
        constexpr uint64_t kLeastBytes = uint64_t{8} << 20;
        constexpr uint64_t kShareOfLimit = 32;
        ScratchStore::Options options{.directory_prefix = prefix,
                                      .checkpoint = path,
                                      .databases = keyspace().databases(),
                                      .in_place = true};
        options.memory_bytes = std::clamp(keyspace().budget().limit() / kShareOfLimit, kLeastBytes,
                                          options.memory_bytes);
        // The damaged keys are looked up by their positions, so both stores need the same order.
        options.hash_key = persistence_->directory().catalog()->manifest().hash_key;
        return HF_TRY(ScratchStore::Open(core_.file_system(), options));
      });
}

Result<std::unique_ptr<Store>> Store::CreateParts(const StoreParts& parts,
                                                  const std::string& checkpoint) {
  HF_TRY_STATUS(SettleDefaults(parts));
  std::unique_ptr<Store> store(new Store(parts));
  HF_TRY_STATUS(store->core_.RenameCommands());
  // Rules of users may name the commands of modules.
  const bool has_modules = !parts.config->directives().modules.empty();
  if (!has_modules) HF_TRY_STATUS(store->MakeUsers());
  store->persistence_ = std::make_unique<StorePersistence>(store->core_);
  store->core_.MakeKeyspace(HF_TRY(store->persistence_->OpenDirectory(checkpoint)));
  store->keyspace().admission().set_clock(store->clock());
  store->FillServices();
  HF_TRY_STATUS(store->MakeExecution());
  HF_TRY_STATUS(store->LoadModules());
  if (has_modules) HF_TRY_STATUS(store->MakeUsers());
  store->FollowMemoryConfig(false);
  store->core_.set_loading(true);
  return store;
}

// Before anybody can connect. What changes while the log is read counts, too.
Status Store::MakeUsers() {
  acl::Users& users = core_.users();
  if (auto made = acl::StartUsers(users, config(), core_.file_system(), core_.logger()); !made)
    return MakeError(ErrorCode::kInvalidArgument, made.error());
  WarnOfAbsentCategories(core_);
  subscriptions_.push_back(config().AfterChange({"requirepass"}, [this](const config::Config& now) {
    const bool is_shared = core_.settings().level() >= commands::kSharedSettingsLevel;
    acl::ApplyRequirepass(core_.users(), now, is_shared, core_.logger());
  }));
  subscriptions_.push_back(
      config().AfterChange({"acl-pubsub-default"}, [&users](const config::Config& now) {
        users.set_new_have_all_channels(now.Bool("acl-pubsub-default"));
      }));
  return {};
}

void Store::FillServices() {
  host_ = std::make_unique<ProcessHost>(*this);
  services_ = {
      .keyspace = &core_.keyspace(),
      .table = &core_.table(),
      .config = &core_.config(),
      .clients = &core_.clients(),
      .pubsub = &core_.pubsub(),
      .users = &core_.users(),
      .persistence = persistence_.get(),
      .statistics = &core_.statistics(),
      .clock = &core_.clock(),
      .random = &core_.random(),
      .host = host_.get(),
      .file_system = &core_.file_system(),
      .logger = core_.logger(),
      .populate =
          [this](const commands::PopulateRequest& request) {
            return Populate(*execution_, request);
          },
      .apply = [this](const commands::Stamp& stamp, std::span<const std::string_view> args,
                      ReplySink& reply) { return execution_->applier().Apply(stamp, args, reply); },
      .placement = nullptr,
      .json_patterns = std::make_shared<memtable::json::PatternCache>(),
      .started_ms = core_.clock().MonotonicMs(),
      .run_id = NewStreamId(core_.random()),
      .supervised = std::string(core_.parts().supervised)};
  if (core_.role() == nullptr) return;
  // These two write without passing the checks of the store's role.
  constexpr char kNotInCluster[] = "ERR this DEBUG subcommand is not available in a cluster";
  services_.cluster = &core_.role()->node();
  services_.settings = &core_.settings();
  services_.sharding = services_.cluster->sharding();
  services_.placement = [this] { return core_.map().placement(); };
  services_.populate = [=](const commands::PopulateRequest&) -> Result<uint64_t> {
    return MakeError(ErrorCode::kUnsupported, kNotInCluster);
  };
  services_.apply = [=](const commands::Stamp&, std::span<const std::string_view>,
                        ReplySink& reply) -> uint64_t {
    reply.Error(kNotInCluster);
    return 0;
  };
}

Status Store::MakeExecution() {
  cold_tier_ = HF_TRY(persistence_->OpenTier());
  if (cold_tier_ != nullptr) {
    warm_up_ = std::make_unique<WarmUp>(core_, *cold_tier_);
    hot_listing_ = std::make_unique<HotListing>(core_, *warm_up_);
    services_.tier_figures.push_back(cold_tier_.get());
    services_.tier_figures.push_back(&persistence_->damage_repair());
    services_.tier_figures.push_back(warm_up_.get());
  }
  execution_ = std::make_unique<Execution>(core_, cold_tier_.get(), services_);
  services_.active_expire = &execution_->expire_cycle().active();
  persistence_->Attach(*execution_, hot_listing_.get());
  modules_ = std::make_unique<LoadedModules>(*execution_);
  services_.modules = modules_.get();
  MakeReplication();
  return {};
}

// loadmodule
Status Store::LoadModules() {
  for (const std::vector<std::string>& line : config().directives().modules) {
    if (const std::string_view reason = WhyModuleIsSkipped(line[0]); !reason.empty()) {
      core_.Report(LogLevel::kWarning,
                   fmt::format("loadmodule {} is skipped, because {}", line[0], reason));
      continue;
    }
    const commands::ModuleRequest request{.path = line[0], .args = {line.begin() + 1, line.end()}};
    if (const Status loaded = modules_->Load(request, false); !loaded) {
      return MakeError(loaded.error().code,
                       fmt::format("loadmodule {}: {}", request.path, loaded.error().message));
    }
  }
  return {};
}

Status Store::Recover() {
  return WithThreads([this] { return RecoverData(); });
}

Status Store::RecoverData() {
  HF_CHECK(core_.loading());
  FollowConfig();
  execution_->Start([this] { SampleFigures(); });  // for INFO; nothing is deleted while loading
  HF_TRY_STATUS(persistence_->Recover());
  // This changes the status time of dump.rdb, so the start must have chosen its data before.
  if (!core_.in_memory()) CloseDataToOthers(config());
  replication_->Prepare();
  std::unique_ptr<UseRecord> record = persistence_->use_recorder().Restore();
  if (core_.role() == nullptr && persistence_->directory().location() != nullptr)
    execution_->expire_cycle().KeepLocalExpiriesIn(config().StoreDirectory());
  // These start first, so that no client finds the warm-up idle or uses a key without being
  // counted.
  if (warm_up_ != nullptr)
    warm_up_->Start(std::move(record), persistence_->directory().HotListPath());
  persistence_->use_recorder().Start(warm_up_.get());
  core_.set_loading(false);
  replication_->Start();
  persistence_->LogPolicyChanged();  // it may have changed after the log was opened
  if (keyspace().budget().AboveHigh(0)) execution_->eviction_cycle().Wake();
  return {};
}

void Store::CancelRecovery() { persistence_->CancelRecovery(); }

void Store::FollowConfig() {
  subscriptions_.push_back(config().AfterChange(
      {"appendfsync"}, [this](const config::Config&) { persistence_->LogPolicyChanged(); }));
  subscriptions_.push_back(
      config().AfterChange({"stop-writes-on-bgsave-error", "save", "max-disk", "max-disk-policy",
                            "compaction-rate-limit"},
                           [this](const config::Config&) { persistence_->disk_guard().Follow(); }));
  // To begin a log can fail, to end it cannot, and takes a rewrite to undo.
  subscriptions_.push_back(config().OnChange({"appendonly"}, [this](const config::Config& now) {
    return now.Bool("appendonly") ? persistence_->SetLogEnabled(true) : Status{};
  }));
  subscriptions_.push_back(config().AfterChange({"appendonly"}, [this](const config::Config& now) {
    if (!now.Bool("appendonly")) static_cast<void>(persistence_->SetLogEnabled(false));
  }));
  subscriptions_.push_back(
      config().OnChange({"eviction-action"}, [this](const config::Config& now) -> Status {
        if (cold_tier_ != nullptr || !config::Spills(now)) return {};
        return MakeError(ErrorCode::kUnsupported,
                         "the store was started without a cold tier to spill to");
      }));
  subscriptions_.push_back(config().OnChange({"save"}, [this](const config::Config& now) -> Status {
    const bool keeps = cold_tier_ != nullptr || now.Bool("appendonly");
    if (now.SavePoints().empty()) return {};
    if (keeps) return persistence_->KeepPrivateFolder();
    return MakeError(ErrorCode::kUnsupported,
                     "the store was started without persistence: turn appendonly on, or restart it "
                     "with 'save' rules");
  }));
  subscriptions_.push_back(config().AfterChange(
      {"notify-keyspace-events"}, [this](const config::Config&) { FollowEventClasses(); }));
  FollowEventClasses();
  subscriptions_.push_back(config().AfterChange(
      {"maxmemory", "maxmemory-policy", "maxmemory-samples", "lfu-log-factor", "lfu-decay-time",
       "maxmemory-eviction-tenacity", "eviction-action", "replicaof", "replica-ignore-maxmemory",
       "cache-advice", "max-disk-policy", "max-disk-admission", "maxmemory-size-weight"},
      [this](const config::Config&) { FollowMemoryConfig(true); }));
}

void Store::MakeReplication() {
  const auto make_screen = [this]() -> aof::CommandScreen {
    const auto trial = std::make_shared<CommandTrial>(core_.file_system());
    return
        [trial, screen = trial->Screen()](std::span<const std::string_view> args,
                                          bool of_preamble) { return screen(args, of_preamble); };
  };
  replication_ = std::make_unique<StoreReplication>(
      *execution_, *persistence_,
      StoreReplication::Callbacks{.became_replica = [this] { LetWaitersOfKeysGo(); },
                                  .make_screen = make_screen});
  services_.replication = replication_.get();
}

// As redis-server does: nobody will fill the keys that they wait for. The clients of a standalone
// server are disconnected too, so that they look for the new primary.
void Store::LetWaitersOfKeysGo() {
  std::vector<std::pair<uint64_t, std::shared_ptr<commands::BlockedCommand>>> waiting;
  core_.clients().ForEach([&waiting](commands::Session& session) {
    const std::lock_guard lock(session.shared.mutex);
    if (session.shared.awaiting != nullptr)
      waiting.emplace_back(session.id, session.shared.awaiting);
  });
  for (const auto& [id, command] : waiting) {
    const bool unblocked = command->Unblock(
        "UNBLOCKED force unblock from blocking operation, instance state changed "
        "(master -> replica?)");
    if (!unblocked || core_.role() != nullptr) continue;
    core_.clients().Visit(id, [](commands::Session& session) {
      if (session.connection != nullptr && session.connection->FileDescriptor() >= 0)
        session.connection->Close(/*after_reply=*/true);
    });
  }
}

Store::~Store() { static_cast<void>(Close()); }

void Store::EndScripts() {
  if (execution_ != nullptr) execution_->script_scheduler().BeginStop();
}

Status Store::Close() {
  subscriptions_.clear();
  if (persistence_ != nullptr) persistence_->LetWaitersGo();
  if (replication_ != nullptr) {
    EndScripts();  // A thread of the replication may be waiting for the script lock.
    replication_->Stop();
  }
  if (warm_up_ != nullptr) warm_up_->Stop();
  if (execution_ != nullptr) execution_->Stop();
  if (replication_ != nullptr) replication_->Close();
  Status closed = persistence_ != nullptr ? persistence_->Close() : Status{};
  // Whoever waits for the directory finds nobody at work in it.
  if (cold_tier_ != nullptr) cold_tier_->Close();
  if (persistence_ != nullptr) persistence_->UnlockDirectory();
  return closed;
}

// By the opening thread, then inside CONFIG SET, which takes turns. What entries say of their use
// may have another meaning then; those that come later, with the ranks that they had, have it
// already.
void Store::FollowMemoryConfig(bool has_entries) {
  eviction::MemoryBudget& budget = keyspace().budget();
  const uint64_t limit = config::MaxmemoryBytes(config());
  const bool refuses_nothing =
      config().Bool("replica-ignore-maxmemory") && !config().Text("replicaof").empty();
  const bool ignored = refuses_nothing && !config::Spills(config());
  budget.SetLimit(ignored ? 0 : limit);  // what a replica deletes only its primary says
  const config::RequestMemory requests =
      ignored ? config::RequestMemory() : config::RequestMemoryOf(config());
  keyspace().requests().SetLimits(requests.share_bytes, requests.spare_bytes);
  core_.pubsub().LimitUnreadBytes(keyspace().requests().UnreadMessageLimit());
  core_.log().ReserveIn(budget);
  if (cold_tier_ != nullptr) cold_tier_->FollowMemoryLimit();
  limit_changed_.store(true);
  const bool has_policy_state = !eviction::IsTimed(core_.eviction_rules().Get().use);
  const uint64_t stored = cold_tier_ != nullptr ? cold_tier_->live_tier().Figures().disk_bytes : 0;
  EvictionRules rules = RulesOf(
      config(), budget.limited() &&
                    (has_policy_state || !IsFarFromDerivedLimit(config(), budget.used() + stored)));
  rules.spills &= cold_tier_ != nullptr;
  rules.may_reject &= rules.spills;
  const bool restate = has_entries && rules.use != core_.eviction_rules().Get().use;
  core_.eviction_rules().Set(rules);
  keyspace().advice().Configure(SimulationOf(config(), rules, ignored ? 0 : limit),
                                keyspace().adaptive());
  if (!rules.spills) budget.SetAhead(0);
  TellTimeForRanks();
  if (restate) execution_->eviction_cycle().Restate();
  if (budget.AboveHigh(0)) execution_->eviction_cycle().Wake();
  if (budget.AboveLimit(0) && !refuses_nothing && !rules.has_derived_limit) {
    core_.Report(
        LogLevel::kWarning,
        fmt::format("maxmemory is {} bytes, but {} bytes are in use: {}", limit, budget.used(),
                    rules.policy.rank == eviction::Rank::kNone
                        ? "writes that need memory are refused"
                        : "keys are evicted"));
  }
}

// Each shard reports to the budget in steps whose size depends on the limit. What the shards held
// back under a larger limit may add up to more than the new one. The background thread collects it,
// because CONFIG SET may run with shards locked.
void Store::SettleBudgetShares() {
  if (!limit_changed_.exchange(false)) return;
  keyspace::LockedShards locks(keyspace());
  for (keyspace::Shard& shard : keyspace().shards()) {
    locks.With(shard,
               [this](keyspace::Shard& locked) { locked.memory.Add(0, keyspace().budget()); });
  }
}

// Who wants to hear of new keys has to know whether there was one: then writers that do not care
// look into the tier as well.
void Store::FollowEventClasses() {
  const bool of_new_keys = (config().Integer("notify-keyspace-events") & config::kNotifyNew) != 0;
  if (!of_new_keys) {
    looking_.reset();
  } else if (!looking_) {
    looking_.emplace(keyspace().exact_counts());
  }
}

void Store::TellTimeForRanks() {
  const EvictionRules rules = core_.eviction_rules().Get();
  const auto rule = eviction::AccessRule::At(clock().NowMs(), rules.use, rules.tuning);
  keyspace().SetRankRule(rule);
  const auto at_disk_limit = config().Enum<config::MaxDiskPolicy>("max-disk-policy");
  const bool ranks_by_use =
      rules.policy.rank != eviction::Rank::kRandom && rules.policy.rank != eviction::Rank::kTtl;
  keyspace().use_history().Configure(
      rules.spills && ranks_by_use && at_disk_limit == config::MaxDiskPolicy::kDropColdest, rule);
}

void Store::FollowAdmission() {
  constexpr int64_t kRecentWaitMs = 200;
  keyspace::TierAdmission& admission = keyspace().admission();
  const int64_t now_ms = clock().MonotonicMs();
  const bool applies = core_.eviction_rules().Get().may_reject;
  const uint64_t keys = applies ? keyspace::CountStoredKeys(keyspace()) : 0;
  admission.misses().Configure(applies, keys, now_ms);
  if (!applies) return;
  admission.threshold().NoteKeys(keys);
  const aof::LogFront* log = core_.log().active();
  const bool replies_are_late =
      log != nullptr && log->Stats().unsynced_ns > kRecentWaitMs * 1'000'000 &&
      core_.config().Enum<config::AppendFsync>("appendfsync") == config::AppendFsync::kAlways;
  if (core_.clients().PausedAt(now_ms) != commands::PauseMode::kNone || !core_.log().AdmitsAll() ||
      replies_are_late ||
      execution_->memory_stall().HasWaitedSince((now_ms - kRecentWaitMs) * 1'000'000) ||
      persistence_->disk_guard().limit().Ledger().ForWriters().admission == DiskAdmission::kHeld)
    admission.misses().NoteStall(now_ms);
}

void Store::FollowActivity() {
  const commands::Statistics::Totals totals = statistics().Sum();
  DiskGuard& disk = persistence_->disk_guard();
  const DiskLedger ledger = disk.limit().Ledger();
  const IdleDetector::Activity activity{
      .commands = totals.commands,
      .changes = totals.changes,
      .memory_bytes = keyspace().budget().used(),
      .disk_bytes = ledger.usage().total,
      .disk_limit = ledger.HasLimit() ? ledger.limit() : DiskUsage::kUnlimited};
  const bool has_work = core_.loading() || ledger.ExceedsAnyLimit() || disk.HasFailures();
  if (!core_.idle_detector().Update(activity, has_work)) return;
  disk.WakeThreads();
  if (cold_tier_ != nullptr) cold_tier_->WakeCollector();
}

void Store::SampleFigures() {
  constexpr int64_t kMemoryIntervalNs = 1'000'000'000;  // it asks every connection
  const int64_t now_ns = clock().MonotonicNs();
  statistics().SampleRates(now_ns);
  TellTimeForRanks();
  FollowAdmission();
  if (const auto& watch = core_.parts().watch_memory) watch(keyspace().budget().used());
  // This calls FollowMemoryConfig, in turn with CONFIG SET.
  if (LacksPolicyState(core_)) config().TrySetProcessMemory(config().process_memory());
  SettleBudgetShares();
  if (const EvictionRules rules = core_.eviction_rules().Get();
      rules.use == eviction::StateUse::kAdaptive)
    keyspace::FollowAdaptivePolicy(keyspace(), rules.policy.expiring_only, clock().NowMs());
  if (keyspace().advice().active()) {
    keyspace().advice().Follow(keyspace(), DiskContentsOf(persistence_->disk_guard().limit()),
                               clock().NowMs());
  }
  statistics().NoteOverLimit(keyspace().budget().AboveLimit(0), now_ns);
  persistence_->disk_guard().Look();
  FollowActivity();
  persistence_->sync_file().Tick();
  persistence_->ReportProgress();
  replication_->Tick();
  LimitReaders(keyspace(), core_.clients(), config().Integer("tracking-table-max-keys"),
               static_cast<uint64_t>(now_ns));
  if (cold_tier_ != nullptr) cold_tier_->FollowSpills(now_ns);
  // What readers brought back, when no writer comes.
  if (keyspace().budget().AboveHigh(0)) execution_->eviction_cycle().Wake();
  if (now_ns - memory_sampled_ns_ < kMemoryIntervalNs) return;
  memory_sampled_ns_ = now_ns;
  if (cold_tier_ != nullptr) cold_tier_->Housekeep();
  persistence_->damage_repair().Tick();
  persistence_->missing_files().Tick();
  keyspace::LockedShards locks(keyspace());
  commands::UsedBytes(services_, locks);
}

}  // namespace holdfast
