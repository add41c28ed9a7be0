// Says where the keys of a selection can be. Keys are ordered by slot and hash, so a prefix helps
// only if it has a hash tag.
//
// These are plain values and functions for any thread. They cannot fail.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "aof/check/key_selection.h"
#include "memtable/key.h"

namespace holdfast::snapshot {

struct OrderSpan {
  memtable::KeyOrder from = 0;
  memtable::KeyOrder end = 0;
};

struct SelectionPlan {
  std::vector<OrderSpan> spans;    // These are scanned. They ascend, and do not touch.
  std::vector<std::string> names;  // These are looked up. They differ, and lie in no span.
};

SelectionPlan PlanSelection(const aof::KeySelection& selection,
                            const std::function<bool(size_t)>& includes_slot);

}  // namespace holdfast::snapshot
