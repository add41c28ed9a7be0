// The walks over an Index: in order, for expiry, and the last one.
#include <algorithm>

#include "holdfast/check.h"
#include "memtable/index.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::memtable {

// The walk comes to these entries soon: each is on a cache line of its own.
void Index::PrefetchAhead(const Leaf& leaf, uint32_t home) {
  constexpr uint32_t kBucketsAhead = 3;
  if (home + kBucketsAhead >= kBuckets) return;
  const Bucket& bucket = leaf.buckets[home + kBucketsAhead];
  for (uint64_t used = bucket.Load().Used(); used != 0; used &= used - 1)
    __builtin_prefetch(bucket.At(TagWord::FirstLane(used)));
}

// Entries with this home lie in its bucket and, where the bucket says so, in the rest of its window
// and in the spill list.
void Index::CollectHome(const Leaf& leaf, uint32_t home, uint64_t from,
                        std::vector<Ordered>& out) const {
  const TagWord word = leaf.buckets[home].Load();
  const auto add = [&](Entry* entry) {
    const uint64_t at = PositionOf(*entry, leaf);
    if (at >= from && leaf.HomeOf(at) == home) out.push_back({OrderAt(at), entry});
  };
  const uint32_t window = word.Displaced() ? kWindow : 1;
  for (uint32_t i = 0; i < window; ++i) {
    const Bucket& bucket = leaf.buckets[(home + i) % kBuckets];
    for (uint64_t used = bucket.Load().Used(); used != 0; used &= used - 1) {
      add(bucket.At(TagWord::FirstLane(used)));
    }
  }
  if (word.Spilled()) {
    for (uint32_t i = 0; i < leaf.info->spilled_size; ++i) add(leaf.info->spilled[i].entry);
  }
  // Ties (equal order) by name, so that a walk does not depend on the history of the table.
  std::sort(out.begin(), out.end(), [](const Ordered& a, const Ordered& b) {
    return a.order != b.order ? a.order < b.order : a.entry->key() < b.entry->key();
  });
}

// Where entries at or after `start` may lie; nothing, if this index has none.
std::optional<uint64_t> Index::FirstPosition(KeyOrder start) const {
  if (start >= kOrderEnd || empty()) return std::nullopt;
  if (shared_bits_ > 0) {
    const uint64_t shared = start >> (kOrderBits - shared_bits_);
    if (shared > shared_value_) return std::nullopt;
    if (shared < shared_value_) return 0;
  }
  return PositionOf(start);
}

KeyOrder Index::CollectFrom(KeyOrder start, std::vector<Ordered>& out) const {
  out.clear();
  const std::optional<uint64_t> first = FirstPosition(start);
  if (!first) return kOrderEnd;
  for (uint64_t position = *first;;) {
    const Leaf leaf = Descend(position);
    const uint32_t home_shift = 64 - leaf.depth - kBucketBits;
    for (uint32_t home = leaf.HomeOf(position); home < kBuckets; ++home) {
      PrefetchAhead(leaf, home);
      CollectHome(leaf, home, position, out);
      if (out.empty()) continue;
      const uint64_t next = leaf.position + (uint64_t{home + 1} << home_shift);
      return home + 1 == kBuckets && leaf.position + leaf.span() == 0 ? kOrderEnd : OrderAt(next);
    }
    position = leaf.position + leaf.span();
    if (position == 0) return kOrderEnd;
  }
}

KeyOrder Index::VisitSegment(KeyOrder start, const std::function<void(Entry&)>& visit) const {
  const std::optional<uint64_t> position = FirstPosition(start);
  if (!position) return kOrderEnd;
  const Leaf leaf = Descend(*position);
  for (uint32_t b = 0; b < kBuckets; ++b) {
    PrefetchAhead(leaf, b);
    const Bucket& bucket = leaf.buckets[b];
    for (uint64_t used = bucket.Load().Used(); used != 0; used &= used - 1)
      visit(*bucket.At(TagWord::FirstLane(used)));
  }
  for (uint32_t i = 0; i < leaf.info->spilled_size; ++i) visit(*leaf.info->spilled[i].entry);
  const uint64_t end = leaf.position + leaf.span();
  const KeyOrder next = end == 0 ? kOrderEnd : OrderAt(end);
  HF_CHECK(next > start);
  return next;
}

size_t Index::LookForExpired(UnixMs now, size_t limit,
                             const std::function<void(const Entry&)>& expired) {
  if (empty()) return 0;
  const Leaf leaf = Descend(expire_cursor_);
  expire_cursor_ = leaf.position + leaf.span();
  SegmentInfo& info = *leaf.info;
  if ((info.expiring == 0 && !info.fields_expire) || info.next_look_ms > now) return 0;
  Look look{.now = now, .limit = limit, .expired = expired};
  look.later.reserve(info.expiring);
  for (uint32_t b = 0; b < kBuckets; ++b) {
    const Bucket& bucket = leaf.buckets[b];
    for (uint64_t lanes = bucket.Load().Expiring(); lanes != 0; lanes &= lanes - 1) {
      const Entry& entry = *bucket.At(TagWord::FirstLane(lanes));
      look.Take(entry, entry.expiry_ms());
    }
  }
  for (uint32_t i = 0; i < info.spilled_size; ++i) {
    const TaggedEntry& spilled = info.spilled[i];
    if ((spilled.tag & kTagHasExpiry) != 0) look.Take(*spilled.entry, spilled.entry->expiry_ms());
  }
  HF_CHECK(look.left_due || look.reported + look.later.size() == info.expiring);
  if (info.fields_expire) LookAtFields(leaf, look);
  info.next_look_ms = look.left_due ? now : NextLook(now, info, look);
  return look.reported;
}

void Index::Look::Take(const Entry& entry, UnixMs expiry_ms) {
  if (expiry_ms > now) {
    later.push_back(expiry_ms);
  } else if (reported < limit) {
    ++reported;
    expired(entry);
  } else {
    left_due = true;
  }
}

// No tag says which entries are hashes with fields that expire: all are looked at.
void Index::LookAtFields(const Leaf& leaf, Look& look) {
  bool some = false;
  const auto take = [&](const Entry& entry) {
    if (entry.type() != ValueType::kHash || entry.ExpiredAt(look.now)) return;
    const UnixMs first_ms = FirstExpiry(CollectionView(&entry));
    if (first_ms == kNoExpiry) return;
    some = true;
    look.Take(entry, first_ms);
  };
  for (uint32_t b = 0; b < kBuckets; ++b) {
    PrefetchAhead(leaf, b);
    const Bucket& bucket = leaf.buckets[b];
    for (uint64_t used = bucket.Load().Used(); used != 0; used &= used - 1)
      take(*bucket.At(TagWord::FirstLane(used)));
  }
  for (uint32_t i = 0; i < leaf.info->spilled_size; ++i) take(*leaf.info->spilled[i].entry);
  if (some) return;
  leaf.info->fields_expire = false;
  --segments_with_fields_;
}

// When a tenth of the TTLs will be due, but not too late for the first of them, nor more than a
// second from now if some were reported: the caller may have left them.
UnixMs Index::NextLook(UnixMs now, const SegmentInfo& info, Look& look) {
  std::vector<UnixMs>& later = look.later;
  const UnixMs next = look.reported > 0 ? now + 1000 : INT64_MAX;
  if (later.empty()) return next;
  const auto tenth = later.begin() + static_cast<ptrdiff_t>(later.size() / 10);
  std::nth_element(later.begin(), tenth, later.end());
  const UnixMs first = *std::min_element(later.begin(), tenth + 1);
  return std::min({next, *tenth, info.LatestLook(first)});
}

void Index::Drain(const std::function<void(Entry*)>& take) {
  if (empty()) return;
  for (uint64_t position = 0;;) {
    const Leaf leaf = Descend(position);
    for (const TaggedEntry& tagged : TakeAll(leaf)) take(tagged.entry);
    position = leaf.position + leaf.span();
    if (position == 0) break;
  }
  RetireAll();
}

}  // namespace holdfast::memtable
