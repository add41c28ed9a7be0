#include "memtable/json/container_editor.h"

#include "holdfast/check.h"
#include "memtable/json/index_writer.h"
#include "memtable/json/inline_vector.h"

namespace holdfast::memtable::json {
namespace {

Result<SizeChange> UnchangedSize(Reader& reader, uint64_t rank) {
  Record record;
  if (!reader.Read(rank, record)) return DamagedDocument();
  return SizeChange{1 + record.descendants, 1 + record.descendants};
}

}  // namespace

Result<ContainerEditor> ContainerEditor::Open(RecordStore& store, uint64_t rank) {
  Record record;
  if (!store.reader().Read(rank, record) || !record.IsContainer()) return DamagedDocument();
  Container container = HF_TRY(Container::Of(rank, record));
  return ContainerEditor(store, std::move(container), record);
}

// The array is about to get an element with children. Its sizes are known without reading it.
void ContainerEditor::IndexFlatArray() {
  if (!container_.HasIndex() && container_.IsFlatArray() &&
      IsWide(Kind::kArray, container_.children) && store_.WantsIndexes())
    AppendSizeEntry(container_.root, {.children = container_.children, .size = 1});
}

// It goes by the records before the edit, because a plan knows only those.
Status ContainerEditor::IndexIfWide() {
  if (container_.LacksHashKey() && store_.WantsIndexes()) {
    changed_ = true;
    return IndexWriter(store_, container_).RebuildTable();
  }
  if (!IsWide(container_.kind, container_.children, records_before_) || container_.HasIndex() ||
      container_.IsFlatArray() || !store_.WantsIndexes())
    return {};
  changed_ = true;
  return IndexWriter(store_, container_).Build();
}

Result<std::optional<ChildRange>> ContainerEditor::FindMember(std::string_view name) {
  HF_TRY_STATUS(IndexIfWide());
  return container_.FindMember(store_.reader(), name);
}

Status ContainerEditor::Resize(uint64_t index, SizeChange change) {
  if (change.before == change.after) return {};
  HF_CHECK(index < container_.children && change.before <= container_.child_records);
  IndexFlatArray();
  changed_ = true;
  container_.child_records += change.after - change.before;
  if (!container_.HasIndex()) return {};
  const SizeEntry size{.children = 1, .size = change.after};
  return IndexWriter(store_, container_).ReplaceSizes(index, 1, {&size, 1});
}

Status ContainerEditor::Replace(const ChildRange& old, uint64_t count, const NewChildren& added) {
  HF_CHECK(old.rank > container_.rank && old.end() <= container_.children_end());
  HF_CHECK(old.index + count <= container_.children && count + added.count > 0);
  store_.Write(old.rank, old.records, added.codes);
  if (added.records > added.count) IndexFlatArray();
  const bool is_large = added.WantIndexes();
  uint64_t records = added.records;
  SizeEntries sizes;
  for (uint64_t i = 0, rank = old.rank; i < added.count && (is_large || container_.HasIndex());
       ++i) {
    const SizeChange size =
        HF_TRY(is_large ? IndexValue(store_, rank) : UnchangedSize(store_.reader(), rank));
    AppendSizes(sizes, 1, size.after);
    records += size.after - size.before;
    rank += size.after;
  }
  if (count == 1 && added.count == 1 && records == old.records) return {};
  changed_ = true;
  container_.children += added.count - count;
  container_.child_records += records - old.records;
  if (!container_.HasIndex()) return {};
  return IndexWriter(store_, container_).ReplaceSizes(old.index, count, sizes);
}

Status ContainerEditor::AddMember(std::string_view name, const NewChildren& member) {
  HF_CHECK(container_.kind == Kind::kObject && member.count == 1);
  HF_TRY_STATUS(Replace({container_.children, container_.children_end(), 0}, 0, member));
  if (!container_.HasIndex()) return {};
  IndexWriter index(store_, container_);
  HF_TRY_STATUS(index.AddName({HashOfMember(container_.hash_key, name), container_.children - 1}));
  return index.ResizeTable();
}

// Inserts a copy of the records at a rank outside them. It holds few of them at a time.
Status ContainerEditor::CopyRecords(uint64_t first, uint64_t count, uint64_t to) {
  constexpr size_t kPartBytes = size_t{64} << 10;
  const bool goes_before = to <= first;
  HF_CHECK(goes_before || to >= first + count);
  std::string codes;
  for (Record record; count > 0; codes.clear()) {
    uint64_t taken = 0;
    for (; taken < count && codes.size() < kPartBytes; ++taken) {
      if (!store_.reader().Read(first + taken, record)) return DamagedDocument();
      AppendRecord(codes, record);
    }
    store_.Write(to, 0, codes);
    first += goes_before ? 2 * taken : taken;
    to += taken;
    count -= taken;
  }
  return {};
}

Status ContainerEditor::MoveLastMember(const ChildRange& last, const ChildRange& replaced) {
  HF_CHECK(replaced.end() <= last.rank && last.end() == container_.children_end());
  if (CopiesMembersBetween(replaced, last)) {
    HF_TRY_STATUS(CopyRecords(replaced.end(), last.rank - replaced.end(), last.end()));
    store_.Write(replaced.rank, last.rank - replaced.rank, {});
  } else {
    HF_TRY_STATUS(CopyRecords(last.rank, last.records, replaced.end()));
    store_.Write(last.end(), last.records, {});
    store_.Write(replaced.rank, replaced.records, {});
  }
  return {};
}

Result<NameEntry> ContainerEditor::NameEntryOf(const ChildRange& member) {
  Record record;
  if (!store_.reader().Read(member.rank, record)) return DamagedDocument();
  return NameEntry{HashOfMember(container_.hash_key, record.name), member.index};
}

Status ContainerEditor::RemoveMember(const ChildRange& member) {
  HF_CHECK(container_.kind == Kind::kObject && member.index < container_.children);
  const ChildRange last = HF_TRY(container_.ChildAt(store_.reader(), container_.children - 1));
  IndexWriter index(store_, container_);
  if (container_.HasIndex()) {
    const NameEntry moved = HF_TRY(NameEntryOf(last));
    const NameEntry removed = HF_TRY(NameEntryOf(member));
    HF_TRY_STATUS(index.MoveName(removed, std::nullopt));
    if (member.index != last.index) HF_TRY_STATUS(index.MoveName(moved, member.index));
  }
  if (member.index == last.index) {
    store_.Write(member.rank, member.records, {});
  } else {
    HF_TRY_STATUS(MoveLastMember(last, member));
  }
  changed_ = true;
  --container_.children;
  container_.child_records -= member.records;
  if (!container_.HasIndex()) return {};
  HF_TRY_STATUS(index.ReplaceSizes(last.index, 1, {}));
  const SizeEntry size{.children = 1, .size = last.records};
  if (last.records != member.records)
    HF_TRY_STATUS(index.ReplaceSizes(member.index, 1, {&size, 1}));
  return index.ResizeTable();
}

void ContainerEditor::SetPrecision(Precision precision) {
  changed_ |= std::exchange(precision_, precision) != precision;
}

Result<SizeChange> ContainerEditor::Finish() {
  HF_TRY_STATUS(IndexIfWide());
  const SizeChange change{records_before_, container_.end() - container_.rank};
  if (!changed_) return change;
  HF_CHECK(container_.HasIndex() || container_.nodes + container_.buckets == 0);
  std::string index;
  if (container_.HasIndex() && (container_.nodes > 0 || !container_.IsFlatArray()))
    index = container_.EncodeIndex();
  Record record = Record::Container(container_.kind, container_.children, change.after - 1);
  record.precision = precision_;
  record.string = index;
  const RecordCode code(record, named_, name_);
  InlineVector<char, 256> bytes;
  code.CopyTo(bytes.Extend(code.size()));
  store_.Write(container_.rank, 1, {bytes.data(), bytes.size()});
  return change;
}

Result<SizeChange> IndexValue(RecordStore& store, uint64_t rank) {
  const SizeChange unchanged = HF_TRY(UnchangedSize(store.reader(), rank));
  if (!IsWide(Kind::kArray, unchanged.before - 1)) return unchanged;
  ContainerEditor editor = HF_TRY(ContainerEditor::Open(store, rank));
  const Container& container = editor.container();
  const bool may_have_wide_child =
      IsWide(Kind::kArray, container.child_records - container.children);
  for (uint64_t i = 0, child = rank + 1; may_have_wide_child && i < container.children; ++i) {
    const SizeChange size = HF_TRY(IndexValue(store, child));
    HF_TRY_STATUS(editor.Resize(i, size));
    child += size.after;
  }
  return editor.Finish();
}

}  // namespace holdfast::memtable::json
