#include "engine/keyspace/load.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/keyspace/damaged_keys.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/damaged_value.h"
#include "memtable/entry_builder.h"

namespace holdfast::keyspace {

void Load::FreeEntry::operator()(memtable::Entry* entry) const {
  memtable::EntryBuilder::Destroy(entry);
}

namespace {

bool Satisfies(const Load& load, Need need) {
  switch (load.state) {
    case Load::State::kReading:
    case Load::State::kFailed:
      return false;
    case Load::State::kHeader:
      return need < Need::kRow;
    case Load::State::kAbsent:
    case Load::State::kInstalled:
      return true;
  }
  return false;
}

// Either of the two may be null. Memory takes precedence over what the tier has said.
bool IsDamagedKey(const memtable::Entry* entry, const Load* load) {
  if (entry != nullptr) return IsMarker(*entry);
  return load != nullptr && load->header != nullptr && load->header->Has(memtable::kUnknown);
}

// If the queue of cold writes has no room for a changed key, QueuePostponed tries again later.
void ReturnToTier(Keyspace& keyspace, const Load& load, LoadSet::SendBack which) {
  const KeyHandle key{load.ref, &keyspace.shards()[load.shard], keyspace.DatabaseOf(load.space)};
  const memtable::Table* table = key.database < 0 ? nullptr : key.shard->table(key.database);
  memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->ticket() != 0 || entry->Has(memtable::kTombstone)) return;
  if (which == LoadSet::SendBack::kWithoutExpiry && entry->Has(memtable::kHasExpiry)) return;
  if (!entry->Has(memtable::kDirty)) {
    keyspace.write_back().DropClean(key, entry);
  } else if (!keyspace.write_back().QueueWrite(key, *entry, true)) {
    key.shard->residency->postponed().insert({load.space, load.ref.hash, load.name});
  }
}

// Returns null unless the key is in memory with a collection that has cold parts.
memtable::Entry* PartlyCold(const KeyHandle& key) {
  HF_DCHECK(key.shard->lock.Held());
  const memtable::Table* table = key.shard->table(key.database);
  memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  return entry != nullptr && entry->object() != nullptr && entry->IsPartial() ? entry : nullptr;
}

void NoteNextReference(Load& load, const KeyHandle& key) {
  constexpr size_t kMostNextReferences = 32;
  if (load.next_references.size() >= kMostNextReferences) return;
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (CountedBlock* reference = entry != nullptr ? entry->reference() : nullptr)
    load.next_references.push_back(BlockRef::Share(reference));
}

// Finds the parts of one value that have been read.
struct ArrivedParts {
  const ShardResidency& residency;
  std::span<const PieceLoad> read;
  uint64_t value_id;

  const memtable::TreePart* operator()(uint64_t number) const {
    for (const PieceLoad& load : read) {
      const auto piece = std::ranges::find(load.pieces, number, &memtable::PieceRef::number);
      if (piece != load.pieces.end() && load.value_id() == value_id)
        return &load.parts[static_cast<size_t>(piece - load.pieces.begin())];
    }
    const ShardResidency::PieceSlot* slot = residency.FindPiece(value_id, number);
    const bool arrived = slot != nullptr && slot->load->state == Load::State::kInstalled;
    return arrived ? &slot->load->pieces->parts[slot->index] : nullptr;
  }
};

// Whether the parts are so many that eviction would undo the work while they are being read.
bool AreMany(std::span<const memtable::MissingPart> missing) {
  constexpr size_t kMostParts = 64;
  return missing.size() > kMostParts || std::ranges::any_of(missing, [](const auto& part) {
           return part.extent == memtable::ReadExtent::kSubtree;
         });
}

// A node that is read alone is small, and what is only read ahead does not count. A plan names a
// page once for each item that it wants of it.
uint64_t NeededBytes(std::span<const memtable::MissingPart> missing) {
  std::vector<std::pair<uint64_t, uint64_t>> needed;
  for (const memtable::MissingPart& part : missing) {
    const bool whole = part.piece.height == 0 || part.extent == memtable::ReadExtent::kSubtree;
    if (whole && !part.ahead) needed.emplace_back(part.piece.number, part.piece.bytes);
  }
  std::ranges::sort(needed);
  needed.erase(std::ranges::unique(needed).begin(), needed.end());
  uint64_t bytes = 0;
  for (const auto& [number, piece_bytes] : needed) bytes += piece_bytes;
  return bytes;
}

bool Fits(const PieceLoad& load, const memtable::MissingPart& part) {
  constexpr size_t kMostPiecesInLoad = 32;
  return load.hold == *part.hold && load.extent == part.extent && load.ahead == part.ahead &&
         load.pieces.size() < kMostPiecesInLoad;
}

}  // namespace

Status PieceLoad::Read() {
  parts = HF_TRY(hold->source().Read(*hold, pieces, extent));
  return {};
}

bool PieceLoad::ReadCached() {
  HF_CHECK(extent == memtable::ReadExtent::kPiece);
  auto read = hold->source().ReadCached(*hold, pieces);
  if (!read) return false;
  parts = *std::move(read);
  return true;
}

LoadSet::Presence LoadSet::Want(Keyspace& keyspace, const KeyHandle& key, Need need,
                                std::optional<memtable::ValueType> type) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held());
  HF_CHECK(!started_);
  if (shard.residency == nullptr || need == Need::kNothing) return Presence::kThere;
  ShardResidency& residency = *shard.residency;
  const SpaceId space = keyspace.space(key.database);
  std::shared_ptr<Load> load = residency.Find(space, key.ref);
  const memtable::Table* table = shard.table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (IsDamagedKey(entry, load.get())) [[unlikely]] {
    if (load != nullptr) Pin(load);
    error_ = memtable::DamagedKey().error();
    return Presence::kFailed;
  }
  if (entry != nullptr && type && entry->type() != *type) need = std::min(need, Need::kRow);
  // Of a long value memory may have nothing but what names it.
  CountedBlock* reference = entry != nullptr && need == Need::kValue ? entry->reference() : nullptr;
  const bool known =
      reference == nullptr && (entry != nullptr || !residency.MayBeCold(key.database, key.ref));
  if (load == nullptr) {
    if (known) return Presence::kThere;
    load = residency.Make(space, shard.index, key.ref, need);
    load->type = type;
    Read(load, reference);
  }
  Pin(load);  // A known key is pinned too, because the next one may displace it from `absent()`.
  if (known || (reference == nullptr && Satisfies(*load, need))) return Presence::kThere;
  if (load->state == Load::State::kFailed && load->reference.get() == reference) {
    error_ = load->error;
    return Presence::kFailed;
  }
  if (load->state != Load::State::kReading) {  // more is wanted than was fetched
    load->Settle(Load::State::kReading);
    load->overtaken = false;
    load->need = need;
    load->type = type;
    Read(load, reference);
  }
  if (!IsToRead(*load)) {
    ++shard.counters.coalesced;
  } else {
    load->need = std::max(load->need, need);
  }
  load->required |= !optional_;
  Await(*load);
  return Presence::kCold;
}

void LoadSet::Await(Load& load) {
  HF_DCHECK(load.state == Load::State::kReading);
  load.waiting.push_back(shared_from_this());
  outstanding_.fetch_add(1, std::memory_order_relaxed);
}

LoadSet::Presence LoadSet::WantPages(Keyspace& keyspace, const KeyHandle& key, const Plan& plan) {
  HF_CHECK(!started_);
  const std::vector<memtable::MissingPart> missing = MissingPages(keyspace, key, plan);
  if (missing.empty()) return Presence::kThere;
  const uint64_t needed = NeededBytes(missing);
  if (most_page_bytes_ != 0 && needed > most_page_bytes_ &&
      !IsPlainBytes(PartlyCold(key)->type())) {
    error_ = {ErrorCode::kDenied,
              fmt::format("command needs {} bytes of a collection from disk, which is more than "
                          "'cold-collection-limit' ({})",
                          needed, most_page_bytes_)};
    return Presence::kFailed;
  }
  if (required_bytes_.fetch_add(needed, std::memory_order_relaxed) + needed >
      most_required_bytes_) {
    error_ = {ErrorCode::kDenied, {}};
    return Presence::kFailed;
  }
  if (AreMany(missing)) kept_pages_.push_back(Paging::KeepPages(*PartlyCold(key)->object()));
  return WantParts(keyspace, key, missing);
}

void LoadSet::WantPagesAhead(Keyspace& keyspace, const KeyHandle& key, const Plan& plan) {
  HF_CHECK(!started_ && optional_);
  const std::vector<memtable::MissingPart> missing = MissingPages(keyspace, key, plan);
  if (missing.empty() || AreMany(missing) || !keyspace.read_ahead().HasRoom(keyspace.budget()))
    return;
  if (WantParts(keyspace, key, missing) == Presence::kCold)
    reserved_bytes_ += keyspace.read_ahead().Reserve();
}

bool LoadSet::HasPages(Keyspace& keyspace, const KeyHandle& key, const Plan& plan) {
  return MissingPages(keyspace, key, plan).empty();
}

// The plan puts the parts that have arrived into the tree.
std::vector<memtable::MissingPart> LoadSet::MissingPages(Keyspace& keyspace, const KeyHandle& key,
                                                         const Plan& plan,
                                                         std::span<const PieceLoad> read) {
  memtable::Entry* entry = key.shard->cold_keys != 0 ? PartlyCold(key) : nullptr;
  if (entry == nullptr) return {};
  const ArrivedParts arrived{*key.shard->residency, read,
                             entry->object()->pages.hold()->value()->id()};
  const Paging::Move move(keyspace, key, *entry);
  memtable::PageWants wants(*entry->object(), std::cref(arrived));
  plan(wants, *entry);
  return wants.TakeMissing();
}

// A piece that somebody is already reading is not read again. The others are divided into loads
// that the tier's threads can read side by side.
LoadSet::Presence LoadSet::WantParts(Keyspace& keyspace, const KeyHandle& key,
                                     std::span<const memtable::MissingPart> missing) {
  ShardResidency& residency = *key.shard->residency;
  PinResident(keyspace, key);
  std::shared_ptr<Load> own;
  for (const memtable::MissingPart& part : missing) {
    const auto* slot = residency.FindPiece((*part.hold)->value()->id(), part.piece.number);
    const bool failed = slot != nullptr && slot->load->state == Load::State::kFailed;
    if (failed && part.ahead) continue;
    // If reading ahead has failed, another piece of that load may be the cause.
    if (slot != nullptr && !(failed && slot->load->pieces->ahead)) {
      if (failed) {
        error_ = slot->load->error;
        Pin(slot->load);
        return Presence::kFailed;
      }
      if (slot->load == own || slot->load == pinned_.back()) continue;
      Pin(slot->load);
      Await(*slot->load);
      continue;
    }
    if (own == nullptr || !Fits(*own->pieces, part)) {
      own = std::make_shared<Load>();
      own->shard = key.shard->index;
      own->pieces = std::make_unique<PieceLoad>(*part.hold, part.extent, part.ahead);
      Read(own, nullptr);
      Pin(own);
      Await(*own);
    }
    residency.AddPiece(own, part.piece);
  }
  return Presence::kCold;
}

void LoadSet::InheritPieces(LoadSet& previous) {
  HF_CHECK(!started_ && first_pins_ == SIZE_MAX && previous.to_read_.empty());
  required_bytes_.fetch_add(previous.required_bytes_.exchange(0), std::memory_order_relaxed);
  std::erase_if(previous.pinned_, [this](std::shared_ptr<Load>& load) {
    if (load->pieces == nullptr) return false;
    pinned_.push_back(load);
    return true;
  });
  for (auto& kept : std::exchange(previous.kept_pages_, {})) kept_pages_.push_back(std::move(kept));
}

void LoadSet::WantHeaderIn(Keyspace& keyspace, SpaceId space, std::string_view name) {
  KeyHandle key = keyspace.Handle(0, name);
  LockedShards locks(keyspace);
  locks.LockOne(*key.shard);
  key.database = keyspace.DatabaseOf(space);
  if (key.database >= 0) Want(keyspace, key, Need::kHeader);
}

void LoadSet::WantAhead(Keyspace& keyspace, const KeyHandle& key, Need need) {
  if (first_pins_ == SIZE_MAX) {
    first_pins_ = pinned_.size();
    pinned_.reserve(kMostCachedLoads);
    to_read_.reserve(kMostCachedLoads);
  }
  optional_ = true;
  if (need == Need::kValue && !to_read_.empty() && to_read_.front()->reference)
    NoteNextReference(*to_read_.front(), key);
  if (!keyspace.read_ahead().HasRoom(keyspace.budget())) return;
  if (Want(keyspace, key, std::min(need, Need::kRow)) == Presence::kCold)
    reserved_bytes_ += keyspace.read_ahead().Reserve();
}

void LoadSet::PinResident(Keyspace& keyspace, const KeyHandle& key) {
  HF_DCHECK(key.shard->lock.Held());
  HF_CHECK(key.shard->residency != nullptr && key.shard->table(key.database)->Find(key.ref));
  ShardResidency& residency = *key.shard->residency;
  const SpaceId space = keyspace.space(key.database);
  std::shared_ptr<Load> load = residency.Find(space, key.ref);
  if (load == nullptr) {
    load = residency.Make(space, key.shard->index, key.ref, Need::kValue);
    load->Settle(Load::State::kInstalled);
  }
  Pin(std::move(load));
}

bool LoadSet::HoldsValue(Keyspace& keyspace, const KeyHandle& key) const {
  Shard& shard = *key.shard;
  shard.lock.Lock();
  const std::shared_ptr<Load> load = shard.residency->Find(keyspace.space(key.database), key.ref);
  const memtable::Table* table = shard.table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  const bool resident = entry != nullptr && entry->reference() == nullptr;
  shard.lock.Unlock();
  return resident && std::ranges::find(pinned_, load) != pinned_.end();
}

LoadSet::Standing LoadSet::StandingOf(const Keyspace& keyspace, const KeyHandle& key) {
  const Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held());
  if (shard.cold_keys == 0) [[likely]]
    return {};
  const auto load = shard.residency->Find(keyspace.space(key.database), key.ref);
  const memtable::Table* table = shard.table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  const bool there = entry != nullptr ? !entry->IsPartial()
                                      : !shard.residency->MayBeCold(key.database, key.ref) ||
                                            (load != nullptr && Satisfies(*load, Need::kValue));
  return {.there = there, .loaded = load != nullptr};
}

void LoadSet::Read(const std::shared_ptr<Load>& load, CountedBlock* reference) {
  load->reference = reference != nullptr ? BlockRef::Share(reference) : BlockRef();
  load->required = false;
  load->most_value_bytes = most_value_bytes_;
  load->reader = this;
  load->reader_index = to_read_.size();
  to_read_.push_back(load);
}

// A set that was here before may have had this one's address.
bool LoadSet::IsToRead(const Load& load) const {
  return load.reader == this && load.reader_index < to_read_.size() &&
         to_read_[load.reader_index].get() == &load;
}

void LoadSet::Pin(std::shared_ptr<Load> load) {
  ++load->pins;
  pinned_.push_back(std::move(load));
}

void LoadSet::Start(Keyspace& keyspace) {
  HF_CHECK(!std::exchange(started_, true));
  if (!to_read_.empty()) keyspace.cold_store()->StartReads(std::exchange(to_read_, {}));
  CountDown();
}

bool LoadSet::ReadCached(Keyspace& keyspace, const std::function<bool()>& has_time) {
  HF_CHECK(!started_);
  for (std::span rest(to_read_); !rest.empty() && has_time();) {
    const std::span some = rest.first(std::min(rest.size(), kMostCachedLoads));
    if (!keyspace.cold_store()->ReadCachedLoads(some)) break;
    rest = rest.subspan(some.size());
  }
  std::erase(to_read_, nullptr);
  // If only the caller's own count is left, no other thread changes it any more.
  return outstanding_.load(std::memory_order_acquire) == 1;
}

bool LoadSet::StartWithCached(Keyspace& keyspace, const std::function<bool()>& has_time) {
  if (!ReadCached(keyspace, has_time)) {
    Start(keyspace);
    return false;
  }
  HF_CHECK(to_read_.empty());
  started_ = true;
  outstanding_.store(0, std::memory_order_release);
  return true;
}

void LoadSet::ReadInPlace(Keyspace& keyspace) {
  HF_CHECK(!std::exchange(started_, true));
  if (!to_read_.empty()) {
    const std::vector<std::shared_ptr<Load>> loads = std::exchange(to_read_, {});
    keyspace.cold_store()->ReadInPlace(loads);
  }
  CountDown();
  std::unique_lock lock(mutex_);
  ready_.wait(lock, [this] { return Ready(); });
}

void LoadSet::CountDown() {
  const int32_t before = outstanding_.fetch_sub(1, std::memory_order_acq_rel);
  HF_CHECK(before > 0);
  if (before > 1) return;
  const std::lock_guard lock(mutex_);
  ready_.notify_all();
  if (listener_ != nullptr) listener_->OnLoaded();
}

void LoadSet::Release(Keyspace& keyspace, SendBack send_back) {
  HF_CHECK(to_read_.empty());
  {
    const std::lock_guard lock(mutex_);
    listener_ = nullptr;
  }
  for (const std::shared_ptr<Load>& load : std::exchange(pinned_, {}))
    Unpin(keyspace, *load, send_back);
  kept_pages_.clear();
  if (reserved_bytes_ != 0) keyspace.read_ahead().GiveBack(std::exchange(reserved_bytes_, 0));
}

void LoadSet::ReleaseFirst(Keyspace& keyspace, SendBack send_back) {
  HF_CHECK(to_read_.empty());
  const size_t count = std::min(std::exchange(first_pins_, 0), pinned_.size());
  for (size_t i = 0; i < count; ++i) Unpin(keyspace, *pinned_[i], send_back);
  pinned_.erase(pinned_.begin(), pinned_.begin() + static_cast<std::ptrdiff_t>(count));
  kept_pages_.clear();
  required_bytes_.store(0, std::memory_order_relaxed);
}

void LoadSet::Unpin(Keyspace& keyspace, Load& load, SendBack send_back) {
  Shard& shard = keyspace.shards()[load.shard];
  shard.lock.Lock();
  HF_CHECK(load.pins > 0);
  --load.pins;
  shard.residency->DropIfIdle(load);
  if (send_back != SendBack::kNone && load.pins == 0 && load.pieces == nullptr &&
      load.state == Load::State::kInstalled)
    ReturnToTier(keyspace, load, send_back);
  shard.lock.Unlock();
}

}  // namespace holdfast::keyspace
