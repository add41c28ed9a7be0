// What a client reads when the tier failed: an error, never the absence of a key.
#pragma once

#include <string>
#include <string_view>

#include "engine/commands/context.h"
#include "holdfast/result.h"

namespace holdfast::commands {

// kNoSpace stands for a full disk and for a failed allocation. The message of the latter is empty,
// or it begins with the text of the reply.
inline bool IsLackOfMemory(const Error& error) {
  const std::string_view text = errors::kNoMemory.substr(errors::kNoMemory.find(' ') + 1);
  return error.code == ErrorCode::kNoSpace &&
         (error.message.empty() || error.message.starts_with(text));
}

// kDenied stands for a result that exceeds the request budget, and its message is the reply.
inline void ReplyTierError(CommandContext& ctx, const Error& error) {
  if (error.code == ErrorCode::kDenied && error.message.starts_with("OOM "))
    return ctx.reply.Error(error.message);
  if (IsLackOfMemory(error)) return ctx.reply.Error(errors::kNoMemory);
  if (error.code == ErrorCode::kNoSpace)
    return ctx.reply.Error("MISCONF Errors writing to the cold tier: No space left on device");
  ctx.reply.Error(std::string("IOERR the cold tier cannot be read: ").append(error.message));
}

}  // namespace holdfast::commands
