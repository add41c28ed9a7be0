// The model's checks, snapshots, crashes and recovery. No check may change a tree or its hold,
// because that could hide a fault. In particular, none copies a tree of the keyspace.
#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"
#include "tests/model/collection_model.h"

namespace holdfast::model {

using keyspace::CutWalk;
using keyspace::KeyHandle;
using keyspace::LockedShards;
using keyspace::Shard;
using memtable::Collection;
using memtable::Entry;
using memtable::ValueType;

namespace {

// A landed part may become cold at any time, so the tier must have it even while it is in memory.
std::string FlawOfPart(const ModelRows& rows, const memtable::TreeChild& child, uint8_t height,
                       memtable::TreeKind kind, bool parent_landed) {
  const bool landed = child.cold() || memtable::PieceMark::Of(child, height).landed();
  if (parent_landed && !landed) return "a changed part below a landed node";
  if (landed && !rows.MayHave(memtable::RefOf(child, height, kind).number))
    return "a landed part whose piece is missing";
  if (child.cold() || height == 0) return "";
  const auto& node = *static_cast<const memtable::TreeNode*>(child.below);
  for (const memtable::TreeChild& below : node.all()) {
    std::string flaw = FlawOfPart(rows, below, node.level, kind, landed);
    if (!flaw.empty()) return flaw;
  }
  return "";
}

// Returns whether `is_held` is true of the numbers of all landed and cold parts.
template <typename IsHeld>
bool LandedPartsAre(const IsHeld& is_held, const memtable::TreeChild& child, uint8_t height,
                    memtable::TreeKind kind) {
  if (child.cold() || memtable::PieceMark::Of(child, height).landed()) {
    if (!is_held(memtable::RefOf(child, height, kind).number)) return false;
  }
  if (child.cold() || height == 0) return true;
  const auto& node = *static_cast<const memtable::TreeNode*>(child.below);
  return std::ranges::all_of(node.all(), [&](const memtable::TreeChild& below) {
    return LandedPartsAre(is_held, below, node.level, kind);
  });
}

// N4: the tree's own hold must cover its pieces, even while other holds or rows happen to do so.
bool HoldCovers(const ModelRows& rows, const memtable::PageTree& tree) {
  const memtable::TreeHold& hold = *tree.hold();
  if (tree.IsStored() && memtable::RootRefOf(tree).number == hold.base().number) return true;
  const auto reached = rows.ReachedBy(hold);
  if (!reached) return true;
  // A hold does not tell its floor, so this takes the lowest of all holds with the same base.
  uint64_t floor = memtable::HeldPieces::kNoFloor;
  for (const memtable::HeldPieces& held : hold.value()->Holds()) {
    if (hold.has_floor() && held.base == hold.base()) floor = std::min(floor, held.floor);
  }
  const auto is_held = [&](uint64_t number) {
    return number >= floor || reached->contains(number);
  };
  return LandedPartsAre(is_held, tree.root(), tree.height(), hold.kind());
}

std::string FlawOfTree(const ModelRows& rows, const memtable::PageTree& tree) {
  if (tree.empty()) return tree.allocated_bytes() == 0 ? "" : "an empty tree that takes memory";
  const memtable::TreeTotals totals = memtable::TotalsOf(tree.root(), tree.height());
  if (totals.bytes != tree.allocated_bytes() || totals.pages != tree.pages() ||
      (totals.cold != 0) != tree.HasColdParts())
    return "wrong totals";
  if (tree.hold() == nullptr) return totals.cold != 0 ? "cold parts but no hold" : "";
  if (!HoldCovers(rows, tree)) return "a landed part that its hold does not cover";
  return FlawOfPart(rows, tree.root(), tree.height(), tree.hold()->kind(), false);
}

std::string FlawOfTrees(const ModelRows& rows, const Collection& object) {
  // Only the first tree is checked here. A share of a small hash may still have the same second
  // tree as the hash, which has grown and has been stored in pieces since then.
  if (object.pages.hold() == nullptr && !object.pages.empty() && object.pages.IsStored())
    return "a landed root but no hold";
  const std::string flaw = FlawOfTree(rows, object.pages);
  return flaw.empty() ? FlawOfTree(rows, object.second) : flaw;
}

// Returns the name of an account that does not match the entries of the table.
std::string_view WrongAccountOf(const memtable::Table& table, const keyspace::ColdCount& counted) {
  keyspace::ColdCount found;
  uint64_t bytes = table.index_bytes();
  table.Scan(0, SIZE_MAX, [&](const Entry& entry) {
    bytes += entry.AllocatedBytes();
    if (entry.object() != nullptr && entry.object()->HasColdParts()) ++found.partial;
    if (entry.Has(memtable::kDirty)) return;
    ++found.clean;
    found.clean_bytes += entry.AllocatedBytes();
  });
  if (bytes != table.allocated_bytes()) return "the memory of a table";
  if (found.partial != counted.partial) return "the number of partly cold keys";
  if (found.clean != counted.clean) return "the number of clean keys";
  return found.clean_bytes != counted.clean_bytes ? "the memory of clean keys" : "";
}

}  // namespace

// ---- checks

std::vector<KeyHandle> CollectionModel::AllKeys() {
  constexpr std::string_view kLetters = "abcdefgh";
  std::vector<KeyHandle> keys;
  for (int database = 0; database < kDatabases; ++database) {
    for (size_t i = 0; i < kNames; ++i)
      keys.push_back(keyspace_->Handle(database, kLetters.substr(i, 1)));
  }
  return keys;
}

// It also compares the text of a string that is in memory.
std::string CollectionModel::HeaderDiffers(const Entry& entry, const PlainValue& value) const {
  if (entry.type() != value.type) return "another type";
  const bool both_gone = entry.ExpiredAt(now_ms_) && value.ExpiredAt(now_ms_);
  if (entry.expiry_ms() != value.expiry_ms && !both_gone) return "another expiry";
  const bool is_string = value.type == ValueType::kString;
  if (entry.Size() != (is_string ? TextOf(value.listed[0]).size() : value.size()))
    return "another size";
  if (!is_string || entry.form() == memtable::ValueForm::kElsewhere) return "";
  Entry::Scratch scratch;
  return entry.StringBytes(scratch) == TextOf(value.listed[0]) ? "" : "another text";
}

std::string CollectionModel::Differs(const Collection& object, const PlainValue& value) const {
  const std::string flaw = FlawOfTrees(rows_, object);
  return flaw.empty() ? DifferenceOf(memtable::CollectionView(object), value, Walk::kUnnoticed)
                      : flaw;
}

std::string CollectionModel::Differs(const Entry& entry, const PlainValue& value) const {
  std::string differs = HeaderDiffers(entry, value);
  if (!differs.empty() || value.type == ValueType::kString) return differs;
  if (entry.object() != nullptr) return Differs(*entry.object(), value);
  return DifferenceOf(memtable::CollectionView(&entry), value, Walk::kUnnoticed);
}

std::string CollectionModel::Differs(Result<std::optional<snapshot::ColdValue>> row,
                                     const PlainValue* value) const {
  if (!row) return row.error().message;
  if (!*row) return value != nullptr ? "no row" : "";
  if (value == nullptr) return "a row that should be gone";
  const snapshot::ColdValue& found = **row;
  if (found.header.type != value->type) return "another type";
  if (found.header.expiry_ms != value->expiry_ms && !value->ExpiredAt(now_ms_))
    return "another expiry";
  if (value->type == ValueType::kString)
    return found.payload == TextOf(value->listed[0]) ? "" : "another text";
  if (found.collection != nullptr) return Differs(*found.collection, *value);
  return DifferenceOf(memtable::CollectionView(std::string_view(found.payload)), *value,
                      Walk::kUnnoticed);
}

// A clean key is the same in memory and in the tier, and a key that is not in memory is in the
// tier.
void CollectionModel::CheckKey(const KeyHandle& key) {
  const std::string name(key.name());
  const auto found = In(key.database).find(name);
  const PlainValue* value = found != In(key.database).end() ? &found->second : nullptr;
  if (const Entry* entry = Find(key)) {
    if (entry->Has(memtable::kTombstone) != (value == nullptr))
      return Violate(fmt::format("{} is {}", name, value == nullptr ? "back" : "lost"));
    if (value == nullptr) return;
    const std::string differs = Differs(*entry, *value);
    if (!differs.empty()) return Violate(fmt::format("{} in memory has {}", name, differs));
    if (entry->Has(memtable::kDirty)) return;
  }
  const snapshot::ColdKey row_key{keyspace_->space(key.database), key.ref.order(), name};
  const std::string differs = Differs(rows_.ReadOne(row_key, snapshot::ReadDepth::kValue), value);
  if (!differs.empty()) Violate(fmt::format("{} in the tier has {}", name, differs));
}

void CollectionModel::CheckShare(const Share& share) {
  const std::string differs = Differs(*share.object, share.value);
  if (!differs.empty()) Violate("a share has " + differs);
}

// This reads no page, so it can run often.
void CollectionModel::CheckTrees() {
  const auto check = [this](std::string_view name, const Collection* object) {
    const std::string flaw = object != nullptr ? FlawOfTrees(rows_, *object) : "";
    if (!flaw.empty()) Violate(fmt::format("{} has {}", name, flaw));
  };
  for (const KeyHandle& key : AllKeys()) {
    if (const Entry* entry = Find(key)) check(key.name(), entry->object());
  }
  for (const Share& share : shares_) check("a share", share.object.get());
  if (prepared_) check("a prepared change", prepared_->after.object.get());
}

void CollectionModel::CheckAccounts() {
  for (const keyspace::Shard& shard : keyspace_->shards()) {
    uint64_t cold_keys = 0;
    for (int database = 0; database < kDatabases; ++database) {
      const keyspace::ColdCount& cold = shard.residency->cold(database);
      cold_keys += cold.keys + cold.references + cold.partial;
      const memtable::Table* table = shard.table(database);
      const std::string_view wrong = table != nullptr ? WrongAccountOf(*table, cold) : "";
      if (!wrong.empty()) Violate(fmt::format("{} is counted wrongly", wrong));
    }
    if (cold_keys != shard.cold_keys) Violate("the cold keys of a shard are counted wrongly");
  }
}

void CollectionModel::CheckAll() {
  for (const KeyHandle& key : AllKeys()) CheckKey(key);
  CheckAccounts();
  if (Below(2) != 0 || !violation_.empty()) return;
  const int database = Database();
  tier_->has_room = true;
  LockedShards none(*keyspace_);
  const auto size = keyspace_->exact_counts().SettleSize(none, database);
  HF_CHECK(size);
  if (size->keys != In(database).size())
    Violate(fmt::format("{} keys are counted as {}", In(database).size(), size->keys));
}

// Nothing is under way any more, and every key has been written.
void CollectionModel::CheckIdle() {
  uint64_t backed = 0;
  for (const KeyHandle& key : AllKeys()) {
    const Entry* entry = Find(key);
    if (entry != nullptr && entry->Has(memtable::kDirty))
      Violate(fmt::format("{} stays dirty although it has been written", key.name()));
    if (entry != nullptr && entry->object() != nullptr && entry->object()->listing != nullptr)
      ++backed;
  }
  if (backed == 0 && keyspace_->paging().bytes() != 0) Violate("an empty ring counts memory");
  for (const keyspace::Shard& shard : keyspace_->shards()) {
    if (shard.residency->loads() != 0 || shard.residency->queued() != 0)
      Violate("a load or a write is left over");
  }
  const eviction::MemoryBudget& budget = keyspace_->budget();
  if (budget.leaving() != 0) Violate(fmt::format("{} bytes never leave", budget.leaving()));
  LockedShards none(*keyspace_);
  const uint64_t used = keyspace_->AllocatedBytes(none) + keyspace_->PolicyBytes(none);
  // Each shard may keep one grain to itself.
  if (std::abs(static_cast<int64_t>(used - budget.used())) >
      budget.grain() * int64_t{SteppedTier::kShards})
    Violate(fmt::format("{} bytes of memory are counted as {}", used, budget.used()));
}

// ---- snapshots and crashes

void CollectionModel::SnapshotStep() {
  if (walk_ == nullptr) {
    if (Below(6) == 0) TakeCut();
    return;
  }
  if ((walk_->aborted() && !frozen_) || Below(60) == 0) {
    Saw("snapshot given up");
    return EndSnapshot();
  }
  if (!frozen_) {
    if (walk_->Step() && walk_->Step()) return;
    if (!tier_->Idle()) return tier_->Land(true);
    Freeze();
  }
  if (Below(4) != 0) return WhileFrozen();
  tier_->ReportAllProbes();
  CorrectCounts();
  CheckCut();
  if (violation_.empty()) Publish();
  EndSnapshot();
}

void CollectionModel::TakeCut() {
  walk_ = std::make_unique<CutWalk>(*keyspace_, *this);
  LockedShards gate(*keyspace_);
  gate.LockGate();
  tier_->KeepSpaces();
  if (fault_ != Fault::kNewerThanCut) keyspace_->write_back().HoldNewWrites();
  cut_ = {.next_space = keyspace_->next_space(), .contents = truth_, .log = log_.size()};
  for (size_t database = 0; database < kDatabases; ++database) {
    cut_.spaces[database] = keyspace_->space(static_cast<int>(database));
    for (Shard& shard : keyspace_->shards()) {
      if (database == 0) shard.residency->BeginCut();
      const keyspace::ColdCount& cold = shard.residency->cold(static_cast<int>(database));
      keyspace::ColdCount count{.keys = cold.keys, .expiring = cold.expiring};
      if (const memtable::Table* table = shard.table(static_cast<int>(database))) {
        count.keys += table->live();
        count.expiring += table->expiring();
      }
      cut_.counts[database].push_back(count);
    }
  }
  walk_->Begin(gate);
}

void CollectionModel::Image(const keyspace::CutImage& image) {
  if (image.changes) Saw("image of a key that changes");
  keyspace_->write_back().QueueImage(keyspace_->Handle(image.database, image.entry.key()),
                                     image.entry, image.changes);
}

// S3
void CollectionModel::Freeze() {
  // A sweep is often under way when the freeze comes.
  for (size_t left = Below(4); left > 0; --left) rows_.SweepStep(random_);
  rows_.Freeze();
  frozen_ = true;
  keyspace_->write_back().ReleaseNewWrites();
}

// The sealed generations are being flushed. Newer rows and the sweep seldom meet by chance in so
// short a time.
void CollectionModel::WhileFrozen() {
  if (Below(2) == 0) return;
  Spill(SomeKey(), evicts_);
  tier_->LandAll();
  for (int step = 0; step < 12 && violation_.empty(); ++step) rows_.SweepStep(random_);
}

void CollectionModel::CorrectCounts() {
  for (const Shard& shard : keyspace_->shards()) {
    for (const auto& correction : shard.residency->cut_corrections()) {
      const auto space = std::ranges::find(cut_.spaces, correction.space);
      if (space == cut_.spaces.end()) continue;
      keyspace::ColdCount& count =
          cut_.counts.at(static_cast<size_t>(space - cut_.spaces.begin())).at(shard.index);
      count.keys -= correction.keys;
      count.expiring -= correction.expiring;
    }
  }
}

void CollectionModel::CheckCut() {
  for (size_t database = 0; database < kDatabases; ++database) {
    const auto& contents = cut_.contents[database];
    uint64_t keys = 0;
    for (const keyspace::ColdCount& count : cut_.counts[database]) keys += count.keys;
    if (keys != contents.size())
      Violate(fmt::format("a checkpoint of {} keys counts {}", contents.size(), keys));
    for (size_t i = 0; i < kNames; ++i) {
      const std::string name(1, static_cast<char>('a' + i));
      const snapshot::ColdKey key{cut_.spaces[database], keyspace_->Handle(0, name).ref.order(),
                                  name};
      const auto value = contents.find(name);
      const std::string differs =
          Differs(rows_.ReadToSave(key), value != contents.end() ? &value->second : nullptr);
      if (!differs.empty()) Violate(fmt::format("{} in a checkpoint: {}", name, differs));
    }
  }
}

void CollectionModel::Publish() {
  cut_.saved = rows_.Save();
  if (Below(8) == 0) return rows_.Forget(cut_.saved);  // as after a crash before the rename
  Saw("checkpoint");
  kept_.push_back(std::move(cut_));
  if (kept_.size() <= kKeptCheckpoints) return;
  rows_.Forget(kept_.front().saved);
  kept_.erase(kept_.begin());
  const size_t replaced = kept_.front().log;
  log_.erase(log_.begin(), log_.begin() + static_cast<ptrdiff_t>(replaced));
  for (Checkpoint& checkpoint : kept_) checkpoint.log -= replaced;
}

// The walk goes on to its end.
void CollectionModel::EndSnapshot() {
  if (!std::exchange(frozen_, false)) keyspace_->write_back().ReleaseNewWrites();
  rows_.Thaw();
  tier_->LetSpacesGo();
  walk_.reset();
}

void CollectionModel::Close() {
  if (walk_ != nullptr) EndSnapshot();
  for (Client& client : clients_) client = Client();
  shares_.clear();
  prepared_.reset();
  tier_.reset();
  keyspace_.reset();
}

void CollectionModel::Open(const Checkpoint& from) {
  rows_.Restore(from.saved);
  keyspace_ = std::make_unique<keyspace::Keyspace>(keyspace::KeyspaceOptions{
      .seed = {7, 11}, .databases = kDatabases, .shards = SteppedTier::kShards});
  tier_ = std::make_unique<SteppedTier>(SteppedTier::Parts{
      .rows = &rows_, .keyspace = keyspace_.get(), .random = &random_, .fault = fault_});
  // The limit decides which collections take turns to evict pages, and when they are written.
  constexpr uint64_t kLimits[] = {0, 200 << 10, 4 << 20, 4 << 20};
  keyspace_->budget().SetLimit(kLimits[Below(std::size(kLimits))]);
  keyspace_->AttachColdStore(*tier_);
  for (size_t database = 0; database < kDatabases; ++database)
    keyspace_->RestoreCold(static_cast<int>(database), from.spaces[database],
                           from.counts[database]);
  keyspace_->set_next_space(from.next_space);
  for (const keyspace::SpaceId space : rows_.Spaces(from.next_space)) {
    if (keyspace_->DatabaseOf(space) < 0) tier_->ForgetSpace(space);
  }
  truth_ = from.contents;
}

void CollectionModel::Crash() {
  Saw(walk_ != nullptr ? "crash during a snapshot" : "crash");
  const Contents before = truth_;
  if (kept_.size() > 1 && Below(2) == 0) {
    Saw("restored from an older checkpoint");
    rows_.Forget(kept_.back().saved);
    kept_.pop_back();
  }
  do {
    Close();
    Open(kept_.back());
  } while (!Replay(kept_.back()));
  if (truth_ != before) Violate("after a crash something else is there");
  if (violation_.empty()) CheckAll();
}

// False: another crash came first.
bool CollectionModel::Replay(const Checkpoint& from) {
  replaying_ = true;
  for (size_t next = from.log; next < log_.size() && violation_.empty(); ++next) {
    for (size_t more = Below(3); more > 0 && violation_.empty(); --more) Residency();
    if (!violation_.empty()) break;
    if (Below(200) == 0) {
      Saw("crash in recovery");
      return false;
    }
    Now(log_[next]);
  }
  replaying_ = false;
  return true;
}

}  // namespace holdfast::model
