// A short list of the most urgent candidates for eviction. A Candidate has a member `urgency`.
// The list's owner provides any locking. No call can fail.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::eviction {

template <typename Candidate>
class BestCandidates {
 public:
  static constexpr size_t kCapacity = 16;

  // Adds the result of `make()`, unless the list is full of better candidates, or has one of this
  // urgency for which `is_same` holds.
  template <typename IsSame, typename Make>
  void Offer(uint64_t urgency, const IsSame& is_same, const Make& make) {
    const bool full = candidates_.size() == kCapacity;
    if (full && urgency <= candidates_.front().urgency) return;
    const auto is_listed = [&](const Candidate& known) {
      return known.urgency == urgency && is_same(known);
    };
    if (std::ranges::any_of(candidates_, is_listed)) return;
    if (full) candidates_.erase(candidates_.begin());
    const auto place = std::ranges::lower_bound(candidates_, urgency, {}, &Candidate::urgency);
    candidates_.insert(place, make());
  }
  // Removes and returns the best candidate, or nothing if the list is empty.
  std::optional<Candidate> Take() {
    if (candidates_.empty()) return std::nullopt;
    Candidate best = std::move(candidates_.back());
    candidates_.pop_back();
    return best;
  }
  void Clear() { candidates_.clear(); }

 private:
  std::vector<Candidate> candidates_;  // by ascending urgency
};

}  // namespace holdfast::eviction
