// DAMAGE, which lists, finds and gives up the keys that damage on the disk has made unreadable.
#include "engine/commands/arguments.h"
#include "engine/commands/damage_control.h"
#include "engine/commands/persistence.h"
#include "engine/commands/server/handlers.h"

namespace holdfast::commands {
namespace {

// Returns null if the command has been answered, or has to run again on a thread that may wait.
DamageControl* DamageControlOf(CommandContext& ctx) {
  DamageControl* control = ctx.services.persistence->damage();
  if (control == nullptr) {
    ctx.reply.Error("ERR there is no cold tier");
    return nullptr;
  }
  if (ctx.may_wait) return control;
  ctx.must_wait = true;
  return nullptr;
}

void ReplyKeyCount(CommandContext& ctx, const Result<uint64_t>& keys) {
  if (!keys) return ctx.reply.Error(keys.error().message);
  ctx.reply.Integer(static_cast<int64_t>(*keys));
}

}  // namespace

void DamageListKeys(CommandContext& ctx) {
  DamageControl* control = DamageControlOf(ctx);
  if (control == nullptr) return;
  const Result<DamageList> list = control->List();
  if (!list) return ctx.reply.Error(list.error().message);
  ctx.reply.Array(list->keys.size() + list->ranges.size());
  for (const DamageList::Key& key : list->keys) {
    ctx.reply.Array(3);
    ctx.reply.BulkString("key");
    ctx.reply.Integer(key.database);
    ctx.reply.BulkString(key.name);
  }
  for (const DamageList::Range& range : list->ranges) {
    ctx.reply.Array(4);
    ctx.reply.BulkString("range");
    ctx.reply.Integer(range.database);
    ctx.reply.Integer(range.first_slot);
    ctx.reply.Integer(range.last_slot);
  }
}

void DamageScrub(CommandContext& ctx) {
  if (DamageControl* control = DamageControlOf(ctx)) ReplyKeyCount(ctx, control->Scrub());
}

void DamageDiscard(CommandContext& ctx) {
  if (DamageControl* control = DamageControlOf(ctx)) ReplyKeyCount(ctx, control->Discard());
}

void DamageHelp(CommandContext& ctx) {
  static constexpr std::string_view kHelp[] = {
      "LIST",
      "    List the keys that damage on the disk has made unreadable, and the ranges of slots in",
      "    which such keys have lost their names. Delete or overwrite a key to end its damage.",
      "SCRUB",
      "    Verify all tables now, rebuild what can be rebuilt, and return the number of keys that",
      "    stay damaged.",
      "DISCARD",
      "    Give up all damaged keys, and return their number. Replicas then copy the data set",
      "    again. To keep the keys, restore a backup or promote a replica instead.",
  };
  ReplyHelp(ctx, kHelp);
}

}  // namespace holdfast::commands
