#include "snapshot/rocks/known_references.h"

#include <string_view>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// With more collections than this has room for, nearly every landing has an unknown one anyway.
constexpr size_t kMostKnownBytes = size_t{128} << 10;

size_t MemoryOfKnown(std::string_view key) {
  constexpr size_t kNodeBytes = 80;
  return key.size() + kNodeBytes;
}

}  // namespace

bool KnownReferences::HasAll(const KeyBatch& changes) const {
  const MutexLock lock(mutex_);
  for (const KeyBatch::Change& change : changes.changes()) {
    if (change.erase || !change.rest.empty() || !keys_.contains(changes.Key(change))) return false;
  }
  return true;
}

void KnownReferences::NoteIngested(const KeyBatch& changes) {
  const MutexLock lock(mutex_);
  for (const KeyBatch::Change& change : changes.changes()) {
    const std::string_view key = changes.Key(change);
    if (const auto found = keys_.find(key); found != keys_.end()) {
      HF_CHECK(bytes_ >= MemoryOfKnown(key));
      bytes_ -= MemoryOfKnown(key);
      keys_.erase(found);
    }
    if (change.erase || !change.rest.empty()) continue;
    if (bytes_ >= kMostKnownBytes) {
      keys_.clear();
      bytes_ = 0;
    }
    keys_.emplace(key);
    bytes_ += MemoryOfKnown(key);
  }
}

void KnownReferences::Clear() {
  const MutexLock lock(mutex_);
  keys_.clear();
  bytes_ = 0;
}

size_t KnownReferences::MemoryBytes() const {
  const MutexLock lock(mutex_);
  return bytes_;
}

}  // namespace holdfast::snapshot
