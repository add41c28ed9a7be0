// Finds expired cold keys in the order of their rows, where many of them lie close together. The
// expiry index has them in the order of time, so each key that it names costs a read of its own.
//
// After the index has led to many deletions, a scan begins at the last of those keys. It goes on
// while a tenth of the rows that it lists are deleted. Scans become rare while they end at once.
// The hints of the deleted keys stay in the index, and cost hardly a read once their rows are gone.
//
// ColdExpiry owns it, and calls it under no lock. An error only ends the scan, because the index
// still has every key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/keyspace/cold_store.h"

namespace holdfast {

namespace keyspace {
class Keyspace;
}

class ExpiryScan {
 public:
  explicit ExpiryScan(keyspace::Keyspace& keyspace) : keyspace_(keyspace) {}

  // The index has led to so many deletions, and `last` is one of those keys. This may begin a scan.
  void NoteDeletedByIndex(size_t keys, const keyspace::ColdAddress& last);
  bool running() const { return running_; }
  // Lists the next rows of the running scan, and returns those that have expired.
  std::vector<keyspace::ColdHint> Next(UnixMs now_ms);
  // So many of those keys have been deleted. This follows each call of Next, and may end the scan.
  void NoteDeletedByScan(size_t keys);

 private:
  static constexpr size_t kRowsPerStep = 1024;

  keyspace::Keyspace& keyspace_;
  size_t deleted_by_index_ = 0;
  size_t deletions_before_scan_ = kRowsPerStep;
  bool running_ = false;
  keyspace::SpaceId space_ = 0;
  memtable::KeyOrder from_ = 0;
  // A step covers at most so many orders, because a listing has to pass all deleted rows in them.
  memtable::KeyOrder width_ = 0;
  size_t listed_rows_ = 0;
  bool was_cut_short_ = false;  // The last step met the end of the orders, so the next begins at 0.
};

}  // namespace holdfast
