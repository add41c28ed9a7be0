// Reads the keys that SORT's patterns derive from the elements. All shards are locked meanwhile.
//
// These keys are not known before the command runs, so some may be in the cold tier. The command
// then requests all of them and runs again. Inside EXEC and in a replay it cannot do that, so it
// reads them from the tier without loading them into memory.
//
// An object lives on the stack of one execution. Its results are valid until the execution changes
// a key or the object is destroyed.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/sort/request.h"
#include "engine/keyspace/cold_store.h"
#include "memtable/element.h"

namespace holdfast::commands {

class NamedValues {
 public:
  using Value = std::optional<memtable::Element>;

  explicit NamedValues(CommandContext& ctx)
      : ctx_(ctx), reads_in_place_(ctx.in_transaction || ctx.access.replaying()) {}

  // Of each element in turn; null: no such key or field, or one of another type.
  std::vector<Value> Read(const KeyPattern& pattern,
                          std::span<const memtable::Element* const> elements);
  // False: some could not be had. The command ends here: it will run again, or has answered why.
  bool Complete();

 private:
  // A key whose value is not in memory, for the elements at these places.
  struct Cold {
    keyspace::KeyHandle key;  // its name is the map's
    std::vector<size_t> places;
  };
  using ColdKeys = std::unordered_map<std::string, Cold>;

  // Whether the key is a partly cold hash that has all pages in memory which the pattern needs.
  bool HasPagesOfHash(const keyspace::KeyHandle& key, const KeyPattern& pattern) const;
  Value FieldIn(const memtable::CollectionView& hash, std::string_view field) const;
  Value ValueIn(const memtable::Entry* entry, const KeyPattern& pattern);
  Result<Value> ValueIn(const keyspace::ColdValue& value, const KeyPattern& pattern);
  Status ReadInPlace(const KeyPattern& pattern, const ColdKeys& cold, std::vector<Value>& values);

  CommandContext& ctx_;
  const bool reads_in_place_;
  std::vector<std::string> held_;  // those that have to be asked for, again or at last
  bool missing_ = false;
  bool failed_ = false;
  std::deque<std::string> kept_;  // what was read in place
  std::unordered_map<const memtable::Entry*, memtable::Entry::Scratch> joined_;  // paged strings
};

}  // namespace holdfast::commands
