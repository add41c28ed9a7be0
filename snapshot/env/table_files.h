// Operations on the table files of a whole directory that would be slow one file at a time.
//
// Any thread may call them. They use the machine's disk directly and report no errors, because they
// only save work: a caller that gets no help does that work itself. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <unordered_set>

namespace holdfast::snapshot {

// PrefetchTableEnds has at most so many reads in flight.
inline constexpr size_t kTableEndsPerBatch = 128;

// Brings the ends of these tables, which have their footers and properties, into the page cache.
// Names of other files are skipped.
void PrefetchTableEnds(const std::string& directory, std::span<const std::string> names);

// Returns the names of the tables that are hard links to the same file in both directories. The
// name alone is not enough, because a copy or a repaired table has the same one.
std::unordered_set<std::string> SharedTables(const std::string& directory,
                                             const std::string& other);

}  // namespace holdfast::snapshot
