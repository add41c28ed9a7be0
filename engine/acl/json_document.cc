#include "engine/acl/json_document.h"

#include <fmt/core.h>

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/config/plain_text.h"

namespace holdfast::acl {
namespace {

using Json = nlohmann::json;
using NodeKind = YamlDocument::Node::Kind;

constexpr std::string_view kWhiteSpace = " \t\r\n";

// The parser's events carry no position, so this iterator records how far the parser has read.
class TrackingIterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  TrackingIterator(const char* at, size_t& bytes_read) : at_(at), bytes_read_(&bytes_read) {}

  reference operator*() const { return *at_; }
  TrackingIterator& operator++() {
    ++at_;
    ++*bytes_read_;
    return *this;
  }
  bool operator==(const TrackingIterator& other) const { return at_ == other.at_; }

 private:
  const char* at_;
  size_t* bytes_read_;
};

// The parser's description of an error, without its position and without the text that it quotes.
std::string_view DescriptionIn(std::string_view what) {
  constexpr std::string_view kBefore = " - ";
  const size_t start = what.find(kBefore);
  if (start == std::string_view::npos) return "a number is too large";
  what.remove_prefix(start + kBefore.size());
  return what.substr(0, what.find("; last read"));
}

// Says why the parser has stopped at the byte `at`.
std::string CauseAt(std::string_view text, size_t at, std::string_view description) {
  if (description.contains("UTF-8")) return "a string is not UTF-8; save the file as UTF-8";
  if (description == "invalid literal") {
    if (text[at] == '/' || text[at] == '#') return "JSON has no comments";
    const std::string_view slip = config::SlipAt(text.substr(at), true);
    if (!slip.empty()) return fmt::format("the line contains {}", slip);
    return "only numbers, true, false and null can be written without double quotes";
  }
  const std::string_view before = text.substr(0, at);
  const size_t previous = before.find_last_not_of(kWhiteSpace);
  const bool follows_comma = previous != std::string_view::npos && before[previous] == ',';
  if (follows_comma && (text[at] == ']' || text[at] == '}'))
    return fmt::format("JSON allows no comma before '{}'", text[at]);
  return std::string(description);
}

// Passes the events of the JSON parser to a builder.
class JsonReader final : public nlohmann::json_sax<Json> {
 public:
  explicit JsonReader(std::string_view text) : text_(text) {}

  std::expected<YamlDocument, JsonError> Read() && {
    // The parser would take a NUL for the end of the text and ignore the rest.
    if (const size_t nul = text_.find('\0'); nul != std::string_view::npos) {
      bytes_read_ = nul + 1;
      return std::unexpected(SyntaxError("the line contains a NUL character"));
    }
    const bool is_blank = text_.find_first_not_of(kWhiteSpace) == std::string_view::npos;
    const TrackingIterator first(text_.data(), bytes_read_);
    const TrackingIterator last(text_.data() + text_.size(), bytes_read_);
    if (!is_blank && !Json::sax_parse(first, last, this)) return std::unexpected(std::move(error_));
    return std::move(builder_).Finish();
  }

  bool null() override { return Check(AtLine().AddScalar("null", true)); }
  bool boolean(bool value) override { return Add(value ? "true" : "false"); }
  bool number_integer(int64_t /*value*/) override { return AddNumber(); }
  bool number_unsigned(uint64_t /*value*/) override { return AddNumber(); }
  bool number_float(double /*value*/, const std::string& /*text*/) override { return AddNumber(); }
  bool string(std::string& text) override { return Add(text); }
  bool key(std::string& text) override { return Add(text); }
  bool binary(binary_t& /*value*/) override { return false; }  // JSON text has no such values.
  bool start_object(size_t /*size*/) override { return Check(AtLine().Open(NodeKind::kMap)); }
  bool start_array(size_t /*size*/) override { return Check(AtLine().Open(NodeKind::kList)); }
  bool end_object() override { return Close(); }
  bool end_array() override { return Close(); }
  bool parse_error(size_t /*position*/, const std::string& /*token*/,
                   const Json::exception& error) override {
    error_ = SyntaxError(CauseAt(text_, bytes_read_ - 1, DescriptionIn(error.what())));
    return false;
  }

 private:
  // The line of the last byte that was read. After a number, that byte may be the line's end.
  size_t Line() {
    for (; bytes_counted_ + 1 < bytes_read_; ++bytes_counted_) {
      if (text_[bytes_counted_] == '\n') ++line_;
    }
    return line_;
  }

  YamlDocument::Builder& AtLine() {
    builder_.set_line(Line());
    return builder_;
  }

  JsonError SyntaxError(std::string_view cause) {
    return {fmt::format("line {}: invalid JSON: {}", Line(), cause), true};
  }

  bool Check(const YamlDocument::Builder::Step& step) {
    if (!step) error_ = {step.error(), false};
    return step.has_value();
  }

  bool Add(std::string_view text) { return Check(AtLine().AddScalar(text, false)); }

  // A password such as 1.50 must keep its spelling. The parser has read one byte beyond the number,
  // unless the text ends there.
  bool AddNumber() {
    const std::string_view read = text_.substr(0, bytes_read_);
    const std::string_view to_end = read.substr(0, read.find_last_of("0123456789") + 1);
    return Add(to_end.substr(to_end.find_last_not_of("0123456789+-.eE") + 1));
  }

  bool Close() {
    builder_.Close();
    return true;
  }

  std::string_view text_;
  size_t bytes_read_ = 0;
  size_t bytes_counted_ = 0;  // the line ends among them are counted in line_
  size_t line_ = 1;
  YamlDocument::Builder builder_;
  JsonError error_;
};

}  // namespace

std::expected<YamlDocument, JsonError> ParseJsonDocument(std::string_view text) {
  return JsonReader(text).Read();
}

}  // namespace holdfast::acl
