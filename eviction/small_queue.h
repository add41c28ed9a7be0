// The newest keys of a shard's small queue, in the order in which they entered it. This is a ring
// of eight bytes per key, which say where to look for the key. They hold neither its name nor a
// pointer, so a key may be deleted, flushed or moved without the ring being told.
//
// ShardQueues owns it, under the shard's lock. No call can fail.
#pragma once

#include <cstddef>
#include <cstdint>

#include "memtable/key.h"

namespace holdfast::eviction {

// Enough of a key's hash to find its bucket and its tag in a table.
class KeyHint {
 public:
  KeyHint() = default;
  KeyHint(const memtable::KeyRef& key, int database)
      : bits_((key.hash & kHashMask) | uint64_t{key.slot} << kSlotShift |
              uint64_t{static_cast<uint16_t>(database)} << kDatabaseShift) {}

  // The result has no name.
  memtable::KeyRef key() const {
    return {
        {}, bits_ & kHashMask, static_cast<uint16_t>((bits_ >> kSlotShift) % memtable::kSlotCount)};
  }
  int database() const { return static_cast<uint16_t>(bits_ >> kDatabaseShift); }

 private:
  // The lowest bits of the hash are the tag, and the highest ones select the bucket.
  static constexpr uint32_t kSlotShift = 7;
  static constexpr uint32_t kDatabaseShift = kSlotShift + memtable::kSlotBits;
  static constexpr uint64_t kHashMask =
      ((uint64_t{1} << kSlotShift) - 1) | UINT64_MAX << (kDatabaseShift + 16);

  uint64_t bits_ = 0;
};

class SmallQueue {
 public:
  SmallQueue() = default;
  ~SmallQueue() { Resize(0); }
  SmallQueue(const SmallQueue&) = delete;
  SmallQueue& operator=(const SmallQueue&) = delete;

  // Keeps the newest hints that fit. A capacity of 0 frees the memory.
  void Resize(size_t capacity);
  // A full ring forgets its oldest hint.
  void Push(KeyHint hint);
  void Pop();
  // Index 0 is the oldest hint.
  KeyHint operator[](size_t index) const { return hints_[Wrapped(first_ + index)]; }

  size_t size() const { return size_; }
  size_t capacity() const { return capacity_; }
  size_t allocated_bytes() const { return allocated_bytes_; }

 private:
  uint32_t Wrapped(size_t index) const {
    return static_cast<uint32_t>(index < capacity_ ? index : index - capacity_);
  }

  KeyHint* hints_ = nullptr;
  uint32_t capacity_ = 0;
  uint32_t first_ = 0;
  uint32_t size_ = 0;
  uint32_t allocated_bytes_ = 0;
};

}  // namespace holdfast::eviction
