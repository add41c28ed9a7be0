// The commands that make a stream: as a rewritten log and an export have them, so that redis-server
// reads them too. XADD for each entry, then the groups, and at the end what the stream remembers.
// When a consumer was last seen is not among it, as in Redis's own logs.
//
// Redis gives nobody an entry that is not there. So an entry that has gone, but is still pending,
// is added at its place, and removed again.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// What a command's arguments refer to ends with the call.
using UseCommand = std::function<void(std::span<const std::string_view>)>;

void ForEachStreamCommand(std::string_view key, const CollectionView& stream,
                          const UseCommand& use);
// The same for a stream whose pages may be cold. They are read on this thread. Only the pages
// with groups and consumers are kept meanwhile, and a few bytes for each pending entry. It
// asks `proceed` after each page of entries, and ends with its error.
Status ForEachStreamCommand(std::string_view key, const PageTree& pages, const UseCommand& use,
                            const std::function<Status()>& proceed = nullptr);

}  // namespace holdfast::memtable
