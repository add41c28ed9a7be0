#include "engine/commands/hyperloglog/access.h"
#include "engine/commands/hyperloglog/handlers.h"

namespace holdfast::commands {

using memtable::Entry;

namespace {

std::span<const std::string_view> Elements(const CommandContext& ctx) {
  return ctx.args.subspan(2);
}

// In its place: it is 12 KB long, and most elements change nothing.
void AddToDense(CommandContext& ctx, Entry* entry, std::string_view value) {
  const char* now = value.data();
  char* writable = nullptr;
  for (const std::string_view element : Elements(ctx)) {
    const Sighting sighting = SightingOf(element);
    if (DenseRank(now + kSketchHeaderBytes, sighting.index) >= sighting.rank) continue;
    if (writable == nullptr) {
      writable = ctx.access.ResizeString(ctx.keys[0], entry, value.size()).bytes;
      now = writable;
    }
    SetDenseRank(writable + kSketchHeaderBytes, sighting.index, sighting.rank);
  }
  if (writable != nullptr) {
    ForgetCount(writable);
    ctx.Notify(EventClass::kString, "pfadd", ctx.keys[0]);
  }
  ctx.reply.Integer(writable != nullptr ? 1 : 0);
}

}  // namespace

void PfAdd(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  const std::string empty = entry == nullptr ? EmptySketch() : std::string();
  Entry::Scratch scratch;
  const std::string_view value = entry == nullptr ? empty : SketchOf(ctx, *entry, scratch);
  if (value.empty()) return;
  if (FormOf(value) == SketchForm::kDense) return AddToDense(ctx, entry, value);
  SketchEditor editor(value, SparseLimit(ctx));
  bool changed = entry == nullptr;
  for (const std::string_view element : Elements(ctx)) {
    const SketchEditor::Outcome outcome = editor.Raise(SightingOf(element));
    if (outcome == SketchEditor::Outcome::kDamaged) return ctx.reply.Error(kDamagedSketch);
    changed |= outcome == SketchEditor::Outcome::kRaised;
  }
  if (changed) {
    StoreSketch(ctx, ctx.keys[0], entry, editor.Take());
    ctx.Notify(EventClass::kString, "pfadd", ctx.keys[0]);
  }
  ctx.reply.Integer(changed ? 1 : 0);
}

// The target is one of the sources.
void PfMerge(CommandContext& ctx) {
  Ranks ranks{};
  const auto dense = RaiseRanksOfKeys(ctx, ranks);
  if (!dense) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  Entry::Scratch scratch;
  const std::string before(entry == nullptr ? EmptySketch() : SketchOf(ctx, *entry, scratch));
  // With one that is dense the result is, however few elements there are.
  SketchEditor editor(before, *dense ? 0 : SparseLimit(ctx));
  if (*dense && !editor.BecomeDense()) return ctx.reply.Error(kDamagedSketch);
  for (uint32_t i = 0; i < kRegisters; ++i) {
    if (ranks[i] != 0) editor.Raise({i, ranks[i]});
  }
  StoreSketch(ctx, ctx.keys[0], entry, editor.Take());
  ctx.Notify(EventClass::kString, "pfadd", ctx.keys[0]);
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
