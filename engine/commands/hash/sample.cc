// Some of a hash's fields: by chance, or one part after the other.
#include <algorithm>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/hash/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sampling.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/sources.h"
#include "holdfast/number.h"
#include "memtable/field_expiry.h"
#include "memtable/hashed_items.h"

namespace holdfast::commands {

using memtable::ValueType;

namespace {

const char* ValueAfter(const char* field) { return field + memtable::ElementBytes(field); }

// The fields that are not due, by their rank among each other.
class LivingFields {
 public:
  LivingFields(const CommandContext& ctx, const memtable::CollectionView& hash)
      : items_(hash, OrderIn(ctx, ValueType::kHash)),
        due_(memtable::RanksDue(hash, OrderIn(ctx, ValueType::kHash), ctx.access.due_ms())),
        size_(hash.size() - due_.size()) {
    // What stands before each of them and is not due.
    for (size_t i = 0; i < due_.size(); ++i) due_[i] -= i;
  }
  uint64_t size() const { return size_; }
  const char* At(uint64_t rank) {
    return items_.At(rank +
                     static_cast<uint64_t>(std::ranges::upper_bound(due_, rank) - due_.begin()));
  }

 private:
  memtable::RankedItems items_;
  std::vector<uint64_t> due_;
  const uint64_t size_;
};

// Null: there is none, or none was found soon among those that are due.
const char* AnyLivingField(CommandContext& ctx, const memtable::CollectionView& hash) {
  constexpr int kTries = 200;
  if (hash.size() == 0) return nullptr;
  memtable::RankedItems fields(hash, OrderIn(ctx, ValueType::kHash));
  for (int i = 0; i < kTries; ++i) {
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
  if (!hash->ReadyToAnswer(due + answered)) return;
  LivingFields fields(ctx, hash->view());
  const auto find = [&](uint64_t rank) { return fields.At(rank); };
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
