#include "engine/commands/json/merge_patch.h"

#include <optional>
#include <ranges>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/commands/json/member_order.h"
#include "holdfast/check.h"

namespace holdfast::commands::documents {
namespace {

struct PatchValue {
  Position position;
  Record record;
};

// Appends the records of the value without its null members, and returns their number.
Result<uint64_t> AppendWithoutNulls(Reader& patch, const PatchValue& value, std::string& codes) {
  Record record = value.record;
  if (record.kind != Kind::kObject) {
    json::AppendRecord(codes, record);
    patch.Rewind(value.position);
    for (uint64_t i = 1; i <= value.record.descendants; ++i) {
      if (!patch.Read(value.position.rank + i, record)) return json::DamagedDocument();
      json::AppendRecord(codes, record);
    }
    return 1 + value.record.descendants;
  }
  json::Children members(value.position, record);
  record.children = record.descendants = 0;
  std::string below;
  for (Record member; !members.AtEnd();) {
    if (!members.Next(patch, member)) return json::DamagedDocument();
    if (member.kind == Kind::kNull) continue;
    ++record.children;
    record.descendants += HF_TRY(AppendWithoutNulls(patch, {members.position(), member}, below));
  }
  json::AppendRecord(codes, record);
  codes += below;
  return 1 + record.descendants;
}

struct PatchMember {
  PatchValue value;
  std::optional<uint64_t> index = {};  // These two are set if the object has the member.
  uint64_t rank = 0;
};

class ObjectMerge {
 public:
  ObjectMerge(Editor& editor, Reader& patch, uint64_t object)
      : editor_(editor), patch_(patch), object_(object) {}

  // Changes the object and its record. Returns how many records it has gained.
  Result<int64_t> Run(const PatchValue& patch) {
    json::Children members(patch.position, patch.record);
    for (Record member; !members.AtEnd();) {
      if (!members.Next(patch_, member)) return json::DamagedDocument();
      members_.push_back({.value = {members.position(), member}});
    }
    HF_TRY_STATUS(FindMembers());
    int64_t added = 0;
    for (const PatchMember* member : std::views::reverse(found_)) {
      if (member->value.record.kind != Kind::kNull) added += HF_TRY(MergeMember(*member));
    }
    HF_TRY_STATUS(editor_.Recount(object_, 0, added));
    return added + HF_TRY(AddAndRemove());
  }

 private:
  Status FindMembers() {
    std::unordered_map<std::string_view, PatchMember*> by_name;
    for (PatchMember& member : members_) by_name[member.value.record.name] = &member;
    json::Children members = HF_TRY(editor_.ChildrenOf(object_));
    for (Record member; !members.AtEnd() && !by_name.empty();) {
      if (!members.Next(editor_.reader(), member)) return json::DamagedDocument();
      const auto named = by_name.extract(member.name);
      if (!named) continue;
      named.mapped()->index = members.index();
      named.mapped()->rank = members.position().rank;
      found_.push_back(named.mapped());
    }
    return {};
  }

  Result<int64_t> MergeMember(const PatchMember& member) {
    const Record old = HF_TRY(editor_.Read(member.rank));
    if (old.kind == Kind::kObject && member.value.record.kind == Kind::kObject)
      return ObjectMerge(editor_, patch_, member.rank).Run(member.value);
    std::string codes;
    const uint64_t records = HF_TRY(AppendWithoutNulls(patch_, member.value, codes));
    editor_.Splice(member.rank, 1 + old.descendants, codes);
    return static_cast<int64_t>(records - 1 - old.descendants);
  }

  Result<int64_t> AddAndRemove() {
    MemberOrder order(HF_TRY(editor_.Read(object_)).children);
    for (const PatchMember& member : members_) {
      const bool is_null = member.value.record.kind == Kind::kNull;
      if (is_null && member.index) order.Remove(*member.index);
      if (is_null || member.index) continue;
      std::string codes;
      const uint64_t records = HF_TRY(AppendWithoutNulls(patch_, member.value, codes));
      order.Append(codes, records);
    }
    return order.Apply(editor_, object_);
  }

  Editor& editor_;
  Reader& patch_;
  const uint64_t object_;
  std::vector<PatchMember> members_;
  std::vector<const PatchMember*> found_;  // They are in the order of the object.
};

}  // namespace

Result<Value> WithoutNullMembers(const Value& patch) {
  Reader reader(patch);
  Value value{.items = {}, .depth = patch.depth};
  value.records = HF_TRY(AppendWithoutNulls(reader, {{}, FirstRecord(patch)}, value.items));
  return value;
}

Status MergeObjects(Editor& editor, const Matches& matches, const Node& node, const Value& patch) {
  const Record first = FirstRecord(patch);
  HF_CHECK(node.kind == Kind::kObject && first.kind == Kind::kObject);
  HF_CHECK(node.depth + patch.depth <= json::kMostDepth);
  Reader reader(patch);
  const int64_t added = HF_TRY(ObjectMerge(editor, reader, node.position.rank).Run({{}, first}));
  return editor.RecountAncestors(matches, node, added);
}

}  // namespace holdfast::commands::documents
