// Evaluates the test of a filter: its logic, comparisons and functions.
//
// It is a plain function for the thread that owns the evaluation, where it also leaves any error.
#pragma once

#include <cstdint>

#include "memtable/json/query_walk.h"

namespace holdfast::memtable::json {

// `@` stands for the value at `current`, and `$` for that at `root`. After an error, the result has
// no meaning.
bool PassesFilter(Evaluation& evaluation, uint32_t test, Position current, Position root);

}  // namespace holdfast::memtable::json
