// SPOP: takes members by chance. What it took is logged as SREM, or as DEL if it was all.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/set/encoding.h"
#include "engine/commands/set/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sampling.h"
#include "engine/config/config.h"
#include "holdfast/check.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::Entry;
using memtable::MemberList;
using memtable::RankedItems;
using memtable::ValueType;

namespace {

constexpr size_t kMostInCommand = 1024;

// Members that are answered and logged as removed, so many to a command.
class PoppedMembers {
 public:
  explicit PoppedMembers(CommandContext& ctx) : ctx_(ctx) {}
  PoppedMembers(const PoppedMembers&) = delete;
  PoppedMembers& operator=(const PoppedMembers&) = delete;
  ~PoppedMembers() { HF_CHECK(members_.empty()); }

  // True: the command is full.
  bool Add(const char* member) {
    members_.emplace_back(memtable::ElementText(memtable::ReadElement(member)).view());
    ctx_.reply.BulkString(members_.back());
    return members_.size() == kMostInCommand;
  }
  const std::vector<std::string>& members() const { return members_; }
  void Log() {
    if (members_.empty()) return;
    std::vector<std::string_view> command = {"SREM", ctx_.args[1]};
    command.insert(command.end(), members_.begin(), members_.end());
    ctx_.LogEffect(command);
    members_.clear();
  }

 private:
  CommandContext& ctx_;
  std::vector<std::string> members_;
};

void Erase(CollectionChange& change, PoppedMembers& popped) {
  for (const std::string& member : popped.members()) memtable::EraseName(change.Edit(), member);
  popped.Log();
}

// Few of many: each is removed where it stands.
void PopSome(CommandContext& ctx, Entry* entry, uint64_t count) {
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kSet);
  const std::vector<uint64_t> ranks = PickRanks(ctx.random, change.view().size(), count);
  PoppedMembers popped(ctx);
  for (size_t next = 0; next < ranks.size();) {
    const size_t gone = next;  // all of lower rank
    RankedItems members(change.view(), change.order());
    while (next < ranks.size() && !popped.Add(members.At(ranks[next++] - gone))) {
    }
    Erase(change, popped);
  }
  NotifyTaken(ctx, change, EventClass::kSet, "spop");
}

// Nearly all: those that stay become a new set, in Redis too, whose encoding begins anew.
void PopAllBut(CommandContext& ctx, Entry* entry, uint64_t count) {
  const CollectionView set(entry);
  const memtable::PageOrder order = OrderIn(ctx, ValueType::kSet);
  const std::vector<uint64_t> staying = PickRanks(ctx.random, set.size(), count);
  RankedItems members(set, order);
  MemberList kept;
  PoppedMembers popped(ctx);
  for (uint64_t rank = 0; rank < set.size(); ++rank) {
    if (kept.size() < staying.size() && staying[kept.size()] == rank) {
      kept.Add(0, members.At(rank));
    } else if (popped.Add(members.At(rank))) {
      popped.Log();
    }
  }
  popped.Log();
  kept.Arrange({&set, 1});
  const bool intset = set.Has(memtable::kAllIntegers) && !set.Has(memtable::kLargeEncoding);
  CollectionChange::Replace(ctx.access, ctx.keys[0], entry, ValueType::kSet,
                            kept.MakeSet(order, ShapeOfNewSet(ctx, kept, intset)),
                            entry->expiry_ms());
  ctx.Notify(EventClass::kSet, "spop", ctx.keys[0]);
}

void PopAll(CommandContext& ctx, Entry* entry) {
  CollectionView(entry).ForEachItem(OrderIn(ctx, ValueType::kSet), [&](const char* member) {
    ReplyElement(ctx, memtable::ReadElement(member));
  });
  ctx.access.Erase(ctx.keys[0], entry);
  ctx.Notify(EventClass::kSet, "spop", ctx.keys[0]);
  ctx.Notify(EventClass::kGeneric, "del", ctx.keys[0]);
  ctx.LogEffect(
      {ctx.services.config->Bool("lazyfree-lazy-server-del") ? "UNLINK" : "DEL", ctx.args[1]});
}

}  // namespace

void SPop(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ctx.reply.Error(errors::kSyntax);
  std::optional<int64_t> count;
  if (ctx.args.size() == 3) {
    count = PositiveArgument(ctx, 2);
    if (!count) return;
  }
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSet)) return;
  if (!count) return entry == nullptr ? ctx.reply.Null() : PopSome(ctx, entry, 1);
  const uint64_t size = CollectionView(entry).size();
  const uint64_t taken = std::min(static_cast<uint64_t>(*count), size);
  ctx.reply.Set(taken);
  if (taken == 0) return;
  if (taken == size) return PopAll(ctx, entry);
  if (PopLeavesSetInPlace(size, taken)) return PopSome(ctx, entry, taken);
  PopAllBut(ctx, entry, size - taken);
}

}  // namespace holdfast::commands
