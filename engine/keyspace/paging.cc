#include "engine/keyspace/paging.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "engine/keyspace/cold_counts.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"

namespace holdfast::keyspace {

using memtable::Collection;
using memtable::Entry;
using memtable::TreeResidency;

namespace {

// Changed pages are counted up to here. That is enough to tell a write that takes long.
constexpr uint64_t kMostCountedBytes = uint64_t{17} << 20;

uint64_t UnstoredBytesOf(const Collection& object, uint64_t most) {
  return memtable::UnstoredBytes(object.pages, most) + memtable::UnstoredBytes(object.second, most);
}

}  // namespace

// It belongs to one Collection object. The lock of the key's shard guards what is not constant.
struct Paging::Listing {
  Listing(std::atomic<uint64_t>& of_total, SpaceId of_space, std::string_view of_name)
      : total(of_total), space(of_space), name(of_name) {}
  ~Listing() { Count(0); }
  Listing(const Listing&) = delete;
  Listing& operator=(const Listing&) = delete;

  void Count(uint64_t bytes) {
    total.fetch_add(bytes - std::exchange(counted_bytes, bytes), std::memory_order_relaxed);
  }

  bool IsStuck() const { return !last_lap_had_effect && !lap_had_effect; }
  // Whether a collection of some size has lost half of its items since it was last written or read.
  bool HasShrunk(const Collection& object) const {
    constexpr uint64_t kLeastBytes = uint64_t{1} << 20;
    const uint64_t items = object.pages.items();
    return items < written_items / 2 && items > 0 &&
           object.pages.hold()->base().bytes > kLeastBytes;
  }

  std::atomic<uint64_t>& total;
  const SpaceId space;
  const std::string name;
  uint64_t counted_bytes = 0;
  uint64_t written_items = 0;
  bool in_ring = false;
  bool writing = false;  // The hand has queued a write that has not landed yet.
  bool refused = false;  // Its last write could not be queued.
  std::weak_ptr<const void> keepers;
  // Where the hand is, and what it has met since it was at the beginning of the first tree.
  bool in_second = false;
  uint64_t hand = 0;
  uint64_t bytes_until_count = 0;  // The hand passes so much before changed pages are counted.
  uint64_t changed_bytes = 0;      // This is the result of the last count.
  uint64_t idle_turns = 0;
  uint64_t lap_bytes = 0;
  bool lap_had_effect = false;
  bool last_lap_had_effect = true;
};

Paging::Listing& Paging::ListingOf(const Collection& object) {
  HF_CHECK(object.listing != nullptr && object.pages.hold() != nullptr);
  return *static_cast<Listing*>(object.listing.get());
}

Paging::Move::Move(Keyspace& keyspace, const KeyHandle& key, Entry& entry)
    : keyspace_(keyspace),
      key_(key),
      entry_(entry),
      bytes_(entry.object()->TreeBytes()),
      partial_(entry.object()->HasColdParts()) {
  HF_DCHECK(key.shard->lock.Held());
}

Paging::Move::~Move() {
  const Collection& object = *entry_.object();
  if (object.HasColdParts() != partial_) CountPartial(key_, !partial_);
  const uint64_t grown = object.TreeBytes() - bytes_;  // It wraps if the collection has shrunk.
  if (grown == 0) return;
  if (!entry_.Has(memtable::kDirty))
    key_.shard->residency->cold(key_.database).clean_bytes += grown;
  key_.shard->table(key_.database)->NoteResized(static_cast<int64_t>(grown));
  keyspace_.CountBytes(*key_.shard, key_.database);
  keyspace_.paging().Recount(object);
}

// ---- connecting collections with the tier

void Paging::Note(const KeyHandle& key, Entry& entry) {
  Collection& object = *entry.object();
  const uint64_t changed_bytes = object.pages.TakeChangedBytes() + object.second.TakeChangedBytes();
  if (MustBeCopied(object)) return;
  if (changed_bytes != 0) keyspace_.dirtied_bytes().Add(changed_bytes);
  if (object.HasColdParts()) CountPartial(key, true);
  if (object.listing == nullptr || (object.second.hold() == nullptr && !object.second.empty()))
      [[unlikely]]
    Back(key, entry);
  Recount(object);
  if (WriteIfShrunk(key, entry)) [[likely]]
    return;
  key.shard->residency->shrunk().insert(
      {keyspace_.space(key.database), key.ref.hash, std::string(key.name())});
}

// The row in the tier keeps all its pieces, so the disk gets their room back only after a write.
bool Paging::WriteIfShrunk(const KeyHandle& key, Entry& entry) {
  const Collection* object = entry.object();
  if (object == nullptr || object->listing == nullptr) return true;
  const bool is_due =
      ListingOf(*object).HasShrunk(*object) && entry.Has(memtable::kDirty) && entry.ticket() == 0;
  return !is_due || keyspace_.write_back().QueueWrite(key, entry, /*evict=*/false);
}

void Paging::Back(const KeyHandle& key, Entry& entry) {
  Collection& object = *entry.object();
  if (object.pages.hold() == nullptr) {
    TreeResidency(object.pages).Back(keyspace_.cold_store()->NewValue(), {entry.type(), false});
    // It was read in another form. Its pages can leave only after it has been written as pieces.
    if (!entry.Has(memtable::kDirty)) {
      CountClean(key, entry, false);
      entry.Mark(memtable::kDirty, true);
      entry.Mark(memtable::kEpoch, key.shard->epoch);
    }
  }
  if (object.second.hold() == nullptr && !object.second.empty())
    TreeResidency(object.second).Back(object.pages.hold()->value(), {entry.type(), true});
  if (object.listing != nullptr) return;
  object.listing = std::make_shared<Listing>(bytes_, keyspace_.space(key.database), key.name());
  ListingOf(object).written_items = object.pages.hold()->base().items;
}

std::shared_ptr<const memtable::CollectionImage> Paging::ImageOf(Collection& object) {
  auto image = std::make_shared<memtable::CollectionImage>();
  image->shape = object.shape;
  image->pages = object.pages;
  image->unstored_bytes = object.pages.allocated_bytes();
  if (!image->InPieces()) {
    HF_CHECK(MustBeCopied(object));
    return image;
  }
  HF_CHECK(object.listing != nullptr && (object.second.empty() || object.second.hold() != nullptr));
  image->second = object.second;
  image->unstored_bytes = UnstoredBytesOf(object, kMostCountedBytes);
  image->next_number = object.pages.hold()->source().NextNumber();
  image->listing = object.listing;
  return image;
}

void Paging::NoteQueued(const Entry& entry) {
  const Collection* object = entry.object();
  if (object != nullptr && object->listing != nullptr)
    ListingOf(*object).written_items = object->pages.items();
}

void Paging::Landed(Collection& object, const memtable::CollectionImage& image) {
  if (object.listing == nullptr || object.listing != image.listing.lock()) return;
  ListingOf(object).writing = false;
  ListingOf(object).refused = false;
  ListingOf(object).bytes_until_count = 0;
  ListingOf(object).changed_bytes = 0;
  ListingOf(object).last_lap_had_effect = true;  // The next turns may find the landed pages.
  TreeResidency(object.pages).Rebase(image.pages, image.next_number);
  TreeResidency(object.second).Rebase(image.second, image.next_number);
}

bool Paging::IsSettled(const Collection& object) {
  return std::ranges::all_of(
      std::array{&object.pages, &object.second}, [](const memtable::PageTree* tree) {
        return tree->hold() == nullptr || (tree->IsStored() && !tree->hold()->has_floor());
      });
}

std::shared_ptr<const void> Paging::KeepPages(Collection& object) {
  Listing& listing = ListingOf(object);
  std::shared_ptr<const void> keepers = listing.keepers.lock();
  if (keepers == nullptr) listing.keepers = keepers = std::make_shared<const char>();
  return keepers;
}

// ---- the ring

// Sampling meets a smaller collection often enough, so the eviction policy decides about it.
bool Paging::BelongsInRing(const Collection& object) const {
  constexpr uint64_t kPartOfLimit = 64;
  constexpr uint64_t kBytesWithoutLimit = uint64_t{1} << 20;  // A limit may be set later.
  if (object.HasColdParts()) return true;
  const eviction::MemoryBudget& budget = keyspace_.budget();
  const uint64_t least = budget.limited() ? budget.limit() / kPartOfLimit : kBytesWithoutLimit;
  return object.TreeBytes() > std::max(least, kMostRowBytes);
}

void Paging::Recount(const Collection& object) {
  constexpr uint64_t kGrainBytes = uint64_t{4} << 10;
  Listing& listing = ListingOf(object);
  if (!listing.in_ring) {
    if (!BelongsInRing(object)) return;
    listing.in_ring = true;
    AddToRing(std::static_pointer_cast<Listing>(object.listing));
  }
  if (object.TreeBytes() / kGrainBytes != listing.counted_bytes / kGrainBytes)
    listing.Count(object.TreeBytes());
}

void Paging::AddToRing(std::weak_ptr<Listing> listing) {
  constexpr size_t kLeastToPrune = 64;
  const MutexLock lock(mutex_);
  if (ring_.size() >= prune_at_) {
    std::erase_if(ring_, [](const std::weak_ptr<Listing>& listed) { return listed.expired(); });
    prune_at_ = 2 * ring_.size() + kLeastToPrune;
  }
  ring_.push_back(std::move(listing));
}

std::shared_ptr<Paging::Listing> Paging::TakeFromRing() {
  const MutexLock lock(mutex_);
  std::shared_ptr<Listing> listing;
  for (; listing == nullptr && !ring_.empty(); ring_.pop_front()) listing = ring_.front().lock();
  return listing;
}

PagesEvicted Paging::EvictNext(bool expiring_only) {
  const std::shared_ptr<Listing> listing = TakeFromRing();
  if (listing == nullptr) return {.stuck = true};
  KeyHandle key = keyspace_.Handle(0, listing->name);
  LockedShards locks(keyspace_);
  locks.LockOne(*key.shard);
  key.database = keyspace_.DatabaseOf(listing->space);
  const memtable::Table* table = key.database >= 0 ? key.shard->table(key.database) : nullptr;
  Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  const Collection* object = entry != nullptr ? entry->object() : nullptr;
  if (object == nullptr || object->listing != listing || !BelongsInRing(*object)) {
    listing->in_ring = false;
    listing->Count(0);
    return {};
  }
  AddToRing(listing);
  if (expiring_only && !entry->Has(memtable::kHasExpiry)) return {.stuck = true};
  return EvictPages(key, *entry);
}

// ---- the hand

// To evict a partly cold collection whole would also evict its nodes, which are used far more often
// than its pages. So that waits until little more than its roots is left.
bool Paging::EvictsPages(const Entry& entry) const {
  constexpr uint64_t kMostRootBytes = uint64_t{4} << 10;
  const Collection* object = entry.object();
  return object != nullptr && object->listing != nullptr && object->TreeBytes() > kMostRootBytes &&
         BelongsInRing(*object);
}

// A turn is longer in a larger collection. Returns true if the hand has completed a lap.
bool Paging::MoveHand(Collection& object, memtable::EvictedPages& result) {
  constexpr int kMostSteps = 32;
  constexpr uint64_t kPartOfCollection = 32;
  constexpr uint64_t kMostBytes = uint64_t{128} << 10;
  const uint64_t enough = std::min(object.TreeBytes() / kPartOfCollection, kMostBytes);
  Listing& listing = ListingOf(object);
  for (int step = 0; step < kMostSteps && result.freed_bytes + result.spared_bytes <= enough;
       ++step) {
    memtable::PageTree& tree = listing.in_second ? object.second : object.pages;
    TreeResidency residency(tree);
    residency.ForgetFaults();
    if (listing.hand < tree.items()) {
      residency.EvictPages(listing.hand, result);
      continue;
    }
    listing.hand = 0;
    listing.in_second = !listing.in_second;
    if (!listing.in_second) return true;
  }
  return false;
}

PagesEvicted Paging::EvictPages(const KeyHandle& key, Entry& entry) {
  Collection& object = *entry.object();
  Listing& listing = ListingOf(object);
  if (!listing.keepers.expired()) return {.stuck = true};
  // The hand seldom finds anything before the changed pages have landed, and the threads that land
  // and compact them need the processor meanwhile.
  constexpr uint64_t kTurnsPerLook = 32;
  const bool waits = listing.IsStuck() && (listing.writing || listing.refused);
  if (waits && ++listing.idle_turns % kTurnsPerLook != 0) return {.stuck = true};
  memtable::EvictedPages result;
  bool lap_ended = false;
  {
    const Move move(keyspace_, key, entry);
    lap_ended = MoveHand(object, result);
  }
  evicted_bytes_.fetch_add(result.freed_bytes, std::memory_order_relaxed);
  // While a write is about to free much, it is a waste to go round for a few pages. Those laps
  // would also take the nodes, which the next commands need.
  constexpr uint64_t kPartWorthALap = 16;
  listing.lap_bytes += result.freed_bytes + result.spared_bytes;
  listing.lap_had_effect |=
      listing.lap_bytes > (listing.writing ? object.TreeBytes() / kPartWorthALap : 0);
  if (lap_ended) {
    listing.last_lap_had_effect = std::exchange(listing.lap_had_effect, false);
    listing.lap_bytes = 0;
  }
  // Pages come in as fast as they leave, so that is about how fast changed pages can pile up. Those
  // that stay in memory can be changed too, so every turn counts for something.
  constexpr uint64_t kPartOfSpared = 4;
  constexpr uint64_t kLeastPassedBytes = uint64_t{4} << 10;
  const uint64_t passed =
      std::max(result.freed_bytes + result.spared_bytes / kPartOfSpared, kLeastPassedBytes);
  listing.bytes_until_count -= std::min(passed, listing.bytes_until_count);
  const bool stuck = listing.IsStuck();
  const uint64_t leaving_bytes = WriteChangedPages(key, entry, stuck);
  return {.freed_bytes = result.freed_bytes + leaving_bytes,
          .spared_bytes = result.spared_bytes,
          .stuck = stuck && leaving_bytes == 0};
}

// Changed pages are written ahead of need, so that the hand finds them landed. They count as
// leaving only if the hand has little else to take, because eviction stops while enough is leaving.
// Returns those bytes.
uint64_t Paging::WriteChangedPages(const KeyHandle& key, Entry& entry, bool stuck) {
  constexpr uint64_t kPartOfLimit = 16;
  const Collection& object = *entry.object();
  Listing& listing = ListingOf(object);
  if (listing.writing || !entry.Has(memtable::kDirty) || entry.ticket() != 0) return 0;
  // R8: a snapshot lets only older changes land, so counting the changed pages would be in vain.
  listing.refused =
      keyspace_.write_back().HoldsNewWrites() && entry.Has(memtable::kEpoch) == key.shard->epoch;
  if (listing.refused) return 0;
  const uint64_t much = std::min(object.TreeBytes() / 2, kMostCountedBytes);
  // Counting visits every changed page and all its siblings, so it waits until there may be enough.
  if (!stuck && listing.bytes_until_count > 0) return 0;
  const uint64_t unstored = UnstoredBytesOf(object, much);
  const uint64_t enough = std::min(much / 2, keyspace_.budget().limit() / kPartOfLimit);
  listing.bytes_until_count = std::max(enough - std::min(enough, unstored), enough / 8);
  // Once the changes have ended, the same pages would be counted again and again.
  const bool grows = unstored > std::exchange(listing.changed_bytes, unstored);
  const uint64_t least = grows ? enough : enough / 4;
  // A copy whose pages have landed with the original still has a floor, which holds garbage.
  if (!stuck && (unstored == 0 ? IsSettled(object) : unstored < least)) return 0;
  const uint64_t leaving_bytes =
      stuck || unstored >= much ? std::min(unstored, WriteBack::kMostLeavingBytes) : 0;
  listing.writing = keyspace_.write_back().QueueWrite(key, entry, /*evict=*/false, leaving_bytes);
  listing.refused = !listing.writing;
  return listing.writing ? leaving_bytes : 0;
}

}  // namespace holdfast::keyspace
