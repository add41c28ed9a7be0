// The model's commands, and the shares, evictions, landings and sweeps that go on beside them.
#include "tests/model/collection_model.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/keyspace/collection_change.h"
#include "engine/keyspace/eviction_action.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"

namespace holdfast::model {

using keyspace::KeyAccess;
using keyspace::KeyHandle;
using keyspace::LoadSet;
using keyspace::LockedShards;
using keyspace::Need;
using memtable::Collection;
using memtable::Entry;
using memtable::ValueType;

namespace {

// A collection of so many items is usually stored in pieces.
constexpr size_t kItemsOfLarge = 50;

// Sets take long to fill, because their long members have to be hashed.
constexpr ValueType kTypes[] = {ValueType::kHash, ValueType::kHash,      ValueType::kHash,
                                ValueType::kSet,  ValueType::kSortedSet, ValueType::kList,
                                ValueType::kList, ValueType::kList};

}  // namespace

CollectionModel::CollectionModel(uint64_t seed, Fault fault, ModelRows& rows)
    : random_(seed), fault_(fault), rows_(rows) {
  rows_.report = [this](std::string text) { Violate(std::move(text)); };
  Checkpoint& nothing = kept_.emplace_back();
  for (auto& counts : nothing.counts) counts.resize(SteppedTier::kShards);
  Open(nothing);
}

CollectionModel::~CollectionModel() {
  Close();
  for (const Checkpoint& checkpoint : kept_) rows_.Forget(checkpoint.saved);
}

void CollectionModel::Violate(std::string text) {
  if (violation_.empty()) violation_ = std::move(text);
}

int CollectionModel::Run(int most) {
  int steps = 0;
  while (steps < most && violation_.empty()) {
    Step();
    ++steps;
    if (violation_.empty() && Below(25) == 0) CheckTrees();
    if (violation_.empty() && Below(10) == 0) CheckAccounts();
    if (violation_.empty() && Below(250) == 0) CheckAll();
    if (violation_.empty() && Below(1500) == 0) Settle();
  }
  if (violation_.empty()) Settle();
  if (violation_.empty()) Crash();
  if (violation_.empty()) Settle();
  return steps;
}

// Refers to the model's own name.
KeyHandle CollectionModel::SomeKey() {
  static const std::string kAll = "abcdefgh";
  if (Below(3) != 0) return keyspace_->Handle(busy_database_, busy_name_);
  return keyspace_->Handle(Database(), std::string_view(kAll).substr(Below(kNames), 1));
}

// Rare orders of events come about where some steps are scarce.
void CollectionModel::ChangeMixture() {
  slow_reads_ = Below(5) == 0;
  calm_ = slow_reads_ || Below(4) == 0 ? 1 : 1 + Below(6);
  sweep_steps_ = Below(4) == 0 ? 0 : 1 + Below(4);
  evicts_pages_ = Below(4) != 0;
  evicts_ = Below(2) == 0;
  steady_ = Below(5) != 0;
  if (Below(3) != 0) return;
  busy_database_ = Database();
  busy_name_ = Name();
}

void CollectionModel::Step() {
  if (Below(100) == 0) ChangeMixture();
  const size_t what = Below(20);
  if (what < 7 && Below(calm_) == 0) return Serve(clients_.at(Below(kClients)));
  if (what < 14 || (what < 18 && slow_reads_)) return Residency();
  if (what < 18) return tier_->Read(true);
  if (what == 18) return ShareStep();
  if (Below(walk_ != nullptr ? 30 : 150) == 0) return Crash();
  SnapshotStep();
}

// ---- commands

CollectionModel::Operation CollectionModel::Random() {
  constexpr Kind kKeeping[] = {Kind::kRead,    Kind::kRead, Kind::kLook,   Kind::kShare,
                               Kind::kPrepare, Kind::kEdit, Kind::kEdit,   Kind::kEdit,
                               Kind::kEdit,    Kind::kEdit, Kind::kExpire, Kind::kCopy,
                               Kind::kCopy};
  constexpr Kind kReplacing[] = {Kind::kFill,  Kind::kFill,   Kind::kFill,  Kind::kBlind,
                                 Kind::kErase, Kind::kRename, Kind::kRename};
  const KeyHandle key = SomeKey();
  Operation op{.kind = Below(steady_ ? 25 : 3) == 0 ? kReplacing[Below(std::size(kReplacing))]
                                                    : kKeeping[Below(std::size(kKeeping))],
               .database = key.database,
               .name = std::string(key.name()),
               .other_database = Database(),
               .other = Name(),
               .plan = static_cast<Plan>(Below(8) == 0 ? 2 : Below(2)),
               .seed = random_.Next()};
  // Who needs nothing of a key overtakes those who wait for it.
  if (slow_reads_ && !steady_ && Below(3) == 0)
    op.kind = Below(3) == 0 ? Kind::kBlind : Kind::kFill;
  const PlainValue* value = Known(op.database, op.name);
  const bool busy = op.database == busy_database_ && op.name == busy_name_;
  const bool large = value != nullptr && value->size() >= kItemsOfLarge;
  if (!large && Below(busy ? 3 : 12) == 0) op.kind = Kind::kFill;
  if (prepared_ && Below(3) == 0) {
    op = prepared_->op;
    op.kind = Kind::kCommit;
    return op;
  }
  if (Below(steady_ ? 300 : 30) == 0) op.kind = Below(2) == 0 ? Kind::kFlush : Kind::kSwap;
  if (Below(3) != 0) op.expiry_ms = now_ms_ + static_cast<UnixMs>(Below(8) == 0 ? 30 : 1'000'000);
  const bool two = op.kind == Kind::kCopy || op.kind == Kind::kRename;
  if (two && op.name == op.other && op.database == op.other_database) op.kind = Kind::kRead;
  return op;
}

void CollectionModel::Serve(Client& client) {
  if (!client.under_way) client.under_way = Random();
  if (!client.told) {
    if (Below(50) == 0) Leave(client);  // its connection closed
    return;
  }
  const Operation& op = *client.under_way;
  if (op.kind == Kind::kFlush || op.kind == Kind::kSwap) {
    RunWithGate(op);
    return Leave(client);
  }
  const auto loads = std::make_shared<LoadSet>(&client);
  client.told = false;
  const bool done = Try(op, *loads);
  if (!client.sets.empty()) loads->InheritPieces(*client.sets.back());
  client.sets.push_back(loads);
  loads->Start(*keyspace_);
  if (done) Leave(client);
}

void CollectionModel::Leave(Client& client) {
  for (const auto& loads : client.sets) loads->Release(*keyspace_);
  client.sets.clear();
  client.under_way.reset();
  client.told = true;
}

bool CollectionModel::Try(const Operation& op, LoadSet& loads) {
  const auto need_of = [&op](bool first) {
    if (!first || op.kind == Kind::kFill || op.kind == Kind::kErase) return Need::kExistence;
    if (op.kind == Kind::kBlind) return Need::kNothing;
    if (op.kind == Kind::kLook) return Need::kHeader;
    const bool moves = op.kind == Kind::kCopy || op.kind == Kind::kRename;
    return moves || op.kind == Kind::kExpire ? Need::kRow : Need::kValue;
  };
  std::vector<KeyHandle> keys{keyspace_->Handle(op.database, op.name)};
  if (op.kind == Kind::kCopy || op.kind == Kind::kRename)
    keys.push_back(keyspace_->Handle(op.other_database, op.other));
  LockedShards locks(*keyspace_);
  locks.LockKeys(keys);
  bool cold = false;
  bool failed = false;
  for (const KeyHandle& key : keys) {
    const Need need = need_of(&key == keys.data());
    auto presence = loads.Want(*keyspace_, key, need);
    if (presence == LoadSet::Presence::kThere && need == Need::kValue) {
      presence = loads.WantPages(
          *keyspace_, key,
          [&](memtable::PageWants& wants, const Entry& entry) { WantPages(op, wants, entry); });
    }
    cold |= presence == LoadSet::Presence::kCold;
    failed |= presence == LoadSet::Presence::kFailed;
  }
  if (failed) Saw("read that failed");
  if (failed) return true;
  if (!cold) Execute(op, keys);
  return !cold;
}

// The plan for a change is rough. The change may still fault, and must be right all the same.
void CollectionModel::WantPages(const Operation& op, memtable::PageWants& wants,
                                const Entry& entry) {
  if (op.plan == Plan::kAll) wants.All();
  if (op.plan != Plan::kItems) return;
  SeededRandom random(op.seed);
  const PlainValue* value = Known(op.database, op.name);
  if (op.kind != Kind::kEdit || value == nullptr)
    return WantItem(wants, entry, keyspace_->seed(), RandomItem(random));
  for (const Edit& edit : RandomEdits(*value, random))
    WantItem(wants, entry, keyspace_->seed(), edit.at);
}

void CollectionModel::Now(const Operation& op) {
  if (op.kind == Kind::kFlush || op.kind == Kind::kSwap) return RunWithGate(op);
  std::vector<std::shared_ptr<LoadSet>> sets;
  for (bool done = false; !done && violation_.empty();) {
    if (sets.size() > 12) Violate("a command asks for ever");
    sets.push_back(std::make_shared<LoadSet>(nullptr));
    done = Try(op, *sets.back());
    sets.back()->ReadInPlace(*keyspace_);
  }
  for (const auto& loads : sets) loads->Release(*keyspace_);
}

void CollectionModel::RunWithGate(const Operation& op) {
  LockedShards gate(*keyspace_);
  gate.LockGate();
  if (op.kind == Kind::kFlush) {
    Saw(walk_ != nullptr ? "FLUSHDB during a snapshot" : "FLUSHDB");
    keyspace_->Flush(gate, op.database, op.seed % 2 == 0);
    In(op.database).clear();
  } else {
    Saw(walk_ != nullptr ? "SWAPDB during a snapshot" : "SWAPDB");
    keyspace_->Swap(gate, 0, 1, now_ms_);
    std::swap(truth_[0], truth_[1]);
  }
  if (!replaying_) log_.push_back(op);
}

void CollectionModel::Execute(const Operation& op, std::span<const KeyHandle> keys) {
  KeyAccess access(
      *keyspace_, {.now_ms = now_ms_, .log = replaying_ ? nullptr : this, .replaying = replaying_});
  const KeyHandle& key = keys[0];
  switch (op.kind) {
    case Kind::kRead:
      return ReadItems(op, access.Read(key));
    case Kind::kShare:
    case Kind::kPrepare:
      return TakeShare(op, access.Read(key));
    case Kind::kCommit:
      return Commit(access, key);
    case Kind::kLook:
      Expect(access.Look(key), op.database, op.name);
      return;
    case Kind::kBlind: {
      Entry* existing = access.ForOverwrite(key);
      const int text = static_cast<int>(op.seed % 100);
      access.SetString(key, existing, {.bytes = TextOf(text), .expiry_ms = op.expiry_ms});
      In(op.database)[op.name] = {.listed = {text}, .expiry_ms = op.expiry_ms};
      break;
    }
    case Kind::kExpire: {
      Entry* entry = access.ForWrite(key);
      PlainValue* value = Expect(entry, op.database, op.name);
      if (entry == nullptr || value == nullptr) break;
      if (entry->IsPartial()) Saw("expiry of a partly cold collection");
      access.SetExpiry(key, entry, op.expiry_ms);
      value->expiry_ms = op.expiry_ms;
      break;
    }
    case Kind::kErase: {
      Entry* entry = access.ForWrite(key);
      Expect(entry, op.database, op.name);
      if (entry != nullptr) access.Erase(key, entry);
      In(op.database).erase(op.name);
      break;
    }
    case Kind::kRename:
    case Kind::kCopy:
      Transfer(op, access, keys);
      break;
    default:
      ChangeItems(op, access, key);
  }
  if (!replaying_ && access.changes() != 0) log_.push_back(op);
}

void CollectionModel::ReadItems(const Operation& op, const Entry* entry) {
  const PlainValue* value = Expect(entry, op.database, op.name);
  if (value == nullptr || value->type == ValueType::kString || !violation_.empty()) return;
  SeededRandom random(op.seed);
  const memtable::CollectionView view(entry);
  const uint64_t faults = rows_.Faults();
  const bool whole = op.plan == Plan::kAll || (op.plan == Plan::kNone && Below(4) == 0);
  const std::string differs =
      whole ? DifferenceOf(view, *value, Walk::kAsCommand)
            : DifferenceAt(view, keyspace_->seed(), *value, RandomItem(random));
  if (!differs.empty()) Violate(fmt::format("a read of {} finds {}", op.name, differs));
  if (rows_.Faults() != faults && op.plan != Plan::kNone) Violate("a planned read has faulted");
  if (entry->IsPartial())
    Saw(rows_.Faults() != faults ? "read with faults" : "read without faults");
}

void CollectionModel::ChangeItems(const Operation& op, KeyAccess& access, const KeyHandle& key) {
  SeededRandom random(op.seed);
  Entry* entry = access.ForWrite(key);
  const PlainValue* value = Expect(entry, op.database, op.name);
  if ((entry == nullptr) != (value == nullptr)) return;
  PlainValue next{.type = kTypes[op.seed % std::size(kTypes)]};
  std::vector<Edit> edits;
  if (op.kind == Kind::kFill) {
    if (entry != nullptr) access.Erase(key, entry);
    entry = nullptr;
    edits = EditsToFill(next.type, random);
  } else {
    if (value != nullptr) next = *value;
    if (next.type == ValueType::kString) return;  // WRONGTYPE
    edits = RandomEdits(next, random);
  }
  const bool partial = entry != nullptr && entry->IsPartial();
  const uint64_t faults = rows_.Faults();
  keyspace::CollectionChange change(access, key, entry, next.type);
  for (const Edit& edit : edits) {
    Apply(edit, change.Edit(), next.type);
    Apply(edit, next);
    if (partial && edit.what == Edit::What::kTrim) Saw("trim of a partly cold collection");
  }
  entry = change.Finish();
  if (partial) Saw(rows_.Faults() != faults ? "change with faults" : "change without faults");
  if (partial && entry != nullptr && entry->object()->pages.height() > 2)
    Saw("change of a partly cold tree of three levels");
  In(op.database)[op.name] = next;
  if (next.size() == 0) In(op.database).erase(op.name);
  Expect(entry, op.database, op.name);
}

void CollectionModel::Transfer(const Operation& op, KeyAccess& access,
                               std::span<const KeyHandle> keys) {
  const PlainValue* value = Expect(access.ForWrite(keys[0]), op.database, op.name);
  if (value == nullptr || !violation_.empty()) return;
  const PlainValue moved = *value;
  Entry* target = access.ForWrite(keys[1]);
  Expect(target, op.other_database, op.other);
  const Entry* source = access.ForWrite(keys[0]);
  if (const memtable::Collection* object = source->object()) {
    if (object->HasColdParts()) Saw("transfer of a partly cold collection");
    if (object->pages.hold() == nullptr) {
      Saw("transfer of a small tree");
    } else {
      Saw(object->pages.IsStored() ? "transfer of a stored tree" : "transfer of a changed tree");
    }
  }
  access.CopyValue(keys[1], target, *source, source->expiry_ms());
  In(op.other_database)[op.other] = moved;
  if (op.kind == Kind::kCopy) return;
  access.Erase(keys[0], access.ForWrite(keys[0]));
  In(op.database).erase(op.name);
}

// ---- what is expected

Entry* CollectionModel::Find(const KeyHandle& key) {
  const memtable::Table* table = key.shard->table(key.database);
  return table != nullptr ? table->Find(key.ref) : nullptr;
}

// Null: there is no such key, or its time has come.
PlainValue* CollectionModel::Known(int database, const std::string& name) {
  const auto found = In(database).find(name);
  if (found == In(database).end()) return nullptr;
  return !replaying_ && found->second.ExpiredAt(now_ms_) ? nullptr : &found->second;
}

PlainValue* CollectionModel::Expect(const Entry* entry, int database, const std::string& name) {
  PlainValue* value = Known(database, name);
  if (entry == nullptr && value != nullptr) Violate(fmt::format("{} is lost", name));
  if (entry != nullptr && value == nullptr) Violate(fmt::format("{} is back", name));
  if (entry == nullptr || value == nullptr) return value;
  if (const std::string differs = HeaderDiffers(*entry, *value); !differs.empty())
    Violate(fmt::format("{} has {}", name, differs));
  return value;
}

// An expired key that a command has met.
void CollectionModel::RecordBefore(int database, std::span<const std::string_view> command) {
  HF_CHECK(command.size() == 2 && command[0] == "DEL");
  Saw("expired key deleted");
  log_.push_back({.kind = Kind::kErase, .database = database, .name = std::string(command[1])});
  In(database).erase(std::string(command[1]));
}
void CollectionModel::Record(int, std::span<const std::string_view>) { HF_CHECK(false); }

// ---- shares and prepared changes

void CollectionModel::TakeShare(const Operation& op, const Entry* entry) {
  const PlainValue* value = Expect(entry, op.database, op.name);
  if (entry == nullptr || value == nullptr || entry->object() == nullptr) return;
  const auto share = [&] { return Share{std::make_unique<Collection>(*entry->object()), *value}; };
  if (op.kind == Kind::kPrepare && !prepared_) {
    prepared_ = Prepared{.op = op, .before = share(), .after = share()};
  } else if (shares_.size() < kMostShares) {
    shares_.push_back(share());
  }
}

// Reads a key that is not in memory without loading it, as DEBUG DIGEST does.
void CollectionModel::ShareRow() {
  const KeyHandle key = SomeKey();
  const PlainValue* value = Known(key.database, std::string(key.name()));
  if (value == nullptr || Find(key) != nullptr) return;
  const auto row = rows_.ReadOne({keyspace_->space(key.database), key.ref.order(), key.name()},
                                 snapshot::ReadDepth::kValue);
  if (!row || !*row) return Violate(fmt::format("the row of {} cannot be read", key.name()));
  if ((*row)->collection != nullptr)
    shares_.push_back({std::make_unique<Collection>(*(*row)->collection), *value});
}

void CollectionModel::ShareStep() {
  if (prepared_ && !prepared_->edited) return EditPrepared();
  if (Below(4) != 0) return;
  const size_t index = Below(kMostShares);
  if (index >= shares_.size()) return ShareRow();
  Share& share = shares_[index];
  CheckShare(share);
  if (share.object->HasColdParts()) Saw("share with cold parts read");
  keyspace_->LetGo(std::move(share.object));
  shares_.erase(shares_.begin() + static_cast<ptrdiff_t>(index));
}

// It makes the same edits as the operation would as a kEdit, which is how it is replayed.
void CollectionModel::EditPrepared() {
  Share& after = prepared_->after;
  SeededRandom random(prepared_->op.seed);
  memtable::CollectionEditor editor(*after.object,
                                    memtable::PageOrder::Of(after.value.type, keyspace_->seed()));
  for (const Edit& edit : RandomEdits(prepared_->before.value, random)) {
    Apply(edit, editor, after.value.type);
    Apply(edit, after.value);
  }
  prepared_->edited = true;
}

// This follows commands::NextStepOf.
void CollectionModel::Commit(KeyAccess& access, const KeyHandle& key) {
  if (!prepared_ || prepared_->op.database != key.database || prepared_->op.name != key.name())
    return;
  if (!prepared_->edited) EditPrepared();
  Prepared prepared = *std::exchange(prepared_, std::nullopt);
  Operation& op = prepared.op;
  Entry* entry = access.ForWrite(key);
  PlainValue* value = Expect(entry, op.database, op.name);
  const Collection* object = entry != nullptr && value != nullptr ? entry->object() : nullptr;
  const Collection& before = *prepared.before.object;
  if (object == nullptr || object->shape != before.shape || !object->pages.SameAs(before.pages))
    return;
  if (prepared.after.object->pages.SameAs(before.pages)) return;
  keyspace::CollectionChange change(access, key, entry, value->type);
  change.Edit().Swap(*prepared.after.object);
  entry = change.Finish();
  Saw("prepared change swapped in");
  prepared.after.value.expiry_ms = value->expiry_ms;
  std::swap(*value, prepared.after.value);
  if (value->size() == 0) In(op.database).erase(op.name);
  Expect(entry, op.database, op.name);
  op.kind = Kind::kEdit;
  log_.push_back(op);
  // The command keeps the former trees until it has ended.
  if (shares_.size() < kMostShares) shares_.push_back(std::move(prepared.after));
}

// ---- residency

void CollectionModel::Residency() {
  const size_t what = Below(20);
  if (what < 9) return tier_->Land(true);
  if (what < 12) return Spill(SomeKey(), evicts_ && Below(3) != 0);
  if (what < 15) return EvictPages();
  if (what < 18) {
    for (size_t left = sweep_steps_; left > 0 && violation_.empty(); --left)
      rows_.SweepStep(random_);
    return;
  }
  if (what == 18) return Below(2) == 0 ? QueuePostponed() : FreeDiscarded();
  if (Below(4) == 0) tier_->ReportProbe();
  tier_->has_room = Below(5) != 0;
  now_ms_ += static_cast<UnixMs>(Below(20));
}

void CollectionModel::Spill(const KeyHandle& key, bool evict) {
  LockedShards locks(*keyspace_);
  locks.LockOne(*key.shard);
  Entry* entry = Find(key);
  if (entry == nullptr) return;
  if (evict) {
    KeyAccess access(*keyspace_, {.now_ms = now_ms_});
    if (keyspace::SpillAction().Evict(access, key, entry)) Saw("spilled");
  } else if (entry->Has(memtable::kDirty) && entry->ticket() == 0) {
    if (!keyspace_->write_back().QueueWrite(key, *entry, false)) Saw("write that found no room");
  }
}

// One turn evicts only a small part of a collection, so this takes several.
void CollectionModel::EvictPages() {
  if (!evicts_pages_) return;
  keyspace::Paging& paging = keyspace_->paging();
  const uint64_t evicted = paging.evicted_bytes();
  const uint64_t faults = rows_.Faults();
  const bool in_turn = Below(2) == 0;
  size_t turns = 1 + Below(Below(3) == 0 ? 24 : 4);
  if (in_turn) {
    for (; turns > 0; --turns) paging.EvictNext(Below(8) == 0);
  } else {
    const KeyHandle key = SomeKey();
    LockedShards locks(*keyspace_);
    locks.LockOne(*key.shard);
    Entry* entry = Find(key);
    if (entry == nullptr || entry->object() == nullptr || entry->object()->listing == nullptr)
      return;
    for (; turns > 0; --turns) paging.EvictPages(key, *entry);
  }
  if (paging.evicted_bytes() != evicted) Saw(in_turn ? "pages evicted in turn" : "pages evicted");
  if (rows_.Faults() != faults) Violate("eviction has read a cold page");
}

void CollectionModel::FreeDiscarded() {
  const uint64_t faults = rows_.Faults();
  keyspace_->FreeDiscarded();
  if (rows_.Faults() != faults) Violate("freeing a collection has read a cold page");
}

void CollectionModel::QueuePostponed() {
  for (keyspace::Shard& shard : keyspace_->shards()) {
    LockedShards locks(*keyspace_);
    locks.LockOne(shard);
    keyspace_->write_back().QueuePostponed(shard);
  }
}

// Ends all activity and writes all keys. After that, a sweep must leave only what the rows reach.
void CollectionModel::Settle() {
  if (walk_ != nullptr) EndSnapshot();
  tier_->ReadAll();
  for (Client& client : clients_) Leave(client);
  for (const Share& share : std::exchange(shares_, {})) CheckShare(share);
  prepared_.reset();
  tier_->has_room = true;
  // A write that was already on its way may leave its key dirty (N6), but the next one may not.
  tier_->LandAll();
  for (const KeyHandle& key : AllKeys()) Spill(key, Below(2) == 0);
  tier_->LandAll();
  tier_->ReportAllProbes();
  // A flushed table is freed only in the second round.
  FreeDiscarded();
  FreeDiscarded();
  if (violation_.empty()) CheckIdle();
  if (violation_.empty()) rows_.SweepAll(random_);
  if (violation_.empty()) CheckAll();
  Saw("settled");
}

}  // namespace holdfast::model
