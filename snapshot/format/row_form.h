// A packed row: a cold row with a shorter header, whose value is compressed while its name and
// header are not (formats.md, "Packed row").
//
// These are plain values and functions for any thread. Parsing trusts no byte, and fails as
// DecodeColdRow does. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

// Stored on disk: never renumber. The first two mark a row that is to get zstd later.
enum class RowMethod : uint8_t { kDeferred = 0, kLz4 = 1, kZstd = 2 };

struct PackedRow {
  ColdRow row;  // Its payload is the compressed value.
  RowMethod method = RowMethod::kDeferred;
  uint32_t dictionary = 0;  // It is 0 if there is none.
};

bool IsPackedRow(std::string_view stored);
// The texts of the result refer to `stored`, of which IsPackedRow is true.
Result<PackedRow> ParsePackedRow(std::string_view stored);

// Whether the header of a packed row can say all that this one does.
bool CanBePacked(const ColdHeader& header);
// Appends all of a packed row but its value.
void AppendPackedHeader(std::string& out, const ColdRow& row, RowMethod method,
                        uint32_t dictionary = 0);

}  // namespace holdfast::snapshot
