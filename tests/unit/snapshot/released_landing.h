// Lands writes as versions up to 0.6.0 did, which stored large strings in the column family
// `chunks`. Any thread may call it, and errors are those of LiveTier::Land.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class ReleasedLanding {
 public:
  static Status Land(LiveTier& tier, std::span<const ColdWrite> writes) {
    std::vector<ColdWrite> rows(writes.begin(), writes.end());
    HF_TRY_STATUS(Landing::Run(*tier.database_, [&](Landing& landing) {
      for (ColdWrite& row : rows) {
        if (row.payload.size() <= kLargeStringBytes) continue;
        const std::string_view text = std::exchange(row.payload, {});
        row.header.value_id = tier.NewValueId();
        row.header.payload_bytes = text.size();
        for (uint64_t index = 0; index < ChunksOf(text.size()); ++index) {
          landing.Put(kChunks, BigEndianKey(row.header.value_id, BigEndianKey(index)),
                      text.substr(index * kChunkBytes, kChunkBytes));
        }
      }
    }));
    return tier.Land(rows);
  }
};

}  // namespace holdfast::snapshot
