// Tells which of a shard's notification tables are in use. If all bits are clear, a thread that
// changes a key there can skip those tables. It is one byte, which the shard's lock protects, and
// each table maintains its own bit.
#pragma once

#include <cstdint>

namespace holdfast::keyspace {

class Interest {
 public:
  enum Bit : uint8_t {
    kWatched = 1,  // WATCH
    kAwaited = 2,  // clients wait for keys
    kCached = 4,   // CLIENT TRACKING: clients may have values of keys in their caches
  };
  bool None() const { return bits_ == 0; }
  bool Has(Bit bit) const { return (bits_ & bit) != 0; }
  void Set(Bit bit, bool on) { bits_ = static_cast<uint8_t>(on ? bits_ | bit : bits_ & ~bit); }

 private:
  uint8_t bits_ = 0;
};

}  // namespace holdfast::keyspace
