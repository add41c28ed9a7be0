// The model's commands, and what goes on beside them.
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
using memtable::Entry;
using memtable::ValueType;

namespace {

constexpr ValueType kTypes[] = {ValueType::kHash, ValueType::kSet, ValueType::kSortedSet,
                                ValueType::kList};

// What a change leaves of pages that are in the tier, were their marks not taken away.
class FormerMarks {
 public:
  explicit FormerMarks(const Entry* entry) {
    if (entry == nullptr || entry->object() == nullptr) return;
    const memtable::PageTree& pages = entry->object()->pages;
    for (auto at = pages.First(); at; pages.Next(at))
      marks_[pages.place(at)] = pages.Block(at)->reserved;
  }
  void Restore(const Entry* entry) const {
    if (entry == nullptr || entry->object() == nullptr) return;
    const memtable::PageTree& pages = entry->object()->pages;
    for (auto at = pages.First(); at; pages.Next(at)) {
      const auto mark = marks_.find(pages.place(at));
      if (mark != marks_.end()) pages.Block(at)->reserved = mark->second;
    }
  }

 private:
  std::map<uint64_t, uint32_t> marks_;
};

}  // namespace

std::string_view NameOf(Fault fault) {
  switch (fault) {
    case Fault::kNone:
      return "nothing left out";
    case Fault::kLaterWriteOvertakes:
      return "a later write of a key overtakes an earlier one";
    case Fault::kNewerThanCut:
      return "what changed after the cut is spilled before the checkpoint";
    case Fault::kCopyTakesIdAlong:
      return "RENAME and COPY take the value id along";
    case Fault::kLoadTakesIdAlong:
      return "who is read from the tier goes on with the row's value id";
    case Fault::kSmallOneKeepsId:
      return "a value that moved into its row keeps its id";
    case Fault::kSavedWhenQueued:
      return "pages are marked when they are queued, not when they have landed";
    case Fault::kChangeLeavesPageSaved:
      return "a change leaves the page's mark";
    case Fault::kWrittenAsItIsLater:
      return "a write takes the collection as it is when it lands";
    case Fault::kPiecesLandAlone:
      return "a landing that fails leaves pieces";
    case Fault::kReadAtTwoMoments:
      return "row and pieces are read at two moments";
    case Fault::kPlacesForgotten:
      return "pieces of pages that are gone are not removed";
    case Fault::kRefusedTakesPlaces:
      return "a write that finds no room takes the places along that are gone";
    case Fault::kSweepAsksNobody:
      return "the sweep does not ask who holds a value";
    case Fault::kSweepForgetsLanding:
      return "the sweep takes pieces that land ahead of their row";
    case Fault::kFaults:
      break;
  }
  return "";
}

CollectionModel::CollectionModel(uint64_t seed, Fault fault, ModelRows& rows)
    : random_(seed), fault_(fault), rows_(rows) {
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
    if (violation_.empty() && Below(50) == 0) CheckAll();
  }
  if (violation_.empty()) Crash();
  return steps;
}

// Refers to the model's own name.
KeyHandle CollectionModel::SomeKey() {
  static const std::string kAll = "abcdefgh";
  if (Below(2) == 0) return keyspace_->Handle(busy_database_, busy_name_);
  return keyspace_->Handle(Database(), std::string_view(kAll).substr(Below(kNames), 1));
}

void CollectionModel::Step() {
  if (Below(100) == 0) {
    slow_reads_ = Below(4) == 0;
    calm_ = slow_reads_ || Below(3) == 0 ? 1 : 1 + Below(12);
    sweeps_ = Below(3) == 0;
    evicts_ = Below(3) != 0;
    busy_database_ = Database();
    busy_name_ = Name();
  }
  const size_t what = Below(16);
  if (what < 7 && Below(calm_) == 0) return Serve(clients_.at(Below(kClients)));
  if (what < 11) return Residency();
  if (what < 13 && slow_reads_) return Residency();
  if (what < 13) return tier_->Read();
  if (what == 13) return tier_->Look(SomeKey());
  if (Below(300) == 0) return Crash();
  SnapshotStep();
}

// ---- commands

CollectionModel::Operation CollectionModel::Random() {
  constexpr Kind kOften[] = {Kind::kRead,   Kind::kLook,  Kind::kEdit,   Kind::kEdit,
                             Kind::kEdit,   Kind::kEdit,  Kind::kFill,   Kind::kFill,
                             Kind::kBlind,  Kind::kErase, Kind::kExpire, Kind::kExpire,
                             Kind::kExpire, Kind::kCopy,  Kind::kCopy,   Kind::kRename};
  const KeyHandle key = SomeKey();
  Operation op{.kind = kOften[Below(std::size(kOften))],
               .database = key.database,
               .name = std::string(key.name()),
               .other_database = Database(),
               .other = Name(),
               .seed = random_.Next()};
  // Who needs nothing of a key overtakes those who wait for it.
  if (slow_reads_ && Below(3) == 0) op.kind = Below(3) == 0 ? Kind::kBlind : Kind::kFill;
  if (Below(60) == 0) op.kind = Below(2) == 0 ? Kind::kFlush : Kind::kSwap;
  if (Below(3) != 0) op.expiry_ms = now_ms_ + static_cast<UnixMs>(Below(4) == 0 ? 100 : 1'000'000);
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
  client.sets.push_back(loads);
  const bool done = Try(op, *loads);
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
    return op.kind == Kind::kRead || op.kind == Kind::kEdit ? Need::kValue : Need::kRow;
  };
  std::vector<KeyHandle> keys{keyspace_->Handle(op.database, op.name)};
  if (op.kind == Kind::kCopy || op.kind == Kind::kRename)
    keys.push_back(keyspace_->Handle(op.other_database, op.other));
  LockedShards locks(*keyspace_);
  locks.LockKeys(keys);
  bool cold = false;
  bool failed = false;
  for (const KeyHandle& key : keys) {
    const auto presence = loads.Want(*keyspace_, key, need_of(&key == keys.data()));
    cold |= presence == LoadSet::Presence::kCold;
    failed |= presence == LoadSet::Presence::kFailed;
  }
  if (failed) Saw("read that failed");
  if (failed) return true;
  if (!cold) Execute(op, keys);
  return !cold;
}

void CollectionModel::Now(const Operation& op) {
  if (op.kind == Kind::kFlush || op.kind == Kind::kSwap) return RunWithGate(op);
  std::vector<std::shared_ptr<LoadSet>> sets;
  for (bool done = false; !done && violation_.empty();) {
    if (sets.size() > 5) Violate("a command asks for ever");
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
      Expect(access.Read(key), op.database, op.name);
      return;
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
      if (entry->reference() != nullptr) Saw("expiry of a reference");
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

void CollectionModel::ChangeItems(const Operation& op, KeyAccess& access, const KeyHandle& key) {
  SeededRandom random(op.seed);
  Entry* entry = access.ForWrite(key);
  const PlainValue* value = Expect(entry, op.database, op.name);
  if ((entry == nullptr) != (value == nullptr)) return;
  PlainValue next{.type = kTypes[random.Below(std::size(kTypes))]};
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
  const FormerMarks marks(fault_ == Fault::kChangeLeavesPageSaved ? entry : nullptr);
  keyspace::CollectionChange change(access, key, entry, next.type);
  for (const Edit& edit : edits) {
    Apply(edit, change, next.type);
    Apply(edit, next);
  }
  entry = change.Finish();
  marks.Restore(entry);
  if (entry != nullptr && entry->object() != nullptr) Saw("change of a tree");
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
  if (source->reference() != nullptr) Saw("transfer of a reference");
  const memtable::Collection* object = source->object();
  const memtable::PieceIdentity pieces =
      object != nullptr ? object->pieces : memtable::PieceIdentity();
  const Entry* copy = access.CopyValue(keys[1], target, *source, source->expiry_ms());
  if (pieces.value_id != 0) Saw("transfer of a collection in pieces");
  if (pieces.value_id != 0 && fault_ == Fault::kCopyTakesIdAlong) {
    copy->object()->pieces = pieces;
    copy->object()->pages.NoteLeft();
  }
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
  if (const std::string differs = Differs(*entry, *value); !differs.empty())
    Violate(fmt::format("{} has {}", name, differs));
  return value;
}

std::string CollectionModel::Differs(const Entry& entry, const PlainValue& value) {
  if (entry.type() != value.type) return "another type";
  const bool both_gone = entry.ExpiredAt(now_ms_) && value.ExpiredAt(now_ms_);
  if (entry.expiry_ms() != value.expiry_ms && !both_gone) return "another expiry";
  const bool is_string = value.type == ValueType::kString;
  if (entry.Size() != (is_string ? TextOf(value.listed[0]).size() : value.size()))
    return "another size";
  const bool at_hand = entry.form() != memtable::ValueForm::kElsewhere &&
                       entry.form() != memtable::ValueForm::kReference;
  if (!at_hand) return "";
  if (!is_string) return DifferenceOf(memtable::CollectionView(&entry), value);
  Entry::Scratch scratch;
  return entry.StringBytes(scratch) == TextOf(value.listed[0]) ? "" : "another text";
}

// An expired key that a command has met.
void CollectionModel::RecordBefore(int database, std::span<const std::string_view> command) {
  HF_CHECK(command.size() == 2 && command[0] == "DEL");
  Saw("expired key deleted");
  log_.push_back({.kind = Kind::kErase, .database = database, .name = std::string(command[1])});
  In(database).erase(std::string(command[1]));
}
void CollectionModel::Record(int, std::span<const std::string_view>) { HF_CHECK(false); }

// ---- residency

void CollectionModel::Residency() {
  switch (Below(10)) {
    case 0:
    case 1:
    case 2:
    case 3:
      return tier_->Land(true);
    case 4:
    case 5:
    case 6:
      return Spill(evicts_);
    case 7:
      return Spill(false);
    case 8:
      if (sweeps_) tier_->Sweep();
      return QueuePostponed();
    default:
      tier_->has_room = Below(4) != 0;
      now_ms_ += static_cast<UnixMs>(Below(20));
  }
}

void CollectionModel::Spill(bool evict) {
  const KeyHandle key = SomeKey();
  LockedShards locks(*keyspace_);
  locks.LockOne(*key.shard);
  Entry* entry = Find(key);
  if (entry == nullptr) return;
  if (evict) {
    KeyAccess access(*keyspace_, {.now_ms = now_ms_});
    if (keyspace::SpillAction().Evict(access, key, entry)) Saw("spilled");
  } else if (entry->Has(memtable::kDirty) && entry->ticket() == 0) {
    if (!keyspace_->QueueWrite(key, *entry, false)) Saw("write that found no room");
  }
}

void CollectionModel::QueuePostponed() {
  for (keyspace::Shard& shard : keyspace_->shards()) {
    LockedShards locks(*keyspace_);
    locks.LockOne(shard);
    keyspace_->QueuePostponed(shard);
  }
}

std::string CollectionModel::Differs(Result<std::optional<snapshot::ColdValue>> row,
                                     const PlainValue* value) {
  if (!row) return row.error().message;
  if (!*row || value == nullptr) return *row || value != nullptr ? "not one of both" : "";
  const snapshot::ColdValue& found = **row;
  if (found.header.type != value->type) return "another type";
  if (found.header.expiry_ms != value->expiry_ms && !value->ExpiredAt(now_ms_))
    return "another expiry";
  if (value->type == ValueType::kString)
    return found.payload == TextOf(value->listed[0]) ? "" : "another text";
  if (found.header.value_id == 0)
    return DifferenceOf(memtable::CollectionView(std::string_view(found.payload)), *value);
  const memtable::Collection object(found.header.shape, found.pages);
  return DifferenceOf(memtable::CollectionView(object), *value);
}

// Memory over tier: what is clean is the same in both, what is not in memory is in the tier.
void CollectionModel::CheckKey(int database, const std::string& name) {
  const KeyHandle key = keyspace_->Handle(database, name);
  const auto found = In(database).find(name);
  const PlainValue* value = found != In(database).end() ? &found->second : nullptr;
  const snapshot::ColdKey row_key{keyspace_->space(database), key.ref.order(), name};
  auto rows = rows_.Read({&row_key, 1}, snapshot::ReadDepth::kValue);
  if (!rows) return Violate(fmt::format("the row of {}: {}", name, rows.error().message));
  const Entry* entry = Find(key);
  if (entry != nullptr && entry->Has(memtable::kTombstone)) {
    if (value != nullptr) Violate(fmt::format("{} is buried alive", name));
    return;
  }
  if (entry != nullptr && value == nullptr) return Violate(fmt::format("{} is back", name));
  if (entry != nullptr) {
    std::string differs = Differs(*entry, *value);
    if (const CountedBlock* reference = entry->reference(); reference && differs.empty()) {
      auto named = ReadNamed(rows_, HeaderOfReference(*reference));
      if (named) named->header.expiry_ms = value->expiry_ms;
      differs = Differs(named ? Result<std::optional<snapshot::ColdValue>>(*std::move(named))
                              : std::unexpected(std::move(named).error()),
                        value);
    }
    if (!differs.empty()) return Violate(fmt::format("{} in memory: {}", name, differs));
    if (entry->Has(memtable::kDirty)) return;
  }
  const std::string differs = Differs(std::move((*rows)[0]), value);
  if (!differs.empty()) Violate(fmt::format("{} in the tier: {}", name, differs));
}

void CollectionModel::CheckAll() {
  for (int database = 0; database < kDatabases; ++database) {
    for (size_t i = 0; i < kNames; ++i)
      CheckKey(database, std::string(1, static_cast<char>('a' + i)));
  }
  if (Below(8) != 0) return;
  const int database = Database();
  tier_->has_room = true;
  LockedShards none(*keyspace_);
  const auto size = keyspace_->SettleSize(none, database);
  HF_CHECK(size);
  if (size->keys != In(database).size())
    Violate(fmt::format("{} keys are counted as {}", In(database).size(), size->keys));
}

}  // namespace holdfast::model
