// Builds the filters of cold keys (engine/keyspace/cold_key_filter.h) that are due. It reads the
// disk, so the ColdTier calls it from one background thread, with no lock held.
#pragma once

#include <cstddef>

namespace holdfast {

namespace keyspace {
class Keyspace;
}
namespace snapshot {
class LiveTier;
}

class ColdFilterBuilder {
 public:
  // Works for a limited time. The next call continues with the remaining shards.
  void BuildSome(keyspace::Keyspace& keyspace, snapshot::LiveTier& tier);

 private:
  size_t next_shard_ = 0;
};

}  // namespace holdfast
