// Active expiry of keys that are not in memory: the tier says which may be due, memory and then the
// key's row say whether it is, and it is deleted like any other, with a DEL in the log, without its
// value ever being read. Part of the expire cycle, on its thread, under no lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "engine/execution/memory/expiry_scan.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/load.h"

namespace holdfast {

struct BackgroundWriter;
class Core;

class ColdExpiry {
 public:
  explicit ColdExpiry(Core& core);

  // Goes on until nothing is due, for about `budget_ns`; returns how many keys were deleted. What
  // cannot be read, or deleted for now, is found again by the next call.
  size_t Round(BackgroundWriter& writer, int64_t budget_ns);

 private:
  // These two return false if the round should end.
  bool FollowIndex(BackgroundWriter& writer, int& fruitless_looks);
  bool FollowScan(BackgroundWriter& writer);
  bool ReadAndDelete(BackgroundWriter& writer, std::span<const keyspace::ColdHint> hints);
  // False: the log takes no more for now.
  bool Delete(BackgroundWriter& writer, std::span<const keyspace::ColdHint> hints);

  Core& core_;
  std::vector<keyspace::ColdHint> dealt_with_;
  size_t deleted_ = 0;
  keyspace::ColdAddress last_deleted_;  // It has no name.
  ExpiryScan scan_;
};

}  // namespace holdfast
