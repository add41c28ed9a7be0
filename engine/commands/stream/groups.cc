// XGROUP: groups and consumers come and go.
#include <fmt/core.h>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::Entry;
using memtable::StreamGroup;
using memtable::StreamId;
using memtable::ValueType;

namespace {

constexpr size_t kKey = 2;
constexpr size_t kGroupAfterSubcommand = 3;

struct GroupOptions {
  bool makes_stream = false;
  int64_t entries_read = memtable::kUnknownReads;
};

std::optional<GroupOptions> ParseGroupOptions(CommandContext& ctx, bool creates) {
  GroupOptions options;
  constexpr size_t kFirstOption = 5;
  for (size_t i = kFirstOption; i < ctx.args.size(); ++i) {
    if (creates && IsToken(ctx.args[i], "mkstream")) {
      options.makes_stream = true;
    } else if (i + 1 < ctx.args.size() && IsToken(ctx.args[i], "entriesread")) {
      const auto read = IntegerArgument(ctx, ++i);
      if (!read) return std::nullopt;
      const bool fits = *read >= 0 || *read == memtable::kUnknownReads;
      if (!fits && !ctx.access.replaying()) {
        ctx.reply.Error("ERR value for ENTRIESREAD must be positive or -1");
        return std::nullopt;
      }
      // A counter that ran over is in some logs: it is no reason to lose the rest.
      options.entries_read = fits ? *read : memtable::kUnknownReads;
    } else {
      ReplySubcommandSyntax(ctx);
      return std::nullopt;
    }
  }
  return options;
}

// The key as all but HELP and CREATE MKSTREAM need it. Null: an error was answered.
Entry* ExistingStream(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return nullptr;
  if (entry == nullptr) {
    ctx.reply.Error(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  }
  return entry;
}

// The group must be there, too.
std::optional<StreamGroup> ExistingGroup(CommandContext& ctx, const Entry* entry) {
  auto group = memtable::FindGroup(CollectionView(entry), ctx.args[kGroupAfterSubcommand]);
  if (!group) {
    ctx.reply.Error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                UntilNul(ctx.args[kGroupAfterSubcommand]),
                                UntilNul(ctx.args[kKey])));
    return std::nullopt;
  }
  group->name = ctx.args[kGroupAfterSubcommand];
  return group;
}

// "$" is the stream's last.
std::optional<StreamId> GroupIdArgument(CommandContext& ctx, const Entry* entry, IdForm form) {
  constexpr size_t kId = 4;
  if (UntilNul(ctx.args[kId]) == "$") return memtable::HeadOf(CollectionView(entry)).last_id;
  return IdArgument(ctx, kId, form);
}

}  // namespace

void XGroupCreate(CommandContext& ctx) {
  const auto options = ParseGroupOptions(ctx, true);
  if (!options) return;
  Entry* entry = nullptr;
  if (options->makes_stream) {
    entry = ctx.access.ForWrite(ctx.keys[0]);
    if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  } else {
    entry = ExistingStream(ctx);
    if (entry == nullptr) return;
  }
  constexpr size_t kMostArguments = 8;
  if (ctx.args.size() > kMostArguments) return ReplySubcommandSyntax(ctx);
  const auto id = GroupIdArgument(ctx, entry, IdForm::kPlain);
  if (!id) return;
  if (memtable::FindGroup(CollectionView(entry), ctx.args[kGroupAfterSubcommand]))
    return ctx.reply.Error("BUSYGROUP Consumer Group name already exists");
  const keyspace::Change kind =
      entry == nullptr ? keyspace::Change::kOfCommand : keyspace::Change::kOfGroups;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream, kind);
  memtable::AddGroup(change.Edit(), ctx.args[kGroupAfterSubcommand], *id, options->entries_read);
  ctx.Notify(EventClass::kStream, "xgroup-create", ctx.keys[0]);
  ctx.reply.Ok();
}

void XGroupSetId(CommandContext& ctx) {
  const auto options = ParseGroupOptions(ctx, false);
  if (!options) return;
  Entry* entry = ExistingStream(ctx);
  if (entry == nullptr) return;
  auto group = ExistingGroup(ctx, entry);
  if (!group) return;
  constexpr size_t kMostArguments = 7;
  if (ctx.args.size() > kMostArguments) return ReplySubcommandSyntax(ctx);
  const auto id = GroupIdArgument(ctx, entry, IdForm::kOfRange);
  if (!id) return;
  group->last_id = *id;
  group->entries_read = options->entries_read;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  memtable::PutGroup(change.Edit(), *group);
  ctx.Notify(EventClass::kStream, "xgroup-setid", ctx.keys[0]);
  ctx.reply.Ok();
}

void XGroupDestroy(CommandContext& ctx) {
  Entry* entry = ExistingStream(ctx);
  if (entry == nullptr) return;
  auto group = memtable::FindGroup(CollectionView(entry), ctx.args[kGroupAfterSubcommand]);
  if (!group) return ctx.reply.Integer(0);
  group->name = ctx.args[kGroupAfterSubcommand];
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kForWaiters);
  memtable::EraseGroup(change.Edit(), *group);
  ctx.Notify(EventClass::kStream, "xgroup-destroy", ctx.keys[0]);
  ctx.reply.Integer(1);
}

void XGroupCreateConsumer(CommandContext& ctx) {
  constexpr size_t kConsumerAfterSubcommand = 4;
  Entry* entry = ExistingStream(ctx);
  if (entry == nullptr) return;
  auto group = ExistingGroup(ctx, entry);
  if (!group) return;
  if (memtable::FindConsumer(CollectionView(entry), group->number,
                             ctx.args[kConsumerAfterSubcommand]))
    return ctx.reply.Integer(0);
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  memtable::AddConsumer(change.Edit(), *group, ctx.args[kConsumerAfterSubcommand], ctx.now_ms);
  ctx.Notify(EventClass::kStream, "xgroup-createconsumer", ctx.keys[0]);
  memtable::PutGroup(change.Edit(), *group);
  ctx.reply.Integer(1);
}

void XGroupDelConsumer(CommandContext& ctx) {
  constexpr size_t kConsumerAfterSubcommand = 4;
  Entry* entry = ExistingStream(ctx);
  if (entry == nullptr) return;
  auto group = ExistingGroup(ctx, entry);
  if (!group) return;
  auto consumer = memtable::FindConsumer(CollectionView(entry), group->number,
                                         ctx.args[kConsumerAfterSubcommand]);
  if (!consumer) return ctx.reply.Integer(0);
  consumer->name = ctx.args[kConsumerAfterSubcommand];
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  const auto pending = ChangeItems(ctx, change, /*microseconds=*/0, [&](auto& stream) {
    memtable::EraseConsumer(stream.Edit(), *group, *consumer);
    memtable::PutGroup(stream.Edit(), *group);
    return static_cast<int64_t>(consumer->pending);
  });
  if (!pending) return;
  ctx.Notify(EventClass::kStream, "xgroup-delconsumer", ctx.keys[0]);
  ctx.reply.Integer(*pending);
}

void XGroupHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "CREATE <key> <groupname> <id|$> [option]",
      "    Create a new consumer group. Options are:",
      "    * MKSTREAM",
      "      Create the empty stream if it does not exist.",
      "    * ENTRIESREAD entries_read",
      "      Set the group's entries_read counter (internal use).",
      "CREATECONSUMER <key> <groupname> <consumer>",
      "    Create a new consumer in the specified group.",
      "DELCONSUMER <key> <groupname> <consumer>",
      "    Remove the specified consumer.",
      "DESTROY <key> <groupname>",
      "    Remove the specified group.",
      "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
      "    Set the current group ID and entries_read counter.",
  };
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
