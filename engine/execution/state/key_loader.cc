#include "engine/execution/state/key_loader.h"

#include <fmt/core.h>

#include <functional>
#include <set>
#include <utility>

#include "engine/commands/shared/reserve_memory.h"
#include "engine/commands/shared/tier_error.h"
#include "engine/commands/spec/plan_context.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/eviction_cycle.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/key_installer.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/damaged_value.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/field_plans.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;
using keyspace::KeyHandle;
using keyspace::LoadSet;
using keyspace::LockedShards;
using keyspace::Need;

namespace {

constexpr size_t kDeclaredKeysAtOnce = 256;

// A command with options such as NX says nothing about the key but that it exists. For a damaged
// key not even that is known, so such a command does not count.
bool OnlyReplaces(const CommandEntry& entry, const commands::KeyPosition& position) {
  if (position.need != Need::kExistence) return position.need == Need::kNothing;
  if ((position.flags & commands::kKeyRM) != 0) return true;
  return (position.flags & (commands::kKeyOW | commands::kKeyInsert)) == commands::kKeyOW &&
         entry.spec->group != commands::Group::kString;
}

}  // namespace

// Asks for the pages that a command needs of one partly cold collection.
struct KeyLoader::Planner {
  KeyLoader& loader;
  const WantedKey& wanted;
  SeededRandom* random;
  Caller caller = Caller::kCommand;

  // A replay has to read the pages that a write has read, so they count towards its duration.
  void operator()(memtable::PageWants& wants, const memtable::Entry& entry) const {
    const uint64_t before = entry.object()->TreeBytes();
    Run(wants, entry);
    const uint64_t after = entry.object()->TreeBytes();
    if (!wanted.writes() || after <= before) return;
    wanted.key.shard->residency->NoteNeededBytes(after - before);
  }

  void Run(memtable::PageWants& wants, const memtable::Entry& entry) const {
    const memtable::CollectionView view(&entry);
    const UnixMs now_ms = loader.batch_.now_ms();
    const UnixMs due_ms = loader.batch_.loading() ? memtable::kNoExpiry : now_ms;
    // Every access to a hash checks whether all its fields have expired.
    if (view.Has(memtable::kFieldsExpire)) memtable::WantDueCount(wants, view, due_ms);
    if (wanted.type && *wanted.type != entry.type()) return;
    if (wanted.plan == nullptr) {
      if (wanted.need == Need::kValue) wants.All();
      return;
    }
    commands::PlanContext context{
        .args = wanted.args,
        .key_argument = wanted.argument,
        .wants = wants,
        .view = view,
        .type = entry.type(),
        .order = memtable::PageOrder::Of(entry.type(), loader.keyspace_.seed()),
        .now_ms = now_ms,
        .due_ms = due_ms,
        .replaying = caller == Caller::kReplay || loader.batch_.loading(),
        .random = random,
        .config = loader.execution_.core().config(),
        .most_loaded_bytes = MostLoadedBytes(entry.type()),
        .most_searched_bytes = MostSearchedBytes()};
    wanted.plan(context);
    loader.in_window_ |= context.in_window;
  }

  // Pages are worth keeping in memory if they fit easily, or if they displace only a little.
  uint64_t RoomForPages() const {
    constexpr uint64_t kShareOfLimit = 64;
    constexpr uint64_t kPagesOfFullMemoryBytes = 64 << 10;
    const eviction::MemoryBudget& budget = loader.batch_.budget();
    if (!budget.limited()) return UINT64_MAX;
    // Many readers at once can bring in pages faster than eviction removes others.
    const uint64_t limit = budget.limit();
    if (budget.BeyondLeeway()) return std::min(limit / kShareOfLimit, kPagesOfFullMemoryBytes);
    return std::max(limit / kShareOfLimit, (limit - std::min(limit, budget.used())) / 2);
  }

  // If the operator has set `cold-collection-limit`, the range of a collection is always wanted, so
  // that it can be refused.
  uint64_t MostLoadedBytes(memtable::ValueType type) const {
    const bool may_refuse = loader.execution_.core().config().IsChosen("cold-collection-limit") &&
                            loader.CollectionLimit() != 0 && !IsPlainBytes(type);
    const bool keeps_locks = caller != Caller::kCommand;
    return keeps_locks || may_refuse ? UINT64_MAX : MostSearchedBytes();
  }

  // A command that can work in a window does so instead of being refused. The plan only estimates
  // the size of its pages, so it stays well below the limit.
  uint64_t MostSearchedBytes() const {
    const uint64_t limit = loader.CollectionLimit();
    const uint64_t room = std::min(RoomForPages(), limit != 0 ? limit / 2 : UINT64_MAX);
    return room == UINT64_MAX ? room : std::min(room, loader.keyspace_.requests().limit() / 4);
  }
};

KeyLoader::KeyLoader(Execution& execution, BatchState& batch, const ScriptLock& script)
    : execution_(execution),
      keyspace_(execution.core().keyspace()),
      batch_(batch),
      script_(script),
      inline_reader_(keyspace_, batch.cycles()) {}

// The keys that a command's `other_keys` function names are not among `keys`, so they may be cold.
bool KeyLoader::AllHot(const CommandEntry& entry, std::span<const KeyHandle> keys) {
  return entry.spec->other_keys == nullptr && std::ranges::all_of(keys, [](const KeyHandle& key) {
           HF_DCHECK(key.shard->lock.Held());
           if (key.shard->cold_keys == 0) return true;
           const memtable::Table* table = key.shard->table(key.database);
           const memtable::Entry* found = table != nullptr ? table->Find(key.ref) : nullptr;
           if (found != nullptr) return !found->IsPartial();
           return !key.shard->residency->MayBeCold(key.database, key.ref);
         });
}

// A command that changes the expiry or the name of a key has to write its row again, so it reads
// the whole row; a long value stays in the tier as a reference. A command that ignores the old
// value reads nothing, unless another command is waiting for an exact count of the keys.
void KeyLoader::WantKeysOf(int database, const CommandEntry& entry,
                           std::span<const std::string_view> args) {
  other_keys_.clear();
  if (entry.spec->other_keys != nullptr) entry.spec->other_keys(args, other_keys_);
  for (const commands::OtherKey& other : other_keys_) {
    HF_DCHECK(other.argument < args.size());
    const int64_t number =
        other.database == commands::OtherKey::kOwnDatabase ? database : other.database;
    if (number < 0 || number >= keyspace_.databases()) continue;
    Want(keyspace_.Handle(static_cast<int>(number), args[other.argument]), other.need);
  }
  positions_.clear();
  // If a key specification finds no key, the keys of the earlier ones still count.
  static_cast<void>(commands::CommandTable::FindKeys(entry, args, positions_));
  for (const commands::KeyPosition& position : positions_) {
    Need need = position.need;
    if (need == Need::kNothing) {
      if (!keyspace_.exact_counts().MustLook()) continue;
      need = Need::kExistence;
    }
    if (need == Need::kHeader && entry.Has(commands::kWrite)) need = Need::kRow;
    wanted_.push_back({.key = keyspace_.Handle(database, args[position.argument]),
                       .need = need,
                       .type = entry.value_type,
                       .plan = need == Need::kValue ? entry.spec->plan : nullptr,
                       .args = args,
                       .argument = position.argument,
                       .flags = entry.flags,
                       .replaces = OnlyReplaces(entry, position)});
  }
  TrimPositions();
}

void KeyLoader::LeaveLongStringsCold() {
  const uint64_t most_bytes = keyspace_.requests().limit() / 4;
  HF_DCHECK(most_bytes >= eviction::RequestBudget::kReplyWindow);
  for (WantedKey& wanted : wanted_) {
    if (wanted.type != memtable::ValueType::kString) continue;
    const memtable::Table* table = wanted.key.shard->table(wanted.key.database);
    const memtable::Entry* entry = table != nullptr ? table->Find(wanted.key.ref) : nullptr;
    if (entry != nullptr && entry->type() == wanted.type && entry->IsPartial() &&
        entry->StringLength() > most_bytes)
      wanted.plan = [](commands::PlanContext&) {};
  }
}

void KeyLoader::TrimPositions() {
  constexpr size_t kKeptPositions = 4096;
  if (positions_.capacity() > kKeptPositions) std::vector<commands::KeyPosition>().swap(positions_);
}

void KeyLoader::WantWatched(const Session& session) {
  for (const commands::Watch& watch : session.watches)
    Want(keyspace_.Handle(watch.database, watch.key), Need::kHeader);
}

uint64_t KeyLoader::CollectionLimit() const {
  return static_cast<uint64_t>(execution_.core().config().Integer("cold-collection-limit"));
}

void KeyLoader::Limit(LoadSet& set) const {
  const eviction::RequestBudget& requests = keyspace_.requests();
  set.LimitPages(CollectionLimit());
  // A reply holds a copy of the values. A long string that is alone has had its own reservation.
  set.LimitValues(requests.limit() / 2, requests.NegligibleBytes());
}

// The sizes of cold keys are known only once their rows have been read.
bool KeyLoader::RefuseExcess(Session& session, LoadSet* set, ReplySink& reply) const {
  const uint64_t bytes = set != nullptr ? set->TakeExcess() : 0;
  const bool was_measured = wanted_.size() == 1 && wanted_.front().plan == nullptr;
  if (bytes == 0 || was_measured || session.reserved.Raise(keyspace_.requests(), 2 * bytes))
    return false;
  reply.Error(commands::OverBudgetText(session, keyspace_.requests()));
  return true;
}

LoadSet::Presence KeyLoader::Ask(LoadSet& set, SeededRandom random, Caller caller) {
  using Presence = LoadSet::Presence;
  Presence worst = Presence::kThere;
  for (const WantedKey& wanted : wanted_) {
    HF_DCHECK(wanted.key.shard->lock.Held());
    // A plan names the part of a long string that it needs, so the string is not read whole.
    const bool in_pages = wanted.plan != nullptr && wanted.type && IsPlainBytes(*wanted.type);
    Presence presence =
        set.Want(keyspace_, wanted.key, in_pages ? Need::kRow : wanted.need, wanted.type);
    if (presence == Presence::kFailed && wanted.replaces && memtable::IsDamagedKey(set.error()))
      continue;
    if (presence == Presence::kThere) {
      if (in_pages) keyspace::KeyInstaller(keyspace_).OpenString(wanted.key);
      const Planner planner{*this, wanted, &random, caller};
      presence = set.WantPages(keyspace_, wanted.key, std::cref(planner));
    }
    if (presence == Presence::kFailed) return presence;
    if (presence == Presence::kCold) worst = presence;
  }
  return worst;
}

Fetched KeyLoader::Fetch(Session& session, LockedShards& locks, ReplySink& reply, bool optional) {
  // A transaction may rely on its pins, and so do keys that have to be sent back.
  if (script_.MustPark(session) && !session.transaction.open && !wanted_.empty() &&
      KeysToSendBack() == LoadSet::SendBack::kNone) {
    if (const std::optional<Fetched> fetched = FetchCachedPages(session, locks)) return *fetched;
  }
  return FetchByLoads(session, locks, reply, optional);
}

// A command that picks random items must pick the same ones after their pages have been read. Other
// clients may use the thread's generator meanwhile, so the command gets a seed of its own.
SeededRandom KeyLoader::RandomOfParkingCommand(Session& session) {
  if (!session.seed_of_picks) session.seed_of_picks = batch_.random().Next();
  return SeededRandom(*session.seed_of_picks);
}

// This is the short way for a command whose keys are in memory and lack at most a few pages. It
// returns nothing, and keeps the locks, if the command needs loads.
std::optional<Fetched> KeyLoader::FetchCachedPages(Session& session, LockedShards& locks) {
  const auto is_in_memory = [](const WantedKey& wanted) {
    const memtable::Table* table = wanted.key.shard->table(wanted.key.database);
    const memtable::Entry* entry = table != nullptr ? table->Find(wanted.key.ref) : nullptr;
    return entry != nullptr && entry->reference() == nullptr;
  };
  const bool may_read = inline_reader_.MayReadPages();
  if (!may_read && inline_reader_.pages().empty()) return std::nullopt;
  if (!std::ranges::all_of(wanted_, is_in_memory)) return std::nullopt;
  const SeededRandom first_random = RandomOfParkingCommand(session);
  SeededRandom random = first_random;
  for (const WantedKey& wanted : wanted_) {
    const Planner planner{*this, wanted, &random};
    const std::vector<memtable::MissingPart> missing =
        LoadSet::MissingPages(keyspace_, wanted.key, std::cref(planner), inline_reader_.pages());
    if (!missing.empty() && !(may_read && inline_reader_.WantPages(missing, CollectionLimit()))) {
      inline_reader_.GiveUp();
      return std::nullopt;
    }
  }
  if (inline_reader_.WantsPages()) {
    locks.Release();
    inline_reader_.ReadPages();
    return Fetched::kLookAgain;
  }
  batch_.random() = first_random;
  session.seed_of_picks.reset();
  return Fetched::kReady;
}

Fetched KeyLoader::FetchByLoads(Session& session, LockedShards& locks, ReplySink& reply,
                                bool optional) {
  if (wanted_.empty()) return Fetched::kReady;
  if (RefuseExcess(session, session.loads.get(), reply) ||
      (!pins_.empty() && RefuseExcess(session, pins_.back().get(), reply))) {
    locks.Release();
    return Fetched::kFailed;
  }
  const bool parks = script_.MustPark(session);
  auto set = std::make_shared<LoadSet>(parks ? session.load_listener : nullptr);
  if (optional) set->MakeOptional();
  if (!session.is_applier) Limit(*set);
  const SeededRandom random = parks ? RandomOfParkingCommand(session) : batch_.random();
  const LoadSet::Presence presence =
      Ask(*set, random, session.transaction.open ? Caller::kTransaction : Caller::kCommand);
  if (presence != LoadSet::Presence::kCold) {
    batch_.random() = random;
    session.seed_of_picks.reset();
  }
  if (presence == LoadSet::Presence::kFailed) {
    if (commands::IsLackOfMemory(set->error())) {
      reply.Error(commands::errors::kNoMemory);
    } else if (const uint64_t bytes = set->TakeExcess(); bytes != 0) {
      static_cast<void>(session.reserved.Raise(keyspace_.requests(), 2 * bytes));
      reply.Error(commands::OverBudgetText(session, keyspace_.requests()));
    } else if (set->error().code == ErrorCode::kDenied) {
      reply.Error("OOM " + set->error().message);
    } else if (memtable::IsDamagedKey(set->error())) {
      reply.Error("IOERR " + set->error().message);
    } else {
      reply.Error(fmt::format("IOERR a key cannot be read: {}", set->error().message));
    }
    Abandon(std::move(set), locks);
    return Fetched::kFailed;
  }
  if (presence != LoadSet::Presence::kCold) {
    pins_.push_back(std::move(set));
    return Fetched::kReady;
  }
  if (!parks) {
    if (!pins_.empty()) set->InheritPieces(*pins_.back());
    ReadInPlace(std::move(set), locks);
    return Fetched::kLookAgain;
  }
  locks.Release();
  if (session.loads != nullptr) set->InheritPieces(*session.loads);
  set.swap(session.loads);
  if (set != nullptr) pins_.push_back(std::move(set));
  return Fetched::kMustPark;
}

Fetched KeyLoader::FetchFound(const commands::CommandContext& context) {
  HF_CHECK(!context.unknown_keys.empty());
  ClearWanted();
  WantKeysOf(context.session.database, context.entry, context.args);
  for (const commands::FoundKey& key : context.unknown_keys) {
    wanted_.push_back({.key = keyspace_.Handle(key.database, key.name),
                       .need = key.need,
                       .plan = context.entry.spec->plan,
                       .args = context.args});
  }
  const Fetched fetched =
      FetchByLoads(context.session, context.locks, context.reply, /*optional=*/false);
  context.locks.Release();
  return fetched == Fetched::kReady ? Fetched::kLookAgain : fetched;
}

Status KeyLoader::FetchInPlace(LockedShards& locks) {
  if (wanted_.empty()) return {};
  auto set = std::make_shared<LoadSet>(nullptr);
  const LoadSet::Presence presence = Ask(*set, batch_.random(), Caller::kReplay);
  if (presence == LoadSet::Presence::kFailed) {
    const Error error = set->error();
    Abandon(std::move(set), locks);
    ReleasePins();
    return std::unexpected(error);
  }
  if (presence == LoadSet::Presence::kCold) {
    ReadInPlace(std::move(set), locks);
  } else {
    pins_.push_back(std::move(set));
  }
  return {};
}

bool KeyLoader::HasPages(const KeyHandle& key, const CommandEntry& entry,
                         std::span<const std::string_view> args) {
  if (key.shard->cold_keys == 0) [[likely]]
    return true;
  ClearWanted();
  WantKeysOf(key.database, entry, args);
  return std::ranges::all_of(wanted_, [&](const WantedKey& wanted) {
    const Planner planner{*this, wanted, nullptr};
    return wanted.key.name() != key.name() ||
           (LoadSet::HasPages(keyspace_, key, std::cref(planner)) && !in_window_);
  });
}

bool KeyLoader::PlansAreExact() const {
  std::set<const memtable::Entry*> changed;
  return std::ranges::all_of(wanted_, [&](const WantedKey& wanted) {
    const memtable::Table* table = wanted.key.shard->table(wanted.key.database);
    const memtable::Entry* entry = table != nullptr ? table->Find(wanted.key.ref) : nullptr;
    if (wanted.plan == nullptr && wanted.need == Need::kValue) return true;  // It gets all pages.
    if (entry == nullptr || !entry->IsPartial()) return true;
    if (wanted.may_move || (wanted.plan != nullptr && changed.contains(entry))) return false;
    if (wanted.writes()) changed.insert(entry);
    return true;
  });
}

bool KeyLoader::WasDeclined(const Session& session) const {
  return (session.loads != nullptr && session.loads->declined()) ||
         std::ranges::any_of(pins_, &LoadSet::declined);
}

void KeyLoader::ReadInPlace(std::shared_ptr<LoadSet> set, LockedShards& locks) {
  HF_CHECK(!script_.abortable());
  locks.Release();
  ++blocking_reads_;
  if (declared_.script != nullptr) AddDeclaredKeys(*set);
  if (script_.has_standby() && !set->ReadCached(keyspace_, [] { return true; }))
    script_.WakeStandby();
  set->ReadInPlace(keyspace_);
  pins_.push_back(std::move(set));
}

// The reads of the set's other keys must start all the same, because other commands may have joined
// them.
void KeyLoader::Abandon(std::shared_ptr<LoadSet> set, LockedShards& locks) {
  locks.Release();
  set->Start(keyspace_);
  pins_.push_back(std::move(set));
}

void KeyLoader::ReleasePins() {
  const LoadSet::SendBack send_back = KeysToSendBack();
  for (const std::shared_ptr<LoadSet>& set : pins_) set->Release(keyspace_, send_back);
  pins_.clear();
  WakeEviction();
}

// A start leaves all keys cold, including those that the policy does not evict. Reading them must
// not take memory beyond the limit for good.
LoadSet::SendBack KeyLoader::KeysToSendBack() const {
  using SendBack = LoadSet::SendBack;
  if (batch_.loading() || !batch_.budget().AboveLimit(0)) return SendBack::kNone;
  if (!batch_.evicts()) return SendBack::kAll;
  return batch_.rules().policy.expiring_only ? SendBack::kWithoutExpiry : SendBack::kNone;
}

void KeyLoader::WakeEviction() {
  if (batch_.budget().AboveLimit(0) && batch_.evicts()) execution_.eviction_cycle().Wake();
}

void KeyLoader::LookAhead(Session& session, const PreparedCommand& command) {
  HF_CHECK(session.loads != nullptr && !session.loads->started());
  if (command.entry == nullptr) return;
  ClearWanted();
  WantKeysAhead(session.database, *command.entry, command.args);
  AddWantedAhead(*session.loads);
}

void KeyLoader::WantKeysAhead(int database, const CommandEntry& entry,
                              std::span<const std::string_view> args) {
  if (!entry.ArityFits(args.size())) return;
  if (entry.spec->locking == commands::Locking::kKeys) return WantKeysOf(database, entry, args);
  if (NeedsScriptLock(entry)) WantDeclaredKeys(database, entry, args, 0);
}

// Nothing is known about what a script does with a key, so only its row is read.
void KeyLoader::WantDeclaredKeys(int database, const CommandEntry& entry,
                                 std::span<const std::string_view> args, size_t first) {
  positions_.clear();
  static_cast<void>(commands::CommandTable::FindKeys(entry, args, positions_));
  for (size_t i = first; i < std::min(positions_.size(), first + kDeclaredKeysAtOnce); ++i)
    Want(keyspace_.Handle(database, args[positions_[i].argument]), Need::kRow);
  TrimPositions();
}

// Returns true if a wanted key has a plan, which may ask for more once these reads have arrived.
bool KeyLoader::AddWantedAhead(LoadSet& set) {
  bool has_plans = false;
  for (const WantedKey& wanted : wanted_) {
    LockedShards locks(keyspace_);
    locks.LockOne(*wanted.key.shard);
    if (wanted.key.shard->cold_keys == 0) continue;
    set.WantAhead(keyspace_, wanted.key, wanted.need);
    const Planner planner{*this, wanted, nullptr};
    if (wanted.plan == nullptr) continue;
    has_plans = true;
    if (wanted.type && IsPlainBytes(*wanted.type))
      keyspace::KeyInstaller(keyspace_).OpenString(wanted.key);
    set.WantPagesAhead(keyspace_, wanted.key, std::cref(planner));
  }
  return has_plans;
}

// Each round reads one more level of the trees. The plans put the pages of the previous round into
// them before that round is unpinned.
std::shared_ptr<LoadSet> KeyLoader::ReadAhead(size_t count,
                                              const std::function<void(size_t)>& want) {
  constexpr int kMostRounds = 6;
  HF_CHECK(!script_.abortable());  // It may block.
  std::shared_ptr<LoadSet> pins;
  for (int round = 0; round < kMostRounds; ++round) {
    auto set = std::make_shared<LoadSet>(nullptr);
    bool has_plans = false;
    for (size_t i = 0; i < count; ++i) {
      ClearWanted();
      want(i);
      has_plans |= AddWantedAhead(*set);
    }
    Release(pins);
    const bool has_reads = set->HasReads();
    set->ReadInPlace(keyspace_);
    pins = std::move(set);
    if (has_reads) ++blocking_reads_;
    if (!has_reads || !has_plans) break;
  }
  return pins;
}

// A session that has loads is retrying, or has looked ahead at this script already.
bool KeyLoader::FetchBeforeScript(Session& session, const PreparedCommand& script) {
  HF_DCHECK(script_.MustPark(session));
  if (session.loads != nullptr || script.key.shard == nullptr || keyspace_.cold_store() == nullptr)
    return false;
  KeyHandle first = script.key;
  first.database = session.database;
  LockedShards locks(keyspace_);
  locks.LockOne(*first.shard);
  if (first.shard->cold_keys == 0) return false;
  const memtable::Table* table = first.shard->table(first.database);
  if ((table != nullptr && table->Find(first.ref) != nullptr) ||
      !first.shard->residency->MayBeCold(first.database, first.ref))
    return false;
  // The key is wanted for this command, and not ahead. Otherwise the script could wait for the
  // memory that its own keys take, give them up, and read them again for ever.
  session.loads = std::make_shared<LoadSet>(session.load_listener);
  static_cast<void>(session.loads->Want(keyspace_, first, Need::kRow));
  locks.Release();
  LookAhead(session, script);
  return true;
}

// The step still needs its own list of wanted keys.
void KeyLoader::AddDeclaredKeys(LoadSet& set) {
  HF_CHECK(script_.running() && !set.started());
  std::vector<WantedKey> of_step = std::exchange(wanted_, {});
  WantDeclaredKeys(declared_.database, *declared_.script->entry, declared_.script->args,
                   declared_.next);
  declared_.next += wanted_.size();
  if (wanted_.size() < kDeclaredKeysAtOnce) declared_ = {};
  AddWantedAhead(set);
  wanted_ = std::move(of_step);
}

// A connection that waits for another client or thread pins nothing, because that one may need the
// memory. During other waits it keeps its keys while there is room for them.
void KeyLoader::Settle(Session& session, Outcome outcome) {
  HF_CHECK(session.loads != nullptr);
  if (!session.loads->started()) return;
  if (outcome == Outcome::kParked) {
    if (session.deferred != nullptr || session.blocking || batch_.budget().FarAboveLimit())
      Release(session);
    return;
  }
  if (session.loads->HoldsFirst()) session.loads->ReleaseFirst(keyspace_, KeysToSendBack());
}

void KeyLoader::Release(std::shared_ptr<LoadSet>& loads) {
  if (loads == nullptr) return;
  loads->Release(keyspace_, KeysToSendBack());
  loads.reset();
  WakeEviction();
}

}  // namespace holdfast
