#include "snapshot/checkpoint/selection_plan.h"

#include <set>
#include <string_view>
#include <utility>

namespace holdfast::snapshot {
namespace {

bool HasWholeHashTag(std::string_view prefix) {
  const size_t open = prefix.find('{');
  const size_t close = prefix.find('}', open);
  return close != std::string_view::npos && close > open + 1;
}

}  // namespace

SelectionPlan PlanSelection(const aof::KeySelection& selection,
                            const std::function<bool(size_t)>& includes_slot) {
  std::vector<bool> is_scanned(memtable::kSlotCount);
  std::set<std::string> names;
  for (const std::string& pattern : selection.patterns) {
    aof::LiteralPrefix prefix = aof::LiteralPrefixOf(pattern);
    if (prefix.is_whole_name) {
      names.insert(std::move(prefix.text));
    } else if (HasWholeHashTag(prefix.text)) {
      is_scanned[memtable::SlotOf(prefix.text)] = true;
    } else {
      is_scanned.assign(memtable::kSlotCount, true);
    }
  }
  SelectionPlan plan;
  for (size_t slot = 0; slot < memtable::kSlotCount; ++slot) {
    if (!is_scanned[slot] || !includes_slot(slot)) continue;
    const memtable::KeyOrder from = memtable::KeyOrder{slot} << memtable::kStoredHashBits;
    if (plan.spans.empty() || plan.spans.back().end != from) plan.spans.push_back({from, from});
    plan.spans.back().end += memtable::KeyOrder{1} << memtable::kStoredHashBits;
  }
  for (const std::string& name : names) {
    const size_t slot = memtable::SlotOf(name);
    if (!is_scanned[slot] && includes_slot(slot)) plan.names.push_back(name);
  }
  return plan;
}

}  // namespace holdfast::snapshot
