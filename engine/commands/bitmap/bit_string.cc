#include "engine/commands/bitmap/bit_string.h"

#include <algorithm>
#include <array>

#include "engine/commands/shared/long_value.h"
#include "engine/commands/string/byte_ranges.h"
#include "engine/config/config.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::commands {

namespace {

// A copy of the bytes that hold up to 64 bits of a string in pages.
struct BitWindow {
  BitWindow(const memtable::Entry& entry, uint64_t offset, int count)
      : first(std::min<uint64_t>(offset / kBitsPerByte, entry.StringLength())),
        size(std::min<uint64_t>(EndOf(offset, count), entry.StringLength()) - first) {
    memtable::CopyFromPages(entry.object()->pages, first, {bytes.data(), size});
  }
  // The offset of the byte behind the last bit.
  static uint64_t EndOf(uint64_t offset, int count) {
    return (offset + static_cast<uint64_t>(count) - 1) / kBitsPerByte + 1;
  }
  std::string_view view() const { return {bytes.data(), size}; }

  const uint64_t first;
  const size_t size;
  std::array<char, sizeof(uint64_t) + 1> bytes{};
};

}  // namespace

BitString::BitString(CommandContext& ctx, memtable::Entry* entry)
    : ctx_(ctx), entry_(entry), paged_(entry != nullptr && entry->object() != nullptr) {
  if (entry != nullptr && !paged_) bytes_ = entry->StringBytes(scratch_);
}

uint64_t BitString::ReadPages(uint64_t offset, int count) const {
  return ReadBits(BitWindow(*entry_, offset, count).view(), offset % kBitsPerByte, count);
}

void BitString::WritePages(uint64_t offset, int count, uint64_t value) {
  BitWindow window(*entry_, offset, count);
  HF_CHECK(window.first + window.size == BitWindow::EndOf(offset, count));
  WriteBits(window.bytes.data(), offset % kBitsPerByte, count, value);
  entry_ = WriteRange(ctx_, entry_, window.first, window.view());
}

void BitString::Resize(size_t size) {
  const auto resized = ctx_.access.ResizeString(ctx_.keys[0], entry_, size);
  entry_ = resized.entry;
  writable_ = resized.bytes;
  bytes_ = {writable_, size};
}

bool BitString::GrowTo(uint64_t offset) {
  const size_t size = offset / kBitsPerByte + 1;
  const size_t length = paged_ ? entry_->StringLength() : bytes_.size();
  if (!RequireMemoryToChange(ctx_, entry_, std::max(size, length))) return false;
  if (size <= length) return true;
  changed_ = true;
  if (paged_) {
    entry_ = WriteRange(ctx_, entry_, size, {});
  } else {
    Resize(size);
  }
  return true;
}

void BitString::Write(uint64_t offset, int count, uint64_t value) {
  const uint64_t mask = ~uint64_t{0} >> (64 - count);
  if (Read(offset, count) == (value & mask)) return;
  changed_ = true;
  if (paged_) return WritePages(offset, count, value);
  HF_DCHECK(BitWindow::EndOf(offset, count) <= bytes_.size());
  if (writable_ == nullptr) Resize(bytes_.size());
  WriteBits(writable_, offset, count, value);
}

void WantBits(PlanContext& plan, uint64_t offset, int count, bool writes) {
  const auto want = writes ? WantBytesToWrite : WantBytes;
  want(plan, offset / kBitsPerByte, BitWindow::EndOf(offset, count));
}

std::optional<uint64_t> BitOffsetArgument(const ArgumentReader& arguments, size_t index,
                                          int field_bits) {
  const std::string_view text = arguments.args()[index];
  const bool counts_fields = field_bits > 0 && text.starts_with('#');
  std::optional<int64_t> offset = ParseInteger(counts_fields ? text.substr(1) : text);
  if (offset && counts_fields) offset = CheckedMul<int64_t>(*offset, field_bits);
  // Limits are checked before the log, never on replay.
  const int64_t limit =
      arguments.replaying() ? INT64_MAX : arguments.config().Integer("proto-max-bulk-len");
  if (offset && *offset >= 0 && *offset / static_cast<int64_t>(kBitsPerByte) < limit)
    return static_cast<uint64_t>(*offset);
  return arguments.Refuse("ERR bit offset is not an integer or out of range");
}

}  // namespace holdfast::commands
