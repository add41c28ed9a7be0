#include "engine/script/libraries/json_scanner.h"

#include <clocale>
#include <cstdlib>

#include "engine/support/parse_text.h"
#include "holdfast/text.h"

namespace holdfast::script {

namespace {

using Kind = JsonToken::Kind;

constexpr std::string_view kKindNames[] = {
    "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_STRING", "T_NUMBER",
    "T_BOOLEAN",   "T_NULL",    "T_COLON",     "T_COMMA",   "T_END",
};

constexpr bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// kError: no sign.
constexpr Kind SignKind(char c) {
  switch (c) {
    case '{':
      return Kind::kObjectBegin;
    case '}':
      return Kind::kObjectEnd;
    case '[':
      return Kind::kArrayBegin;
    case ']':
      return Kind::kArrayEnd;
    case ':':
      return Kind::kColon;
    case ',':
      return Kind::kComma;
    default:
      return Kind::kError;
  }
}

void AddUtf8(int code_point, std::string& text) {
  const auto add = [&text](int byte) { text.push_back(static_cast<char>(byte)); };
  if (code_point < 0x80) return add(code_point);
  if (code_point < 0x800) {
    add(0xc0 | code_point >> 6);
  } else {
    if (code_point < 0x10000) {
      add(0xe0 | code_point >> 12);
    } else {
      add(0xf0 | code_point >> 18);
      add(0x80 | (code_point >> 12 & 0x3f));
    }
    add(0x80 | (code_point >> 6 & 0x3f));
  }
  add(0x80 | (code_point & 0x3f));
}

// C's number at the start of `text`, with a point in it whatever the host program's language.
double ReadNumber(const char* text, char** end) {
  static const locale_t kPlainC = newlocale(LC_ALL_MASK, "C", nullptr);
  return strtod_l(text, end, kPlainC);
}

}  // namespace

std::string_view JsonToken::Name() const {
  return kind == Kind::kError ? text : kKindNames[static_cast<size_t>(kind)];
}

JsonToken JsonScanner::Next() {
  const size_t begin = text_.find_first_not_of(" \t\n\r", position_);
  position_ = begin == std::string_view::npos ? text_.size() : begin;
  const char c = Ahead(0);
  if (c == '\0') return {.kind = Kind::kEnd, .position = position_};
  if (const Kind sign = SignKind(c); sign != Kind::kError) {
    return {.kind = sign, .position = position_++};
  }
  if (c == '"') return Text();
  if (c == '-' || IsDigit(c)) {
    return strict_ && BeyondJson() ? Error("invalid number") : Number();
  }
  return Word();
}

JsonToken JsonScanner::Error(std::string_view what) const {
  return {.kind = Kind::kError, .position = position_, .text = what};
}

bool JsonScanner::Skip(std::string_view word) {
  if (!text_.substr(position_).starts_with(word)) return false;
  position_ += word.size();
  return true;
}

JsonToken JsonScanner::Word() {
  const size_t begin = position_;
  if (Skip("true")) return {.kind = Kind::kBoolean, .position = begin, .boolean = true};
  if (Skip("false")) return {.kind = Kind::kBoolean, .position = begin, .boolean = false};
  if (Skip("null")) return {.kind = Kind::kNull, .position = begin};
  return !strict_ && BeyondJson() ? Number() : Error("invalid token");
}

// Whether a number begins here that C knows and JSON does not: +1, 007, 0x1p3, inf, NaN.
bool JsonScanner::BeyondJson() const {
  if (Ahead(0) == '+') return true;
  const size_t first = Ahead(0) == '-' ? 1 : 0;
  if (Ahead(first) == '0') return IsDigit(Ahead(first + 1)) || LowerCase(Ahead(first + 1)) == 'x';
  const std::string_view word = text_.substr(position_ + first, 3);
  return EqualIgnoringCase(word, "inf") || EqualIgnoringCase(word, "nan");
}

JsonToken JsonScanner::Number() {
  const char* begin = text_.data() + position_;
  char* end = nullptr;
  const double number = ReadNumber(begin, &end);
  if (end == begin) return Error("invalid number");
  const JsonToken token = {.kind = Kind::kNumber, .position = position_, .number = number};
  position_ += static_cast<size_t>(end - begin);
  return token;
}

JsonToken JsonScanner::Text() {
  const size_t begin = position_++;
  size_t plain = position_;  // where the bytes begin that stand for themselves
  unescaped_.clear();
  while (true) {
    const size_t stop = text_.find_first_of("\"\\", position_);
    if (stop == std::string_view::npos) {
      position_ = text_.size();
      return Error("unexpected end of string");
    }
    position_ = stop;
    const std::string_view run = text_.substr(plain, stop - plain);
    if (text_[stop] == '"') {
      ++position_;
      const bool whole = plain == begin + 1;
      if (!whole) unescaped_.append(run);
      return {.kind = Kind::kText, .position = begin, .text = whole ? run : unescaped_};
    }
    unescaped_.append(run);
    if (const std::string_view error = Unescape(); !error.empty()) return Error(error);
    plain = position_;
  }
}

std::string_view JsonScanner::Unescape() {
  const char c = Ahead(1);
  if (c == 'u') return UnescapeCodePoint() ? "" : "invalid unicode escape code";
  constexpr std::string_view kLetters = "\"\\/btnfr";
  constexpr std::string_view kMeanings = "\"\\/\b\t\n\f\r";
  const size_t letter = c == '\0' ? std::string_view::npos : kLetters.find(c);
  if (letter == std::string_view::npos) return "invalid escape code";
  unescaped_.push_back(kMeanings[letter]);
  position_ += 2;
  return {};
}

// \u00e4, or two of them for a code point over 16 bits.
bool JsonScanner::UnescapeCodePoint() {
  constexpr size_t kSize = 6;
  int code_point = HexDigits(2);
  if (code_point < 0) return false;
  size_t size = kSize;
  if (code_point >= 0xd800 && code_point < 0xe000) {
    const int low = Ahead(kSize) == '\\' && Ahead(kSize + 1) == 'u' ? HexDigits(kSize + 2) : -1;
    if (code_point >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return false;
    code_point = 0x10000 + ((code_point - 0xd800) << 10) + (low - 0xdc00);
    size += kSize;
  }
  AddUtf8(code_point, unescaped_);
  position_ += size;
  return true;
}

// The value of four digits; -1 if they are none.
int JsonScanner::HexDigits(size_t distance) const {
  const std::string_view digits = text_.substr(std::min(position_ + distance, text_.size()), 4);
  if (digits.size() < 4 || digits[0] == '-') return -1;
  return ParseNumber<int>(digits, 16).value_or(-1);
}

}  // namespace holdfast::script
