// LOLWUT: a picture of a kelp's holdfast, and the version. Clients look for "Redis ver." in it.
#include <fmt/core.h>

#include "engine/commands/arguments.h"
#include "engine/commands/server/handlers.h"
#include "engine/commands/spec/version.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kKelpPicture = R"picture(~~~~~~~~~~~~~~~~~~~~~~~
      )   (   )
     (     ) (     o
      \   (  /    .
       \  | /
        \ |/
        _\|/_
    ___//|||\\___
   /  / / | \ \  \
  /_______________\
)picture";

}  // namespace

// Every version has the same picture, so further arguments are ignored.
void Lolwut(CommandContext& ctx) {
  if (ctx.args.size() >= 3 && IsToken(ctx.args[1], "version") && !IntegerArgument(ctx, 2)) return;
  ctx.reply.Verbatim("txt", fmt::format("{}\nHoldfast {}, compatible with Redis ver. {}\n",
                                        kKelpPicture, kHoldfastVersion, kCompatibleVersion));
}

}  // namespace holdfast::commands
