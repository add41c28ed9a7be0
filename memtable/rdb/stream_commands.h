// Builds the commands that recreate a stream in a rewritten log or an export. redis-server can run
// them too. An XADD for each entry comes first, then the groups, and then the stream's metadata. As
// in Redis's own logs, the time at which a consumer was last seen is not kept.
//
// Redis lets a consumer claim only an entry that exists. A deleted entry that is still pending is
// therefore added at its position, and removed again afterwards.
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
