// One YAML or JSON document as a tree of nodes, built from the events of libyaml or of the JSON
// parser (json_document.h). One thread uses it. An error is one line and names the line of the
// text.
//
// The work and the memory for any text are bounded by the limits below. Tags that would change the
// meaning of a value are refused, because nothing here interprets them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::acl {

class YamlDocument {
 public:
  // libyaml's scanner takes time in proportion to the depth for every token.
  static constexpr size_t kMostLevels = 16;
  // The size of a document is that of its texts plus kBytesPerNode for each node. An alias counts
  // as much as the node that it repeats.
  static constexpr size_t kMostBytes = size_t{32} << 20;
  static constexpr size_t kBytesPerNode = 8;

  // A view of a node; valid as long as the document. The same node may stand in several places.
  class Node {
   public:
    enum class Kind : uint8_t { kScalar, kList, kMap };
    Kind kind() const;
    std::string_view text() const;  // of a scalar
    // Whether there is nothing, or null without quotes: what a comment leaves, too.
    bool IsNull() const;
    std::vector<Node> items() const;
    std::vector<std::pair<Node, Node>> fields() const;
    size_t line() const;  // from 1

   private:
    friend class YamlDocument;
    Node(const YamlDocument& document, uint32_t number) : document_(&document), number_(number) {}
    const YamlDocument* document_;
    uint32_t number_;
  };

  class Builder;

  static std::expected<YamlDocument, std::string> Parse(std::string_view text);
  bool empty() const;
  Node root() const;

 private:
  struct Stored {
    Node::Kind kind;
    bool is_null;
    uint32_t line;
    uint32_t first;  // in texts_ for a scalar, in children_ for a list or map
    uint32_t size;
  };

  YamlDocument() = default;

  std::deque<Stored> nodes_;  // the first one is the root
  std::string texts_;
  std::vector<uint32_t> children_;  // node numbers; in a map, keys and values alternate
};

// Builds a document from one node after another, and enforces the limits. It must not be used after
// an error.
class YamlDocument::Builder {
 public:
  using Step = std::expected<void, std::string>;

  // The line of the nodes and errors that follow, from 1.
  void set_line(size_t line) { line_ = static_cast<uint32_t>(line); }
  bool empty() const { return document_.empty(); }

  Step AddScalar(std::string_view text, bool is_null, std::string_view anchor_name = {});
  Step AddAlias(std::string_view name);
  // Begins a list or a map, which Close ends.
  Step Open(Node::Kind kind, std::string_view anchor_name = {});
  void Close();
  Step Refuse(std::string_view why) const;
  YamlDocument Finish() && { return std::move(document_); }

 private:
  struct Anchor {
    uint32_t node = 0;
    size_t bytes = 0;  // zero until the node is complete
  };
  // A node that has begun and is not complete yet.
  struct Level {
    uint32_t node;
    size_t bytes_before;
    Anchor* anchor;  // may be null
    std::vector<uint32_t> children;
  };

  Step Count(size_t bytes);
  Step Begin(const Stored& stored, std::string_view anchor_name);
  void End();

  YamlDocument document_;
  std::map<std::string, Anchor> anchors_;
  std::vector<Level> levels_;
  size_t bytes_ = 0;
  uint32_t line_ = 0;
};

}  // namespace holdfast::acl
