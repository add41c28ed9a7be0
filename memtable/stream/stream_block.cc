#include "memtable/stream/stream_block.h"

#include <vector>

#include "holdfast/check.h"
#include "memtable/codec/listpack.h"
#include "memtable/stream/stream_record.h"
#include "memtable/types/listpack_size.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kFirstAt = 1;
constexpr size_t kLastAt = kFirstAt + sizeof(StreamId);
constexpr size_t kEntriesAt = kLastAt + sizeof(StreamId);
constexpr size_t kDeletedAt = kEntriesAt + sizeof(uint32_t);
constexpr size_t kListpackAt = kDeletedAt + sizeof(uint32_t);
static_assert(kListpackAt + sizeof(uint32_t) == kBlockBytes);

constexpr uint64_t kEmptyListpack = 7;     // head and end
constexpr uint64_t kSmallNumberBytes = 2;  // in a listpack

char* WriteNumber(char* out, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *out++ = static_cast<char>(number | 0x80);
  *out++ = static_cast<char>(number);
  return out;
}

uint64_t ReadNumber(const char*& in) {
  uint64_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*in++);
    number |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return number;
  }
}

// `listpack` grows by what the element takes there.
char* WriteElement(char* out, std::string_view text, uint64_t& listpack) {
  char* end = ElementCode(text).CopyTo(out);
  listpack += BytesInListpack(out);
  return end;
}

uint64_t NumberInListpack(uint64_t number) {
  return ListpackBytesOfInteger(static_cast<int64_t>(number));
}

// Within one ms the numbers count from the first; else they begin anew.
uint64_t SeqBase(const StreamId& first, uint64_t ms) { return ms == first.ms ? first.seq : 0; }

bool HasNames(const char* names, uint64_t count, std::span<const std::string_view> fields) {
  if (count != fields.size() / 2) return false;
  for (size_t i = 0; i < fields.size(); i += 2) {
    if (!ElementCode(fields[i]).IsAt(names)) return false;
    names += ElementBytes(names);
  }
  return true;
}

// `own_names`: they are not those of the block.
char* WriteEntry(char* out, const StreamId& first, const StreamId& id,
                 std::span<const std::string_view> fields, bool own_names, uint64_t& listpack) {
  const uint64_t count = fields.size() / 2;
  out = WriteNumber(out, id.ms - first.ms);
  out = WriteNumber(out, id.seq - SeqBase(first, id.ms));
  out = WriteNumber(out, own_names ? count : 0);
  listpack +=
      kSmallNumberBytes + NumberInListpack(id.ms - first.ms) + NumberInListpack(id.seq - first.seq);
  if (own_names) listpack += NumberInListpack(count);
  for (size_t i = 0; i < fields.size(); i += 2) {
    if (own_names) out = WriteElement(out, fields[i], listpack);
    out = WriteElement(out, fields[i + 1], listpack);
  }
  constexpr uint64_t kFixedElements = 3;
  listpack += NumberInListpack(kFixedElements + (own_names ? 2 * count + 1 : count));
  return out;
}

// For what is written of an entry, or of a block's names.
size_t RoomFor(std::span<const std::string_view> texts) {
  constexpr size_t kMostHead = 5;
  size_t bytes = 3 * 10;
  for (const std::string_view text : texts) bytes += kMostHead + text.size();
  return bytes;
}

}  // namespace

BlockHeader BlockHeader::Of(std::string_view block) {
  HF_DCHECK(TagOf(block) == RecordTag::kEntries && block.size() > kBlockBytes);
  return {.first = IdAt(block, kFirstAt),
          .last = IdAt(block, kLastAt),
          .entries = FieldAt<uint32_t>(block, kEntriesAt),
          .deleted = FieldAt<uint32_t>(block, kDeletedAt),
          .listpack_bytes = FieldAt<uint32_t>(block, kListpackAt)};
}

void BlockHeader::PutTo(char* block) const {
  PutId(block, kFirstAt, first);
  PutId(block, kLastAt, last);
  PutField(block, kEntriesAt, entries);
  PutField(block, kDeletedAt, deleted);
  PutField(block, kListpackAt, listpack_bytes);
}

uint64_t BlockHeader::ListpackBytes() const {
  return listpack_bytes + NumberInListpack(entries) + NumberInListpack(deleted);
}

BlockReader::BlockReader(std::string_view block)
    : block_(block), header_(BlockHeader::Of(block)), next_(block.data() + kBlockBytes) {
  fields_ = ReadNumber(next_);
  names_ = next_;
  for (uint64_t i = 0; i < fields_; ++i) next_ += ElementBytes(next_);
}

bool BlockReader::Next(StreamEntry& entry) {
  HF_DCHECK(next_ <= block_.data() + block_.size());
  if (next_ == block_.data() + block_.size()) return false;
  entry.at = static_cast<size_t>(next_ - block_.data());
  entry.id.ms = header_.first.ms + ReadNumber(next_);
  entry.id.seq = SeqBase(header_.first, entry.id.ms) + ReadNumber(next_);
  const uint64_t own = ReadNumber(next_);
  entry.fields = own != 0 ? own : fields_;
  entry.names = own != 0 ? nullptr : names_;
  entry.values = next_;
  for (uint64_t left = own != 0 ? 2 * own : fields_; left > 0; --left) next_ += ElementBytes(next_);
  entry.end = static_cast<size_t>(next_ - block_.data());
  return true;
}

std::string EmptyBlock(const StreamId& first, std::span<const std::string_view> names) {
  HF_CHECK(!names.empty());
  std::string block(kBlockBytes + RoomFor(names), '\0');
  block[0] = static_cast<char>(RecordTag::kEntries);
  char* end = WriteNumber(block.data() + kBlockBytes, names.size());
  uint64_t listpack = kEmptyListpack + NumberInListpack(names.size()) + kSmallNumberBytes;
  for (const std::string_view name : names) end = WriteElement(end, name, listpack);
  HF_CHECK(listpack <= UINT32_MAX);
  HF_CHECK(end <= block.data() + block.size());
  block.resize(static_cast<size_t>(end - block.data()));
  const BlockHeader header{
      .first = first, .last = first, .listpack_bytes = static_cast<uint32_t>(listpack)};
  header.PutTo(block.data());
  return block;
}

std::string BlockOf(const StreamId& id, std::span<const std::string_view> fields) {
  std::vector<std::string_view> names;
  for (size_t i = 0; i < fields.size(); i += 2) names.push_back(fields[i]);
  std::string block = EmptyBlock(id, names);
  BlockHeader header = BlockHeader::Of(block);
  block += NextEntry(block, header, id, fields).view();
  header.PutTo(block.data());
  return block;
}

NextEntry::NextEntry(std::string_view block, BlockHeader& header, const StreamId& id,
                     std::span<const std::string_view> fields)
    : bytes_(short_) {
  const bool is_first = header.entries == 0 && header.deleted == 0;
  HF_CHECK((id > header.last || is_first) && !fields.empty() && fields.size() % 2 == 0);
  const size_t room = RoomFor(fields);
  if (room > sizeof(short_)) {
    long_ = std::make_unique_for_overwrite<char[]>(room);
    bytes_ = long_.get();
  }
  const char* names = block.data() + kBlockBytes;
  const uint64_t count = ReadNumber(names);
  uint64_t listpack = header.listpack_bytes;
  const char* end =
      WriteEntry(bytes_, header.first, id, fields, !HasNames(names, count, fields), listpack);
  HF_CHECK(listpack <= UINT32_MAX);
  size_ = static_cast<size_t>(end - bytes_);
  HF_CHECK(size_ <= room);
  header.last = id;
  ++header.entries;
  header.listpack_bytes = static_cast<uint32_t>(listpack);
}

// ---- what comes from outside

namespace {

class BlockChecker {
 public:
  explicit BlockChecker(std::string_view rest) : rest_(rest) {}
  bool AtEnd() const { return rest_.empty(); }
  bool Number(uint64_t& number) {
    number = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      const uint64_t part = byte & 0x7fU;
      if (part << shift >> shift != part) return false;
      number |= part << shift;
      if (byte < 0x80) return byte != 0 || shift == 0;
    }
    return false;
  }
  bool Elements(uint64_t count) {
    if (count > rest_.size()) return false;
    for (; count > 0; --count) {
      const size_t bytes = CheckElement(rest_);
      if (bytes == 0) return false;
      rest_.remove_prefix(bytes);
    }
    return true;
  }

 private:
  std::string_view rest_;
};

}  // namespace

bool CheckBlock(std::string_view block) {
  if (block.size() <= kBlockBytes) return false;
  const BlockHeader header = BlockHeader::Of(block);
  BlockChecker checker(block.substr(kBlockBytes));
  uint64_t fields = 0;
  if (!checker.Number(fields) || fields == 0 || !checker.Elements(fields)) return false;
  uint64_t entries = 0;
  for (StreamId before; !checker.AtEnd(); ++entries) {
    uint64_t ms = 0;
    uint64_t seq = 0;
    uint64_t own = 0;
    if (!checker.Number(ms) || !checker.Number(seq) || !checker.Number(own)) return false;
    if (ms > UINT64_MAX - header.first.ms) return false;
    StreamId id{header.first.ms + ms, seq};
    const uint64_t base = SeqBase(header.first, id.ms);
    if (seq > UINT64_MAX - base) return false;
    id.seq += base;
    if (id > header.last || (entries > 0 && id <= before) || own > block.size()) return false;
    if (!checker.Elements(own != 0 ? 2 * own : fields)) return false;
    before = id;
  }
  return entries == header.entries;
}

}  // namespace holdfast::memtable
