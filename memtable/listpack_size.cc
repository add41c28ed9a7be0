#include "memtable/listpack_size.h"

#include "holdfast/check.h"
#include "memtable/codec/listpack.h"

namespace holdfast::memtable {
namespace {

constexpr uint64_t kFrameBytes = 7;  // head and end
constexpr uint64_t kLeastBytes = 2;  // of an element
constexpr uint64_t kMostExtra = 5;   // bytes that an element may take more than in a run

uint64_t BytesOfItems(std::string_view run) { return run.size() - kRunHeaderBytes; }

// Calls `visit(run)` as long as it says so.
template <typename Visit>
void VisitRuns(const CollectionView& list, const Visit& visit) {
  if (list.object() == nullptr) {
    if (!list.pack().empty()) visit(list.pack());
    return;
  }
  const PageTree& pages = list.object()->pages;
  for (auto page = pages.First(); page && visit(pages.page(page));) pages.Next(page);
}

}  // namespace

size_t BytesInListpack(const char* item) {
  const auto first = static_cast<uint8_t>(*item);
  if (first < kShortString) return 2;
  if (first < kShortString + 64) return size_t{2} + first - kShortString;
  const Element element = ReadElement(item);
  return element.is_integer ? ListpackBytesOfInteger(element.integer)
                            : ListpackBytesOfText(element.bytes.size());
}

bool ListpackExceeds(const CollectionView& list, uint64_t bytes) {
  if (kFrameBytes + kLeastBytes * list.size() > bytes) return true;
  // No element takes less than in its run.
  uint64_t least = kFrameBytes;
  VisitRuns(list, [&](std::string_view run) {
    least += BytesOfItems(run);
    return least <= bytes;
  });
  if (least > bytes) return true;
  // Only integers of over 4 bytes, and texts that are long, take more than one byte extra.
  if (least + list.size() + (least - kFrameBytes) / 2 <= bytes) return false;
  uint64_t most = least + kMostExtra * list.size();
  VisitRuns(list, [&](std::string_view run) {
    for (const char* item : ItemsIn(run, KindOf(ValueType::kList))) {
      if (most <= bytes || least > bytes) return false;
      const uint64_t extra = BytesInListpack(item) - ElementBytes(item);
      HF_DCHECK(extra <= kMostExtra);
      least += extra;
      most -= kMostExtra - extra;
    }
    return true;
  });
  return least > bytes;
}

}  // namespace holdfast::memtable
