// What a name list has of a row: its header, its whole name if the key has only a part of it, and
// its size in the table.
//
// These are plain values and functions for any thread. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

// Raise it with any change of a list's bytes. The lists of other versions are then built anew.
inline constexpr int kNameListVersion = 1;

struct ListedRow {
  ColdRow row;  // It has no payload.
  uint64_t stored_bytes = 0;
};

void AppendListedRow(std::string& out, const ListedRow& listed);
// The bytes are from AppendListedRow, and have passed a checksum. The result refers to them.
ListedRow ParseListedRow(std::string_view bytes);

}  // namespace holdfast::snapshot
