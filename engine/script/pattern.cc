#include "engine/script/pattern.h"

#include <cctype>
#include <lua5.1/lua.hpp>

#include "engine/script/interpreter.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::script {
namespace {

constexpr char kEscape = '%';
constexpr size_t kChargedAtOnce = 1024;
// No more than one for each item of the pattern. Lua's own matcher ends the process far below.
constexpr size_t kMostSteps = 1 << 20;

// %a and its kin; a capital letter means all others.
bool InClass(char c, char name) {
  const int value = static_cast<unsigned char>(c);
  bool in = false;
  switch (LowerCase(name)) {
    case 'a':
      in = std::isalpha(value) != 0;
      break;
    case 'c':
      in = std::iscntrl(value) != 0;
      break;
    case 'd':
      in = std::isdigit(value) != 0;
      break;
    case 'l':
      in = std::islower(value) != 0;
      break;
    case 'p':
      in = std::ispunct(value) != 0;
      break;
    case 's':
      in = std::isspace(value) != 0;
      break;
    case 'u':
      in = std::isupper(value) != 0;
      break;
    case 'w':
      in = std::isalnum(value) != 0;
      break;
    case 'x':
      in = std::isxdigit(value) != 0;
      break;
    case 'z':
      in = c == '\0';
      break;
    default:
      return name == c;
  }
  return LowerCase(name) == name ? in : !in;
}

}  // namespace

PatternMatcher::PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern)
    : lua_(lua), text_(text), pattern_(UntilNul(pattern)) {}

void PatternMatcher::Charge(size_t steps) const {
  uncharged_ += steps;
  if (uncharged_ < kChargedAtOnce) return;
  Interpreter::Of(lua_).Charge(lua_, uncharged_);
  uncharged_ = 0;
}

size_t PatternMatcher::MatchAt(size_t start) {
  text_at_ = start;
  pattern_at_ = 0;
  level_ = 0;
  done_ = false;
  steps_.clear();
  while (!done_) {
    Charge(1);
    if (!Advance() && !TakeRetreat()) return kNoMatch;
  }
  return text_at_;
}

void PatternMatcher::Remember(const Step& step) {
  if (steps_.size() == kMostSteps) luaL_error(lua_, "pattern too complex");
  steps_.push_back(step);
}

bool PatternMatcher::Advance() {
  if (pattern_at_ == pattern_.size()) {
    done_ = true;
    return true;
  }
  switch (pattern_[pattern_at_]) {
    case '(':
      return OpenCapture(PatternAt(pattern_at_ + 1) == ')');
    case ')':
      return CloseCapture();
    case kEscape:
      return Escape();
    case '$':
      if (pattern_at_ + 1 != pattern_.size()) return Item();
      done_ = text_at_ == text_.size();
      return done_;
    default:
      return Item();
  }
}

bool PatternMatcher::TakeRetreat() {
  while (!steps_.empty()) {
    Charge(1);
    Step& step = steps_.back();
    switch (step.retreat) {
      case Retreat::kDropCapture:
        --level_;
        break;
      case Retreat::kReopenCapture:
        captures_[step.text].length = kOpen;
        break;
      case Retreat::kGoOn:
        text_at_ = step.text;
        pattern_at_ = step.pattern;
        steps_.pop_back();
        return true;
      case Retreat::kTakeFewer:
        if (step.text == step.least) break;
        text_at_ = --step.text;
        pattern_at_ = step.pattern;
        return true;
      case Retreat::kTakeMore: {
        const size_t item = step.pattern;
        text_at_ = step.text;
        steps_.pop_back();
        if (TakeMore(item)) return true;
        continue;
      }
    }
    steps_.pop_back();
  }
  return false;
}

bool PatternMatcher::OpenCapture(bool position) {
  if (level_ >= kMostCaptures) luaL_error(lua_, "too many captures");
  captures_[level_] = {text_at_, position ? kPosition : kOpen};
  ++level_;
  Remember({Retreat::kDropCapture, 0, 0, 0});
  pattern_at_ += position ? 2 : 1;
  return true;
}

bool PatternMatcher::CloseCapture() {
  size_t index = level_;
  while (index > 0 && captures_[index - 1].length != kOpen) --index;
  if (index == 0) luaL_error(lua_, "invalid pattern capture");
  --index;
  captures_[index].length = text_at_ - captures_[index].start;
  Remember({Retreat::kReopenCapture, index, 0, 0});
  ++pattern_at_;
  return true;
}

bool PatternMatcher::Escape() {
  const char name = PatternAt(pattern_at_ + 1);
  if (name == 'b') return Balance();
  if (name == 'f') return Frontier();
  if (name >= '0' && name <= '9') return BackReference(name);
  return Item();
}

// %b(): up to where the brackets that open here are closed.
bool PatternMatcher::Balance() {
  const char opening = PatternAt(pattern_at_ + 2);
  const char closing = PatternAt(pattern_at_ + 3);
  if (opening == '\0' || closing == '\0') luaL_error(lua_, "unbalanced pattern");
  if (TextAt(text_at_) != opening) return false;
  size_t open = 1;
  for (size_t at = text_at_ + 1; at < text_.size(); ++at) {
    Charge(1);
    if (text_[at] == closing) {
      if (--open > 0) continue;
      text_at_ = at + 1;
      pattern_at_ += 4;
      return true;
    }
    if (text_[at] == opening) ++open;
  }
  return false;
}

// %f[set]: between a character that is not in the set and one that is.
bool PatternMatcher::Frontier() {
  const size_t set = pattern_at_ + 2;
  if (PatternAt(set) != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
  const size_t end = ItemEnd(set);
  const char before = text_at_ == 0 ? '\0' : text_[text_at_ - 1];
  if (InSet(before, set, end - 1) || !InSet(TextAt(text_at_), set, end - 1)) return false;
  pattern_at_ = end;
  return true;
}

bool PatternMatcher::BackReference(char digit) {
  const auto index = static_cast<size_t>(digit - '1');
  if (digit == '0' || index >= level_ || captures_[index].length == kOpen) {
    luaL_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[index];
  if (capture.length == kPosition || text_.size() - text_at_ < capture.length) return false;
  Charge(capture.length / 16);
  if (text_.substr(capture.start, capture.length) != text_.substr(text_at_, capture.length)) {
    return false;
  }
  text_at_ += capture.length;
  pattern_at_ += 2;
  return true;
}

// One character or class, and how often.
bool PatternMatcher::Item() {
  const size_t item = pattern_at_;
  const size_t end = ItemEnd(item);
  const char repeat = PatternAt(end);
  if (repeat == '*') return TakeMost(end, text_at_);
  if (repeat == '-') {
    Remember({Retreat::kTakeMore, text_at_, 0, item});
    pattern_at_ = end + 1;
    return true;
  }
  const bool fits = text_at_ < text_.size() && Single(text_[text_at_], item, end);
  if (repeat == '?') {
    if (fits) {
      Remember({Retreat::kGoOn, text_at_, 0, end + 1});
      ++text_at_;
    }
    pattern_at_ = end + 1;
    return true;
  }
  if (!fits) return false;
  if (repeat == '+') return TakeMost(end, text_at_ + 1);
  ++text_at_;
  pattern_at_ = end;
  return true;
}

bool PatternMatcher::TakeMost(size_t item_end, size_t least) {
  size_t at = least;
  while (at < text_.size() && Single(text_[at], pattern_at_, item_end)) {
    Charge(1);
    ++at;
  }
  if (at > least) Remember({Retreat::kTakeFewer, at, least, item_end + 1});
  text_at_ = at;
  pattern_at_ = item_end + 1;
  return true;
}

// One more than last time of what shall be as few as possible.
bool PatternMatcher::TakeMore(size_t item) {
  const size_t end = ItemEnd(item);
  if (text_at_ == text_.size() || !Single(text_[text_at_], item, end)) return false;
  ++text_at_;
  Remember({Retreat::kTakeMore, text_at_, 0, item});
  pattern_at_ = end + 1;
  return true;
}

size_t PatternMatcher::ItemEnd(size_t at) const {
  HF_DCHECK(at < pattern_.size());
  const char first = pattern_[at++];
  if (first == kEscape) {
    if (at == pattern_.size()) luaL_error(lua_, "malformed pattern (ends with '%%')");
    return at + 1;
  }
  if (first != '[') return at;
  const size_t start = at;
  if (PatternAt(at) == '^') ++at;
  do {  // a ']' that comes first is a character of the set
    if (at >= pattern_.size()) luaL_error(lua_, "malformed pattern (missing ']')");
    if (pattern_[at++] == kEscape && at < pattern_.size()) ++at;
  } while (PatternAt(at) != ']');
  Charge(at - start);
  return at + 1;
}

bool PatternMatcher::Single(char c, size_t item, size_t item_end) const {
  switch (pattern_[item]) {
    case '.':
      return true;
    case kEscape:
      return InClass(c, pattern_[item + 1]);
    case '[':
      return InSet(c, item, item_end - 1);
    default:
      return pattern_[item] == c;
  }
}

// `set` is the place of its '[', `last` that of its ']'.
bool PatternMatcher::InSet(char c, size_t set, size_t last) const {
  Charge((last - set) / 8);
  size_t at = set + 1;
  const bool wanted = PatternAt(at) != '^';
  if (!wanted) ++at;
  const auto value = static_cast<unsigned char>(c);
  for (; at < last; ++at) {
    if (pattern_[at] == kEscape) {
      ++at;
      if (InClass(c, PatternAt(at))) return wanted;
    } else if (PatternAt(at + 1) == '-' && at + 2 < last) {
      at += 2;
      if (static_cast<unsigned char>(pattern_[at - 2]) <= value &&
          value <= static_cast<unsigned char>(pattern_[at])) {
        return wanted;
      }
    } else if (pattern_[at] == c) {
      return wanted;
    }
  }
  return !wanted;
}

void PatternMatcher::PushCapture(size_t index, size_t start, size_t end) const {
  if (index >= level_) {
    if (index != 0) luaL_error(lua_, "invalid capture index");
    lua_pushlstring(lua_, text_.data() + start, end - start);
    return;
  }
  const Capture& capture = captures_[index];
  if (capture.length == kOpen) luaL_error(lua_, "unfinished capture");
  if (capture.length == kPosition) {
    lua_pushinteger(lua_, static_cast<lua_Integer>(capture.start) + 1);
  } else {
    lua_pushlstring(lua_, text_.data() + capture.start, capture.length);
  }
}

int PatternMatcher::PushCaptures(size_t start, size_t end) const {
  const size_t count = level_ == 0 ? 1 : level_;
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (size_t index = 0; index < count; ++index) PushCapture(index, start, end);
  return static_cast<int>(count);
}

}  // namespace holdfast::script
