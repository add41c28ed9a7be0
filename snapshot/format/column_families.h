// The column families of the live tier, and the numbers with which their keys begin. live_tier.h
// lists what each family holds.
//
// These are plain values and functions for any thread. They are private to snapshot/.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::snapshot {

// Stored on disk: never renumber, never rename (kFamilyNames). These are the families that RocksDB
// compacts. The family of pieces is managed by PieceFamily.
enum Family : size_t { kRows, kChunks, kExpiries, kReferences, kFamilies };
inline constexpr std::array<const char*, kFamilies> kFamilyNames = {"default", "chunks", "expiries",
                                                                    "references"};

// Expiry hints are read in order. Only those of very long names are ever looked up.
constexpr bool HasFilters(Family family) { return family != kExpiries; }

// Returns the value as 8 big-endian bytes, followed by `rest`.
std::string BigEndianKey(uint64_t value, std::string_view rest = {});
// Returns the number in the first 8 bytes.
uint64_t FromBigEndian(std::string_view bytes);

}  // namespace holdfast::snapshot
