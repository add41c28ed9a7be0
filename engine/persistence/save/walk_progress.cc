#include "engine/persistence/save/walk_progress.h"

#include "engine/core/progress_meter.h"
#include "engine/keyspace/keyspace.h"
#include "holdfast/check.h"

namespace holdfast {

void WalkProgress::CountKeys() {
  HF_CHECK(keys_by_shard_.empty());
  uint64_t total = 0;
  for (const keyspace::Shard& shard : keyspace_.shards()) {
    uint64_t keys = 0;
    for (int database = 0; database < shard.used_databases; ++database) {
      if (const memtable::Table* table = shard.table(database)) keys += table->live();
    }
    keys_by_shard_.push_back(keys);
    total += keys;
  }
  meter_.SetTotal(total);
}

// Only the walking thread writes Shard::walk, so that thread can read it without the shard's lock.
void WalkProgress::Update() {
  const size_t before = finished_shards_;
  while (finished_shards_ < keys_by_shard_.size() &&
         keyspace_.shards()[finished_shards_].walk == nullptr)
    passed_keys_ += keys_by_shard_[finished_shards_++];
  if (finished_shards_ != before) meter_.Update(passed_keys_);
}

}  // namespace holdfast
