// Probes a copy of a table's Bloom filter, which stays usable after the table is gone. It is a
// plain function for any thread, and trusts no byte of the filter.
#pragma once

#include <string_view>

namespace holdfast::snapshot {

// Returns false only if the table cannot have had the key. The key is the table's own, such as an
// encoded cold key. Every key passes an empty filter, and a filter of an unknown kind.
bool FilterMayHave(std::string_view filter, std::string_view key);

}  // namespace holdfast::snapshot
