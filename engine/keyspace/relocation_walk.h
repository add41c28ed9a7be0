// Passes all keys in memory to a Relocator, in steps that each hold one shard's lock briefly. Keys
// that change meanwhile may be missed or visited twice.
//
// One thread uses a walk, and holds no lock when it calls Step. The keyspace and the relocator
// outlive the walk. Nothing here can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "memtable/key.h"
#include "memtable/tree/relocator.h"

namespace holdfast::keyspace {

class Keyspace;

class RelocationWalk {
 public:
  RelocationWalk(Keyspace& keyspace, memtable::Relocator& relocator)
      : keyspace_(keyspace), relocator_(relocator) {}

  // Returns false when the walk has ended.
  bool Step();

 private:
  void StepInTable();
  void StepInCollection();

  Keyspace& keyspace_;
  memtable::Relocator& relocator_;
  size_t shard_ = 0;
  int database_ = 0;
  memtable::KeyOrder order_ = 0;
  // The last step in the table left the trees of these keys. The last key is being worked on.
  std::vector<std::string> large_keys_;
  bool in_second_tree_ = false;
  uint64_t rank_ = 0;
};

}  // namespace holdfast::keyspace
