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

// Sets some bits that lie in different pages. It finds all of them before it reads one, so that
// their cache misses overlap. A page whose bit is set already need not be written to the tier.
class ScatteredBits {
 public:
  static constexpr uint32_t kMostBits = 8;

  explicit ScatteredBits(CollectionEditor& editor)
      : editor_(editor), pages_(editor.object()->pages) {}

  void Set(const Probes& probes, uint32_t first) {
    const std::span<Target> targets(targets_.data(), std::min(kMostBits, probes.count() - first));
    for (Target& target : targets) Find(probes.At(first++), target);
    // A change may free a page that was shared, so all pages are read before the first change.
    for (Target& target : targets)
      target.is_unset = target.byte != nullptr && !target.bit.IsSetIn(*target.byte);
    for (Target& target : targets) {
      if (target.is_unset)
        target.bit.SetIn(pages_.Overwrite(target.place)[kRunHeaderBytes + target.skipped]);
    }
    // Dividing a zero page makes all places void, so it comes last.
    for (const Target& target : targets) {
      if (target.byte == nullptr) target.bit.SetIn(OpenBytes(editor_, target.bit.byte).front());
    }
  }

 private:
  struct Target {
    PageTree::Place place;
    Bit bit;
    uint64_t skipped = 0;
    const char* byte = nullptr;
    bool is_unset = false;
  };

  void Find(const Bit& bit, Target& target) const {
    target.bit = bit;
    target.skipped = bit.byte;
    target.place = pages_.AtRank(target.skipped);
    target.byte = ByteInRun(pages_.page(target.place), target.skipped);
    __builtin_prefetch(target.byte);
  }

  CollectionEditor& editor_;
  PageTree& pages_;
  std::array<Target, kMostBits> targets_;
};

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
  if (probes.InOnePage() || editor.object() == nullptr) {
    const std::span<char> page = OpenBytes(editor, probes.first());
    for (uint32_t i = 0; i < probes.count(); ++i) {
      const Bit bit = probes.At(i);
      HF_CHECK(bit.byte - probes.first() < page.size());
      bit.SetIn(page[bit.byte - probes.first()]);
    }
  } else {
    ScatteredBits bits(editor);
    for (uint32_t i = 0; i < probes.count(); i += ScatteredBits::kMostBits) bits.Set(probes, i);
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
