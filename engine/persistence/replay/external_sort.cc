#include "engine/persistence/replay/external_sort.h"

#include <algorithm>
#include <cstring>

#include "aof/format/crc32c.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// A run is a series of blocks, each of which has its size, its checksum and whole records.
constexpr size_t kSortBlockBytes = size_t{8} << 10;
constexpr size_t kSortBlockHeaderBytes = 2 * sizeof(uint32_t);
constexpr size_t kSortWriteBytes = size_t{64} << 10;
// Of a longer record, a run has only the beginning of the name, a file offset and a checksum.
constexpr size_t kMostInlineSortBytes = 1024;
constexpr size_t kSortPrefixBytes = 128;

template <typename Number>
void AppendSortNumber(std::string& out, Number number) {
  out.resize(out.size() + sizeof(number));
  std::memcpy(out.data() + out.size() - sizeof(number), &number, sizeof(number));
}

template <typename Number>
Number TakeSortNumber(const char*& in) {
  Number number;
  std::memcpy(&number, std::exchange(in, in + sizeof(number)), sizeof(number));
  return number;
}

constexpr uint8_t kLongSortLength = UINT8_MAX;

void AppendSortLength(std::string& out, size_t length) {
  HF_CHECK(length <= UINT32_MAX);
  AppendSortNumber(out, static_cast<uint8_t>(std::min<size_t>(length, kLongSortLength)));
  if (length >= kLongSortLength) AppendSortNumber(out, static_cast<uint32_t>(length));
}

size_t TakeSortLength(const char*& in) {
  const auto length = TakeSortNumber<uint8_t>(in);
  return length < kLongSortLength ? length : TakeSortNumber<uint32_t>(in);
}

std::unexpected<Error> SortFileIsDamaged() {
  return MakeError(ErrorCode::kCorruption, "the temporary file of a sort is damaged");
}

}  // namespace

// A record as the buffer and the runs have it.
struct ExternalSort::Stored {
  Stored() = default;
  explicit Stored(const char* begin) {
    const char* in = begin;
    record.key = TakeSortNumber<uint64_t>(in);
    name_bytes = TakeSortLength(in);
    rest_bytes = TakeSortLength(in);
    record.name = {in, IsLong() ? std::min(name_bytes, kSortPrefixBytes) : name_bytes};
    in += record.name.size();
    if (IsLong()) {
      offset = TakeSortNumber<uint64_t>(in);
      checksum = TakeSortNumber<uint32_t>(in);
    } else {
      record.rest = {std::exchange(in, in + rest_bytes), rest_bytes};
    }
    bytes = {begin, in};
  }
  bool IsLong() const { return name_bytes + rest_bytes > kMostInlineSortBytes; }
  bool HasWholeName() const { return record.name.size() == name_bytes; }

  Record record;  // It is incomplete if the record is long.
  size_t name_bytes = 0;
  size_t rest_bytes = 0;
  uint64_t offset = 0;
  uint32_t checksum = 0;
  std::string_view bytes;
};

// It reads a run, or else the buffer.
struct ExternalSort::Cursor {
  Run unread;
  std::string block;
  size_t at = 0;
  std::span<const Slot> slots;
  Stored current;
};

// After an error, the file ends where it did before.
Status ExternalSort::Append(std::span<const std::string_view> parts) {
  if (file_ == nullptr) file_ = HF_TRY(create_file_());
  HF_TRY_STATUS(file_->WriteAt(file_bytes_, parts));
  for (const std::string_view part : parts) file_bytes_ += part.size();
  return {};
}

Status ExternalSort::Add(const Record& record) {
  const uint64_t most_bytes = std::max<uint64_t>(run_bytes_, runs_.size() * kSortBlockBytes);
  if (buffer_.size() + slots_.size() * sizeof(Slot) >= most_bytes) HF_TRY_STATUS(WriteRun());
  const bool is_long = record.name.size() + record.rest.size() > kMostInlineSortBytes;
  const uint64_t offset = file_bytes_;
  const std::string_view body[] = {record.name, record.rest};
  if (is_long) HF_TRY_STATUS(Append(body));
  slots_.push_back({record.key, buffer_.size()});
  AppendSortNumber(buffer_, record.key);
  AppendSortLength(buffer_, record.name.size());
  AppendSortLength(buffer_, record.rest.size());
  if (!is_long) {
    buffer_.append(record.name).append(record.rest);
    return {};
  }
  buffer_ += record.name.substr(0, kSortPrefixBytes);
  AppendSortNumber(buffer_, offset);
  AppendSortNumber(buffer_, aof::Crc32c(aof::Crc32c(0, record.name), record.rest));
  return {};
}

Result<ExternalSort::Record> ExternalSort::Load(const Stored& stored, std::string& body) {
  if (!stored.IsLong()) return stored.record;
  body.resize(stored.name_bytes + stored.rest_bytes);
  if (HF_TRY(file_->ReadAt(stored.offset, body)) != body.size() ||
      aof::Crc32c(0, body) != stored.checksum)
    return SortFileIsDamaged();
  const std::string_view bytes = body;
  return Record{stored.record.key, bytes.substr(0, stored.name_bytes),
                bytes.substr(stored.name_bytes)};
}

int ExternalSort::Compare(const Stored& one, const Stored& other) {
  if (one.record.key != other.record.key) return one.record.key < other.record.key ? -1 : 1;
  if (one.HasWholeName() && other.HasWholeName()) return one.record.name.compare(other.record.name);
  const int order = one.record.name.substr(0, kSortPrefixBytes)
                        .compare(other.record.name.substr(0, kSortPrefixBytes));
  if (order != 0 || !comparison_) return order;
  std::string bodies[2];
  const Result<Record> first = Load(one, bodies[0]);
  const Result<Record> second = Load(other, bodies[1]);
  if (first && second) return first->name.compare(second->name);
  comparison_ = std::unexpected(first ? second.error() : first.error());
  return 0;
}

// A heap sort stays within bounds even if a failed read makes the comparisons inconsistent.
void ExternalSort::SortBuffer() {
  const auto before = [this](const Slot& one, const Slot& other) {
    const int order = Compare(Stored(&buffer_[one.at]), Stored(&buffer_[other.at]));
    return order != 0 ? order < 0 : one.at < other.at;
  };
  std::ranges::sort(slots_, {}, &Slot::key);
  for (auto first = slots_.begin(), end = first; first != slots_.end(); first = end) {
    while (end != slots_.end() && end->key == first->key) ++end;
    std::make_heap(first, end, before);
    std::sort_heap(first, end, before);
  }
}

Status ExternalSort::WriteRun() {
  HF_CHECK(!slots_.empty());
  SortBuffer();
  HF_TRY_STATUS(std::exchange(comparison_, {}));
  const uint64_t begin = file_bytes_;
  std::string blocks;
  std::string block;
  for (auto slot = slots_.begin(); slot != slots_.end(); block.clear()) {
    for (; slot != slots_.end(); ++slot) {
      const std::string_view record = Stored(&buffer_[slot->at]).bytes;
      if (kSortBlockHeaderBytes + block.size() + record.size() > kSortBlockBytes) break;
      block += record;
    }
    HF_CHECK(!block.empty());
    AppendSortNumber(blocks, static_cast<uint32_t>(block.size()));
    AppendSortNumber(blocks, aof::Crc32c(0, block));
    blocks += block;
    if (blocks.size() < kSortWriteBytes && slot != slots_.end()) continue;
    const std::string_view parts[] = {blocks};
    HF_TRY_STATUS(Append(parts));
    blocks.clear();
  }
  runs_.push_back({begin, file_bytes_});
  buffer_.clear();
  slots_.clear();
  return {};
}

Status ExternalSort::ReadBlock(Cursor& cursor) {
  std::string& block = cursor.block;
  block.resize(std::min<uint64_t>(kSortBlockBytes, cursor.unread.end - cursor.unread.begin));
  if (HF_TRY(file_->ReadAt(cursor.unread.begin, block)) != block.size() ||
      block.size() <= kSortBlockHeaderBytes)
    return SortFileIsDamaged();
  const char* in = block.data();
  const auto bytes = TakeSortNumber<uint32_t>(in);
  const auto checksum = TakeSortNumber<uint32_t>(in);
  if (bytes == 0 || bytes > block.size() - kSortBlockHeaderBytes ||
      aof::Crc32c(0, std::string_view(in, bytes)) != checksum)
    return SortFileIsDamaged();
  block.resize(kSortBlockHeaderBytes + bytes);
  cursor.at = kSortBlockHeaderBytes;
  cursor.unread.begin += block.size();
  return {};
}

// Returns false at the end.
Result<bool> ExternalSort::Advance(Cursor& cursor) {
  if (!cursor.slots.empty()) {
    cursor.current = Stored(&buffer_[cursor.slots.front().at]);
    cursor.slots = cursor.slots.subspan(1);
    return true;
  }
  if (cursor.at == cursor.block.size()) {
    if (cursor.unread.begin == cursor.unread.end) return false;
    HF_TRY_STATUS(ReadBlock(cursor));
  }
  cursor.current = Stored(&cursor.block[cursor.at]);
  cursor.at += cursor.current.bytes.size();
  HF_CHECK(cursor.at <= cursor.block.size());
  return true;
}

Status ExternalSort::ForEach(const TakeRecord& take) {
  comparison_ = {};
  SortBuffer();
  std::vector<Cursor> cursors(runs_.size() + 1);
  for (size_t i = 0; i < runs_.size(); ++i) cursors[i].unread = runs_[i];
  cursors.back().slots = slots_;
  std::vector<Cursor*> heap;
  for (Cursor& cursor : cursors) {
    if (HF_TRY(Advance(cursor))) heap.push_back(&cursor);
  }
  const auto after = [this](const Cursor* one, const Cursor* other) {
    const int order = Compare(one->current, other->current);
    return order != 0 ? order > 0 : one > other;
  };
  std::ranges::make_heap(heap, after);
  for (std::string body; !heap.empty();) {
    std::ranges::pop_heap(heap, after);
    HF_TRY_STATUS(std::exchange(comparison_, {}));
    const Record record = HF_TRY(Load(heap.back()->current, body));
    HF_TRY_STATUS(take(record));
    if (HF_TRY(Advance(*heap.back()))) {
      std::ranges::push_heap(heap, after);
    } else {
      heap.pop_back();
    }
  }
  return {};
}

}  // namespace holdfast
