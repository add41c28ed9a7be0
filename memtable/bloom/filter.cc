#include "memtable/bloom/filter.h"

#include <algorithm>
#include <span>

#include "holdfast/check.h"

namespace holdfast::memtable::bloom {
namespace {

bool AreAllBitsSet(const CollectionView& filter, const Probes& probes) {
  if (!probes.InOnePage()) {
    for (uint32_t i = 0; i < probes.count(); ++i) {
      if (!IsBitSet(filter, probes.At(i))) return false;
    }
    return true;
  }
  const char* page = FindByte(filter, probes.first());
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

// A tree with cold parts is checked bit by bit, because that notes which pages are in use.
bool Insertion::IsNeeded(const Filter& filter) {
  const Probes last = filter.ProbesOfLastLayer(hash_);
  const Collection* large = filter.view().object();
  if (large == nullptr || large->pages.HasColdParts() || last.InOnePage())
    return !filter.Contains(hash_);
  bits_.Locate(large->pages, last, 0);
  const auto has_item = [&](const Probes& probes) {
    if (probes.first() != last.first()) return AreAllBitsSet(filter.view(), probes);
    return bits_.AreAllSet() &&
           (last.count() <= LocatedBits::kMostBits || AreAllBitsSet(filter.view(), last));
  };
  return !FindInLayers(filter.header(), filter.view().size(), hash_, has_item);
}

void Insertion::Apply(CollectionEditor& editor) {
  const Probes probes = Filter(editor.view()).ProbesOfLastLayer(hash_);
  if (editor.object() == nullptr) {
    const std::span<char> pack = OpenBytes(editor, 0);
    SetBitsIn(pack, 0, probes);
    return Header::CountItem(pack.data());
  }
  if (probes.InOnePage()) {
    SetBitsIn(OpenBytes(editor, probes.first()), probes.first(), probes);
  } else {
    const PageTree& pages = editor.object()->pages;
    for (uint32_t first = 0; first < probes.count(); first += LocatedBits::kMostBits) {
      if (!bits_.AreIn(pages)) bits_.Locate(pages, probes, first);
      bits_.SetAll(editor);
    }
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
