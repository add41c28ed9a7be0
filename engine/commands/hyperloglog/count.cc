#include "engine/commands/hyperloglog/access.h"
#include "engine/commands/hyperloglog/handlers.h"
#include "engine/commands/persistence.h"

namespace holdfast::commands {
namespace {

// The count that is kept in a value is a change of it: logged like any other, but by a command that
// reads and is answered while writes are refused. Then it is computed again the next time.
bool MayKeepCount(const CommandContext& ctx) {
  if (ctx.access.is_replica()) return false;
  return ctx.access.replaying() || ctx.session.is_applier || ctx.services.persistence == nullptr ||
         ctx.services.persistence->AdmitsWrites();
}

void CountOne(CommandContext& ctx) {
  memtable::Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(0);
  memtable::Entry::Scratch scratch;
  const std::string_view value = SketchOf(ctx, *entry, scratch);
  if (value.empty()) return;
  if (const auto kept = KeptCount(value)) return ctx.reply.Integer(static_cast<int64_t>(*kept));
  const auto counts = CountRanks(value);
  if (!counts) return ctx.reply.Error(kDamagedSketch);
  const uint64_t elements = EstimateElements(*counts);
  if (MayKeepCount(ctx))
    KeepCount(ctx.access.ResizeString(ctx.keys[0], entry, value.size()).bytes, elements);
  ctx.reply.Integer(static_cast<int64_t>(elements));
}

}  // namespace

void PfCount(CommandContext& ctx) {
  if (ctx.keys.size() == 1) return CountOne(ctx);
  Ranks ranks{};
  if (!RaiseRanksOfKeys(ctx, ranks)) return;
  ctx.reply.Integer(static_cast<int64_t>(EstimateElements(CountRanks(ranks))));
}

}  // namespace holdfast::commands
