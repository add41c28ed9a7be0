// Splits a JSON text into tokens. It is as lenient as Redis, so a number may be anything that C can
// parse. It does not depend on Lua, and one thread uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::script {

struct JsonToken {
  enum class Kind : uint8_t {
    kObjectBegin,
    kObjectEnd,
    kArrayBegin,
    kArrayEnd,
    kText,
    kNumber,
    kBoolean,
    kNull,
    kColon,
    kComma,
    kEnd,
    kError,
  };

  Kind kind = Kind::kEnd;
  size_t position = 0;         // where it begins; of an error, where it was noticed
  std::string_view text = {};  // of a text, until the next token is read; of an error what it is
  double number = 0;
  bool boolean = false;

  // As errors call it: "T_COMMA", or the error itself.
  std::string_view Name() const;
};

class JsonScanner {
 public:
  // `text` is part of a string that ends with a NUL, and has none itself. With `strict` numbers
  // have to be JSON's.
  JsonScanner(std::string_view text, bool strict) : text_(text), strict_(strict) {}

  JsonToken Next();
  // Where the next token is looked for.
  size_t position() const { return position_; }

 private:
  // The byte so far behind the position; NUL behind the end.
  char Ahead(size_t distance) const {
    return distance < text_.size() - position_ ? text_[position_ + distance] : '\0';
  }
  bool Skip(std::string_view word);
  bool BeyondJson() const;

  JsonToken Word();
  JsonToken Number();
  JsonToken Text();
  JsonToken Error(std::string_view what) const;

  // What a backslash begins; the name of an error or an empty one.
  std::string_view Unescape();
  bool UnescapeCodePoint();
  int HexDigits(size_t distance) const;

  std::string_view text_;
  size_t position_ = 0;
  bool strict_;
  std::string unescaped_ = {};  // the newest text that had a backslash
};

}  // namespace holdfast::script
