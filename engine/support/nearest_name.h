// Finds the name that a mistyped word was probably meant to be. One thread uses an object, and the
// word and the names must outlive it. Nothing here fails.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

#include "holdfast/text.h"

namespace holdfast {

class NearestName {
 public:
  // A name is near if about a third of the word, or less, has to change. Letter case is ignored.
  explicit NearestName(std::string_view word) : word_(word), limit_((word.size() + 1) / 3 + 1) {}

  // Of several names that are equally near, the first one is kept.
  void Consider(std::string_view name) {
    const size_t longer = std::max(name.size(), word_.size());
    if (name.empty() || longer - std::min(name.size(), word_.size()) >= limit_) return;
    const size_t edits = EditsTo(name);
    if (edits >= limit_) return;
    limit_ = edits;
    name_ = name;
  }

  // The result is empty if no name was near.
  std::string_view name() const { return name_; }

 private:
  // An edit inserts, deletes or replaces a character, or swaps two neighbours.
  size_t EditsTo(std::string_view name) const {
    const auto same = [&](size_t i, size_t j) {
      return LowerCase(word_[i - 1]) == LowerCase(name[j - 1]);
    };
    std::vector edits(word_.size() + 1, std::vector<size_t>(name.size() + 1));
    for (size_t j = 0; j <= name.size(); ++j) edits[0][j] = j;
    for (size_t i = 1; i <= word_.size(); ++i) {
      edits[i][0] = i;
      for (size_t j = 1; j <= name.size(); ++j) {
        edits[i][j] = std::min(
            {edits[i - 1][j] + 1, edits[i][j - 1] + 1, edits[i - 1][j - 1] + (same(i, j) ? 0 : 1)});
        if (i > 1 && j > 1 && same(i, j - 1) && same(i - 1, j))
          edits[i][j] = std::min(edits[i][j], edits[i - 2][j - 2] + 1);
      }
    }
    return edits[word_.size()][name.size()];
  }

  std::string_view word_;
  size_t limit_;  // a name must need fewer edits than this
  std::string_view name_;
};

}  // namespace holdfast
