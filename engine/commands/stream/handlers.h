// The handlers of the stream family; table.cc names them. Each runs under the locks of its keys, on
// the thread that executes the command, and answers errors through the context's sink.
#pragma once

#include "engine/commands/context.h"

namespace holdfast::commands {

// entries.cc
void XAdd(CommandContext& ctx);
void XDel(CommandContext& ctx);
void XIdempotence(CommandContext& ctx);  // XCFGSET and XIDMPRECORD
void XLen(CommandContext& ctx);
void XSetId(CommandContext& ctx);
void XTrim(CommandContext& ctx);

// removal.cc
void XAckDel(CommandContext& ctx);
void XDelEx(CommandContext& ctx);

// ranges.cc
void XRange(CommandContext& ctx);
void XRead(CommandContext& ctx);
void XRevRange(CommandContext& ctx);

// read_group.cc
void XReadGroup(CommandContext& ctx);

// groups.cc
void XGroupCreate(CommandContext& ctx);
void XGroupCreateConsumer(CommandContext& ctx);
void XGroupDelConsumer(CommandContext& ctx);
void XGroupDestroy(CommandContext& ctx);
void XGroupHelp(CommandContext& ctx);
void XGroupSetId(CommandContext& ctx);

// pending.cc
void XAck(CommandContext& ctx);
void XPending(CommandContext& ctx);

// claim.cc
void XAutoClaim(CommandContext& ctx);
void XClaim(CommandContext& ctx);
void XNack(CommandContext& ctx);

// info.cc
void XInfoConsumers(CommandContext& ctx);
void XInfoGroups(CommandContext& ctx);
void XInfoHelp(CommandContext& ctx);
void XInfoStream(CommandContext& ctx);

}  // namespace holdfast::commands
