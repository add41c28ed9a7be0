#include "memtable/run.h"

#include <array>

#include "holdfast/check.h"
#include "memtable/bloom/pages.h"
#include "memtable/stream/stream_record.h"
#include "memtable/tree/zero_page.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::memtable {

std::string EmptyRun(uint8_t shape) { return {static_cast<char>(shape), '\0', '\0'}; }

namespace {

// Each item begins where the previous one ends, so a search is one long chain of loads. The names
// of a collection often have the same length, and then the next address needs no load. `has_head`
// says whether an item's name has the wanted head, and `has_body` whether the rest is equal too.
template <size_t kElements, typename HasHead, typename HasBody>
const char* ScanNames(std::string_view run, size_t name_bytes, const HasHead& has_head,
                      const HasBody& has_body) {
  const char* const end = run.data() + run.size();
  for (const char* item = run.data() + kRunHeaderBytes; item != end;) {
    if (has_head(item)) [[likely]] {
      if (has_body(item)) [[unlikely]]
        return item;
      item += name_bytes;
    } else {
      item += ElementBytes(item);
    }
    if constexpr (kElements == 2) item += ElementBytes(item);
  }
  return nullptr;
}

template <size_t kElements>
[[gnu::flatten]] const char* FindByFirstElement(std::string_view run, const ElementCode& name) {
  constexpr size_t kMostShortCodeBytes = kMediumString - kShortString;
  const size_t bytes = name.size();
  if (bytes < sizeof(uint64_t) || bytes > kMostShortCodeBytes) {
    return ScanNames<kElements>(
        run, bytes, [&name](const char* item) { return name.HasHeadOf(item); },
        [&name](const char* item) { return name.HasBodyOf(item); });
  }
  // The first byte of such a code gives its size, and its last word is rarely that of another name.
  // The loop keeps both in registers.
  std::array<char, kMostShortCodeBytes> code;
  name.CopyTo(code.data());
  const auto last_word = [bytes](const char* item) {
    uint64_t word;
    std::memcpy(&word, item + bytes - sizeof(word), sizeof(word));
    return word;
  };
  return ScanNames<kElements>(
      run, bytes, [head = code[0]](const char* item) { return *item == head; },
      [&, word = last_word(code.data())](const char* item) {
        return last_word(item) == word && name.HasBodyOf(item);
      });
}

}  // namespace

const char* FindItem(std::string_view run, const ItemKind& kind, const ElementCode& name) {
  if (kind.name == 0)
    return kind.elements == 1 ? FindByFirstElement<1>(run, name) : FindByFirstElement<2>(run, name);
  for (const char* item : ItemsIn(run, kind)) {
    if (name.IsAt(NameOfItem(item, kind))) return item;
  }
  return nullptr;
}

const char* ItemAt(std::string_view run, const ItemKind& kind, size_t index) {
  HF_CHECK(index < ItemsOfRun(run));
  const char* item = run.data() + kRunHeaderBytes;
  for (; index > 0; --index) item = NextItem(item, kind);
  return item;
}

namespace {

// What is found by its place stands there.
bool InOrder(std::string_view run, const ItemKind& kind) {
  const bool integers = (ShapeOfRun(run) & kAllIntegers) != 0;
  if (integers && (kind.scored || !kind.hashed || kind.elements != 1)) return false;
  if (!integers && !kind.scored) return true;
  const bool ascends = kind.scored || (ShapeOfRun(run) & kTreeOrder) == 0;
  const char* before = nullptr;
  for (const char* item : ItemsIn(run, kind)) {
    if (integers && !ReadElement(item).is_integer) return false;
    const bool behind = before == nullptr || !ascends ||
                        (integers ? ReadElement(before).integer < ReadElement(item).integer
                                  : StandsBefore(ScoredName::Of(before), ScoredName::Of(item)));
    if (!behind) return false;
    before = item;
  }
  return true;
}

}  // namespace

bool CheckRun(std::string_view run, const ItemKind& kind, uint8_t shape) {
  if (kind.bytes) return bloom::IsValidRun(run);
  if (run.size() < kRunHeaderBytes || (ShapeOfRun(run) & ~kAllShapeBits) != 0) return false;
  const bool expires = ((ShapeOfRun(run) | shape) & kFieldsExpire) != 0;
  if (expires && !kind.expires) return false;
  size_t items = 0;
  for (std::string_view rest = run.substr(kRunHeaderBytes); !rest.empty(); ++items) {
    for (int i = 0; i < kind.elements; ++i) {
      const size_t bytes = kind.scored && i == 0 ? CheckScore(rest)
                           : expires && i == 1   ? CheckExpiringElement(rest)
                                                 : CheckElement(rest);
      if (bytes == 0) return false;
      rest.remove_prefix(bytes);
    }
  }
  if (items != ItemsOfRun(run)) return false;
  return kind.records ? CheckRecords(run) : InOrder(run, kind);
}

uint64_t SizeOfRun(std::string_view run, const ItemKind& kind) {
  return kind.records ? EntriesInRun(run) : ItemsOfPage(run);
}

CountedBlock* MakeBlock(size_t size) {
  CountedBlock* block = CountedBlock::Create(size);
  block->capacity = UsableSize(block, sizeof(CountedBlock) + size) - sizeof(CountedBlock);
  HF_CHECK(block->capacity >= size);
  block->size = size;
  return block;
}

CountedBlock* MakeBlock(std::string_view bytes) {
  CountedBlock* block = MakeBlock(bytes.size());
  std::memcpy(block->data(), bytes.data(), bytes.size());
  return block;
}

char* SpliceInPlace(CountedBlock& block, size_t at, size_t erased, size_t inserted) {
  HF_CHECK(at + erased <= block.size);
  const size_t size = block.size - erased + inserted;
  const bool fits = size <= block.capacity && size >= block.capacity / 2;
  if (!fits || block.Shared()) return nullptr;
  char* out = block.data() + at;
  const size_t behind = block.size - at - erased;
  if (behind > 0 && erased != inserted) std::memmove(out + inserted, out + erased, behind);
  block.size = size;
  block.piece = 0;  // N2: it is no longer what the tier has.
  return out;
}

char* SpliceBlock(CountedBlock*& block, size_t at, size_t erased, size_t inserted) {
  if (char* out = SpliceInPlace(*block, at, erased, inserted)) return out;
  const size_t size = block->size - erased + inserted;
  const size_t behind = block->size - at - erased;
  CountedBlock* other = MakeBlock(size);
  std::memcpy(other->data(), block->data(), at);
  if (behind > 0) std::memcpy(other->data() + at + inserted, block->data() + at + erased, behind);
  BlockRef::Adopt(block).Reset();
  block = other;
  return other->data() + at;
}

}  // namespace holdfast::memtable
