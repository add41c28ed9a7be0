// KEYS, SCAN and RANDOMKEY: walks in the one order of the keyspace, shard by shard, each shard
// locked for a slice at a time. They never show an expired key.
//
// A cursor is the position in that order without its lowest 8 bits, 46 bits. It needs no state: all
// keys of one cursor value go in one reply, and a key that lives through the whole iteration has
// one place in the order, be it in memory or in the tier.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/generic/handlers.h"
#include "engine/commands/placement.h"
#include "engine/commands/sharded_view.h"
#include "engine/commands/shared/reserve_memory.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/tier_error.h"
#include "engine/commands/shared/value_names.h"
#include "engine/keyspace/names_walk.h"
#include "holdfast/glob.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

using keyspace::NamesWalk;
using memtable::KeyOrder;
using memtable::kOrderEnd;
using memtable::ValueType;

constexpr size_t kSlice = 256;  // keys visited under one hold of a lock

NamesWalk WalkFrom(CommandContext& ctx, KeyOrder from, keyspace::ExpiredKeys* expired_keys) {
  return {*ctx.services.keyspace,
          ctx.locks,
          {.database = ctx.session.database,
           .now_ms = ctx.now_ms,
           .shows_expired = ctx.access.replaying(),
           .may_ask_tier = ctx.may_wait,
           .expired_keys = expired_keys},
          from};
}

// Each step in the tier begins with seeks, which read a block of every sorted run.
size_t KeysPerStep(const CommandContext& ctx) {
  return ctx.may_wait && ctx.services.keyspace->cold_store() != nullptr ? 8 * kSlice : kSlice;
}

// False: the walk cannot go on; the reply has been made, or shall be made by a thread that can.
template <typename Visit>
bool Step(CommandContext& ctx, NamesWalk& walk, size_t keys, const Visit& visit) {
  switch (walk.Step(keys, visit)) {
    case NamesWalk::Outcome::kDone:
      return true;
    case NamesWalk::Outcome::kNeedsTier:
      ctx.must_wait = true;
      return false;
    case NamesWalk::Outcome::kFailed:
      ReplyTierError(ctx, walk.error());
      return false;
  }
  return false;
}

// The names share one buffer, which saves an allocation for each.
class MatchedNames {
 public:
  void Add(std::string_view name) { ends_.push_back(bytes_.append(name).size()); }
  // Returns false after replying with the error. Both buffers double when they grow.
  bool Reserve(const CommandContext& ctx) const {
    return ReserveResult(ctx, bytes_.size() / 2 * 3, ends_.size());
  }
  void Reply(ReplySink& reply) const {
    reply.Array(ends_.size());
    size_t begin = 0;
    for (const size_t end : ends_) {
      reply.BulkString(std::string_view(bytes_).substr(begin, end - begin));
      begin = end;
    }
  }

 private:
  std::string bytes_;
  std::vector<size_t> ends_;
};

// A position outside the group's own slots would always lead to the first keys behind them.
KeyOrder RandomStart(CommandContext& ctx, const Placement* placement) {
  KeyOrder start = ctx.random.Below(kOrderEnd);
  if (placement != nullptr) {
    std::vector<size_t> served;
    for (size_t shard = 0; shard < kMapShards; ++shard) {
      if (placement->StateOfShard(shard) == keyspace::ShardState::kServed) served.push_back(shard);
    }
    constexpr KeyOrder kOrdersPerShard = kOrderEnd / kMapShards;
    if (!served.empty())
      start = served[ctx.random.Below(served.size())] * kOrdersPerShard + start % kOrdersPerShard;
  }
  return keyspace::PositionOf(keyspace::CursorOf(start));
}

}  // namespace

void Keys(CommandContext& ctx) {
  const std::string_view pattern = ctx.args[1];
  MatchedNames names;
  const auto collect = [&](std::string_view name, ValueType) {
    if (pattern == "*" || GlobMatch(pattern, name)) names.Add(name);
  };
  NamesWalk walk = WalkFrom(ctx, 0, nullptr);  // As in Redis, KEYS deletes nothing.
  while (!walk.AtEnd()) {
    if (!Step(ctx, walk, KeysPerStep(ctx), collect)) return;
    if (!names.Reserve(ctx)) return;
  }
  names.Reply(ctx.reply);
}

void Scan(CommandContext& ctx) {
  const auto cursor = CursorArgument(ctx, 1);
  if (!cursor) return;
  const auto options = ParseScanOptions(ctx, 2, ScanOf::kKeys);
  if (!options) return;
  MatchedNames names;
  const auto collect = [&](std::string_view name, ValueType type) {
    if (options->type && !IsToken(*options->type, TypeName(type))) return;
    if (options->Matches(name)) names.Add(name);
  };
  // A cursor of no key of ours (a client made it up) is a position like any other.
  NamesWalk walk =
      WalkFrom(ctx, keyspace::PositionOf(std::min(*cursor, keyspace::CursorOf(kOrderEnd))),
               ctx.access.expired_keys());
  const auto count = static_cast<uint64_t>(options->count);
  while (!walk.AtEnd() && walk.passed() < count) {
    if (!Step(ctx, walk, std::min<uint64_t>(count - walk.passed(), KeysPerStep(ctx)), collect))
      return;
    if (!names.Reserve(ctx)) return;
  }
  const auto next = walk.AtEnd() ? 0 : static_cast<int64_t>(keyspace::CursorOf(walk.next()));
  ctx.reply.Array(2);
  ctx.reply.BulkString(IntegerText(next).view());
  names.Reply(ctx.reply);
}

void RandomKey(CommandContext& ctx) {
  // The candidates are the first live keys from a random position on, round the end of the order
  // once. A group takes several, because cluster clients expect to see nearly all keys soon, and
  // the slots of similar names lie close together.
  const auto placement = ShardedPlacement(ctx.services);
  const KeyOrder start = RandomStart(ctx, placement.get());
  const size_t wanted = placement != nullptr ? 8 : 1;
  size_t candidates = 0;
  std::optional<std::string> name;
  const auto consider = [&](std::string_view found, ValueType) {
    if (candidates == wanted) return;
    if (++candidates == 1 || ctx.random.Below(candidates) == 0) name = found;
  };
  constexpr size_t kFew = 4;
  NamesWalk walk = WalkFrom(ctx, start, ctx.access.expired_keys());
  while (candidates < wanted && !walk.AtEnd()) {
    if (!Step(ctx, walk, kFew, consider)) return;
  }
  NamesWalk from_start = WalkFrom(ctx, 0, ctx.access.expired_keys());
  while (candidates < wanted && from_start.next() < start && !from_start.AtEnd()) {
    if (!Step(ctx, from_start, kFew, consider)) return;
  }
  if (!name) return ctx.reply.Null();
  ctx.reply.BulkString(*name);
}

}  // namespace holdfast::commands
