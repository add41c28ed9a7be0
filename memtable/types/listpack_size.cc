#include "memtable/types/listpack_size.h"

#include <algorithm>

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

// Finds how far the pages of a part of a list have to be read until they hold more than some number
// of bytes. The result is exact if those pages are in memory, and otherwise a good guess.
class FrontMeasure {
 public:
  FrontMeasure(const PageTree& pages, const ListPart& part, uint64_t bytes)
      : part_(part), most_bytes_(bytes + part.erased_bytes) {
    Pass(pages.root(), pages.height());
  }
  uint64_t end() const { return std::min(rank_, part_.end); }

 private:
  // Returns false when the end is found.
  bool Pass(const TreeChild& child, uint8_t height) {
    if (rank_ + child.items <= part_.first) {
      rank_ += child.items;
      return true;
    }
    if (height == 0) {
      bytes_ += BytesInPart(child);
      rank_ += child.items;
      return bytes_ <= most_bytes_ && rank_ < part_.end;
    }
    if (child.cold()) {  // The sizes of its pages are known once this node has been read.
      rank_ = std::max(rank_, part_.first) + 1;
      return false;
    }
    const auto& node = *static_cast<const TreeNode*>(child.below);
    return std::ranges::all_of(node.all(),
                               [&](const TreeChild& below) { return Pass(below, node.level); });
  }

  uint64_t BytesInPart(const TreeChild& page) const {
    const uint64_t skipped = part_.first - std::min(part_.first, rank_);
    if (page.cold()) return skipped == 0 ? page.stored_bytes : 0;
    const std::string_view run = static_cast<const CountedBlock*>(page.below)->view();
    const char* first = ItemAt(run, KindOf(ValueType::kList), skipped);
    return run.size() - static_cast<size_t>(first - run.data());
  }

  const ListPart part_;
  const uint64_t most_bytes_;
  uint64_t rank_ = 0;
  uint64_t bytes_ = 0;
};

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

void WantListpackFront(PageWants& wants, const CollectionView& list, const ListPart& part,
                       uint64_t bytes) {
  HF_CHECK(list.object() != nullptr && part.first + part.erased_items <= part.end);
  const uint64_t items = part.end - part.first - part.erased_items;
  if (items == 0 || kFrameBytes + kLeastBytes * items > bytes) return;
  // Parts that come in improve the guess, so it is made again until it stays within them.
  for (uint64_t wanted = part.first;;) {
    const uint64_t end = FrontMeasure(list.object()->pages, part, bytes).end();
    if (end <= wanted || !wants.Ranks(WhichTree::kFirst, wanted, end)) return;
    wanted = end;
  }
}

}  // namespace holdfast::memtable
