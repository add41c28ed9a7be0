// Finds data blocks in a table whose index is lost, and keys in a block that is damaged.
//
// These are plain functions for any thread, and they trust no byte. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::snapshot {

struct MeasuredBlock {
  uint64_t stored_bytes = 0;  // It is 0 if no block was found.
  uint64_t needed_bytes = 0;  // With so many bytes, another attempt might find one.
};

// Looks for an intact block at the start of `bytes`. Its structure tells where it would end, and
// its checksum decides. `may_be_padded` also allows the blocks of an earlier repair, which begin
// with zeros.
MeasuredBlock MeasureBlock(std::string_view bytes, bool may_be_padded);

// Returns what look like keys, without their suffixes, in a stored data block that is damaged. Any
// of them may be wrong. `try_flips` also looks for one flipped bit, which takes some milliseconds.
std::vector<std::string> GuessKeysOfBlock(std::string stored, bool try_flips);

}  // namespace holdfast::snapshot
