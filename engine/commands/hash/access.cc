#include "engine/commands/hash/access.h"

#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "holdfast/number.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::commands {

using memtable::Entry;

namespace {

void LogFields(const CommandContext& ctx, std::vector<std::string_view> command,
               std::span<const std::string_view> fields) {
  if (fields.empty()) return;
  command.insert(command.end(), fields.begin(), fields.end());
  ctx.LogEffect(command);
}

}  // namespace

std::optional<Entry*> HashToChange(CommandContext& ctx, Entry* found,
                                   std::span<const std::string_view> fields, size_t step) {
  if (!IsTypeOrAbsent(ctx, found, memtable::ValueType::kHash)) return std::nullopt;
  if (found == nullptr || ctx.access.replaying()) return found;
  const memtable::CollectionView hash(found);
  if (!hash.Has(memtable::kFieldsExpire)) [[likely]]
    return found;
  std::vector<std::string_view> due;
  for (size_t i = 0; i < fields.size(); i += step) {
    const auto field =
        memtable::FindField(hash, ctx.access.keyspace().seed(), fields[i], memtable::kNoExpiry);
    if (field && field->expiry_ms != memtable::kNoExpiry && field->expiry_ms <= ctx.now_ms)
      due.push_back(fields[i]);
  }
  return due.empty() ? found : ctx.access.EraseDueFields(ctx.keys[0], found, due);
}

std::optional<size_t> FieldsWordIn(std::span<const std::string_view> args, size_t first) {
  for (size_t i = first; i + 1 < args.size(); ++i) {
    if (IsToken(args[i], "fields")) return i;
  }
  return std::nullopt;
}

// As Valkey does it: the word first, then what stands before it.
std::optional<size_t> FindFieldsWord(CommandContext& ctx, size_t first) {
  const auto word = FieldsWordIn(ctx.args, first);
  if (!word) ctx.reply.Error(kWrongNumberOfFields);
  return word;
}

std::optional<std::span<const std::string_view>> FieldsArgument(CommandContext& ctx, size_t word,
                                                                size_t step,
                                                                std::string_view error) {
  const auto number = IntegerArgument(ctx, word + 1);
  if (!number) return std::nullopt;
  const auto fields = ctx.args.subspan(word + 2);
  const bool fits = *number > 0 && fields.size() % step == 0 &&
                    fields.size() / step == static_cast<uint64_t>(*number);
  if (fits) return fields;
  ctx.reply.Error(error);
  return std::nullopt;
}

std::optional<std::span<const std::string_view>> FieldsBehindKey(CommandContext& ctx,
                                                                 std::string_view error) {
  constexpr size_t kWord = 2;
  if (IsToken(ctx.args[kWord], "fields")) return FieldsArgument(ctx, kWord, 1, error);
  ctx.reply.Error(errors::kSyntax);
  return std::nullopt;
}

void LogErased(const CommandContext& ctx, std::span<const std::string_view> fields) {
  LogFields(ctx, {"HDEL", ctx.args[1]}, fields);
}

void LogExpiry(const CommandContext& ctx, std::span<const std::string_view> fields,
               UnixMs expiry_ms) {
  const IntegerText time(expiry_ms);
  const IntegerText number(static_cast<int64_t>(fields.size()));
  if (expiry_ms == memtable::kNoExpiry)
    return LogFields(ctx, {"HPERSIST", ctx.args[1], "FIELDS", number.view()}, fields);
  LogFields(ctx, {"HPEXPIREAT", ctx.args[1], time.view(), "FIELDS", number.view()}, fields);
}

FieldExpirer::FieldExpirer(CommandContext& ctx, keyspace::CollectionChange& hash, UnixMs expiry_ms)
    : ctx_(ctx),
      hash_(hash),
      expiry_ms_(expiry_ms),
      past_(expiry_ms != memtable::kNoExpiry && expiry_ms <= ctx.now_ms &&
            !ctx.access.replaying()) {}

void FieldExpirer::Expire(std::string_view field) {
  if (past_) {
    memtable::EraseName(hash_.Edit(), field);
  } else {
    memtable::SetFieldExpiry(hash_.Edit(), field, expiry_ms_);
  }
  changed_.push_back(field);
}

void FieldExpirer::Tell() const {
  Log();
  if (changed_.empty()) return;
  if (past_) return NotifyTaken(ctx_, hash_, EventClass::kHash, "hexpired");
  ctx_.Notify(EventClass::kHash, expiry_ms_ == memtable::kNoExpiry ? "hpersist" : "hexpire",
              hash_.key());
}

void FieldExpirer::Log() const {
  if (past_) return LogErased(ctx_, changed_);
  LogExpiry(ctx_, changed_, expiry_ms_);
}

}  // namespace holdfast::commands
