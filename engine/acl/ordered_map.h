// A map from texts to values that remembers the order in which the texts were added. It holds a
// user's passwords, patterns and command rules: each change takes logarithmic time, and ACL LIST
// shows them in the order in which they were given.
//
// One thread builds it; after that any thread may read it. No operation can fail.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace holdfast::acl {

template <typename Value = std::monostate>
class OrderedMap {
 public:
  // A new text goes to the end with a default value. A known text keeps its place and its value.
  Value& Add(std::string_view text) {
    return slots_.try_emplace(std::string(text), Slot{next_place_++, {}}).first->second.value;
  }

  // Returns whether the text was present.
  bool Remove(std::string_view text) {
    const auto found = slots_.find(text);
    if (found == slots_.end()) return false;
    slots_.erase(found);
    return true;
  }

  void RemoveWithPrefix(std::string_view prefix) {
    auto slot = slots_.lower_bound(prefix);
    while (slot != slots_.end() && slot->first.starts_with(prefix)) slot = slots_.erase(slot);
  }

  void clear() { slots_.clear(); }

  // Calls `matches(text, value)` in an unspecified order until it returns true.
  template <typename Predicate>
  bool Any(const Predicate& matches) const {
    return std::ranges::any_of(
        slots_, [&](const auto& slot) { return matches(slot.first, slot.second.value); });
  }

  // The views are valid until the map changes.
  std::vector<std::pair<std::string_view, Value>> InOrder() const {
    std::vector<const typename Slots::value_type*> sorted;
    for (const auto& slot : slots_) sorted.push_back(&slot);
    std::ranges::sort(sorted, {}, [](const auto* slot) { return slot->second.place; });
    std::vector<std::pair<std::string_view, Value>> items;
    for (const auto* slot : sorted) items.emplace_back(slot->first, slot->second.value);
    return items;
  }

 private:
  struct Slot {
    uint64_t place;
    Value value;
  };
  using Slots = std::map<std::string, Slot, std::less<>>;

  Slots slots_;
  uint64_t next_place_ = 0;
};

}  // namespace holdfast::acl
