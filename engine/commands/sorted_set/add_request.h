// The arguments of ZADD and ZINCRBY, and what they do to one member. Handlers and plans share these
// functions, which any thread may call.
//
// A parser returns nullopt after it has passed an error to the reader.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "engine/commands/shared/argument_reader.h"

namespace holdfast::commands::sorted_set {

struct AddOptions {
  bool only_new = false;       // NX
  bool only_existing = false;  // XX
  bool only_greater = false;   // GT
  bool only_less = false;      // LT
  bool counts_changed = false;
  bool increments = false;
  size_t first = 2;  // of the pairs
};

// Parses ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member ... ZINCRBY accepts these options too.
std::optional<AddOptions> ParseAddOptions(const ArgumentReader& in, AddOptions options);
// Parses the scores of all pairs, so that an error is found before anything changes.
std::optional<std::vector<double>> ParseScores(const ArgumentReader& in, size_t first);

// What becomes of one member.
struct Addition {
  std::optional<double> old;
  double score = 0;
  bool wanted = false;  // by the options

  bool Changes() const { return wanted && (!old || *old != score); }
};

Addition AdditionOf(const AddOptions& options, std::optional<double> old, double score);

}  // namespace holdfast::commands::sorted_set
