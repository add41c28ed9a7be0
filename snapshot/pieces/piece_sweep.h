// Finds the pieces of one value that no row and no tree can reach any more (rule N8 in
// residency.md), and keeps the estimates that say when to look for them.
//
// The functions that return a Status read the tier. They change nothing there: the caller deletes
// the garbage, at once or later.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "memtable/tree/stored_value.h"
#include "snapshot/pieces/piece_store.h"

namespace holdfast::snapshot {

// What could be reached at one instant. The counter was read first, then the holds and then the
// rows, with no landing in between.
struct SweepRoots {
  uint64_t next_number = 0;
  std::vector<memtable::HeldPieces> holds;
  std::vector<memtable::HeldPieces> rows;  // They have no floors.
};

struct SweepResult {
  uint64_t garbage_bytes = 0;
  uint64_t held_bytes = 0;  // No row reaches these, but a tree in memory may.
};

// One thread uses it for one sweep.
class PieceSweep {
 public:
  // The stored pieces of the value, in the order of their numbers.
  class Cursor {
   public:
    virtual ~Cursor() = default;
    struct Piece {
      uint64_t number = 0;  // 0 means that there are no more.
      uint64_t bytes = 0;
    };
    // Returns the first piece from that number on. The numbers of successive calls grow.
    virtual Result<Piece> From(uint64_t number) = 0;
  };
  struct Options {
    // The sweep keeps up to so many numbers in memory, and takes several passes if there are more.
    size_t most_numbers = size_t{1} << 19;
    std::function<bool()> cancelled = nullptr;
  };
  using TakeGarbage = std::function<Status(uint64_t number)>;

  PieceSweep(PieceStore& store, uint64_t value_id, SweepRoots roots, Options options);
  // An error does not invalidate the garbage that was found before it.
  Result<SweepResult> Run(Cursor& cursor, const TakeGarbage& take);

 private:
  // There can be a million of these, and `maxmemory` does not count them. Of two with the same
  // number, the one that a row reaches sorts first.
  struct Reached {
    uint64_t bits;
    Reached(uint64_t number, bool by_row) : bits(number << 1 | (by_row ? 0 : 1)) {}
    uint64_t number() const { return bits >> 1; }
    bool by_row() const { return (bits & 1) == 0; }
  };
  Status Mark();
  Status MarkBelow(memtable::TreeKind kind, std::span<const memtable::PieceRef> nodes, bool by_row);
  bool Reach(const memtable::PieceRef& piece, bool by_row);
  void SortReached();
  Status Collect(Cursor& cursor, const TakeGarbage& take, SweepResult& result) const;
  Status CheckCancelled() const;

  PieceStore& store_;
  const uint64_t value_id_;
  const SweepRoots roots_;
  const Options options_;
  uint64_t lowest_floor_;
  // One pass covers the numbers from `from_` to before `end_`.
  uint64_t from_ = 0;
  uint64_t end_ = 0;
  std::deque<Reached> reached_;  // It grows without a second copy.
  std::set<uint64_t> visited_nodes_;
};

// How much garbage each value has, going by what was written. Any thread may use it.
class GarbageLedger {
 public:
  using Clock = std::chrono::steady_clock;
  // Values below this id were written by an earlier run, which may have left garbage.
  explicit GarbageLedger(uint64_t first_new_id) : first_new_id_(first_new_id) {}

  uint64_t first_new_id() const { return first_new_id_; }
  void NotePieces(uint64_t value_id, uint64_t bytes);
  // A row has landed. `base_bytes` is the size of the stored trees from which it descends.
  void NoteRow(uint64_t value_id, uint64_t base_bytes, uint64_t bytes);
  // One of several rows of the value has gone.
  void NoteUnknownGarbage(uint64_t value_id);
  void Forget(uint64_t first_id, uint64_t end_id);

  struct Due {
    uint64_t value_id;
    int64_t garbage_bytes;
    uint64_t unknown = 0;
  };
  // Returns the values whose garbage is half as large as they are. If the disk is `short_of_room`,
  // it returns all that have any. In an `idle` store, an eighth of new garbage is enough.
  std::vector<Due> DueValues(Clock::time_point now, bool short_of_room, bool idle) const;
  // A value that is still due after a sweep, because trees hold its garbage, waits ever longer.
  void NoteSwept(const Due& due, const Result<SweepResult>& result, Clock::time_point now);
  uint64_t MemoryBytes() const;

 private:
  struct Account {
    uint64_t live_bytes = 0;     // The size of the row that landed last.
    uint64_t unnamed_bytes = 0;  // These pieces have landed since then.
    int64_t garbage_bytes = 0;
    int64_t held_bytes = 0;  // The last sweep had to leave this part of the garbage.
    uint64_t unknown = 0;    // So many events may have left garbage of unknown size.
    std::chrono::seconds pause{0};
    Clock::time_point not_before = {};
  };
  Account& AccountOf(uint64_t value_id) HF_REQUIRES(mutex_);
  static bool IsWorthSweeping(const Account& account, int64_t garbage_bytes);
  static bool IsWorthSweepingWhenIdle(const Account& account);

  const uint64_t first_new_id_;
  mutable Mutex mutex_;
  std::map<uint64_t, Account> accounts_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
