// Changes the records of a JSON document, and keeps the counts of their ancestors right.
//
// An edit moves only the records behind it. A command with several matches therefore edits them
// from the last to the first, and the ranks of those that remain stay valid.
//
// An editor belongs to the thread that has its document. The strings of a record that it returns
// are valid until its next call. Its functions fail only for a key of another type, an absent key
// where they say so, or a damaged document.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/json/document.h"
#include "engine/commands/json/request.h"
#include "holdfast/result.h"

namespace holdfast::commands::documents {

// This replaces the records from `first` to before `end`, which are whole children of a container.
struct ChildEdit {
  uint64_t first = 0;
  uint64_t end = 0;
  int64_t added_children = 0;
  std::string_view codes = {};
  uint64_t records = 0;                     // This is the number of records in `codes`.
  std::optional<Precision> precision = {};  // This is the container's new precision.
};

class Editor {
 public:
  Editor(Document& document, size_t key_argument, Allowance& allowance)
      : document_(document), key_argument_(key_argument), allowance_(allowance) {}

  size_t key_argument() const { return key_argument_; }
  Allowance& allowance() const { return allowance_; }
  bool changed() const { return changed_; }
  uint64_t added_bytes() const { return added_bytes_; }

  Result<bool> Exists() const;
  Status RequireDocument() const;

  // ---- reading; the document exists
  Reader& reader();
  // Whether all of the document is in memory, and one logged command can hold it.
  bool IsSmall();
  Result<Record> Read(uint64_t rank);
  Result<Record> Read(const Node& node);
  Result<json::Children> ChildrenOf(uint64_t rank);
  // The index may be the number of children, which gives the rank behind the container.
  Result<uint64_t> RankOfChild(uint64_t container, uint64_t index);

  // ---- changes that update all ancestors
  void Reset(const Value& value);
  void Erase();
  // These two keep the name of the node. The record has no children.
  Status ReplaceValue(const Matches& matches, const Node& node, const Value& value);
  Status ReplaceRecord(const Matches& matches, const Node& node, const Record& record);
  Status EditChildren(const Matches& matches, const Node& container, const ChildEdit& edit);
  Status AddMember(const Matches& matches, const Node& object, std::string_view name,
                   const Value& value);

  // ---- steps that leave the counts to the caller
  void Splice(uint64_t first, uint64_t count, std::string_view codes);
  // Inserts a copy of the records at a rank outside them. It holds few of them at a time.
  Status Copy(uint64_t first, uint64_t count, uint64_t to);
  Status Recount(uint64_t container, int64_t added_children, int64_t added_records,
                 std::optional<Precision> precision = {});
  Status RecountAncestors(const Matches& matches, const Node& node, int64_t added_records);

 private:
  void Write(uint64_t first, uint64_t count, std::string_view codes);
  Status Put(const Matches& matches, const Node& node, Record first, std::string_view rest);

  Document& document_;
  const size_t key_argument_;
  Allowance& allowance_;
  std::optional<Reader> reader_;
  bool changed_ = false;
  uint64_t added_bytes_ = 0;
};

}  // namespace holdfast::commands::documents
