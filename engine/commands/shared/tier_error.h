// What a client reads when the tier failed: an error, never the absence of a key.
#pragma once

#include <string>

#include "engine/commands/context.h"
#include "holdfast/result.h"

namespace holdfast::commands {

// kNoSpace stands for a full disk and for a failed allocation. The message of the latter is empty,
// or it is the text of the reply.
inline bool IsLackOfMemory(const Error& error) {
  return error.code == ErrorCode::kNoSpace && errors::kNoMemory.ends_with(error.message);
}

inline void ReplyTierError(CommandContext& ctx, const Error& error) {
  if (IsLackOfMemory(error)) return ctx.reply.Error(errors::kNoMemory);
  if (error.code == ErrorCode::kNoSpace)
    return ctx.reply.Error("MISCONF Errors writing to the cold tier: No space left on device");
  ctx.reply.Error(std::string("IOERR the cold tier cannot be read: ").append(error.message));
}

}  // namespace holdfast::commands
