#include "holdfast/quoted.h"

#include "engine/support/parse_text.h"
#include "holdfast/check.h"

namespace holdfast {

bool QuotedArgument::Read(std::vector<char>& out) {
  while (at_ < line_.size()) {
    const char c = line_[at_];
    // Redis takes other white space (\v, \f) as part of an argument, though it skips it before.
    if (c == ' ' || c == '\n' || c == '\r' || c == '\t') return true;
    ++at_;
    if (c == '"' || c == '\'') {
      if (!(c == '"' ? ReadDouble(out) : ReadSingle(out))) return false;
      return at_ == line_.size() || IsBlank(line_[at_]);
    }
    out.push_back(c);
  }
  return true;
}

bool QuotedArgument::ReadDouble(std::vector<char>& out) {
  while (at_ < line_.size()) {
    const char c = line_[at_++];
    if (c == '"') return true;
    if (c != '\\' || at_ == line_.size()) {
      out.push_back(c);
      continue;
    }
    out.push_back(ReadEscape());
  }
  return false;
}

char QuotedArgument::ReadEscape() {
  HF_DCHECK(at_ < line_.size());
  const char c = line_[at_++];
  if (c == 'x' && line_.size() - at_ >= 2) {
    if (const auto byte = ParseNumber<uint8_t>(line_.substr(at_, 2), 16)) {
      at_ += 2;
      return static_cast<char>(*byte);
    }
  }
  switch (c) {
    case 'n':
      return '\n';
    case 'r':
      return '\r';
    case 't':
      return '\t';
    case 'b':
      return '\b';
    case 'a':
      return '\a';
    default:
      return c;
  }
}

bool QuotedArgument::ReadSingle(std::vector<char>& out) {
  while (at_ < line_.size()) {
    const char c = line_[at_++];
    if (c == '\'') return true;
    if (c == '\\' && at_ < line_.size() && line_[at_] == '\'') {
      out.push_back('\'');
      ++at_;
      continue;
    }
    out.push_back(c);
  }
  return false;
}

}  // namespace holdfast
