#include "eviction/simulated_keys.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::eviction {
namespace {

// A search for keys with a TTL gives up after this many cells.
constexpr size_t kMostSampledCells = 256;

}  // namespace

SimulatedKey* SimulatedKeys::Find(SampleId id) {
  if (size_ == 0) return nullptr;
  for (size_t at = HomeOf(id); cells_[at].bytes != 0; at = After(at)) {
    if (cells_[at].number == id.number && cells_[at].database == id.database) return &cells_[at];
  }
  return nullptr;
}

// The table is kept between 71% and 83% full, because its size decides how many keys can be
// sampled.
void SimulatedKeys::Insert(const SimulatedKey& key) {
  HF_DCHECK(key.bytes != 0 && Find(key.id()) == nullptr);
  if ((size_ + 1) * 6 > cells_.size() * 5) Reserve(size_ + 1);
  Place(key);
  ++size_;
}

void SimulatedKeys::Reserve(size_t keys) {
  HF_CHECK(keys >= size_);
  const std::vector<SimulatedKey> old =
      std::exchange(cells_, std::vector<SimulatedKey>(keys * 7 / 5 + 2));
  for (const SimulatedKey& key : old) {
    if (key.bytes != 0) Place(key);
  }
}

void SimulatedKeys::Place(const SimulatedKey& key) {
  size_t at = HomeOf(key.id());
  while (cells_[at].bytes != 0) at = After(at);
  cells_[at] = key;
}

// Later keys of the same run move into the hole, so that no search ends before its key.
void SimulatedKeys::Erase(SimulatedKey& key) {
  HF_DCHECK(key.bytes != 0 && size_ > 0);
  auto hole = static_cast<size_t>(&key - cells_.data());
  for (size_t at = After(hole); cells_[at].bytes != 0; at = After(at)) {
    const size_t home = HomeOf(cells_[at].id());
    const bool stays = hole < at ? home > hole && home <= at : home > hole || home <= at;
    if (stays) continue;
    cells_[hole] = cells_[at];
    hole = at;
  }
  cells_[hole] = {};
  --size_;
}

// A key behind a gap would be found more often than others, so the first key comes from a cell
// that was drawn at random, if a few draws find one.
std::span<SimulatedKey*> SimulatedKeys::Sample(SeededRandom& random, bool expiring_only,
                                               std::span<SimulatedKey*> room) {
  if (size_ == 0) return {};
  size_t at = random.Below(cells_.size());
  for (int draws = 0; draws < 8 && cells_[at].bytes == 0; ++draws) at = random.Below(cells_.size());
  size_t found = 0;
  size_t left = expiring_only ? std::min(cells_.size(), kMostSampledCells) : cells_.size();
  for (; left > 0 && found < room.size(); --left, at = After(at)) {
    SimulatedKey& key = cells_[at];
    room[found] = &key;
    found += key.bytes != 0 && (!expiring_only || key.expiry_seconds != 0) ? 1 : 0;
  }
  return room.first(found);
}

std::vector<SimulatedKey> SimulatedKeys::TakeAll() {
  std::vector<SimulatedKey> keys = std::exchange(cells_, {});
  std::erase_if(keys, [](const SimulatedKey& key) { return key.bytes == 0; });
  HF_CHECK(keys.size() == size_);
  size_ = 0;
  return keys;
}

}  // namespace holdfast::eviction
