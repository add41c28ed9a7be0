// RecordOrder compares a record or a fence of a stream with a bound. It is the Order with which a
// FenceSearch (fence_search.h) looks for a group or a consumer with a long name.
//
// It refers to its key and lives on the stack of one search. Nothing here can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "memtable/stream/stream_record.h"
#include "memtable/tree/fence_search.h"

namespace holdfast::memtable {

// A fence has at most this much of a name. That is enough to compare it with any shorter name.
inline constexpr size_t kMostFenceNameBytes = 64;

class RecordOrder {
 public:
  RecordOrder(const RecordKey& key, bool behind) : key_(key), behind_(behind) {}

  // If this is false for a key, BeginsBeforeBound finds its page.
  static bool MayExceedFences(const RecordKey& key) {
    return key.name().size() >= kMostFenceNameBytes;
  }

  std::optional<uint64_t> key() const { return key_.number(); }
  bool Before(const char* item) const {
    const int order = key_.Compare(RecordOf(item));
    return order < 0 || (order == 0 && behind_);
  }
  Begins OfFence(std::string_view fence) const {
    const char* item = fence.data() + kRunHeaderBytes;
    if (!Before(item)) return Begins::kBehindBound;
    const std::string_view name = RecordKey::Of(RecordOf(item)).name();
    const bool may_go_on = name.size() >= kMostFenceNameBytes && key_.name().starts_with(name);
    return may_go_on ? Begins::kUnknown : Begins::kBeforeBound;
  }
  bool EndsIn(std::string_view page) const {
    const char* last = ItemAt(page, KindOf(ValueType::kStream), ItemsOfRun(page) - 1);
    return key_.Compare(RecordOf(last)) >= 0;
  }

 private:
  const RecordKey& key_;
  const bool behind_;
};

}  // namespace holdfast::memtable
