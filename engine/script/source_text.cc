#include "engine/script/source_text.h"

#include <algorithm>

namespace holdfast::script {
namespace {

constexpr size_t kNotFound = std::string_view::npos;

size_t SignsAt(std::string_view text, size_t at) {
  return std::min(text.find_first_not_of('=', at), text.size()) - at;
}

size_t LongestRunOfSigns(std::string_view text) {
  size_t longest = 0;
  for (size_t at = text.find('='); at != kNotFound;) {
    const size_t run = SignsAt(text, at);
    longest = std::max(longest, run);
    at = text.find('=', at + run);
  }
  return longest;
}

// Returns whether text[at] begins a long bracket such as [==[ or ]==].
bool IsLongBracket(std::string_view text, size_t at, char bracket) {
  if (at >= text.size() || text[at] != bracket) return false;
  return text.substr(at + 1 + SignsAt(text, at + 1)).starts_with(bracket);
}

// Returns the position after the long string that opens at `at`, or kNotFound if it is not closed.
size_t EndOfLongString(std::string_view text, size_t at) {
  const size_t level = SignsAt(text, at + 1);
  for (at = text.find(']', at); at != kNotFound; at = text.find(']', at + 1)) {
    if (IsLongBracket(text, at, ']') && SignsAt(text, at + 1) == level) return at + level + 2;
  }
  return kNotFound;
}

size_t EndOfQuotedString(std::string_view text, size_t at) {
  const char quote = text[at];
  for (++at; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    if (text[at] == quote) return at + 1;
  }
  return kNotFound;
}

}  // namespace

SourceText::SourceText(std::string_view text, bool begins_chunk) : text_(text) {
  if (begins_chunk && text.contains("[[")) FindNestedString(0);
}

std::string_view SourceText::Next(size_t most_bytes) {
  if (pending_signs_ != 0) {
    constexpr std::string_view kSigns = "================================";
    const std::string_view signs = kSigns.substr(0, std::min(pending_signs_, most_bytes));
    pending_signs_ -= signs.size();
    return signs;
  }
  const std::string_view piece = text_.substr(at_, std::min(most_bytes, insert_at_ - at_));
  at_ += piece.size();
  if (at_ != insert_at_) return piece;
  pending_signs_ = level_;
  if (at_ == close_at_) {
    FindNestedString(at_ + 1);
  } else {
    insert_at_ = close_at_;
  }
  return piece;
}

void SourceText::FindNestedString(size_t from) {
  insert_at_ = kNotFound;
  for (size_t at = from; at < text_.size();) {
    if (text_[at] == '"' || text_[at] == '\'') {
      at = EndOfQuotedString(text_, at);
    } else if (text_.substr(at).starts_with("--")) {
      at = IsLongBracket(text_, at + 2, '[') ? at + 2 : text_.find_first_of("\r\n", at);
    } else if (IsLongBracket(text_, at, '[')) {
      const size_t end = EndOfLongString(text_, at);
      if (end == kNotFound) return;
      const std::string_view content = text_.substr(at + 2, end - at - 4);
      if (text_[at + 1] == '[' && content.contains("[[")) {
        insert_at_ = at + 1;
        close_at_ = end - 1;
        level_ = LongestRunOfSigns(content) + 1;
        return;
      }
      at = end;
    } else {
      ++at;
    }
  }
}

}  // namespace holdfast::script
