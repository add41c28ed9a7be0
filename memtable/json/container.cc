#include "memtable/json/container.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "holdfast/check.h"
#include "memtable/json/inline_vector.h"

namespace holdfast::memtable::json {
namespace {

// These flags say which counts follow the size of an entry. They are stored on disk.
constexpr uint64_t kEntryHasChildren = 1;
constexpr uint64_t kEntryHasNodes = 2;
constexpr unsigned kEntryFlagBits = 2;
// This byte precedes the key of a hash table. No entry begins with it, because no size is 0.
constexpr char kHashKeyMark = 0;
static_assert(sizeof(HashSeed) == 16);

bool TakeSizeEntry(std::string_view& node, SizeEntry& entry) {
  uint64_t head = 0;
  if (!TakeCount(node, head)) return false;
  entry = {.children = 1, .size = head >> kEntryFlagBits};
  return ((head & kEntryHasChildren) == 0 || TakeCount(node, entry.children)) &&
         ((head & kEntryHasNodes) == 0 || TakeCount(node, entry.nodes));
}

// Returns the entry of a node that has the child, and adds the entries before it to `passed`.
[[gnu::flatten]] std::optional<SizeEntry> FindSizeEntry(std::string_view node, uint64_t index,
                                                        uint64_t all_nodes, SizeEntry& passed) {
  SizeEntry sum = passed;  // A local copy stays in registers.
  for (SizeEntry entry; TakeSizeEntry(node, entry) && entry.nodes <= all_nodes - sum.nodes;) {
    if (index - sum.children < entry.children) {
      passed = sum;
      return entry;
    }
    sum.children += entry.children;
    sum.size += entry.records();
    sum.nodes += entry.nodes;
  }
  return std::nullopt;
}

Result<uint64_t> SearchSizeTree(Reader& reader, const Container& container, uint64_t index) {
  SizeEntry passed;
  std::string_view node = container.root;
  while (const auto entry = FindSizeEntry(node, index, container.nodes, passed)) {
    if (entry->nodes == 0) {
      const uint64_t records = passed.size + (index - passed.children) * entry->size;
      if (records >= container.child_records) break;
      return container.rank + 1 + records;
    }
    node = HF_TRY(ReadIndexRecord(reader, container.children_end() + passed.nodes));
    ++passed.nodes;
  }
  return DamagedDocument();
}

// Collects the positions of the members with this hash. Returns false if the bucket is damaged.
[[gnu::flatten]] bool SearchNameBucket(std::string_view bucket, uint32_t hash,
                                       InlineVector<uint64_t, 4>& positions) {
  for (NameEntry entry; !bucket.empty();) {
    if (!TakeNameEntry(bucket, entry)) return false;
    if (entry.hash == hash) positions.push_back(entry.index);
  }
  return true;
}

// The steps decide whether a command fails, so they must not depend on a random key. With such a
// key, a search pays for a typical bucket, and for the member if it exists.
uint64_t StepsOfNameSearch(const Container& object, size_t bucket_bytes, size_t candidates,
                           std::string_view name, bool found) {
  const uint64_t member_steps = 4 + name.size() / 256;
  if (object.LacksHashKey()) return bucket_bytes / 32 + candidates * member_steps;
  return std::min<uint64_t>(object.children / 6, 4) + (found ? member_steps : 0);
}

// The stored counts are out of date while the container is being edited.
Result<Children> ChildrenOfContainer(Reader& reader, const Container& container) {
  if (Record record; !reader.Read(container.rank, record)) return DamagedDocument();
  return Children(reader.position(), container.children, container.child_records);
}

Result<ChildRange> ReadChild(Reader& reader, const Container& container, uint64_t index,
                             Record& child) {
  if (index >= container.children) return DamagedDocument();
  const uint64_t rank = HF_TRY(container.RankOf(reader, index));
  HF_DCHECK(rank > container.rank && rank < container.children_end());
  if (!reader.Read(rank, child) || child.is_index ||
      child.descendants >= container.children_end() - rank)
    return DamagedDocument();
  return ChildRange{index, rank, 1 + child.descendants};
}

}  // namespace

void AppendSizeEntry(std::string& node, const SizeEntry& entry) {
  HF_CHECK(entry.children > 0 && entry.size > 0);
  AppendCount(node, entry.size << kEntryFlagBits | (entry.children > 1 ? kEntryHasChildren : 0) |
                        (entry.nodes > 0 ? kEntryHasNodes : 0));
  if (entry.children > 1) AppendCount(node, entry.children);
  if (entry.nodes > 0) AppendCount(node, entry.nodes);
}

Result<SizeEntries> DecodeSizeNode(std::string_view node) {
  SizeEntries entries;
  entries.reserve(node.size());
  while (!node.empty()) {
    if (!TakeSizeEntry(node, entries.emplace_back())) return DamagedDocument();
  }
  return entries;
}

bool HasHashKey(const Record& object) {
  std::string_view rest = object.string;
  uint64_t nodes = 0;
  uint64_t buckets = 0;
  return TakeCount(rest, nodes) && TakeCount(rest, buckets) && rest.starts_with(kHashKeyMark);
}

uint32_t HashOfMember(const HashSeed& key, std::string_view name) {
  return static_cast<uint32_t>(KeyedHash(key, name));
}

// This is linear hashing, so the table grows and shrinks by one bucket at a time.
uint64_t BucketOfHash(uint32_t hash, uint64_t buckets) {
  HF_DCHECK(buckets > 0);
  const uint64_t bucket = hash & (std::bit_ceil(buckets) - 1);
  return bucket < buckets ? bucket : bucket - std::bit_floor(bucket);
}

void AppendNameEntry(std::string& bucket, const NameEntry& entry) {
  bucket.append(reinterpret_cast<const char*>(&entry.hash), sizeof(entry.hash));
  AppendCount(bucket, entry.index);
}

bool TakeNameEntry(std::string_view& bucket, NameEntry& entry) {
  if (bucket.size() < sizeof(entry.hash)) return false;
  std::memcpy(&entry.hash, bucket.data(), sizeof(entry.hash));
  bucket.remove_prefix(sizeof(entry.hash));
  return TakeCount(bucket, entry.index);
}

Result<std::string_view> ReadIndexRecord(Reader& reader, uint64_t rank) {
  Record record;
  if (!reader.Read(rank, record) || !record.is_index) return DamagedDocument();
  return record.string;
}

Result<Container> Container::Of(uint64_t rank, const Record& record) {
  Container container{rank, record.kind, record.children, record.descendants};
  if (!record.HasIndex()) return container;
  std::string_view rest = record.string;
  if (!TakeCount(rest, container.nodes) || !TakeCount(rest, container.buckets) || rest.empty() ||
      container.nodes + container.buckets > record.descendants - record.children ||
      (container.buckets > 0) != (record.kind == Kind::kObject))
    return DamagedDocument();
  if (rest.front() == kHashKeyMark) {
    if (container.buckets == 0 || rest.size() <= 1 + sizeof(HashSeed)) return DamagedDocument();
    std::memcpy(&container.hash_key, rest.data() + 1, sizeof(HashSeed));
    rest.remove_prefix(1 + sizeof(HashSeed));
  }
  container.child_records -= container.nodes + container.buckets;
  container.root = rest;
  return container;
}

std::string Container::EncodeIndex() const {
  HF_CHECK(HasIndex());
  std::string index;
  AppendCount(index, nodes);
  AppendCount(index, buckets);
  if (buckets > 0 && !LacksHashKey()) {
    index += kHashKeyMark;
    index.append(reinterpret_cast<const char*>(&hash_key), sizeof(hash_key));
  }
  index += root;
  return index;
}

Result<Container> Container::At(Reader& reader, uint64_t rank) {
  Record record;
  if (!reader.Read(rank, record)) return DamagedDocument();
  return Of(rank, record);
}

Result<uint64_t> Container::RankOf(Reader& reader, uint64_t index) const {
  HF_CHECK(index <= children);
  if (index == children) return children_end();
  if (child_records == children) return rank + 1 + index;
  if (HasIndex()) return SearchSizeTree(reader, *this, index);
  Children all = HF_TRY(ChildrenOfContainer(reader, *this));
  for (Record child; all.next_index() <= index;) {
    if (!all.Next(reader, child)) return DamagedDocument();
  }
  return all.position().rank;
}

Result<ChildRange> Container::ChildAt(Reader& reader, uint64_t index) const {
  Record child;
  return ReadChild(reader, *this, index, child);
}

Result<std::optional<ChildRange>> Container::FindMember(Reader& reader, std::string_view name,
                                                        uint64_t* steps) const {
  HF_CHECK(kind == Kind::kObject);
  Record member;
  if (!HasIndex()) {
    for (Children all = HF_TRY(ChildrenOfContainer(reader, *this)); !all.AtEnd();) {
      if (!all.Next(reader, member)) return DamagedDocument();
      if (member.name == name)
        return ChildRange{all.index(), all.position().rank, 1 + member.descendants};
      all.PassOtherMembers(reader, name);
    }
    return std::nullopt;
  }
  const uint32_t hash = HashOfMember(hash_key, name);
  const std::string_view bucket =
      HF_TRY(ReadIndexRecord(reader, RankOfBucket(BucketOfHash(hash, buckets))));
  InlineVector<uint64_t, 4> candidates;
  if (!SearchNameBucket(bucket, hash, candidates)) return DamagedDocument();
  const size_t bucket_bytes = bucket.size();
  std::optional<ChildRange> found;
  for (size_t i = 0; i < candidates.size() && !found; ++i) {
    const ChildRange child = HF_TRY(ReadChild(reader, *this, candidates[i], member));
    if (member.name == name) found = child;
  }
  if (steps != nullptr)
    *steps += StepsOfNameSearch(*this, bucket_bytes, candidates.size(), name, found.has_value());
  return found;
}

}  // namespace holdfast::memtable::json
