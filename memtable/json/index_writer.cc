#include "memtable/json/index_writer.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/check.h"

namespace holdfast::memtable::json {
namespace {

constexpr uint64_t kMostSizeEntries = 48;
constexpr uint64_t kSizeEntriesAfterSplit = 36;
constexpr uint64_t kMostNamesPerBucket = 24;  // This limits the average.

uint64_t NodesForEntries(uint64_t entries) {
  return entries <= kMostSizeEntries ? 1 : (entries - 1) / kSizeEntriesAfterSplit + 1;
}

// The result differs from `buckets` by at most 1.
uint64_t BucketsForMembers(uint64_t buckets, uint64_t members) {
  if (members > buckets * kMostNamesPerBucket) return buckets + 1;
  return members <= (buckets - 1) * kMostNamesPerBucket / 2 ? buckets - 1 : buckets;
}

// Returns the bucket from which this one is split, and into which it is merged.
uint64_t ParentBucket(uint64_t bucket) { return bucket - std::bit_floor(bucket); }

void AddToNameTable(std::span<std::string> table, const NameEntry& entry) {
  AppendNameEntry(table[BucketOfHash(entry.hash, table.size())], entry);
}

std::string EncodeSizeNode(std::span<const SizeEntry> entries) {
  HF_CHECK(entries.size() <= kMostSizeEntries);
  std::string node;
  for (const SizeEntry& entry : entries) AppendSizeEntry(node, entry);
  return node;
}

// Appends the sizes of the children from `first` to before `end`.
void CopySizes(std::span<const SizeEntry> leaf, uint64_t first, uint64_t end, SizeEntries& out) {
  uint64_t before = 0;
  for (const SizeEntry& entry : leaf) {
    const uint64_t from = std::max(first, before);
    before += entry.children;
    if (from >= end) return;
    if (from < before) AppendSizes(out, std::min(end, before) - from, entry.size);
  }
}

}  // namespace

void AppendSizes(SizeEntries& leaf, uint64_t children, uint64_t size) {
  if (leaf.empty() || leaf.back().size != size) leaf.push_back({.size = size});
  leaf.back().children += children;
}

void IndexWriter::Put(uint64_t rank, uint64_t replaced, std::string_view bytes) {
  HF_CHECK(rank >= container_.children_end());
  std::string code;
  AppendRecord(code, {.kind = Kind::kString, .is_index = true, .string = bytes});
  store_.Write(rank, replaced, code);
}

Status IndexWriter::Build() {
  constexpr size_t kBatchEntries = 4096;
  HF_CHECK(!container_.HasIndex() && container_.children > 0 && container_.buckets == 0);
  const bool has_names = container_.kind == Kind::kObject;
  std::vector<std::string> table(has_names ? container_.children / kMostNamesPerBucket + 1 : 0);
  if (has_names) container_.hash_key = store_.NewHashKey();
  SizeEntries sizes;
  uint64_t stored = 0;
  uint64_t rank = container_.rank + 1;
  Record child;
  for (uint64_t index = 0; index < container_.children; ++index) {
    if (!store_.reader().Read(rank, child)) return DamagedDocument();
    rank += 1 + child.descendants;
    if (has_names) AddToNameTable(table, {HashOfMember(container_.hash_key, child.name), index});
    AppendSizes(sizes, 1, 1 + child.descendants);
    if (sizes.size() < kBatchEntries && index + 1 < container_.children) continue;
    HF_TRY_STATUS(ReplaceSizes(std::exchange(stored, index + 1), 0, sizes));
    sizes.clear();
  }
  if (rank != container_.children_end()) return DamagedDocument();
  for (std::string& bucket : table) {
    Put(container_.end(), 0, std::exchange(bucket, {}));
    ++container_.buckets;
  }
  return {};
}

Status IndexWriter::RebuildTable() {
  HF_CHECK(container_.kind == Kind::kObject && container_.buckets > 0);
  container_.hash_key = store_.NewHashKey();
  std::vector<std::string> table(container_.buckets);
  uint64_t rank = container_.rank + 1;
  Record member;
  for (uint64_t index = 0; index < container_.children; ++index) {
    if (!store_.reader().Read(rank, member)) return DamagedDocument();
    rank += 1 + member.descendants;
    AddToNameTable(table, {HashOfMember(container_.hash_key, member.name), index});
  }
  if (rank != container_.children_end()) return DamagedDocument();
  for (uint64_t bucket = 0; bucket < table.size(); ++bucket)
    Put(container_.RankOfBucket(bucket), 1, std::exchange(table[bucket], {}));
  return {};
}

// Writes the entries as one node or several, each before its subtrees, and adds those nodes to
// their parent. Returns the rank behind the last subtree.
uint64_t IndexWriter::PutNodes(std::span<const SizeEntry> entries, uint64_t rank, uint64_t replaced,
                               SizeEntries& parent) {
  HF_CHECK(!entries.empty());
  for (uint64_t nodes = NodesForEntries(entries.size()); nodes > 0; --nodes) {
    const std::span<const SizeEntry> own = entries.first(entries.size() / nodes);
    entries = entries.subspan(own.size());
    Put(rank, std::exchange(replaced, 0), EncodeSizeNode(own));
    SizeEntry sum{.nodes = 1};
    for (const SizeEntry& entry : own) {
      sum.children += entry.children;
      sum.size += entry.records();
      sum.nodes += entry.nodes;
    }
    parent.push_back(sum);
    rank += sum.nodes;
  }
  return rank;
}

// Returns the new entries of a node whose subtrees begin at `rank`. Empty nodes are removed, but
// thin ones are not merged, so that an edit touches only the nodes on its path.
Result<SizeEntries> IndexWriter::EditNode(std::string_view node, uint64_t rank, SizeEdit edit) {
  const SizeEntries entries = HF_TRY(DecodeSizeNode(node));
  SizeEntries edited;
  edited.reserve(entries.size() + 2);
  if (entries.empty() || entries.front().nodes == 0) {
    CopySizes(entries, 0, edit.first, edited);
    CopySizes(edit.added, 0, UINT64_MAX, edited);
    CopySizes(entries, edit.end, UINT64_MAX, edited);
    return edited;
  }
  for (const SizeEntry& entry : entries) {
    SizeEdit part{std::min(edit.first, entry.children), std::min(edit.end, entry.children), {}};
    if (edit.first < entry.children || &entry == &entries.back()) std::swap(part.added, edit.added);
    edit.first -= part.first;
    edit.end -= part.end;
    if (part.added.empty() && part.first == part.end) {
      edited.push_back(entry);
      rank += entry.nodes;
    } else if (part.added.empty() && part.end - part.first == entry.children) {
      store_.Write(rank, entry.nodes, {});
    } else {
      const std::string_view child = HF_TRY(ReadIndexRecord(store_.reader(), rank));
      const SizeEntries below = HF_TRY(EditNode(child, rank + 1, part));
      rank = PutNodes(below, rank, 1, edited);
    }
  }
  HF_CHECK(edit.end == 0 && edit.added.empty());
  return edited;
}

Status IndexWriter::ReplaceSizes(uint64_t first, uint64_t count, std::span<const SizeEntry> added) {
  const uint64_t rank = container_.children_end();
  SizeEntries root = HF_TRY(EditNode(container_.root, rank, {first, first + count, added}));
  while (root.size() > kMostSizeEntries) {
    const SizeEntries below = std::exchange(root, {});
    PutNodes(below, rank, 0, root);
  }
  container_.root = EncodeSizeNode(root);
  container_.nodes = 0;
  for (const SizeEntry& entry : root) container_.nodes += entry.nodes;
  return {};
}

Status IndexWriter::AddName(const NameEntry& entry) {
  const uint64_t rank = container_.RankOfBucket(BucketOfHash(entry.hash, container_.buckets));
  std::string bucket(HF_TRY(ReadIndexRecord(store_.reader(), rank)));
  AppendNameEntry(bucket, entry);
  Put(rank, 1, bucket);
  return {};
}

Status IndexWriter::MoveName(const NameEntry& entry, std::optional<uint64_t> to) {
  const uint64_t rank = container_.RankOfBucket(BucketOfHash(entry.hash, container_.buckets));
  const std::string_view bucket = HF_TRY(ReadIndexRecord(store_.reader(), rank));
  std::string_view rest = bucket;
  NameEntry found;
  for (size_t at = 0; TakeNameEntry(rest, found); at = bucket.size() - rest.size()) {
    if (found.index != entry.index) continue;
    HF_DCHECK(found.hash == entry.hash);
    std::string edited(bucket.substr(0, at));
    if (to) AppendNameEntry(edited, {entry.hash, *to});
    Put(rank, 1, edited.append(rest));
    return {};
  }
  return DamagedDocument();
}

Status IndexWriter::ResizeTable() {
  HF_CHECK(container_.buckets > 0);
  const uint64_t buckets = BucketsForMembers(container_.buckets, container_.children);
  if (buckets == container_.buckets) return {};
  const uint64_t last = std::min(buckets, container_.buckets);
  const uint64_t last_rank = container_.RankOfBucket(last);
  const uint64_t parent_rank = container_.RankOfBucket(ParentBucket(last));
  std::string_view rest = HF_TRY(ReadIndexRecord(store_.reader(), parent_rank));
  std::string kept;
  if (buckets > container_.buckets) {
    std::string moved;
    for (NameEntry entry; !rest.empty();) {
      if (!TakeNameEntry(rest, entry)) return DamagedDocument();
      AppendNameEntry(BucketOfHash(entry.hash, buckets) == last ? moved : kept, entry);
    }
    Put(last_rank, 0, moved);
  } else {
    kept = rest;
    kept += HF_TRY(ReadIndexRecord(store_.reader(), last_rank));
    store_.Write(last_rank, 1, {});
  }
  if (buckets > 0) Put(parent_rank, 1, kept);
  container_.buckets = buckets;
  return {};
}

Result<bool> ReadSizesToEdit(Reader& reader, const Container& container, uint64_t index,
                             uint64_t added) {
  uint64_t parent_entries = 0;
  SizeEntries entries = HF_TRY(DecodeSizeNode(container.root));
  for (uint64_t rank = container.children_end(); !entries.empty() && entries[0].nodes > 0; ++rank) {
    parent_entries = entries.size();
    for (size_t i = 0; i + 1 < entries.size() && index >= entries[i].children; ++i) {
      index -= entries[i].children;
      rank += entries[i].nodes;
    }
    const std::string_view node = HF_TRY(ReadIndexRecord(reader, rank));
    entries = HF_TRY(DecodeSizeNode(node));
  }
  // An edit can divide one entry into three.
  const uint64_t leaves = NodesForEntries(entries.size() + 2 + added);
  if (parent_entries > 0) return parent_entries - 1 + leaves <= kMostSizeEntries;
  return leaves == 1 || index == container.children;
}

Status ReadBucketsToResize(Reader& reader, const Container& object, uint64_t members) {
  HF_CHECK(object.buckets > 0);
  const uint64_t buckets = BucketsForMembers(object.buckets, members);
  if (buckets == object.buckets) return {};
  for (const uint64_t bucket :
       {ParentBucket(std::min(buckets, object.buckets)), object.buckets - 1})
    HF_TRY(ReadIndexRecord(reader, object.RankOfBucket(bucket)));
  return {};
}

}  // namespace holdfast::memtable::json
