// Turns sorted elements back into the commands that add them, a batch at a time.
//
// The function runs on the caller's thread. Errors are those of the elements and of `take`.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "aof/read/log_batch.h"
#include "engine/persistence/replay/sorted_elements.h"
#include "holdfast/result.h"

namespace holdfast {

struct FilledKey {
  uint32_t database = 0;
  std::string_view name;
  memtable::ValueType type = memtable::ValueType::kHash;
};

// Each command is a group of its own.
Status ForEachElementBatch(const FilledKey& key, SortedElements& elements,
                           const std::function<Status(aof::LogBatch)>& take);

}  // namespace holdfast
