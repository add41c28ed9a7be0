// Parses the options of SORT, and the patterns that name a key for each element. The results are
// plain values that refer to the command's arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/context.h"

namespace holdfast::commands {

// "weight_*", "user:*->name", "#". As in Redis it ends at its first NUL where '*' and "->" are
// looked for, not where names are made.
class KeyPattern {
 public:
  explicit KeyPattern(std::string_view text);

  bool IsElement() const { return is_element_; }  // "#"
  // Without a '*' a pattern names no key at all.
  bool NamesKeys() const { return names_keys_; }
  // Whether it names no key, or only keys that have the slot of `key`.
  bool KeepsToSlotOf(std::string_view key) const;
  // Puts the element in the place of the '*'.
  void PutName(std::string_view element, std::string& name) const;
  // The field that is wanted of a hash; else the key is a string.
  const std::optional<std::string_view>& field() const { return field_; }

 private:
  bool is_element_ = false;
  bool names_keys_ = false;
  std::string_view prefix_;
  std::string_view suffix_;
  std::optional<std::string_view> field_;
};

struct SortRequest {
  bool descending = false;
  bool alphabetic = false;
  bool keeps_order = false;      // BY a constant
  std::optional<KeyPattern> by;  // names keys
  std::vector<KeyPattern> get;
  int64_t offset = 0;
  int64_t count = -1;  // negative: all
  bool stores = false;

  bool FindsKeys() const;
  // Returns the first of so many elements that LIMIT takes, and how many it takes.
  std::pair<uint64_t, uint64_t> RangeIn(uint64_t size) const;
};

inline bool IsSortable(memtable::ValueType type) {
  using memtable::ValueType;
  return type == ValueType::kList || type == ValueType::kSet || type == ValueType::kSortedSet;
}

// Nothing: an error was answered.
std::optional<SortRequest> ParseSort(CommandContext& ctx, bool may_store);

}  // namespace holdfast::commands
