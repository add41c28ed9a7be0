// These functions serve XADD and XTRIM with DELREF or ACKED, whose trims involve consumer groups.
//
// The handlers call these functions under the lock of their key. The effects are logged as XTRIM,
// XDEL, XSETID and XACK, which Redis 7.0 can replay. Nothing here can fail.
#pragma once

#include "engine/commands/context.h"
#include "engine/commands/stream/trim_arguments.h"
#include "memtable/stream/stream_removal.h"

namespace holdfast::commands {

memtable::StreamRemoval FindRemovalOfTrim(const memtable::CollectionView& stream,
                                          const memtable::StreamHead& head,
                                          const TrimArguments& parsed);
// `head` is that of the stream after the removal.
void LogRemovalOfTrim(const CommandContext& ctx, const memtable::StreamRemoval& removal,
                      const memtable::StreamHead& head);

}  // namespace holdfast::commands
