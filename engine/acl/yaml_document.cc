#include "engine/acl/yaml_document.h"

#include <fmt/core.h>
#include <yaml.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/config/plain_text.h"
#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::acl {
namespace {

constexpr char32_t kHighSurrogates = 0xd800;
constexpr char32_t kLowSurrogates = 0xdc00;
constexpr char32_t kAfterSurrogates = 0xe000;

// Of "\ud83d" at the start of `text`; 0: there is no such escape.
char32_t Escaped(std::string_view text) {
  constexpr size_t kDigits = 4;
  if (!text.starts_with("\\u") || text.size() < 2 + kDigits) return 0;
  return ParseNumber<uint32_t>(text.substr(2, kDigits), 16).value_or(0);
}

void AppendLong(char32_t code, std::string& text) {
  text += static_cast<char>(0xf0 | code >> 18);
  for (const int shift : {12, 6, 0}) text += static_cast<char>(0x80 | (code >> shift & 0x3f));
}

// JSON writes characters beyond U+FFFF as two escapes ("\ud83d\ude00"), which YAML does not know.
// Puts the characters themselves in their place; lines stay where they are.
std::string JoinSurrogates(std::string_view json) {
  constexpr size_t kEscapeBytes = 6;
  std::string joined;
  while (!json.empty()) {
    const char32_t high = Escaped(json);
    const bool is_high = high >= kHighSurrogates && high < kLowSurrogates;
    const char32_t low = is_high ? Escaped(json.substr(kEscapeBytes)) : 0;
    if (low >= kLowSurrogates && low < kAfterSurrogates) {
      AppendLong(0x10000 + ((high - kHighSurrogates) << 10) + (low - kLowSurrogates), joined);
      json.remove_prefix(2 * kEscapeBytes);
      continue;
    }
    const size_t plain = json[0] == '\\' ? std::min<size_t>(2, json.size())  // "\\" is one, too
                                         : std::min(json.find('\\'), json.size());
    joined += json.substr(0, plain);
    json.remove_prefix(plain);
  }
  return joined;
}

bool IsJson(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && (text[first] == '[' || text[first] == '{');
}

size_t LineAt(std::string_view text, size_t offset) {
  return static_cast<size_t>(std::ranges::count(text.substr(0, offset), '\n')) + 1;
}

std::string_view TextOfLine(std::string_view text, size_t number) {
  for (; number > 1 && text.contains('\n'); --number) text.remove_prefix(text.find('\n') + 1);
  return number > 1 ? "" : text.substr(0, text.find('\n'));
}

// The offset of the first %TAG directive. libyaml compares each directive with all earlier ones
// before it reports any event, so they have to be found in the text.
std::optional<size_t> FindTagDirective(std::string_view text) {
  constexpr std::string_view kDirective = "%TAG";
  constexpr std::string_view kLineBreaks[] = {"\n", "\r", "\u0085", "\u2028", "\u2029"};
  for (size_t at = text.find(kDirective); at != std::string_view::npos;
       at = text.find(kDirective, at + 1)) {
    const auto precedes = [&](std::string_view end) { return text.substr(0, at).ends_with(end); };
    if (at == 0 || std::ranges::any_of(kLineBreaks, precedes)) return at;
  }
  return std::nullopt;
}

// The first byte of the UTF-8 character with this index, or NUL at the end of the text.
char CharacterAt(std::string_view text, size_t index) {
  for (const char byte : text) {
    const bool continues = (static_cast<unsigned char>(byte) & 0xc0) == 0x80;
    if (!continues && index-- == 0) return byte;
  }
  return '\0';
}

std::string_view ViewOf(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

// The tag itself is not shown: it may be an unquoted password that begins with '!'.
constexpr std::string_view kNoTags =
    "YAML tags are not supported; a value that begins with ! needs quotes";

class Parser {
 public:
  explicit Parser(std::string_view text) : text_(text) {
    HF_CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;
  ~Parser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  // The event is valid until the next call. Null means an error.
  const yaml_event_t* Next() {
    yaml_event_delete(&event_);
    return yaml_parser_parse(&parser_, &event_) == 1 ? &event_ : nullptr;
  }
  // For a wrong byte, libyaml reports an offset and no line.
  std::string Error() const {
    const size_t line = parser_.error == YAML_READER_ERROR ? LineAt(text_, parser_.problem_offset)
                                                           : parser_.problem_mark.line + 1;
    return fmt::format("line {}: {}{}", line,
                       parser_.problem != nullptr ? parser_.problem : "cannot be read",
                       Advice(line));
  }

 private:
  std::string Advice(size_t line) const {
    if (parser_.error == YAML_READER_ERROR) return "; save the file as UTF-8 text";
    if (parser_.error == YAML_SCANNER_ERROR) {
      const char next = CharacterAt(text_, parser_.problem_mark.index);
      if (next == '\t') return "; indent with spaces, not with tabs";
      if (next == '@' || next == '%' || next == '`')
        return fmt::format("; a value that begins with {} needs quotes", next);
    }
    // A no-break space after a colon is noticed only in the next line.
    for (size_t number = std::max<size_t>(line - 1, 1); number <= line; ++number) {
      const std::string_view slip = config::SlipInLine(TextOfLine(text_, number));
      if (!slip.empty()) return fmt::format("; line {} contains {}", number, slip);
    }
    return {};
  }

  std::string_view text_;
  yaml_parser_t parser_;
  yaml_event_t event_{};
};

using Step = YamlDocument::Builder::Step;

Step TakeScalar(const yaml_event_t& event, YamlDocument::Builder& builder) {
  const auto& scalar = event.data.scalar;
  const std::string_view text(reinterpret_cast<const char*>(scalar.value), scalar.length);
  const std::string_view tag = ViewOf(scalar.tag);
  const bool is_flag = EqualIgnoringCase(text, "true") || EqualIgnoringCase(text, "false");
  if (!tag.empty() && tag != YAML_STR_TAG && !(tag == YAML_BOOL_TAG && is_flag))
    return builder.Refuse(kNoTags);
  const bool is_null = tag.empty() && scalar.style == YAML_PLAIN_SCALAR_STYLE &&
                       (text.empty() || text == "~" || EqualIgnoringCase(text, "null"));
  return builder.AddScalar(text, is_null, ViewOf(scalar.anchor));
}

Step TakeEvent(const yaml_event_t& event, YamlDocument::Builder& builder) {
  using Kind = YamlDocument::Node::Kind;
  const auto open = [&builder](Kind kind, const auto& start, std::string_view usual_tag) {
    const std::string_view tag = ViewOf(start.tag);
    if (!tag.empty() && tag != usual_tag) return builder.Refuse(kNoTags);
    return builder.Open(kind, ViewOf(start.anchor));
  };
  builder.set_line(event.start_mark.line + 1);
  switch (event.type) {
    case YAML_DOCUMENT_START_EVENT:
      return builder.empty() ? Step() : builder.Refuse("there is more than one document");
    case YAML_SCALAR_EVENT:
      return TakeScalar(event, builder);
    case YAML_ALIAS_EVENT:
      return builder.AddAlias(ViewOf(event.data.alias.anchor));
    case YAML_SEQUENCE_START_EVENT:
      return open(Kind::kList, event.data.sequence_start, YAML_SEQ_TAG);
    case YAML_MAPPING_START_EVENT:
      return open(Kind::kMap, event.data.mapping_start, YAML_MAP_TAG);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
      builder.Close();
      return {};
    default:
      return {};
  }
}

}  // namespace

Step YamlDocument::Builder::Refuse(std::string_view why) const {
  return std::unexpected(fmt::format("line {}: {}", line_, why));
}

Step YamlDocument::Builder::Count(size_t bytes) {
  bytes_ += bytes;
  if (bytes_ <= kMostBytes) return {};
  return Refuse(fmt::format("the document is larger than {} MiB{}", kMostBytes >> 20,
                            anchors_.empty() ? "" : " with its aliases expanded"));
}

Step YamlDocument::Builder::Begin(const Stored& stored, std::string_view anchor_name) {
  Level level{static_cast<uint32_t>(document_.nodes_.size()), bytes_, nullptr, {}};
  if (!anchor_name.empty()) {
    const auto [anchor, is_new] = anchors_.try_emplace(std::string(anchor_name));
    if (!is_new) return Refuse("an anchor is defined twice");
    level.anchor = &anchor->second;
  }
  document_.nodes_.push_back(stored);
  levels_.push_back(std::move(level));
  return Count(kBytesPerNode + stored.size);
}

void YamlDocument::Builder::End() {
  const Level level = std::move(levels_.back());
  levels_.pop_back();
  if (level.anchor != nullptr) *level.anchor = {level.node, bytes_ - level.bytes_before};
  if (!levels_.empty()) levels_.back().children.push_back(level.node);
}

Step YamlDocument::Builder::AddScalar(std::string_view text, bool is_null,
                                      std::string_view anchor_name) {
  const Stored stored{Node::Kind::kScalar, is_null, line_,
                      static_cast<uint32_t>(document_.texts_.size()),
                      static_cast<uint32_t>(std::min(text.size(), kMostBytes))};
  if (Step begun = Begin(stored, anchor_name); !begun) return begun;
  document_.texts_ += text;
  End();
  return {};
}

Step YamlDocument::Builder::AddAlias(std::string_view name) {
  const auto anchor = anchors_.find(std::string(name));
  if (anchor == anchors_.end()) return Refuse("found undefined alias");
  if (anchor->second.bytes == 0) return Refuse("an alias refers to a value that contains it");
  HF_CHECK(!levels_.empty());
  levels_.back().children.push_back(anchor->second.node);
  return Count(anchor->second.bytes);
}

Step YamlDocument::Builder::Open(Node::Kind kind, std::string_view anchor_name) {
  if (levels_.size() == kMostLevels)
    return Refuse(fmt::format("lists and maps are nested more than {} levels deep", kMostLevels));
  return Begin({kind, false, line_, 0, 0}, anchor_name);
}

void YamlDocument::Builder::Close() {
  HF_CHECK(!levels_.empty());
  const Level& level = levels_.back();
  std::vector<uint32_t>& children = document_.children_;
  Stored& stored = document_.nodes_[level.node];
  stored.first = static_cast<uint32_t>(children.size());
  stored.size = static_cast<uint32_t>(level.children.size());
  children.insert(children.end(), level.children.begin(), level.children.end());
  End();
}

std::expected<YamlDocument, std::string> YamlDocument::Parse(std::string_view text) {
  constexpr std::string_view kMarkOfUtf8 = "\uFEFF";
  if (text.starts_with(kMarkOfUtf8)) text.remove_prefix(kMarkOfUtf8.size());
  const std::string joined = IsJson(text) ? JoinSurrogates(text) : std::string(text);
  if (const auto directive = FindTagDirective(joined)) {
    return std::unexpected(
        fmt::format("line {}: %TAG directives are not supported", LineAt(joined, *directive)));
  }
  Parser parser(joined);
  Builder builder;
  while (const yaml_event_t* event = parser.Next()) {
    if (event->type == YAML_STREAM_END_EVENT) return std::move(builder).Finish();
    if (auto taken = TakeEvent(*event, builder); !taken)
      return std::unexpected(std::move(taken).error());
  }
  return std::unexpected(parser.Error());
}

bool YamlDocument::empty() const { return nodes_.empty(); }

YamlDocument::Node YamlDocument::root() const {
  HF_CHECK(!empty());
  return {*this, 0};
}

YamlDocument::Node::Kind YamlDocument::Node::kind() const {
  return document_->nodes_[number_].kind;
}

std::string_view YamlDocument::Node::text() const {
  const Stored& node = document_->nodes_[number_];
  HF_CHECK(node.kind == Kind::kScalar);
  return std::string_view(document_->texts_).substr(node.first, node.size);
}

bool YamlDocument::Node::IsNull() const { return document_->nodes_[number_].is_null; }

std::vector<YamlDocument::Node> YamlDocument::Node::items() const {
  const Stored& node = document_->nodes_[number_];
  HF_CHECK(node.kind == Kind::kList);
  std::vector<Node> items;
  for (size_t at = node.first; at < node.first + node.size; ++at)
    items.push_back({*document_, document_->children_[at]});
  return items;
}

std::vector<std::pair<YamlDocument::Node, YamlDocument::Node>> YamlDocument::Node::fields() const {
  const Stored& node = document_->nodes_[number_];
  HF_CHECK(node.kind == Kind::kMap && node.size % 2 == 0);
  const std::vector<uint32_t>& children = document_->children_;
  std::vector<std::pair<Node, Node>> fields;
  for (size_t at = node.first; at < node.first + node.size; at += 2)
    fields.push_back({{*document_, children[at]}, {*document_, children[at + 1]}});
  return fields;
}

size_t YamlDocument::Node::line() const { return document_->nodes_[number_].line; }

}  // namespace holdfast::acl
