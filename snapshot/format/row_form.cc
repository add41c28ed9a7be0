#include "snapshot/format/row_form.h"

#include <fmt/core.h>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

// Stored on disk: these are the parts of the first byte.
constexpr uint8_t kPackedBit = 0x80;
constexpr int kPackedMethodShift = 5;
constexpr uint8_t kPackedMethodMask = 3;
constexpr uint8_t kPackedRawOrFieldsExpire = 0x10;
constexpr uint8_t kPackedExpires = 0x08;
constexpr uint8_t kPackedTypeMask = 0x07;

// Returns what follows the name, if the row begins with one. It is empty if the name is invalid.
std::string_view AfterRowName(std::string_view stored, std::string_view& name) {
  if (!stored.starts_with('\xff')) return stored;
  ByteParser parser(stored.substr(1));
  uint64_t size = 0;
  if (!parser.Varint(size) || !parser.Bytes(name, size) || !IsCut(name)) return {};
  return parser.rest();
}

std::unexpected<Error> BadPackedRow(std::string_view what) {
  return MakeError(ErrorCode::kCorruption, fmt::format("a packed cold row with {}", what));
}

Status ParseFirstByte(uint8_t first, PackedRow& packed) {
  ColdHeader& header = packed.row.header;
  packed.method = static_cast<RowMethod>(first >> kPackedMethodShift & kPackedMethodMask);
  if (packed.method > RowMethod::kZstd) return BadPackedRow("an unknown compression");
  const auto type = memtable::TypeOfStoredCode(first & kPackedTypeMask);
  if (!type || !RowOf(*type).packs_rows) return BadPackedRow("an unknown type");
  header.type = *type;
  if ((first & kPackedRawOrFieldsExpire) == 0) return {};
  header.raw_string = IsPlainBytes(header.type);
  header.fields_expire = header.type == memtable::ValueType::kHash;
  if (!header.raw_string && !header.fields_expire) return BadPackedRow("unknown flags");
  return {};
}

}  // namespace

bool IsPackedRow(std::string_view stored) {
  std::string_view name;
  const std::string_view rest = AfterRowName(stored, name);
  return !rest.empty() && (static_cast<uint8_t>(rest.front()) & kPackedBit) != 0;
}

Result<PackedRow> ParsePackedRow(std::string_view stored) {
  PackedRow packed;
  ColdHeader& header = packed.row.header;
  ByteParser parser(AfterRowName(stored, packed.row.name));
  uint64_t first = 0;
  uint64_t rank = 0;
  HF_CHECK(parser.Fixed(first, 1) && (first & kPackedBit) != 0);
  HF_TRY_STATUS(ParseFirstByte(static_cast<uint8_t>(first), packed));
  if (!parser.Fixed(rank, 1)) return BadPackedRow("too few bytes");
  header.rank = static_cast<uint8_t>(rank);
  if ((first & kPackedExpires) != 0) {
    uint64_t expiry_ms = 0;
    if (!parser.Fixed(expiry_ms) || expiry_ms > INT64_MAX)
      return BadPackedRow("an invalid expiration time");
    header.expiry_ms = static_cast<UnixMs>(expiry_ms);
  }
  if (!parser.Varint(header.payload_bytes) || header.payload_bytes == 0 ||
      header.payload_bytes > kInlineBytes)
    return BadPackedRow("an invalid length");
  header.size = header.payload_bytes;
  if (!IsPlainBytes(header.type) &&
      (!parser.Varint(header.size) ||
       (header.size == 0 && header.type != memtable::ValueType::kStream)))
    return BadPackedRow("an invalid size");
  uint64_t dictionary = 0;
  if (packed.method == RowMethod::kZstd && (!parser.Varint(dictionary) || dictionary > UINT32_MAX))
    return BadPackedRow("an invalid dictionary ID");
  packed.dictionary = static_cast<uint32_t>(dictionary);
  packed.row.payload = parser.rest();
  if (packed.method == RowMethod::kDeferred && parser.rest().size() != header.payload_bytes)
    return BadPackedRow("a value of the wrong length");
  return packed;
}

bool CanBePacked(const ColdHeader& header) {
  return header.value_id == 0 && header.payload_bytes != 0 && !header.integer &&
         (!header.raw_string || IsPlainBytes(header.type)) && RowOf(header.type).packs_rows;
}

void AppendPackedHeader(std::string& out, const ColdRow& row, RowMethod method,
                        uint32_t dictionary) {
  const ColdHeader& header = row.header;
  HF_CHECK(CanBePacked(header) && header.payload_bytes == row.payload.size());
  HF_CHECK(dictionary == 0 || method == RowMethod::kZstd);
  HF_CHECK(header.expiry_ms == memtable::kNoExpiry || header.expiry_ms >= 0);
  HF_CHECK(!header.fields_expire || header.type == memtable::ValueType::kHash);
  if (!row.name.empty()) AppendRowName(out, row.name);
  const bool expires = header.expiry_ms != memtable::kNoExpiry;
  uint64_t first = RowOf(header.type).stored_code;
  first |= kPackedBit | uint64_t{static_cast<uint8_t>(method)} << kPackedMethodShift;
  if (expires) first |= kPackedExpires;
  if (header.raw_string || header.fields_expire) first |= kPackedRawOrFieldsExpire;
  AppendFixed(out, first, 1);
  AppendFixed(out, header.rank, 1);
  if (expires) AppendFixed(out, static_cast<uint64_t>(header.expiry_ms));
  AppendVarint(out, header.payload_bytes);
  if (!IsPlainBytes(header.type)) AppendVarint(out, header.size);
  if (method == RowMethod::kZstd) AppendVarint(out, dictionary);
}

}  // namespace holdfast::snapshot
