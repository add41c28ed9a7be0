#include "memtable/json/quick_parser.h"

#include <string>

#include "holdfast/check.h"
#include "memtable/json/numbers.h"
#include "memtable/json/utf8.h"
#include "memtable/json/value_builder.h"

namespace holdfast::memtable::json {
namespace {

// The builder limits the depth of the recursion.
class QuickParser {
 public:
  QuickParser(std::string_view text, Precision precision, ValueBuilder& builder)
      : rest_(text), precision_(precision), builder_(builder) {}

  bool ParseDocument() {
    if (!ParseValue()) return false;
    Peek();
    return rest_.empty();
  }

 private:
  // Skips white space, and returns the next byte or else NUL.
  char Peek() {
    for (; !rest_.empty(); rest_.remove_prefix(1)) {
      const char byte = rest_.front();
      if (byte > ' ' || (byte != ' ' && byte != '\n' && byte != '\t' && byte != '\r')) return byte;
    }
    return '\0';
  }
  bool Take(char expected) {
    if (Peek() != expected) return false;
    rest_.remove_prefix(1);
    return true;
  }

  bool ParseValue() {
    const char first = Peek();
    if (first != '{' && first != '[') return ParseScalar(first);
    rest_.remove_prefix(1);
    return ParseContainer(first == '{');
  }

  bool ParseContainer(bool is_object) {
    if (!(is_object ? builder_.Begin(Kind::kObject) : builder_.Begin(Kind::kArray, precision_)))
      return false;
    const char closer = is_object ? '}' : ']';
    if (!Take(closer)) {
      do {
        if ((is_object && !ParseName()) || !ParseValue()) return false;
      } while (Take(','));
      if (!Take(closer)) return false;
    }
    builder_.End();
    return true;
  }

  bool ParseName() {
    std::string_view name;
    if (Peek() != '"' || !TakeString(name, unescaped_name_)) return false;
    builder_.SetName(name);
    return Take(':');
  }

  bool ParseScalar(char first) {
    switch (first) {
      case '"':
        scalar_.kind = Kind::kString;
        return TakeString(scalar_.string, unescaped_string_) && builder_.Add(scalar_);
      case 'n':
        scalar_.kind = Kind::kNull;
        return TakeWord("null") && builder_.Add(scalar_);
      case 't':
      case 'f':
        scalar_.kind = Kind::kBoolean;
        scalar_.boolean = first == 't';
        return TakeWord(scalar_.boolean ? "true" : "false") && builder_.Add(scalar_);
      default: {
        size_t bytes = 0;
        if (ScanNumber(rest_, scalar_, bytes) != NumberScan::kValid) return false;
        HF_DCHECK(bytes > 0 && bytes <= rest_.size());
        rest_.remove_prefix(bytes);
        return builder_.Add(scalar_);
      }
    }
  }

  bool TakeWord(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  std::string_view TakeUnescaped() {
    const std::string_view part(rest_.data(), UnescapedPrefix(rest_));
    rest_.remove_prefix(part.size());
    return part;
  }

  // The result refers to the text, or to `buffer` if the string has escapes.
  bool TakeString(std::string_view& string, std::string& buffer) {
    HF_DCHECK(rest_.starts_with('"'));
    rest_.remove_prefix(1);
    string = TakeUnescaped();
    if (rest_.starts_with('\\')) [[unlikely]] {
      buffer = string;
      if (!AppendEscapedRest(buffer)) return false;
      string = buffer;
    }
    if (!rest_.starts_with('"')) return false;
    rest_.remove_prefix(1);
    return true;
  }

  bool AppendEscapedRest(std::string& string) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kBytes = "\"\\/\b\f\n\r\t";
    while (rest_.size() >= 2 && rest_.front() == '\\') {
      const size_t index = kLetters.find(rest_[1]);
      if (index == std::string_view::npos) return false;
      rest_.remove_prefix(2);
      string += kBytes[index];
      string += TakeUnescaped();
    }
    return true;
  }

  std::string_view rest_;
  const Precision precision_;
  ValueBuilder& builder_;
  Record scalar_;
  std::string unescaped_name_;
  std::string unescaped_string_;
};

}  // namespace

bool TryQuickParse(std::string_view text, Precision precision, Value& value) {
  HF_CHECK(text.size() <= kMostRecordBytes);
  if (text.contains("\\u") || !IsUtf8(text)) return false;
  ValueBuilder builder(value, text.size());
  if (!QuickParser(text, precision, builder).ParseDocument()) return false;
  builder.Finish();
  return true;
}

}  // namespace holdfast::memtable::json
