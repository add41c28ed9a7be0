#include "snapshot/compression/dictionary_set.h"

#include <zstd.h>

#include <algorithm>
#include <functional>
#include <iterator>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// A dictionary with its tables takes about 32 KiB, so they get a 64th of the memory limit.
constexpr uint64_t kLimitBytesPerDictionary = uint64_t{2} << 20;
constexpr uint64_t kLeastDictionaryLimit = 4;
constexpr uint64_t kMostDictionaryLimit = 256;
// Another dictionary is tried when records take so many times as much as they did at first.
constexpr double kWorseRatio = 1.25;
// The data may also change so that the ratio stays the same, although it could be much better.
constexpr uint64_t kBytesBetweenTrials = uint64_t{64} << 20;

}  // namespace

Dictionary::~Dictionary() { ZSTD_freeDDict(digested_.load()); }

const ZSTD_DDict* Dictionary::ForDecompression() const {
  ZSTD_DDict* known = digested_.load();
  if (known != nullptr) return known;
  ZSTD_DDict* made = ZSTD_createDDict(stored_.bytes.data(), stored_.bytes.size());
  if (digested_.compare_exchange_strong(known, made)) return made;
  ZSTD_freeDDict(made);
  return known;
}

uint64_t Dictionary::MemoryBytes() const {
  return stored_.bytes.capacity() + ZSTD_sizeof_DDict(digested_.load());
}

void DictionarySet::SetMemoryLimit(uint64_t memory_limit) {
  const MutexLock lock(mutex_);
  most_of_rows_ = memory_limit == 0 ? kMostDictionaryLimit
                                    : std::clamp(memory_limit / kLimitBytesPerDictionary,
                                                 kLeastDictionaryLimit, kMostDictionaryLimit);
}

// It is not known how well they have compressed, so each is questioned at its first use.
void DictionarySet::Load(std::vector<StoredDictionary> dictionaries) {
  const MutexLock lock(mutex_);
  HF_CHECK(last_id_ == 0);
  for (StoredDictionary& stored : dictionaries) {
    HF_CHECK(stored.id > last_id_);
    last_id_ = stored.id;
    entries_[last_id_] = {.dictionary = std::make_shared<const Dictionary>(std::move(stored)),
                          .choice = ++choices_};
  }
}

void DictionarySet::KeepOnly(const std::set<uint32_t>& used) {
  const MutexLock lock(mutex_);
  std::erase_if(entries_, [&used](const auto& entry) {
    const StoredDictionary& stored = entry.second.dictionary->stored();
    return stored.owner.kind == DictionaryOwner::Kind::kRows && !used.contains(stored.id);
  });
}

std::vector<StoredDictionary> DictionarySet::Stored() const {
  const MutexLock lock(mutex_);
  std::vector<StoredDictionary> stored;
  for (const auto& [id, entry] : entries_) stored.push_back(entry.dictionary->stored());
  return stored;
}

std::shared_ptr<const Dictionary> DictionarySet::Find(uint64_t id) const {
  const MutexLock lock(mutex_);
  if (const auto found = entries_.find(id); found != entries_.end())
    return found->second.dictionary;
  for (const Dropped& dropped : dropped_) {
    if (dropped.dictionary->stored().id == id) return dropped.dictionary;
  }
  return nullptr;
}

std::vector<std::shared_ptr<const Dictionary>> DictionarySet::Of(DictionaryOwner owner) const {
  const MutexLock lock(mutex_);
  std::vector<const Entry*> owned;
  for (const auto& [id, entry] : entries_) {
    if (entry.dictionary->stored().owner == owner) owned.push_back(&entry);
  }
  std::ranges::sort(owned, std::greater(), &Entry::choice);
  std::vector<std::shared_ptr<const Dictionary>> dictionaries;
  for (const Entry* entry : owned) dictionaries.push_back(entry->dictionary);
  return dictionaries;
}

bool DictionarySet::IsDropped(SpaceId space) const {
  const auto after = dropped_spaces_.upper_bound(space);
  return after != dropped_spaces_.begin() && std::prev(after)->second >= space;
}

bool DictionarySet::HasRoomLocked(DictionaryOwner owner) const {
  if (most_of_rows_ == 0 || last_id_ >= INT32_MAX) return false;
  size_t of_kind = 0;
  size_t of_owner = 0;
  for (const auto& [id, entry] : entries_) {
    const DictionaryOwner other = entry.dictionary->stored().owner;
    of_kind += other.kind == owner.kind ? 1 : 0;
    of_owner += other == owner ? 1 : 0;
  }
  if (owner.kind == DictionaryOwner::Kind::kPieces) return of_owner < kMostOfPieceGroup;
  return of_owner < kMostOfSpace && of_kind < most_of_rows_ && !IsDropped(owner.number);
}

bool DictionarySet::HasRoom(DictionaryOwner owner) const {
  const MutexLock lock(mutex_);
  return HasRoomLocked(owner);
}

uint32_t DictionarySet::Add(DictionaryOwner owner, std::string bytes) {
  HF_CHECK(!bytes.empty());
  const MutexLock lock(mutex_);
  if (!HasRoomLocked(owner)) return 0;
  const uint32_t id = ++last_id_;
  HF_CHECK(!entries_.contains(id));
  entries_[id] = {.dictionary = std::make_shared<const Dictionary>(
                      StoredDictionary{id, owner, std::move(bytes)}),
                  .choice = ++choices_,
                  .bytes_until_trial = kBytesBetweenTrials};
  return id;
}

void DictionarySet::Choose(uint32_t id) {
  const MutexLock lock(mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  found->second.choice = ++choices_;
  found->second.ratio = 0;
  found->second.bytes_until_trial = kBytesBetweenTrials;
}

bool DictionarySet::NoteUse(uint32_t id, uint64_t plain_bytes, uint64_t stored_bytes) {
  HF_CHECK(plain_bytes != 0);
  const MutexLock lock(mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) return false;
  Entry& entry = found->second;
  const double ratio = static_cast<double>(stored_bytes) / static_cast<double>(plain_bytes);
  if (entry.ratio == 0) entry.ratio = ratio;
  entry.bytes_until_trial -= std::min(entry.bytes_until_trial, plain_bytes);
  return entry.bytes_until_trial == 0 || ratio > entry.ratio * kWorseRatio;
}

void DictionarySet::DropSpace(SpaceId space, Time now) {
  const MutexLock lock(mutex_);
  if (IsDropped(space)) return;
  HF_CHECK(!dropped_spaces_.contains(space));
  auto range = dropped_spaces_.emplace(space, space).first;
  if (range != dropped_spaces_.begin() && std::prev(range)->second + 1 == space) {
    range = std::prev(dropped_spaces_.erase(range));
    range->second = space;
  }
  if (const auto next = dropped_spaces_.find(uint64_t{space} + 1); next != dropped_spaces_.end()) {
    range->second = next->second;
    dropped_spaces_.erase(next);
  }
  const DictionaryOwner owner{DictionaryOwner::Kind::kRows, space};
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    const bool is_owned = entry->second.dictionary->stored().owner == owner;
    if (is_owned) dropped_.push_back({entry->second.dictionary, now});
    entry = is_owned ? entries_.erase(entry) : std::next(entry);
  }
  while (dropped_.size() > std::max(most_of_rows_, kMostOfSpace)) dropped_.pop_front();
  HF_CHECK(IsDropped(space));
}

void DictionarySet::FreeDropped(Time now) {
  const MutexLock lock(mutex_);
  while (!dropped_.empty() && now - dropped_.front().time >= kKeptAfterDrop) dropped_.pop_front();
}

uint64_t DictionarySet::MemoryBytes() const {
  const MutexLock lock(mutex_);
  uint64_t bytes = 0;
  for (const auto& [id, entry] : entries_) bytes += entry.dictionary->MemoryBytes();
  for (const Dropped& dropped : dropped_) bytes += dropped.dictionary->MemoryBytes();
  return bytes;
}

}  // namespace holdfast::snapshot
