// Raises the registers of a sketch. It copies the value at the first change, so damage that is
// found halfway leaves the original intact.
//
// A sparse sketch gets the same bytes as in Redis: a run is split in place, and some following runs
// are merged. It becomes dense if it would exceed its size limit, or if a rank is too high for a
// run. An editor lives on the stack of one execution.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/commands/hyperloglog/sketch.h"

namespace holdfast::commands {

class SketchEditor {
 public:
  // `value` has passed IsSketch and outlives the editor; a sparse one has at most `sparse_limit`
  // bytes after it has grown.
  SketchEditor(std::string_view value, uint64_t sparse_limit)
      : original_(value), sparse_limit_(sparse_limit) {}

  enum class Outcome : uint8_t { kAsBefore, kRaised, kDamaged };
  // The quickest order is that of the registers: then none is searched from the beginning.
  Outcome Raise(Sighting sighting);
  // False: it is damaged.
  [[nodiscard]] bool BecomeDense();

  std::string_view value() const { return copy_.empty() ? original_ : copy_; }
  // With a count that no longer holds.
  std::string Take();

 private:
  // A run that changes of those behind it do not touch.
  struct Mark {
    size_t at = kSketchHeaderBytes;
    uint32_t first = 0;   // its first register
    uint32_t behind = 0;  // the first one behind it; 0 for the beginning, which nothing precedes
  };
  struct Found {
    size_t before;  // where the run before it begins, or itself
    size_t at;
    uint32_t first;
    RegisterRun run;
  };

  std::string& Copy();
  std::optional<Found> Find(uint32_t index);
  Outcome RaiseDense(Sighting sighting);
  Outcome RaiseAsDense(Sighting sighting);
  void JoinRuns(size_t at);

  const std::string_view original_;
  const uint64_t sparse_limit_;
  std::string copy_;  // empty: nothing has changed
  Mark search_from_;
};

}  // namespace holdfast::commands
