#include "snapshot/names/name_list.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "aof/format/crc32c.h"
#include "holdfast/check.h"
#include "snapshot/compression/row_codec.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/names/listed_row.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kNameBlockBytes = size_t{4} << 10;
constexpr size_t kNameWriteBytes = size_t{64} << 10;
constexpr size_t kBlockCountBytes = 4;

std::string_view BytesOfIndex(const NameList::Index& index) {
  static_assert(std::has_unique_object_representations_v<NameList::Block>);
  return {reinterpret_cast<const char*>(index.data()), index.size() * sizeof(NameList::Block)};
}

rocksdb::IOStatus ReadWholeRange(const rocksdb::FSRandomAccessFile& file, uint64_t at,
                                 std::span<char> to, bool only_cached = false) {
  rocksdb::IOOptions options;
  if (only_cached) options.timeout = kTimeoutOfCachedRead;
  rocksdb::Slice read;
  rocksdb::IOStatus status = file.Read(at, to.size(), options, &read, to.data(), nullptr);
  if (!status.ok()) return status;
  if (read.size() != to.size()) return rocksdb::IOStatus::Corruption("the file is too short");
  if (read.data() != to.data()) std::copy_n(read.data(), read.size(), to.data());
  return status;
}

}  // namespace

NameEntry TakeNameEntry(std::string_view& blocks) {
  ByteParser parser(blocks);
  NameEntry entry;
  uint64_t place_bytes = 0;
  uint64_t row_bytes = 0;
  const bool is_whole = parser.Varint(place_bytes) && parser.Varint(row_bytes) &&
                        parser.Bytes(entry.place, place_bytes) &&
                        parser.Bytes(entry.row, row_bytes);
  HF_CHECK(is_whole);
  blocks = parser.rest();
  return entry;
}

std::optional<NameList::Index> NameList::ReadIndex(rocksdb::FileSystem& disk,
                                                   const std::string& path) {
  uint64_t size = 0;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  std::string end(kBlockCountBytes, '\0');
  uint64_t count = 0;
  if (!disk.GetFileSize(path, {}, &size, nullptr).ok() || size < end.size() ||
      !disk.NewRandomAccessFile(path, {}, &file, nullptr).ok() ||
      !ReadWholeRange(*file, size - end.size(), end).ok() ||
      !ByteParser(end).Fixed(count, end.size()) ||
      count > (size + kNameBlockBytes) / kNameBlockBytes ||
      count * sizeof(Block) > size - end.size())
    return std::nullopt;
  Index index(count);
  const std::span bytes(reinterpret_cast<char*>(index.data()), count * sizeof(Block));
  if (!ReadWholeRange(*file, size - end.size() - bytes.size(), bytes).ok()) return std::nullopt;
  return index;
}

uint32_t NameList::ChecksumOf(const Index& index) {
  return aof::Crc32c(kNameListVersion, BytesOfIndex(index));
}

NameList::NameList(rocksdb::FileSystem& disk, std::string path, Index index)
    : disk_(disk), path_(std::move(path)), index_(std::move(index)) {
  HF_DCHECK(std::ranges::is_sorted(index_, {}, &Block::first_position));
}

uint64_t NameList::disk_bytes() const {
  return StartOf(index_.size()) + BytesOfIndex(index_).size() + kBlockCountBytes;
}

size_t NameList::BlockOf(std::string_view place) const {
  HF_DCHECK(place.size() >= kColdKeyNameOffset);
  const auto later = std::ranges::upper_bound(index_, place, {}, &Block::first_position);
  return static_cast<size_t>(std::max<ptrdiff_t>(later - index_.begin() - 1, 0));
}

std::unique_ptr<rocksdb::FSRandomAccessFile> NameList::Open() const {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  if (is_broken() || !disk_.NewRandomAccessFile(path_, {}, &file, nullptr).ok())
    is_broken_.store(true);
  return file;
}

// It also returns false for a miss of the page cache, which leaves the list intact.
bool NameList::ReadFrom(const rocksdb::FSRandomAccessFile& file, size_t first, size_t end,
                        bool only_cached, std::string& buffer) const {
  HF_CHECK(first < end && end <= index_.size() && end - first <= kMostBlocks);
  const uint32_t start = StartOf(first);
  HF_CHECK(start < StartOf(end));
  buffer.resize(StartOf(end) - start);
  const rocksdb::IOStatus status = ReadWholeRange(file, start, buffer, only_cached);
  if (only_cached && status.IsTimedOut()) return false;
  bool is_intact = status.ok();
  for (size_t block = first; block < end && is_intact; ++block) {
    const std::string_view bytes(&buffer[StartOf(block) - start],
                                 StartOf(block + 1) - StartOf(block));
    is_intact = aof::Crc32c(0, bytes) == index_[block].checksum;
  }
  if (!is_intact) is_broken_.store(true);
  return is_intact;
}

bool NameList::Read(size_t first, size_t end, std::string& buffer) const {
  const auto file = Open();
  return file != nullptr && ReadFrom(*file, first, end, /*only_cached=*/false, buffer);
}

void NameList::Find(std::span<const std::string_view> places, const TakeFound& take) const {
  HF_DCHECK(std::ranges::is_sorted(places));
  if (index_.empty()) return;
  // Neighbouring blocks are read at once.
  struct Part {
    size_t first_block, end_block, first_place, end_place;
  };
  std::vector<Part> parts;
  for (size_t i = 0; i < places.size(); ++i) {
    const size_t block = BlockOf(places[i]);
    if (parts.empty() || block > parts.back().end_block ||
        block >= parts.back().first_block + kMostBlocks)
      parts.push_back({block, block, i, i});
    parts.back().end_block = block + 1;
    parts.back().end_place = i + 1;
  }
  const auto file = Open();
  std::string buffer;
  const auto search = [&](const Part& part, bool only_cached) {
    if (is_broken() || !ReadFrom(*file, part.first_block, part.end_block, only_cached, buffer))
      return is_broken();
    size_t i = part.first_place;
    for (std::string_view rest = buffer; !rest.empty() && i < part.end_place;) {
      const NameEntry entry = TakeNameEntry(rest);
      for (; i < part.end_place && places[i] <= entry.place; ++i) {
        if (places[i] == entry.place) take(i, entry.row);
      }
    }
    return true;
  };
  ReadTogether(
      parts.size(), [&](size_t i) { return search(parts[i], /*only_cached=*/true); },
      [&](size_t i) { search(parts[i], /*only_cached=*/false); });
}

NameListWriter::NameListWriter(rocksdb::FileSystem& disk, const RowCodec& codec, std::string path)
    : disk_(disk), codec_(codec), path_(std::move(path)) {
  if (!disk_.NewWritableFile(path_, {}, &file_, nullptr).ok()) file_.reset();
}

NameListWriter::~NameListWriter() {
  if (!is_finished_) disk_.DeleteFile(path_, {}, nullptr).PermitUncheckedError();
}

void NameListWriter::Add(std::string_view place, std::optional<std::string_view> stored) {
  HF_CHECK(!is_finished_);
  if (file_ == nullptr || (!index_.empty() && place == last_place_)) return;
  if (!DecodeColdKey(place) || place < last_place_) return file_.reset();
  row_.clear();
  if (stored) {
    std::string scratch;
    const Result<ColdRow> row = codec_.DecodeHeader(*stored, scratch);
    if (!row) return file_.reset();
    AppendListedRow(row_, {.row = *row, .stored_bytes = stored->size()});
  }
  const std::string_view position = place.substr(0, kColdKeyNameOffset);
  if (index_.empty() ||
      (buffer_.size() - block_at_ >= kNameBlockBytes && !last_place_.starts_with(position))) {
    EndBlock();
    std::ranges::copy(position, index_.emplace_back().first.begin());
  }
  AppendVarint(buffer_, place.size());
  AppendVarint(buffer_, row_.size());
  buffer_.append(place).append(row_);
  last_place_ = place;
}

void NameListWriter::EndBlock() {
  if (index_.empty()) return;
  HF_CHECK(block_at_ < buffer_.size());
  const uint64_t end = written_bytes_ + buffer_.size();
  if (end > UINT32_MAX) file_.reset();
  index_.back().end = static_cast<uint32_t>(end);
  index_.back().checksum = aof::Crc32c(0, std::string_view(buffer_).substr(block_at_));
  if (buffer_.size() >= kNameWriteBytes) WriteBuffer();
  block_at_ = buffer_.size();
}

void NameListWriter::WriteBuffer() {
  if (file_ != nullptr && !file_->Append(buffer_, {}, nullptr).ok()) file_.reset();
  written_bytes_ += buffer_.size();
  buffer_.clear();
}

std::optional<NameList::Index> NameListWriter::Finish() {
  HF_CHECK(!is_finished_);
  EndBlock();
  buffer_ += BytesOfIndex(index_);
  AppendFixed(buffer_, index_.size(), kBlockCountBytes);
  WriteBuffer();
  is_finished_ = file_ != nullptr && file_->Close({}, nullptr).ok();
  file_.reset();
  if (!is_finished_) return std::nullopt;
  index_.shrink_to_fit();
  return std::move(index_);
}

}  // namespace holdfast::snapshot
