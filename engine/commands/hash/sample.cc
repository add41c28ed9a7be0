// Some of a hash's fields: by chance, or one part after the other.
#include "engine/commands/arguments.h"
#include "engine/commands/hash/handlers.h"
#include "engine/commands/hash/living_fields.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sampling.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/sources.h"
#include "holdfast/number.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using memtable::ValueType;

namespace {

const char* ValueAfter(const char* field) { return field + memtable::ElementBytes(field); }

// Null: there is none, or none was found soon among those that are due.
const char* AnyLivingField(CommandContext& ctx, const memtable::CollectionView& hash) {
  if (hash.size() == 0) return nullptr;
  memtable::RankedItems fields(hash, OrderIn(ctx, ValueType::kHash));
  for (int i = 0; i < kTriesForLivingField; ++i) {
    const char* field = fields.At(ctx.random.Below(hash.size()));
    if (!memtable::IsDue(field, ctx.access.due_ms())) return field;
  }
  return nullptr;
}

}  // namespace

void HRandField(CommandContext& ctx) {
  const auto sample = ParseSample(ctx, "withvalues");
  if (!sample) return;
  auto hash = ReadSource(ctx, ValueType::kHash);
  if (!hash) return;
  if (!sample->count) {
    if (const char* field = AnyLivingField(ctx, hash->view()))
      return ReplyElement(ctx, memtable::ReadElement(field));
  }
  const uint64_t due = memtable::FieldsDue(hash->view(), ctx.access.due_ms());
  const uint64_t answered = ItemsAnswered(sample->count.value_or(1), hash->view().size());
  if (!hash->ReadyToDraw(answered, due)) return;
  const memtable::PageOrder order = OrderIn(ctx, ValueType::kHash);
  const LivingFields fields(hash->view(), order, ctx.access.due_ms());
  memtable::RankedItems items(hash->view(), order);
  const auto find = [&](uint64_t rank) { return items.At(fields.RankAmongAll(rank)); };
  const auto answer = [&](const char* field) {
    ReplyElement(ctx, memtable::ReadElement(field));
    if (sample->with_values) ReplyElement(ctx, memtable::ReadElement(ValueAfter(field)));
  };
  if (sample->count) return ReplyRandomItems(ctx, *sample, {fields.size(), find, answer});
  if (fields.size() == 0) return ctx.reply.Null();
  answer(find(ctx.random.Below(fields.size())));
}

void HScan(CommandContext& ctx) {
  const auto cursor = CursorArgument(ctx, 2);
  if (!cursor) return;
  const auto hash = ReadCollection(ctx, ctx.keys[0], ValueType::kHash);
  if (!hash) return;
  ReplyScanOfItems(ctx, *hash, OrderIn(ctx, ValueType::kHash), *cursor);
}

}  // namespace holdfast::commands
