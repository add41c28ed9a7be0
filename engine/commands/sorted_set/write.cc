// Changes of single members.
#include <cmath>

#include "engine/commands/shared/collections.h"
#include "engine/commands/sorted_set/add_request.h"
#include "engine/commands/sorted_set/handlers.h"
#include "engine/config/config.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::Entry;
using memtable::ValueType;
using sorted_set::Addition;
using sorted_set::AddOptions;

namespace {

class Additions {
 public:
  Additions(CommandContext& ctx, const AddOptions& options, Entry* entry)
      : ctx_(ctx),
        options_(options),
        change_(ctx.access, ctx.keys[0], entry, ValueType::kSortedSet) {}

  Addition Add(std::string_view member, double score) {
    const auto old = memtable::ScoreOf(change_.view(), change_.order().seed, member);
    const Addition addition = AdditionOf(options_, old, score);
    if (std::isnan(addition.score) || !addition.Changes()) return addition;
    memtable::PutScore(change_.Edit(), member, old, addition.score);
    ++changed_;
    if (old) return addition;
    ++added_;
    if (member.size() > longest_.size()) longest_ = member;
    return addition;
  }
  // Redis goes by how many members a command names, too, be they the same.
  void NoteEncodingOf(size_t named) {
    if (changed_ == 0) return;
    const int64_t most = ctx_.services.config->Integer("zset-max-listpack-entries");
    if (std::cmp_greater(named, most)) change_.Edit().SetShape(memtable::kLargeEncoding, true);
    if (added_ > 0) NoteEncoding(ctx_, change_.Edit(), ValueType::kSortedSet, {&longest_, 1});
  }
  void Notify() const {
    if (changed_ == 0) return;
    ctx_.Notify(EventClass::kSortedSet, options_.increments ? "zincr" : "zadd", ctx_.keys[0]);
  }
  int64_t added() const { return added_; }
  int64_t changed() const { return changed_; }

 private:
  CommandContext& ctx_;
  const AddOptions& options_;
  CollectionChange change_;
  std::string_view longest_;
  int64_t added_ = 0;
  int64_t changed_ = 0;
};

void AddScoredMembers(CommandContext& ctx, const AddOptions& named) {
  const auto options = ParseAddOptions(ctx, named);
  if (!options) return;
  const auto scores = sorted_set::ParseScores(ctx, options->first);
  if (!scores) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  Additions additions(ctx, *options, entry);
  Addition last;
  for (size_t i = 0; i < scores->size(); ++i)
    last = additions.Add(ctx.args[options->first + 2 * i + 1], (*scores)[i]);
  if (std::isnan(last.score)) return ctx.reply.Error("ERR resulting score is not a number (NaN)");
  additions.NoteEncodingOf(scores->size());
  additions.Notify();
  if (!options->increments)
    return ctx.reply.Integer(options->counts_changed ? additions.changed() : additions.added());
  if (!last.wanted) return ctx.reply.Null();
  ctx.reply.Double(last.score);
}

}  // namespace

void ZAdd(CommandContext& ctx) { AddScoredMembers(ctx, {}); }
void ZIncrBy(CommandContext& ctx) { AddScoredMembers(ctx, {.increments = true}); }

void ZRem(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kSortedSet);
  int64_t removed = 0;
  for (const std::string_view member : ctx.args.subspan(2)) {
    const auto score = memtable::ScoreOf(change.view(), change.order().seed, member);
    if (!score) continue;
    memtable::EraseMember(change.Edit(), member, *score);
    ++removed;
  }
  if (removed > 0) NotifyTaken(ctx, change, EventClass::kSortedSet, "zrem");
  ctx.reply.Integer(removed);
}

}  // namespace holdfast::commands
