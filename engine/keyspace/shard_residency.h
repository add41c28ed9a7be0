// What a shard knows of keys that lie in the tier: how many there are, which of them are on their
// way into memory, and which writes are on their way out. Only shards of a store with a tier have
// one. Owned by its Shard, guarded by its lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "engine/keyspace/cold_key_flag.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/negative_cache.h"
#include "memtable/key.h"

namespace holdfast::keyspace {

// What the tier has, of one database's part of a shard.
struct ColdCount {
  // Keys that are not in memory, not even as a tombstone; too many by those that were written
  // without a look at the tier and turn out to be in it (kUnknown).
  uint64_t keys = 0;
  uint64_t expiring = 0;  // of these, with a TTL
  uint64_t unknown = 0;   // entries in memory, or writes on their way, of which that is not known
  // Entries in memory that the tier has as they are.
  uint64_t clean = 0;
  uint64_t clean_bytes = 0;
  uint64_t references = 0;  // entries in memory of form kReference
  uint64_t partial = 0;     // entries in memory whose collections have cold parts
};

class ShardResidency {
 public:
  explicit ShardResidency(int databases) : cold_(static_cast<size_t>(databases)) {}

  ColdCount& cold(int database) { return cold_[static_cast<size_t>(database)]; }
  const ColdCount& cold(int database) const { return cold_[static_cast<size_t>(database)]; }
  void Swap(int first, int second) {
    std::swap(cold(first), cold(second));
    absent_.SwapDatabases(first, second);
  }

  // Whether the tier may have this key, which is not in memory.
  bool MayBeCold(int database, const memtable::KeyRef& ref) const {
    return cold(database).keys != 0 && !absent_.Contains(database, ref);
  }
  NegativeCache& absent() { return absent_; }

  // Null: nobody reads the key, or holds what was read.
  std::shared_ptr<Load> Find(SpaceId space, const memtable::KeyRef& ref) const;
  // There is none.
  std::shared_ptr<Load> Make(SpaceId space, uint16_t shard, const memtable::KeyRef& ref, Need need);
  // Forgets a load that nobody holds and nobody reads.
  void DropIfIdle(const Load& load);
  bool Pinned(SpaceId space, const memtable::KeyRef& ref) const {
    return Find(space, ref) != nullptr;
  }
  size_t loads() const { return loads_.size(); }

  // ---- pieces of collections that are being read, or that were read and are still pinned
  struct PieceSlot {
    std::shared_ptr<Load> load;
    size_t index = 0;  // in PieceLoad::pieces
  };
  // Returns null if there is no such load. The pieces of different strings may share a number.
  const PieceSlot* FindPiece(uint64_t value_id, uint64_t number) const;
  void AddPiece(const std::shared_ptr<Load>& load, const memtable::PieceRef& piece);

  // So many writes at most are queued for a shard, as a ticket has 16 bits and none may be in use
  // twice.
  static constexpr uint32_t kMaxQueued = 60'000;
  uint32_t queued() const { return queued_; }
  uint16_t Queued();  // one more: its ticket
  void Landed();

  // ---- a snapshot's counts, which are taken at its cut
  // From here on: what was written blindly before and turns out to have been in the tier was
  // counted twice in them.
  void BeginCut();
  uint8_t cut() const { return cut_; }
  // Since then, a change of a key that the tier has needed its old value: so will a replay.
  void NoteNeeded() { needed_.store(needed() + 1, std::memory_order_relaxed); }
  // Without the lock, too: who asks may hold what a command under it waits for.
  uint64_t needed() const { return needed_.load(std::memory_order_relaxed); }
  // The sizes of the values that logged commands have needed since then, once for each time.
  void NoteNeededBytes(uint64_t bytes) {
    needed_bytes_.store(needed_bytes() + bytes, std::memory_order_relaxed);
  }
  uint64_t needed_bytes() const { return needed_bytes_.load(std::memory_order_relaxed); }
  struct CutCorrection {
    SpaceId space = 0;
    uint64_t keys = 0;
    uint64_t expiring = 0;
  };
  void CorrectCut(SpaceId space, bool expires);
  const std::vector<CutCorrection>& cut_corrections() const { return cut_corrections_; }

  // While a watch is open, the orders of all keys that leave memory are remembered: what was read
  // of the tier since it was opened is still true of every other key that is not in memory. One at
  // a time. (Of keys that share an order, one that left speaks for all.)
  void OpenWatch();
  void CloseWatch();
  bool LeftSinceWatch(memtable::KeyOrder order) const;
  void NoteLeft(memtable::KeyOrder order) {
    if (watch_) [[unlikely]]
      watch_->insert(order);
  }

  // Keys whose delete, or return to the tier, found no room in the queue. They may have changed.
  SpacedNames& postponed() { return postponed_; }
  // The same for the write of a collection that has shrunk (Paging::WriteIfShrunk).
  SpacedNames& shrunk() { return shrunk_; }

  std::shared_ptr<ColdKeyFlag> cold_key_flag;  // all shards share it; using it needs no lock

 private:
  struct Name {
    SpaceId space;
    uint64_t hash;
    std::string_view name;  // the Load's
    friend bool operator==(const Name&, const Name&) = default;
  };
  struct HashOfName {
    size_t operator()(const Name& name) const { return name.hash ^ name.space; }
  };

  // A type of its own keeps the set's code apart from that of RocksDB's sets of numbers, which
  // would bind to ours: thread sanitizer then sees half of what RocksDB does and reports races.
  struct HashOfOrder {
    size_t operator()(memtable::KeyOrder order) const noexcept { return order; }
  };

  std::vector<ColdCount> cold_;
  std::unordered_map<Name, std::shared_ptr<Load>, HashOfName> loads_;
  using PieceName = std::pair<uint64_t, uint64_t>;  // The value id and the number.
  struct HashOfPieceName {
    size_t operator()(const PieceName& name) const noexcept {
      return HashOfOrder()(name.second) ^ name.first;
    }
  };
  std::unordered_map<PieceName, PieceSlot, HashOfPieceName> pieces_;
  SpacedNames postponed_;
  SpacedNames shrunk_;
  std::vector<CutCorrection> cut_corrections_;
  std::optional<std::unordered_set<memtable::KeyOrder, HashOfOrder>> watch_;
  uint32_t queued_ = 0;
  uint16_t last_ticket_ = 0;
  uint8_t cut_ = 0;  // counts them
  std::atomic<uint64_t> needed_ = 0;
  std::atomic<uint64_t> needed_bytes_ = 0;
  NegativeCache absent_;
};

}  // namespace holdfast::keyspace
