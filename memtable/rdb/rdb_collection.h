// Reads and writes lists, hashes, sets and sorted sets as they follow a type byte in DUMP payloads
// and RDB files. It reads every form that Redis has ever written, and writes those of redis-server
// 7.0. formats.md has the layouts.
//
// Any thread may use these functions and values. A collection is read item by item, so memory holds
// only one item or one packed run (a list node or a small collection). The errors are:
//   kCorruption  The bytes are not a valid value.
//   kNotFound    The value is valid but empty, so Redis drops it too. The decoder has consumed it.
// Errors of the decoder's source and of the callback that takes the items are passed on.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/codec/listpack.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/entry.h"
#include "memtable/rdb/hash_template.h"

namespace holdfast::memtable {

// One item of a collection on its way. Views hold until the next item.
struct CollectionItem {
  std::string_view name;         // hash: field; set, list: element; sorted set: member
  std::string_view value;        // hash
  double score = 0;              // sorted set; never NaN, never -0
  UnixMs expiry_ms = kNoExpiry;  // hash: of the field
};
using TakeItem = std::function<Status(const CollectionItem&)>;

// Which collection an RDB type byte begins; null: none (a string, a stream, a module, unknown).
// `of_valkey`, here and below: in what Valkey wrote since its version 9, which has a form of its
// own for hashes whose fields expire.
std::optional<ValueType> CollectionOfRdbType(uint8_t rdb_type, bool of_valkey = false);

struct RdbCollectionForm;  // how one RdbType lays a collection out

// Reads a value behind its type byte, item by item in the order in which it was written. Checked is
// all that can be without remembering items: lengths both ways, counts, ranges, no NaN. Duplicates
// are found by whoever takes the items, and items may have been given before an error shows.
class CollectionReader {
 public:
  // `rdb_type` begins a collection; `in` outlives the reader, which alone uses it until the end.
  // `templates` are those of the RDB file, if the value is in one.
  CollectionReader(uint8_t rdb_type, RdbDecoder& in, bool of_valkey = false,
                   const HashTemplates* templates = nullptr);
  // False: that was the last, and the decoder stands behind the value. After that, or an error, not
  // called again.
  Result<bool> Next(CollectionItem& item);

 private:
  Status Begin();
  Result<UnixMs> TimeBefore();
  Result<UnixMs> TimeBehind();
  Result<bool> NextOfItems(CollectionItem& item);
  Result<bool> NextOfRuns(CollectionItem& item);
  Result<bool> NextRun(bool& plain);
  Status ReadSecond(CollectionItem& item);
  Result<UnixMs> TimeInRun();
  Result<double> ReadScore();

  const RdbCollectionForm& form_;
  RdbDecoder& in_;
  bool begun_ = false;
  bool empty_ = true;
  uint64_t left_ = 0;             // items, or runs, to come
  uint64_t first_expiry_ms_ = 0;  // what times of fields count from
  // Behind the views in an item.
  std::string name_;
  std::string value_;
  std::string run_bytes_;
  std::optional<PackedReader> run_;  // over run_bytes_
  PackedElement first_;
  PackedElement second_;
  PackedElement third_;
  std::optional<TemplateHashReader> template_hash_;
};

// All of it; an error of `take` ends it.
Status DecodeCollection(uint8_t rdb_type, RdbDecoder& in, const TakeItem& take,
                        bool of_valkey = false);

// What is to be written.
struct CollectionForm {
  ValueType type;
  bool large = false;     // Redis would hold it in its large encoding (hashtable, skiplist)
  bool integers = false;  // a set that Redis holds as an intset
  uint64_t items = 0;     // at least 1
  UnixMs first_expiry_ms = kNoExpiry;  // of a hash's fields; there is one if any has one
};
// Calls it for every item, in order: hashes and lists in theirs, sorted sets by score and member,
// sets of integers ascending. Called a second time if a collection proves too long for the small
// form. What `take` returns may be ignored.
using EachItem = std::function<void(const TakeItem& take)>;

// Appends type byte and value, byte for byte as redis-server 7.0 writes them in DUMP where the
// order of items is the same; a hash whose fields expire as 7.4 does. `compress`: Redis's
// rdbcompression.
void EncodeCollection(std::string& out, const CollectionForm& form, const EachItem& each,
                      bool compress);

}  // namespace holdfast::memtable
