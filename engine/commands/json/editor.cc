#include "engine/commands/json/editor.h"

#include <string>

#include "holdfast/check.h"
#include "memtable/element.h"
#include "memtable/json/numbers.h"

namespace holdfast::commands::documents {
namespace {

// It holds the elements of a record and of those below it.
class Codes {
 public:
  explicit Codes(const Record& first, std::string_view rest = {}) {
    const json::RecordCode code(first);
    char* out = code.CopyTo(bytes_.Extend(code.size() + rest.size()));
    rest.copy(out, rest.size());
  }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  InlineVector<char, 512> bytes_;
};

std::string_view CodesBelowFirst(const Value& value) {
  return std::string_view(value.items).substr(memtable::ElementBytes(value.items.data()));
}

int64_t Difference(uint64_t now, uint64_t before) { return static_cast<int64_t>(now - before); }

}  // namespace

Result<bool> Editor::Exists() const {
  if (document_.state() == KeyState::kOtherType) return Refuse(kNotDocument);
  return document_.state() == KeyState::kDocument;
}

Status Editor::RequireDocument() const {
  if (HF_TRY(Exists())) return {};
  return Refuse(kNoDocument);
}

Reader& Editor::reader() {
  if (!reader_) reader_.emplace(document_.View());
  return *reader_;
}

bool Editor::IsSmall() {
  constexpr uint64_t kFewRecords = 10'000;
  constexpr uint64_t kFewBytes = uint64_t{256} << 10;
  const memtable::Collection* large = document_.View().object();
  return large == nullptr || (!large->HasColdParts() && large->TreeBytes() <= kFewBytes &&
                              large->pages.items() <= kFewRecords);
}

Result<Record> Editor::Read(uint64_t rank) {
  Record record;
  if (!reader().Read(rank, record) || record.descendants >= reader_->size() - rank)
    return json::DamagedDocument();
  return record;
}

// The offset of a node is valid only until the first change.
Result<Record> Editor::Read(const Node& node) {
  if (!changed_) reader().Rewind(node.position);
  return Read(node.position.rank);
}

Result<json::Children> Editor::ChildrenOf(uint64_t rank) {
  const Record container = HF_TRY(Read(rank));
  return json::Children(reader_->position(), container);
}

Result<uint64_t> Editor::RankOfChild(uint64_t container, uint64_t index) {
  Record record = HF_TRY(Read(container));
  HF_CHECK(record.IsContainer() && index <= record.children);
  if (index == record.children) return container + 1 + record.descendants;
  if (record.children == record.descendants) return container + 1 + index;
  json::Children children(reader_->position(), record);
  while (children.next_index() <= index) {
    if (!children.Next(*reader_, record)) return json::DamagedDocument();
  }
  return children.position().rank;
}

void Editor::Reset(const Value& value) {
  reader_.reset();
  changed_ = true;
  added_bytes_ += value.items.size();
  document_.Reset(value);
}

void Editor::Erase() {
  reader_.reset();
  changed_ = true;
  document_.Erase();
}

void Editor::Write(uint64_t first, uint64_t count, std::string_view codes) {
  if (count == 0 && codes.empty()) return;
  reader_.reset();
  changed_ = true;
  document_.Replace(first, count, codes);
}

void Editor::Splice(uint64_t first, uint64_t count, std::string_view codes) {
  added_bytes_ += codes.size();
  Write(first, count, codes);
}

Status Editor::Copy(uint64_t first, uint64_t count, uint64_t to) {
  constexpr size_t kPartBytes = size_t{64} << 10;
  const bool goes_before = to <= first;
  HF_CHECK(goes_before || to >= first + count);
  std::string codes;
  while (count > 0) {
    codes.clear();
    uint64_t taken = 0;
    for (; taken < count && codes.size() < kPartBytes; ++taken)
      json::AppendRecord(codes, HF_TRY(Read(first + taken)));
    Write(to, 0, codes);
    first += goes_before ? 2 * taken : taken;
    to += taken;
    count -= taken;
  }
  return {};
}

// The record is read without a check, because its counts are out of date.
Status Editor::Recount(uint64_t container, int64_t added_children, int64_t added_records,
                       std::optional<Precision> precision) {
  if (added_children == 0 && added_records == 0 && !precision) return {};
  Record record;
  if (!reader().Read(container, record)) return json::DamagedDocument();
  HF_CHECK(record.IsContainer());
  record.children += static_cast<uint64_t>(added_children);
  record.descendants += static_cast<uint64_t>(added_records);
  HF_CHECK(record.children <= record.descendants && record.descendants < reader_->size());
  record.precision = record.children == 0 ? Precision::kNone : precision.value_or(record.precision);
  Write(container, 1, Codes(record).view());
  return {};
}

Status Editor::RecountAncestors(const Matches& matches, const Node& node, int64_t added_records) {
  if (added_records == 0) return {};
  for (const Node* above = matches.ParentOf(node); above != nullptr;
       above = matches.ParentOf(*above))
    HF_TRY_STATUS(Recount(above->position.rank, 0, added_records));
  return {};
}

Status Editor::EditChildren(const Matches& matches, const Node& container, const ChildEdit& edit) {
  HF_CHECK(container.position.rank < edit.first && edit.first <= edit.end);
  const int64_t added = Difference(edit.records, edit.end - edit.first);
  Splice(edit.first, edit.end - edit.first, edit.codes);
  HF_TRY_STATUS(Recount(container.position.rank, edit.added_children, added, edit.precision));
  return RecountAncestors(matches, container, added);
}

Status Editor::Put(const Matches& matches, const Node& node, Record first, std::string_view rest) {
  const Node* parent = matches.ParentOf(node);
  HF_CHECK(parent != nullptr && node.depth < json::kMostDepth + 1);
  std::optional<Precision> widened;
  if (parent->kind == Kind::kArray) {
    const Precision before = HF_TRY(Read(*parent)).precision;
    const Precision after = json::PrecisionWith(before, first);
    if (after != before) widened = after;
  }
  const Record old = HF_TRY(Read(node));
  first.named = old.named;
  first.name = old.name;
  const Codes codes(first, rest);
  return EditChildren(matches, *parent,
                      {.first = node.position.rank,
                       .end = node.position.rank + 1 + old.descendants,
                       .codes = codes.view(),
                       .records = 1 + first.descendants,
                       .precision = widened});
}

Status Editor::ReplaceValue(const Matches& matches, const Node& node, const Value& value) {
  HF_CHECK(node.depth + value.depth <= json::kMostDepth);
  if (node.depth > 0) return Put(matches, node, FirstRecord(value), CodesBelowFirst(value));
  Reset(value);
  return {};
}

Status Editor::ReplaceRecord(const Matches& matches, const Node& node, const Record& record) {
  HF_CHECK(record.descendants == 0 && !record.named);
  if (node.depth > 0) return Put(matches, node, record, {});
  Value value{.items = {}, .records = 1};
  json::AppendRecord(value.items, record);
  Reset(value);
  return {};
}

Status Editor::AddMember(const Matches& matches, const Node& object, std::string_view name,
                         const Value& value) {
  HF_CHECK(object.kind == Kind::kObject && object.depth + value.depth < json::kMostDepth);
  const uint64_t end = object.position.rank + 1 + HF_TRY(Read(object)).descendants;
  Record first = FirstRecord(value);
  first.named = true;
  first.name = name;
  const Codes codes(first, CodesBelowFirst(value));
  return EditChildren(matches, object,
                      {.first = end,
                       .end = end,
                       .added_children = 1,
                       .codes = codes.view(),
                       .records = value.records});
}

}  // namespace holdfast::commands::documents
