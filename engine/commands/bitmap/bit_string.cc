#include "engine/commands/bitmap/bit_string.h"

#include <algorithm>

#include "engine/commands/shared/long_value.h"
#include "engine/config/config.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::commands {

BitString::BitString(CommandContext& ctx, memtable::Entry* entry) : ctx_(ctx), entry_(entry) {
  if (entry != nullptr) bytes_ = entry->StringBytes(scratch_);
}

void BitString::Resize(size_t size) {
  const auto resized = ctx_.access.ResizeString(ctx_.keys[0], entry_, size);
  entry_ = resized.entry;
  writable_ = resized.bytes;
  bytes_ = {writable_, size};
}

bool BitString::GrowTo(uint64_t offset) {
  const size_t size = offset / kBitsPerByte + 1;
  if (!RequireMemoryToChange(ctx_, entry_, std::max(size, bytes_.size()))) return false;
  if (size > bytes_.size()) Resize(size);
  return true;
}

void BitString::Write(uint64_t offset, int count, uint64_t value) {
  HF_DCHECK((offset + static_cast<uint64_t>(count) - 1) / kBitsPerByte < bytes_.size());
  const uint64_t mask = ~uint64_t{0} >> (64 - count);
  if (Read(offset, count) == (value & mask)) return;
  if (writable_ == nullptr) Resize(bytes_.size());
  WriteBits(writable_, offset, count, value);
}

std::optional<uint64_t> BitOffsetArgument(CommandContext& ctx, size_t index, int field_bits) {
  const std::string_view text = ctx.args[index];
  const bool counts_fields = field_bits > 0 && text.starts_with('#');
  std::optional<int64_t> offset = ParseInteger(counts_fields ? text.substr(1) : text);
  if (offset && counts_fields) offset = CheckedMul<int64_t>(*offset, field_bits);
  // Limits are checked before the log, never on replay.
  const int64_t limit =
      ctx.access.replaying() ? INT64_MAX : ctx.services.config->Integer("proto-max-bulk-len");
  if (offset && *offset >= 0 && *offset / static_cast<int64_t>(kBitsPerByte) < limit)
    return static_cast<uint64_t>(*offset);
  ctx.reply.Error("ERR bit offset is not an integer or out of range");
  return std::nullopt;
}

}  // namespace holdfast::commands
