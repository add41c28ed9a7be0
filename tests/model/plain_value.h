// The reference value of a key in the model of collections. Its items are numbers that stand for
// texts of up to 1700 bytes, so a few dozen items make a collection that is stored in pieces, and
// one item changes a page. An Edit is applied to both the reference and the real collection.
//
// These are plain values and functions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/entry.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::model {

struct PlainValue {
  memtable::ValueType type = memtable::ValueType::kString;
  // Of a hash its fields with their values, of a sorted set its members with their scores.
  std::map<int, int> named = {};
  std::vector<int> listed = {};  // of a list, and the text of a string
  UnixMs expiry_ms = memtable::kNoExpiry;

  size_t size() const { return named.size() + listed.size(); }
  bool ExpiredAt(UnixMs now) const { return expiry_ms != memtable::kNoExpiry && expiry_ms <= now; }
  friend bool operator==(const PlainValue&, const PlainValue&) = default;
};

const std::string& TextOf(int number);

struct Edit {
  enum class What : uint8_t {
    kPut,     // the name `at` has `text` as its value or score
    kErase,   // the name `at` goes
    kInsert,  // into a list: `text` is at `at` then
    kSet,     // in a list
    kCut,     // the element at `at` goes
    kTrim,    // `text` items of a list or sorted set go, from the rank `at` on
  };
  What what;
  int at = 0;
  int text = 0;
};
// A few changes, or so many that the collection grows to many pages or shrinks to few items.
std::vector<Edit> RandomEdits(const PlainValue& value, SeededRandom& random);
// To fill an empty one.
std::vector<Edit> EditsToFill(memtable::ValueType type, SeededRandom& random);
void Apply(const Edit& edit, PlainValue& value);
void Apply(const Edit& edit, memtable::CollectionEditor& editor, memtable::ValueType type);

// One item is a name, or an index of a list, which is taken modulo its size.
int RandomItem(SeededRandom& random);
// Asks for the pages that DifferenceAt reads.
void WantItem(memtable::PageWants& wants, const memtable::Entry& entry,
              const memtable::HashSeed& seed, int item);

// These functions say what differs, or return an empty string.
// This one reads one item as a command does.
std::string DifferenceAt(const memtable::CollectionView& view, const memtable::HashSeed& seed,
                         const PlainValue& value, int item);
enum class Walk : uint8_t {
  kAsCommand,  // Cold pages cause faults, and all pages count as used.
  kUnnoticed,  // The collection stays exactly as it is. Its second tree is checked too.
};
std::string DifferenceOf(const memtable::CollectionView& view, const PlainValue& value, Walk walk);

}  // namespace holdfast::model
