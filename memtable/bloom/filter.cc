#include "memtable/bloom/filter.h"

#include <algorithm>
#include <array>
#include <span>

#include "holdfast/check.h"
#include "memtable/zero_page.h"

namespace holdfast::memtable::bloom {
namespace {

// Returns the address of a byte in a page or a pack, or null if the page is a zero page.
const char* ByteInRun(std::string_view run, uint64_t skipped) {
  if (IsZeroPage(run)) return nullptr;
  HF_DCHECK(kRunHeaderBytes + skipped < run.size());
  return run.data() + kRunHeaderBytes + skipped;
}

const char* FindFilterByte(const CollectionView& filter, uint64_t byte) {
  if (filter.object() == nullptr) return ByteInRun(filter.pack(), byte);
  const PageTree& pages = filter.object()->pages;
  const PageTree::Place place = pages.AtRank(byte);
  return ByteInRun(pages.page(place), byte);
}

bool IsBitSet(const CollectionView& filter, const Bit& bit) {
  const char* byte = FindFilterByte(filter, bit.byte);
  return byte != nullptr && bit.IsSetIn(*byte);
}

bool AreAllBitsSet(const CollectionView& filter, const Probes& probes) {
  if (!probes.InOnePage()) {
    for (uint32_t i = 0; i < probes.count(); ++i) {
      if (!IsBitSet(filter, probes.At(i))) return false;
    }
    return true;
  }
  const char* page = FindFilterByte(filter, probes.first());
  if (page == nullptr) return false;
  for (uint32_t i = 0; i < probes.count(); ++i) {
    const Bit bit = probes.At(i);
    if (!bit.IsSetIn(page[bit.byte - probes.first()])) return false;
  }
  return true;
}

// Calls `found(probes)` for each layer, from the newest on, until it returns true.
template <typename Found>
bool FindInLayers(const Header& header, uint64_t filter_bytes, const ItemHash& hash,
                  const Found& found) {
  uint64_t first = filter_bytes;
  for (size_t i = header.layers(); i-- > 0;) {
    const Layer layer = header.layer(i);
    HF_DCHECK(first >= header.size() + layer.bytes);
    first -= layer.bytes;
    if (found(Probes(layer, first, header.Has(kPaged), hash))) return true;
  }
  return false;
}

// A bit in a tree.
struct BitInPage {
  Bit bit;
  CountedBlock* page;  // It is null unless the nodes above the page may be changed in place.
  uint64_t skipped;    // So many bytes of the page come before the bit.
};

// N2: a part may be changed in place if no other tree shares it and it has no piece number.
template <typename Part>
bool MayChangeInPlace(const Part& part) {
  return !part.Shared() && PieceMark(part).number() == 0;
}

// It only prefetches the page, so that the cache misses of several bits overlap.
BitInPage LocateBit(const PageTree& pages, const Bit& bit) {
  HF_CHECK(bit.byte < pages.items());
  uint64_t skipped = bit.byte;
  bool in_place = true;
  const TreeChild* child = &pages.root();
  for (bool is_page = false; !is_page;) {
    const auto& node = *static_cast<const TreeNode*>(child->below);
    in_place &= MayChangeInPlace(node);
    for (child = node.children(); skipped >= child->items; ++child) skipped -= child->items;
    if (child->cold()) return {.bit = bit, .page = nullptr, .skipped = 0};
    is_page = node.level == 0;
  }
  // The byte's address is computed as a number, because it lies outside a zero page.
  const auto address = reinterpret_cast<uintptr_t>(child->below);
  __builtin_prefetch(child->below);
  __builtin_prefetch(
      reinterpret_cast<const void*>(address + sizeof(CountedBlock) + kRunHeaderBytes + skipped));
  return {.bit = bit,
          .page = in_place ? static_cast<CountedBlock*>(child->below) : nullptr,
          .skipped = skipped};
}

// Returns false if the tree has to copy, read or divide the page first.
bool SetBitInPlace(const BitInPage& found) {
  CountedBlock* page = found.page;
  if (page == nullptr || !MayChangeInPlace(*page) || IsZeroPage(page->view())) return false;
  HF_CHECK(kRunHeaderBytes + found.skipped < page->size);
  found.bit.SetIn(page->data()[kRunHeaderBytes + found.skipped]);
  return true;
}

// A page whose bit is set already is left alone, so that it need not be written to the tier again.
void SetScatteredBits(CollectionEditor& editor, const Probes& probes) {
  constexpr uint32_t kBitsAtOnce = 16;
  const PageTree& pages = editor.object()->pages;
  for (uint32_t first = 0; first < probes.count(); first += kBitsAtOnce) {
    const uint32_t count = std::min(kBitsAtOnce, probes.count() - first);
    std::array<BitInPage, kBitsAtOnce> bits;
    for (uint32_t i = 0; i < count; ++i) bits[i] = LocateBit(pages, probes.At(first + i));
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; ++i) {
      if (!SetBitInPlace(bits[i])) bits[left++] = bits[i];
    }
    // These changes may free the pages that were found, so they come last.
    for (const BitInPage& found : std::span(bits).first(left)) {
      if (!IsBitSet(editor.view(), found.bit))
        found.bit.SetIn(OpenBytes(editor, found.bit.byte).front());
    }
  }
}

// `bytes` are those of the filter from `first` on.
void SetBitsIn(std::span<char> bytes, uint64_t first, const Probes& probes) {
  for (uint32_t i = 0; i < probes.count(); ++i) {
    const Bit bit = probes.At(i);
    HF_CHECK(bit.byte - first < bytes.size());
    bit.SetIn(bytes[bit.byte - first]);
  }
}

bool WantFilterByte(PageWants& wants, uint64_t byte) {
  return wants.Ranks(WhichTree::kFirst, byte, byte + 1);
}

void WantBits(PageWants& wants, const Probes& probes, uint32_t first, uint32_t end) {
  if (probes.InOnePage()) {
    WantFilterByte(wants, probes.first());
    return;
  }
  for (uint32_t i = first; i < std::min(end, probes.count()); ++i)
    WantFilterByte(wants, probes.At(i).byte);
}

// Returns true if the layer is known to contain the item. An absent item usually fails at its first
// or second bit. The pages that are asked for at once therefore double with each round trip.
bool WantToCheckLayer(PageWants& wants, const CollectionView& filter, const Probes& probes) {
  if (probes.InOnePage())
    return WantFilterByte(wants, probes.first()) && AreAllBitsSet(filter, probes);
  for (uint32_t i = 0; i < probes.count(); ++i) {
    const Bit bit = probes.At(i);
    if (!WantFilterByte(wants, bit.byte)) {
      WantBits(wants, probes, i + 1, 2 * i + 1);
      return false;
    }
    if (!IsBitSet(filter, bit)) return false;
  }
  return true;
}

}  // namespace

bool Filter::Contains(const ItemHash& hash) const {
  return FindInLayers(header_, view_.size(), hash,
                      [this](const Probes& probes) { return AreAllBitsSet(view_, probes); });
}

void Insert(CollectionEditor& editor, const ItemHash& hash) {
  const Probes probes = Filter(editor.view()).ProbesOfLastLayer(hash);
  if (editor.object() == nullptr) {
    const std::span<char> pack = OpenBytes(editor, 0);
    SetBitsIn(pack, 0, probes);
    return Header::CountItem(pack.data());
  }
  if (probes.InOnePage()) {
    SetBitsIn(OpenBytes(editor, probes.first()), probes.first(), probes);
  } else {
    SetScatteredBits(editor, probes);
  }
  Header::CountItem(OpenBytes(editor, 0).data());
}

bool WantHeader(PageWants& wants) { return WantFilterByte(wants, 0); }

void WantToCheck(PageWants& wants, const CollectionView& filter, std::string_view item) {
  const Header header = HeaderOf(filter);
  FindInLayers(header, filter.size(), HashItem(header, item),
               [&](const Probes& probes) { return WantToCheckLayer(wants, filter, probes); });
}

void WantToInsert(PageWants& wants, const CollectionView& filter, std::string_view item) {
  const Filter view(filter);
  const Probes last = view.ProbesOfLastLayer(view.Hash(item));
  WantBits(wants, last, 0, last.count());
  if (view.header().layers() > 1) WantToCheck(wants, filter, item);
}

}  // namespace holdfast::memtable::bloom
