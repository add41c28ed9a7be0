#include "engine/commands/arguments.h"
#include "engine/commands/bitmap/bit_string.h"
#include "engine/commands/bitmap/handlers.h"
#include "engine/commands/string/access.h"

namespace holdfast::commands {

using memtable::Entry;

void GetBit(CommandContext& ctx) {
  const auto offset = BitOffsetArgument(ctx, 2);
  if (!offset) return;
  Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsStringOrAbsent(ctx, entry)) return;
  ctx.reply.Integer(static_cast<int64_t>(BitString(ctx, entry).Read(*offset, 1)));
}

void PlanGetBit(PlanContext& plan) {
  if (const auto offset = BitOffsetArgument(plan, 2)) WantBits(plan, *offset, 1, /*writes=*/false);
}

void PlanSetBit(PlanContext& plan) {
  if (const auto offset = BitOffsetArgument(plan, 2)) WantBits(plan, *offset, 1, /*writes=*/true);
}

void SetBit(CommandContext& ctx) {
  const auto offset = BitOffsetArgument(ctx, 2);
  if (!offset) return;
  const auto bit = RangedIntegerArgument(ctx, 3, 0, 1, "ERR bit is not an integer or out of range");
  if (!bit) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsStringOrAbsent(ctx, entry)) return;
  BitString string(ctx, entry);
  const uint64_t before = string.Read(*offset, 1);
  if (!string.GrowTo(*offset)) return;
  string.Write(*offset, 1, static_cast<uint64_t>(*bit));
  if (string.changed()) ctx.Notify(EventClass::kString, "setbit", ctx.keys[0]);
  ctx.reply.Integer(static_cast<int64_t>(before));
}

}  // namespace holdfast::commands
