// Finds the values that a path selects in a document.
//
// It is a plain function for the thread that owns the reader. It does not recurse into the
// document, and allocates nothing for a short path of names and indexes. The message of an error is
// the whole reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "holdfast/result.h"
#include "memtable/json/matches.h"
#include "memtable/json/path.h"
#include "memtable/json/reader.h"

namespace holdfast::memtable::json {

struct EvaluationOptions {
  size_t segments = SIZE_MAX;  // Only this many leading segments are applied.
  bool first_only = false;     // The evaluation ends at the first match.
  bool limited = true;         // The limits on steps and matches apply.
  size_t most_matches = kMostMatches;
  // If this is set, it replaces kStepsForAnyDocument, and is lowered by what is used of it.
  uint64_t* spare_steps = nullptr;
  // If this is set, it is told of the ranks from `first` to before `end` when most of them are
  // about to be read, so that a plan can ask for their pages together. If it returns false, the
  // evaluation fails with the code kUnavailable.
  std::function<bool(uint64_t first, uint64_t end)> announce = nullptr;
};

// Replaces `matches`. After an error, it holds those that had been found until then.
Status Evaluate(const Path& path, Reader& reader, Matches& matches,
                const EvaluationOptions& options = {});

}  // namespace holdfast::memtable::json
