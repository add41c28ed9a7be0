// Limits the work of evaluating a path or comparing values. A step is about the work of reading one
// record. The count depends on the document and the path, and not on how the pages are divided.
//
// A budget belongs to one thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "holdfast/result.h"
#include "memtable/json/record.h"

namespace holdfast::memtable::json {

inline constexpr uint64_t kStepsForAnyDocument = 20'000'000;
inline constexpr uint64_t kStepsPerRecord = 16;

class StepBudget {
 public:
  explicit StepBudget(uint64_t steps) : left_(steps) {}
  static StepBudget ForDocument(uint64_t records, uint64_t spare = kStepsForAnyDocument) {
    return StepBudget(spare + kStepsPerRecord * records);
  }
  static StepBudget Unlimited() { return StepBudget(UINT64_MAX); }

  uint64_t left() const { return left_; }
  // Returns false if the budget is used up.
  [[nodiscard]] bool Spend(uint64_t steps) {
    const bool enough = steps <= left_;
    left_ = enough ? left_ - steps : 0;
    return enough;
  }
  [[nodiscard]] bool SpendOnSkip(uint64_t records) { return Spend(StepsOfSkip(records)); }
  // Pays for reading a record and skipping those below it.
  [[nodiscard]] bool SpendOn(const Record& record) {
    return Spend(1 + StepsOfSkip(record.descendants) + record.name.size() / 256);
  }

 private:
  // A skip steps over the records of at most one page.
  static uint64_t StepsOfSkip(uint64_t records) { return std::min<uint64_t>(records, 1024) / 8; }

  uint64_t left_;
};

inline std::unexpected<Error> TooManySteps() {
  return MakeError(ErrorCode::kInvalidArgument, "ERR the JSON path takes too many steps");
}

}  // namespace holdfast::memtable::json
