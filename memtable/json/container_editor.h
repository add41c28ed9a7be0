// Changes the children of one array or object, and keeps its counts and its index right.
//
// An edit moves only the records behind it. The caller passes the result of Finish to the editor of
// the parent. A wide container that has no index gets one when it is edited, which also converts
// the documents of version 0.4.0. A hash table without a key is rebuilt at the same moments.
//
// An editor lives on the stack of the store's thread, and fails only if the document is damaged.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/result.h"
#include "memtable/json/container.h"
#include "memtable/json/record_store.h"
#include "memtable/pack_limits.h"

namespace holdfast::memtable::json {

// The numbers of records of a value before and after an edit.
struct SizeChange {
  uint64_t before = 0;
  uint64_t after = 0;
};

// Whole values that follow each other.
struct NewChildren {
  std::string_view codes = {};
  uint64_t count = 0;
  uint64_t records = 0;

  // Values that would fit into a pack are searched quickly, and get no index until they are edited.
  bool WantIndexes() const {
    return records > count && !FitsPack(ValueType::kJson, records, codes.size());
  }
};

class ContainerEditor {
 public:
  static Result<ContainerEditor> Open(RecordStore& store, uint64_t rank);

  const Container& container() const { return container_; }
  Result<std::optional<ChildRange>> FindMember(std::string_view name);

  // Call this directly after a child has been changed by an editor of its own.
  Status Resize(uint64_t index, SizeChange change);
  // Replaces `count` children, which have the records of `old`. In an object, it can only replace
  // one member by another with the same name.
  Status Replace(const ChildRange& old, uint64_t count, const NewChildren& added);
  // These keep Redis's order: a new member goes to the end, and the last member takes the place of
  // one that is removed.
  Status AddMember(std::string_view name, const NewChildren& member);
  Status RemoveMember(const ChildRange& member);
  void SetPrecision(Precision precision);

  // Writes the container's record.
  Result<SizeChange> Finish();

 private:
  ContainerEditor(RecordStore& store, Container container, const Record& record)
      : store_(store),
        container_(std::move(container)),
        name_(record.name),
        named_(record.named),
        precision_(record.precision),
        records_before_(1 + record.descendants) {}

  void IndexFlatArray();
  Status IndexIfWide();
  Status CopyRecords(uint64_t first, uint64_t count, uint64_t to);
  Status MoveLastMember(const ChildRange& last, const ChildRange& replaced);
  Result<NameEntry> NameEntryOf(const ChildRange& member);

  RecordStore& store_;
  Container container_;
  std::string name_;
  bool named_;
  Precision precision_;
  uint64_t records_before_;
  bool changed_ = false;
};

// Gives an index to each wide container of the value at that rank.
Result<SizeChange> IndexValue(RecordStore& store, uint64_t rank);

// When a member is removed, either the last member is copied into its place, or the members between
// the two are copied behind the last one. Returns true if the second way copies fewer records.
inline bool CopiesMembersBetween(const ChildRange& removed, const ChildRange& last) {
  return last.rank - removed.end() < last.records;
}

}  // namespace holdfast::memtable::json
