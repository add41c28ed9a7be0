// The records of a JSON document that is being changed, as the editor of a container sees them.
//
// A store belongs to one thread. A write cannot fail, except that a read in a window throws.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/support/kernel_random.h"
#include "memtable/json/reader.h"
#include "memtable/key.h"

namespace holdfast::memtable::json {

class RecordStore {
 public:
  // The reader is valid until the next write.
  virtual Reader& reader() = 0;
  // Replaces `count` records by the elements in `codes`, which do not lie in the document.
  virtual void Write(uint64_t first, uint64_t count, std::string_view codes) = 0;
  // Whether the document is large enough for its wide containers to get indexes.
  virtual bool WantsIndexes() = 0;
  // Returns the key for the hash table of an object. Each copy of a document may have other keys,
  // so no result of a command may depend on them.
  virtual HashSeed NewHashKey() { return {KernelRandomNumber(), KernelRandomNumber()}; }

 protected:
  ~RecordStore() = default;
};

}  // namespace holdfast::memtable::json
