// Collections of which much has to be written: a gigabyte takes seconds to write, and whatever
// else leaves memory would wait. So their pieces land some megabytes at a time, which nobody sees
// before a row names them, and other shards' items in between. What was queued behind such a
// collection waits for it, as no write may overtake another of its key.
#include <algorithm>
#include <utility>

#include "engine/tier/cold_writes.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast {
namespace {

constexpr uint64_t kLongBytes = uint64_t{16} << 20;

bool IsLong(const ColdBatch::Record& record) {
  const memtable::CollectionImage* image = record.collection.get();
  return image != nullptr && image->InPieces() && image->unstored_bytes > kLongBytes;
}

// The pages that have landed and that the key has evicted since would otherwise stay in memory,
// where nothing counts them. Only the landing thread uses the image, and its items do not change.
void FreeLandedParts(const memtable::CollectionImage& image) {
  auto& own = const_cast<memtable::CollectionImage&>(image);
  memtable::TreeResidency(own.pages).EvictUnshared();
  memtable::TreeResidency(own.second).EvictUnshared();
}

}  // namespace

// They count no longer in what may be queued: for seconds nothing else could be.
void ColdWrites::SetLongAside() {
  for (size_t i = 0; i < kQueues; ++i) {
    bool has_long = false;
    taken_[i].ForEach([&](const ColdBatch::Record& record) { has_long |= IsLong(record); });
    if (!has_long) continue;
    HF_CHECK(long_[i].items() == 0);
    long_[i] = std::exchange(taken_[i], {});
    block_bytes_.fetch_sub(long_[i].ForgetBlocks(), std::memory_order_relaxed);
  }
}

// False: Stop came first.
bool ColdWrites::LandLong() {
  const auto next = [this] {
    return std::ranges::find_if(long_, [](const ColdBatch& batch) { return batch.items() > 0; });
  };
  for (auto batch = next(); batch != long_.end(); batch = next()) {
    bool landed = true;
    batch->ForEach([&](const ColdBatch::Record& record) {
      if (landed && IsLong(record)) landed = LandPieces(record);
    });
    if (!landed) return false;
    taken_[static_cast<size_t>(batch - long_.begin())] = std::exchange(*batch, {});
    if (!LandAndReport()) return false;
    const std::lock_guard lock(mutex_);
    armed_.store(true, std::memory_order_relaxed);  // its queue was not looked at meanwhile
  }
  return true;
}

// Not to the end if nobody will read it any more: a full disk may have no room for it.
bool ColdWrites::LandPieces(const ColdBatch::Record& record) {
  for (bool complete = false; !complete && !IsForgotten(record.space);) {
    const bool landed = Retry([&](bool) -> Status {
      if (Failing()) EmptyForgotten();
      if (IsForgotten(record.space)) return {};
      HF_TRY_STATUS(AwaitCompaction());
      complete = HF_TRY(parts_.rows->LandPieces(*record.collection));
      return {};
    });
    if (!landed) return false;
    FreeLandedParts(*record.collection);
    if (!LandOthers()) return false;
  }
  return true;
}

bool ColdWrites::LandOthers() {
  if (!armed_.load(std::memory_order_relaxed)) return true;
  TakeQueued();
  return LandAndReport();
}

}  // namespace holdfast
