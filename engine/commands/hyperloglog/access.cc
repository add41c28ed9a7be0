#include "engine/commands/hyperloglog/access.h"

#include "engine/commands/shared/long_value.h"
#include "engine/commands/string/access.h"
#include "engine/config/config.h"

namespace holdfast::commands {

using memtable::Entry;

std::string_view SketchOf(CommandContext& ctx, const Entry& entry, Entry::Scratch& scratch) {
  if (!IsStringOrAbsent(ctx, &entry) || !RequireMemoryToJoin(ctx, entry)) return {};
  const std::string_view value = entry.StringBytes(scratch);
  if (IsSketch(value)) return value;
  ctx.reply.Error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return {};
}

std::optional<bool> RaiseRanksOfKeys(CommandContext& ctx, Ranks& ranks) {
  if (ctx.entry.Has(kWrite)) {
    for (const keyspace::KeyHandle& key : ctx.keys) ctx.access.ForWrite(key);
  }
  bool dense = false;
  for (const keyspace::KeyHandle& key : ctx.keys) {
    const Entry* entry = ctx.access.Read(key);
    if (entry == nullptr) continue;
    Entry::Scratch scratch;
    const std::string_view value = SketchOf(ctx, *entry, scratch);
    if (value.empty()) return std::nullopt;
    dense |= FormOf(value) == SketchForm::kDense;
    if (!RaiseRanks(value, ranks)) {
      ctx.reply.Error(kDamagedSketch);
      return std::nullopt;
    }
  }
  return dense;
}

uint64_t SparseLimit(const CommandContext& ctx) {
  return static_cast<uint64_t>(ctx.services.config->Integer("hll-sparse-max-bytes"));
}

void StoreSketch(CommandContext& ctx, const keyspace::KeyHandle& key, Entry* existing,
                 std::string_view value) {
  const UnixMs expiry_ms = existing == nullptr ? memtable::kNoExpiry : existing->expiry_ms();
  ctx.access.SetString(key, existing, {.bytes = value, .expiry_ms = expiry_ms, .raw = true});
}

}  // namespace holdfast::commands
