// The text of a script, in the pieces that Lua's parser reads.
//
// Debian's Lua refuses `[[` inside a long string or comment that `[[` has opened, while Redis and
// Valkey accept it. Such a string is therefore passed on as `[=[ ... ]=]`, which has the same value
// and keeps the line numbers.
//
// An object refers to the caller's text and is used by one thread. It never allocates or fails.
#pragma once

#include <cstddef>
#include <string_view>

namespace holdfast::script {

class SourceText {
 public:
  SourceText() = default;
  // Long strings can only be found in a text that is known to begin outside of any token.
  SourceText(std::string_view text, bool begins_chunk);

  bool empty() const { return at_ == text_.size(); }
  // Returns at most `most_bytes`. The piece is empty only at the end of the text.
  std::string_view Next(size_t most_bytes);

 private:
  void FindNestedString(size_t from);

  std::string_view text_;
  size_t at_ = 0;
  // Equals signs are inserted at these positions, which lie between the two brackets of the next
  // opening and closing pair.
  size_t insert_at_ = std::string_view::npos;
  size_t close_at_ = std::string_view::npos;
  size_t level_ = 0;          // The number of signs for that string.
  size_t pending_signs_ = 0;  // The number of signs that are due before text_[at_].
};

}  // namespace holdfast::script
