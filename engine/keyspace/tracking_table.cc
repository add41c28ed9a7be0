#include "engine/keyspace/tracking_table.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::keyspace {
namespace {

// Estimates the memory of one key. The constant is the map's node and the allocator's rounding.
int64_t BytesOfTrackedKey(std::string_view key, const std::vector<uint64_t>& clients) {
  constexpr size_t kNodeBytes = 96;
  return static_cast<int64_t>(kNodeBytes + key.size() + key.size() / 8 +
                              clients.capacity() * sizeof(uint64_t));
}

}  // namespace

bool TrackingTotals::Overfull(int64_t most_keys) const {
  constexpr uint64_t kPartOfLimit = 8;
  constexpr uint64_t kLeastBytes = uint64_t{64} << 10;
  if (most_keys != 0 && std::cmp_greater(keys.load(), most_keys)) return true;
  return bytes.load() > std::max(budget->limit() / kPartOfLimit, kLeastBytes);
}

int64_t TrackingTable::BucketBytes() const {
  return readers_.empty() ? 0 : static_cast<int64_t>(readers_.bucket_count() * sizeof(void*));
}

void TrackingTable::Count(int64_t keys, int64_t readers, int64_t bytes) {
  interest_.Set(Interest::kCached, !readers_.empty());
  all_readers_ += readers;
  bytes_ += bytes;
  HF_DCHECK(all_readers_ >= 0 && bytes_ >= 0 && (bytes_ == 0) == readers_.empty());
  if (totals_ == nullptr) return;
  totals_->keys.fetch_add(static_cast<uint64_t>(keys), std::memory_order_relaxed);
  totals_->readers.fetch_add(static_cast<uint64_t>(readers), std::memory_order_relaxed);
  totals_->bytes.fetch_add(static_cast<uint64_t>(bytes), std::memory_order_relaxed);
  totals_->budget->Add(bytes);
}

void TrackingTable::Add(std::string_view key, uint64_t client) {
  HF_DCHECK(client != 0);
  auto found = readers_.find(key);
  const bool is_new = found == readers_.end();
  const int64_t before = BucketBytes() + (is_new ? 0 : BytesOfTrackedKey(key, found->second));
  if (is_new) found = readers_.emplace(std::string(key), std::vector<uint64_t>()).first;
  std::vector<uint64_t>& clients = found->second;
  const auto place = std::ranges::lower_bound(clients, client);
  if (place != clients.end() && *place == client) return;
  clients.insert(place, client);
  Count(is_new ? 1 : 0, 1, BucketBytes() + BytesOfTrackedKey(key, clients) - before);
}

std::vector<uint64_t> TrackingTable::Take(std::string_view key) {
  const auto found = readers_.find(key);
  if (found == readers_.end()) return {};
  std::vector<uint64_t> clients = std::move(found->second);
  HF_CHECK(!clients.empty());
  const int64_t before = BucketBytes() + BytesOfTrackedKey(key, clients);
  readers_.erase(found);
  // The map does not shrink by itself.
  constexpr size_t kMostBucketsPerKey = 16;
  if (readers_.bucket_count() > kMostBucketsPerKey * (readers_.size() + 1)) readers_.rehash(0);
  Count(-1, -static_cast<int64_t>(clients.size()), BucketBytes() - before);
  return clients;
}

TrackingTable::Readers TrackingTable::TakeAll() {
  Readers all = std::exchange(readers_, {});
  if (!all.empty()) Count(-static_cast<int64_t>(all.size()), -all_readers_, -bytes_);
  return all;
}

// The first place that is taken behind a random one, unless that is far: then just the first.
std::string TrackingTable::PickKey(uint64_t random) const {
  constexpr size_t kLooks = 64;
  if (readers_.empty()) return {};
  const size_t buckets = readers_.bucket_count();
  for (size_t i = 0; i < kLooks; ++i) {
    const size_t bucket = (random + i) % buckets;
    if (const auto found = readers_.begin(bucket); found != readers_.end(bucket))
      return found->first;
  }
  return readers_.begin()->first;
}

}  // namespace holdfast::keyspace
