// Corrects the key counts of the shards that damage has touched (D5 in residency.md). It
// counts their rows in a checkpoint, which does not change, and applies the difference to the
// store.
//
// The thread of the snapshot calls it between the link and the seal, with no lock held.
#pragma once

#include <span>
#include <string>

#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/damage_record.h"

namespace holdfast {

namespace keyspace {
class Keyspace;
}

// `damage` is the record as of the cut. After an error no count has changed.
Status RecountKeys(keyspace::Keyspace& keyspace, const std::string& checkpoint,
                   std::span<const snapshot::PlaceRange> ranges,
                   const snapshot::DamageRecord& damage, snapshot::CheckpointMetadata& metadata);

}  // namespace holdfast
