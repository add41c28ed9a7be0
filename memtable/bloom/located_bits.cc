#include "memtable/bloom/located_bits.h"

#include <algorithm>
#include <span>

#include "holdfast/check.h"
#include "memtable/bloom/pages.h"
#include "memtable/tree/zero_page.h"

namespace holdfast::memtable::bloom {
namespace {

// N2: a part may be changed in place if no other tree shares it and it has no piece number.
template <typename Part>
bool MayChangeInPlace(const Part& part) {
  return !part.Shared() && PieceMark(part).number() == 0;
}

// A search that tests one child after the other mispredicts its last branch. That takes longer
// than all the tests, so RootSums and FindBelow avoid that branch where they can.

// All bits begin at the root, so its children are summed only once.
class RootSums {
 public:
  explicit RootSums(const TreeNode& root) : root_(root) {
    before_[0] = 0;
    for (size_t i = 1; i < root.count; ++i)
      before_[i] = before_[i - 1] + root.children()[i - 1].items;
  }

  const TreeChild* Find(uint64_t& skipped) const {
    size_t index = 0;
    for (size_t i = 1; i < root_.count; ++i) index += before_[i] <= skipped ? 1 : 0;
    skipped -= before_[index];
    return root_.children() + index;
  }

 private:
  const TreeNode& root_;
  std::array<uint64_t, kMostTreeChildren> before_;
};

// Only the last page of a layer is shorter than kPageBytes, and only a zero page is longer, by
// whole pages. If a node begins in the last layer, its size therefore shows whether its pages are
// equal.
const TreeChild* FindBelow(const TreeChild& parent, bool in_last_layer, uint64_t& skipped) {
  const auto& node = *static_cast<const TreeNode*>(parent.below);
  const TreeChild* child = node.children();
  if (node.level == 0 && in_last_layer && parent.items == node.count * kPageBytes) {
    child += skipped / kPageBytes;
    skipped %= kPageBytes;
    HF_CHECK(child->items == kPageBytes);
    return child;
  }
  for (; skipped >= child->items; ++child) skipped -= child->items;
  return child;
}

// Fetches the header of a node or page, and one more byte. That byte's address is computed as a
// number, because it lies outside the part if a zero page is involved.
void PrefetchPart(const TreeChild& child, uint64_t offset) {
  if (child.cold()) return;
  __builtin_prefetch(child.below);
  __builtin_prefetch(
      reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(child.below) + offset));
}

}  // namespace

void LocatedBits::Locate(const PageTree& pages, const Probes& probes, uint32_t first) {
  HF_CHECK(first < probes.count());
  root_ = static_cast<const TreeNode*>(pages.root().below);
  const RootSums sums(*root_);
  items_ = pages.items();
  height_ = pages.height();
  count_ = std::min(kMostBits, probes.count() - first);
  std::array<const TreeChild*, kMostBits> children;
  for (uint32_t i = 0; i < count_; ++i) {
    const Bit bit = probes.At(first + i);
    HF_CHECK(bit.byte < items_);
    BitInPage& found = bits_[i];
    found.byte = found.skipped = bit.byte;
    found.mask = bit.mask;
    found.nodes[0] = root_;
    children[i] = sums.Find(found.skipped);
  }
  // The bits descend together, so that the cache misses of their nodes overlap too.
  for (uint8_t level = 1; level < height_; ++level) {
    const bool is_last = level + 1 == height_;
    for (uint32_t i = 0; is_last && i < count_; ++i)
      PrefetchPart(*children[i],
                   sizeof(TreeNode) + bits_[i].skipped / kPageBytes * sizeof(TreeChild));
    for (uint32_t i = 0; i < count_; ++i) {
      if (children[i]->cold()) continue;
      BitInPage& found = bits_[i];
      const bool in_last_layer = found.byte - found.skipped >= probes.first();
      found.nodes[level] = static_cast<const TreeNode*>(children[i]->below);
      children[i] = FindBelow(*children[i], in_last_layer, found.skipped);
    }
  }
  // A prefetch may wait for the translation of its address, so they are all issued together.
  for (uint32_t i = 0; i < count_; ++i) {
    const TreeChild& page = *children[i];
    bits_[i].page = page.cold() ? nullptr : static_cast<CountedBlock*>(page.below);
    PrefetchPart(page, sizeof(CountedBlock) + kRunHeaderBytes + bits_[i].skipped);
  }
}

bool LocatedBits::AreAllSet() const {
  HF_CHECK(root_ != nullptr);
  return std::ranges::all_of(std::span(bits_).first(count_), [](const BitInPage& bit) {
    HF_DCHECK(bit.page != nullptr);
    const std::string_view run = bit.page->view();
    return !IsZeroPage(run) && Bit{.mask = bit.mask}.IsSetIn(run[kRunHeaderBytes + bit.skipped]);
  });
}

// Returns false if the tree has to copy, read or divide the page first.
bool LocatedBits::SetInPlace(const BitInPage& bit) const {
  CountedBlock* page = bit.page;
  if (page == nullptr || !MayChangeInPlace(*page) || IsZeroPage(page->view())) return false;
  for (uint8_t level = 0; level < height_; ++level) {
    if (!MayChangeInPlace(*bit.nodes[level])) return false;
  }
  HF_CHECK(kRunHeaderBytes + bit.skipped < page->size);
  Bit{.mask = bit.mask}.SetIn(page->data()[kRunHeaderBytes + bit.skipped]);
  return true;
}

// A page whose bit is set already is left alone, so that it need not be written to the tier again.
void LocatedBits::SetAll(CollectionEditor& editor) {
  HF_CHECK(editor.object() != nullptr && AreIn(editor.object()->pages));
  std::array<Bit, kMostBits> left;
  uint32_t left_count = 0;
  for (const BitInPage& bit : std::span(bits_).first(count_)) {
    if (!SetInPlace(bit)) left[left_count++] = {.byte = bit.byte, .mask = bit.mask};
  }
  // These changes may free the pages that were found, so they come last.
  root_ = nullptr;
  for (const Bit& bit : std::span(left).first(left_count)) {
    if (!IsBitSet(editor.view(), bit)) bit.SetIn(OpenBytes(editor, bit.byte).front());
  }
}

}  // namespace holdfast::memtable::bloom
