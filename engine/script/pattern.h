// Matches Lua patterns with the same results and errors as Lua's own matcher, which cannot be
// interrupted and overflows the stack on a pattern with many items. This one counts its steps
// (Interpreter::Charge) and keeps its backtracking points on its own stack. It raises Lua errors.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

struct lua_State;

namespace holdfast::script {

class PatternMatcher {
 public:
  static constexpr size_t kMostCaptures = 32;
  static constexpr size_t kNoMatch = static_cast<size_t>(-1);

  // As in Lua 5.1 a pattern ends at its first NUL. Both texts must outlive the matcher.
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern);

  // The end of the match that begins at `start`, or kNoMatch. Then the captures are those of it.
  size_t MatchAt(size_t start);

  size_t captures() const { return level_; }
  // Pushes one; the whole match [start, end) stands for the first of none.
  void PushCapture(size_t index, size_t start, size_t end) const;
  // Pushes all, the whole match if there are none. How many.
  int PushCaptures(size_t start, size_t end) const;

 private:
  static constexpr size_t kOpen = static_cast<size_t>(-1);
  static constexpr size_t kPosition = static_cast<size_t>(-2);
  struct Capture {
    size_t start;
    size_t length;  // or kOpen, kPosition
  };
  // What to do when the way taken since then fails.
  enum class Retreat : uint8_t { kGoOn, kTakeFewer, kTakeMore, kDropCapture, kReopenCapture };
  struct Step {
    Retreat retreat;
    size_t text;     // where to go on in the text, or which capture
    size_t least;    // kTakeFewer: no fewer than up to here
    size_t pattern;  // where to go on in the pattern; kTakeMore: the item itself
  };

  void Remember(const Step& step);
  bool Advance();      // false: this way fails
  bool TakeRetreat();  // false: there is none left
  bool OpenCapture(bool position);
  bool CloseCapture();
  bool Escape();
  bool Balance();
  bool Frontier();
  bool BackReference(char digit);
  bool Item();
  bool TakeMost(size_t item_end, size_t least);
  bool TakeMore(size_t item);

  char PatternAt(size_t at) const { return at < pattern_.size() ? pattern_[at] : '\0'; }
  char TextAt(size_t at) const { return at < text_.size() ? text_[at] : '\0'; }
  size_t ItemEnd(size_t at) const;
  bool Single(char c, size_t item, size_t item_end) const;
  bool InSet(char c, size_t set, size_t last) const;
  void Charge(size_t steps) const;

  lua_State* const lua_;
  const std::string_view text_;
  const std::string_view pattern_;
  size_t text_at_ = 0;
  size_t pattern_at_ = 0;
  bool done_ = false;
  size_t level_ = 0;
  std::array<Capture, kMostCaptures> captures_;
  std::vector<Step> steps_;
  mutable size_t uncharged_ = 0;
};

}  // namespace holdfast::script
