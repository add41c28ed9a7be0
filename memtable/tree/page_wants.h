// Lets a command's plan declare which pages of a partly cold collection the handler is going to
// touch.
//
// Each function puts parts that have been read into the collection, and notes those that are still
// missing. It returns true if everything that it was asked for is in memory. Otherwise the command
// is parked until the missing parts have arrived, and the plan runs again from its beginning. A
// plan should therefore ask for all that it can name, even after a function has returned false.
//
// A plan changes no item. It may read pages only inside Probe, or after a function has returned
// true for them. It runs under the lock of the key's shard, and never reads the tier.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "memtable/tree/collection.h"
#include "memtable/tree/page_walk.h"
#include "memtable/tree/stored_value.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {

// On a miss, the following pages of the same node can be read too.
enum class ReadAhead : uint8_t { kNone, kForward, kBackward };

// A sorted set keeps its members by name in its second tree, and a hash the expiry times of fields.
enum class WhichTree : uint8_t { kFirst, kSecond };

struct MissingPart {
  const std::shared_ptr<const TreeHold>* hold;  // It is valid while the lock is held.
  PieceRef piece;
  ReadExtent extent = ReadExtent::kPiece;
  bool ahead = false;  // The command can run without it.
};

class PageWants {
 public:
  // Returns the part with this number if it has been read, or else null.
  using Arrivals = std::function<const TreePart*(uint64_t number)>;
  PageWants(Collection& collection, Arrivals arrivals);
  // Such an object brings in no part. It adds up the ranges of the first tree that are wanted,
  // until they exceed `most_bytes`. The collection need not have cold parts.
  static PageWants Measuring(Collection& collection, uint64_t most_bytes);
  bool is_measuring() const { return most_measured_bytes_ != 0; }
  const RangeSize& measured() const { return measured_; }

  // Wants the page that has, or would get, the name with this hash.
  bool Key(WhichTree which, uint64_t hash);
  // Wants the pages of the items from `first` to before `end`. Ranks beyond the last are ignored.
  bool Ranks(WhichTree which, uint64_t first, uint64_t end, ReadAhead ahead = ReadAhead::kNone);
  bool All();
  // Wants only the cold child below which this rank lies. Its own children may be cold again.
  bool Part(WhichTree which, uint64_t rank, ReadAhead ahead = ReadAhead::kNone);
  // Wants what `read` touches. It may call any function that only reads the collection. At the
  // first cold part it is left by an exception, and it is called again if that part has arrived.
  // Each miss costs a round trip, so a long walk should be announced with Ranks first.
  bool Probe(const std::function<void()>& read, ReadAhead ahead = ReadAhead::kNone);

  std::vector<MissingPart> TakeMissing() { return std::move(missing_); }

 private:
  PageTree& Tree(WhichTree which) {
    return which == WhichTree::kFirst ? collection_.pages : collection_.second;
  }
  bool Bring(PageTree& tree, TreeGap gap, ReadExtent extent, ReadAhead ahead);
  void SetProbed(bool probed);

  Collection& collection_;
  const Arrivals arrivals_;
  std::vector<MissingPart> missing_;
  uint64_t most_measured_bytes_ = 0;
  RangeSize measured_;
};

}  // namespace holdfast::memtable
