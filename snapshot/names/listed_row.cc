#include "snapshot/names/listed_row.h"

#include <array>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

static_assert(sizeof(ColdHeader) == 64, "A new field has to be listed too.");

// Each has the bit of its index in the byte of flags.
constexpr std::array kListedFlags = {&ColdHeader::raw_string, &ColdHeader::integer,
                                     &ColdHeader::paged, &ColdHeader::fields_expire,
                                     &ColdHeader::separate_run};
constexpr uint64_t kListsExpiry = 1U << kListedFlags.size();
constexpr uint64_t kListsValueId = 2 * kListsExpiry;

}  // namespace

void AppendListedRow(std::string& out, const ListedRow& listed) {
  const ColdHeader& header = listed.row.header;
  uint64_t flags = 0;
  for (size_t i = 0; i < kListedFlags.size(); ++i) flags |= header.*kListedFlags[i] ? 1U << i : 0;
  if (header.expiry_ms != memtable::kNoExpiry) flags |= kListsExpiry;
  if (header.value_id != 0) flags |= kListsValueId;
  AppendFixed(out, flags | uint64_t{header.rank} << 8 | static_cast<uint64_t>(header.type) << 16,
              3);
  if ((flags & kListsExpiry) != 0) AppendVarint(out, static_cast<uint64_t>(header.expiry_ms));
  for (const uint64_t size : {header.size, header.payload_bytes, listed.stored_bytes})
    AppendVarint(out, size);
  if ((flags & kListsValueId) != 0) {
    for (const uint64_t number : {header.value_id, header.pieces_sum, uint64_t{header.shape}})
      AppendVarint(out, number);
  }
  out += listed.row.name;
}

ListedRow ParseListedRow(std::string_view bytes) {
  ByteParser parser(bytes);
  const auto next_number = [&parser] {
    uint64_t number = 0;
    const bool is_there = parser.Varint(number);
    HF_CHECK(is_there);
    return number;
  };
  uint64_t flags = 0;
  const bool has_flags = parser.Fixed(flags, 3);
  HF_CHECK(has_flags);
  ListedRow listed;
  ColdHeader& header = listed.row.header;
  for (size_t i = 0; i < kListedFlags.size(); ++i) header.*kListedFlags[i] = (flags >> i & 1) != 0;
  header.rank = static_cast<uint8_t>(flags >> 8);
  header.type = static_cast<memtable::ValueType>(flags >> 16);
  if ((flags & kListsExpiry) != 0) header.expiry_ms = static_cast<UnixMs>(next_number());
  header.size = next_number();
  header.payload_bytes = next_number();
  listed.stored_bytes = next_number();
  if ((flags & kListsValueId) != 0) {
    header.value_id = next_number();
    header.pieces_sum = next_number();
    header.shape = static_cast<uint8_t>(next_number());
  }
  listed.row.name = parser.rest();
  return listed;
}

}  // namespace holdfast::snapshot
