#include <algorithm>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/bitmap/bits.h"
#include "engine/commands/bitmap/handlers.h"
#include "engine/commands/shared/long_value.h"
#include "engine/commands/string/access.h"

namespace holdfast::commands {

using keyspace::KeyHandle;
using memtable::Entry;

namespace {

struct NamedOperation {
  std::string_view name;
  BitOperation operation;
  // Redis 7 could not load the command, so its result is logged instead.
  bool logs_result = false;
  std::string_view error_for_one_source = {};
};

constexpr NamedOperation kBitOperations[] = {
    {"and", BitOperation::kAnd},
    {"or", BitOperation::kOr},
    {"xor", BitOperation::kXor},
    {"not", BitOperation::kNot},
    {"diff", BitOperation::kDiff, true,
     "ERR BITOP DIFF must be called with at least two source keys."},
    {"diff1", BitOperation::kDiff1, true,
     "ERR BITOP DIFF1 must be called with at least two source keys."},
    {"andor", BitOperation::kAndOr, true,
     "ERR BITOP ANDOR must be called with at least two source keys."},
    {"one", BitOperation::kOne, true},
};

const NamedOperation* OperationNamed(std::string_view name) {
  for (const NamedOperation& known : kBitOperations) {
    if (IsToken(name, known.name)) return &known;
  }
  return nullptr;
}

// An absent one is empty. An integer's digits stand in `scratch`, which has a place for each. False
// after answering an error.
bool ReadSources(CommandContext& ctx, std::span<const KeyHandle> keys,
                 std::span<Entry::Scratch> scratch, std::span<std::string_view> sources) {
  // An expired one gets its DEL first: in the log it would still be there.
  for (const KeyHandle& key : keys) ctx.access.ForWrite(key);
  std::unordered_map<const Entry*, std::string_view> joined;  // A key may be named many times.
  for (size_t i = 0; i < keys.size(); ++i) {
    const Entry* entry = ctx.access.Read(keys[i]);
    if (!IsStringOrAbsent(ctx, entry)) return false;
    if (entry == nullptr) continue;
    if (const auto known = joined.find(entry); known != joined.end()) {
      sources[i] = known->second;
      continue;
    }
    if (!RequireMemoryToJoin(ctx, *entry)) return false;
    sources[i] = entry->StringBytes(scratch[i]);
    if (scratch[i].joined) joined.emplace(entry, sources[i]);
  }
  return true;
}

}  // namespace

void BitOp(CommandContext& ctx) {
  const NamedOperation* named = OperationNamed(ctx.args[1]);
  if (named == nullptr) return ctx.reply.Error(errors::kSyntax);
  const std::span<const KeyHandle> keys = ctx.keys.subspan(1);
  if (named->operation == BitOperation::kNot && keys.size() != 1)
    return ctx.reply.Error("ERR BITOP NOT must be called with a single source key.");
  if (keys.size() == 1 && !named->error_for_one_source.empty())
    return ctx.reply.Error(named->error_for_one_source);
  std::vector<Entry::Scratch> scratch(keys.size());
  std::vector<std::string_view> sources(keys.size());
  if (!ReadSources(ctx, keys, scratch, sources)) return;
  const size_t length = std::ranges::max(sources, {}, &std::string_view::size).size();
  if (!RequireMemory(ctx, length)) return;
  BlockRef result;
  if (length > 0) {
    result = BlockRef::Adopt(CountedBlock::Create(length));
    result->size = length;
    CombineBits(named->operation, sources, {result->data(), length});
  }
  const KeyHandle& target = ctx.keys[0];
  Entry* entry = ctx.access.ForWrite(target);
  if (named->logs_result) ctx.effects_only = true;
  if (length > 0) {
    if (named->logs_result) LogSet(ctx, target.name(), result->view(), memtable::kNoExpiry);
    ctx.access.SetBlock(target, entry, std::move(result), memtable::kNoExpiry, true);
    ctx.Notify(EventClass::kString, "set", target);
  } else if (entry != nullptr) {
    if (named->logs_result) ctx.LogEffect({"DEL", target.name()});
    ctx.access.Erase(target, entry);
    ctx.Notify(EventClass::kGeneric, "del", target);
  }
  ctx.reply.Integer(static_cast<int64_t>(length));
}

}  // namespace holdfast::commands
