// Entries that come and go.
#include <algorithm>
#include <cstdint>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/removal.h"
#include "engine/commands/stream/trim_arguments.h"
#include "engine/config/config.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionEditor;
using memtable::CollectionView;
using memtable::Entry;
using memtable::StreamHead;
using memtable::StreamId;
using memtable::ValueType;

namespace {

memtable::BlockLimits LimitsIn(const CommandContext& ctx) {
  const config::Config& config = *ctx.services.config;
  return {.bytes = static_cast<uint64_t>(config.Integer("stream-node-max-bytes")),
          .entries = static_cast<uint64_t>(config.Integer("stream-node-max-entries"))};
}

// Null: it is not above the last.
std::optional<StreamId> NewId(const std::optional<ParsedId>& given, const StreamId& last,
                              UnixMs now_ms) {
  if (!given) {
    const auto ms = static_cast<uint64_t>(now_ms);
    return ms > last.ms ? StreamId{ms, 0} : last.Next();
  }
  StreamId id = given->id;
  if (!given->has_seq && id.ms == last.ms) {
    if (last.seq == UINT64_MAX) return std::nullopt;
    id.seq = last.seq + 1;
  }
  return id > last ? std::optional(id) : std::nullopt;
}

bool AreTooLong(std::span<const std::string_view> fields) {
  uint64_t bytes = 0;
  for (const std::string_view field : fields) bytes += field.size();
  return bytes > memtable::kMostListpackBytes;
}

// Of the key, which may be absent; null after an error.
std::optional<StreamId> IdToAdd(CommandContext& ctx, const TrimArguments& parsed,
                                const StreamHead& head, std::span<const std::string_view> fields) {
  const auto refuse = [&](std::string_view error) {
    ctx.reply.Error(error);
    return std::nullopt;
  };
  if (head.last_id == memtable::kLastStreamId)
    return refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  const auto id = NewId(parsed.given_id, head.last_id, ctx.now_ms);
  if (!id) {
    return refuse(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  if (AreTooLong(fields)) return refuse("ERR Elements are too large to be stored");
  return id;
}

void TrimAfterAdd(CommandContext& ctx, const TrimArguments& parsed, CollectionEditor& stream,
                  StreamHead& head, std::string_view id) {
  const uint64_t length = head.length;
  if (parsed.RegardsGroups()) {
    const memtable::StreamRemoval removal = FindRemovalOfTrim(stream.view(), head, parsed);
    memtable::ApplyRemoval(stream, head, removal);
    LogPlainAdd(ctx, parsed, id);
    LogRemovalOfTrim(ctx, removal, head);
  } else {
    const auto plan = memtable::PlanTrim(stream.view(), head, parsed.trim);
    memtable::TrimEntries(stream, head, parsed.trim, plan);
    LogWithResult(ctx, parsed, head, stream.view(), id);
  }
  if (head.length < length) ctx.Notify(EventClass::kStream, "xtrim", ctx.keys[0]);
}

constexpr uint64_t kBlocksPerMicrosecond = 10;

// What a trim with DELREF or ACKED has done in a window.
struct TrimInWindow {
  memtable::StreamRemoval removal;
  StreamHead head;
};

TrimInWindow TrimCopy(CopyChange& copy, StreamHead head, const TrimArguments& parsed) {
  memtable::StreamRemoval removal = FindRemovalOfTrim(copy.view(), head, parsed);
  if (!removal.IsEmpty()) {
    memtable::ApplyRemoval(copy.Edit(), head, removal);
    memtable::SetHead(copy.Edit(), head);
  }
  return {.removal = std::move(removal), .head = head};
}

// The ID is that of the run which made the copy, and is the last one of its head.
void AddAndTrimInWindow(CommandContext& ctx, const TrimArguments& parsed, CollectionChange& change,
                        const StreamId& id, std::span<const std::string_view> fields) {
  const auto done = ChangeInWindow(ctx, change, [&](CopyChange& copy) {
    StreamHead head = memtable::HeadOf(copy.view());
    memtable::AppendEntry(copy.Edit(), head, id, fields, LimitsIn(ctx));
    memtable::SetHead(copy.Edit(), head);
    return TrimCopy(copy, head, parsed);
  });
  if (done == nullptr) return;
  const memtable::StreamIdText text(done->head.last_id);
  ctx.Notify(EventClass::kStream, "xadd", ctx.keys[0]);
  LogPlainAdd(ctx, parsed, text.view());
  LogRemovalOfTrim(ctx, done->removal, done->head);
  if (done->removal.Entries() > 0) ctx.Notify(EventClass::kStream, "xtrim", ctx.keys[0]);
  ctx.reply.BulkString(text.view());
}

void TrimWithReferencesInWindow(CommandContext& ctx, const TrimArguments& parsed,
                                CollectionChange& change) {
  const auto done = ChangeInWindow(ctx, change, [&](CopyChange& copy) {
    return TrimCopy(copy, memtable::HeadOf(copy.view()), parsed);
  });
  if (done == nullptr) return;
  if (done->removal.IsEmpty()) return ctx.reply.Integer(0);
  ctx.Notify(EventClass::kStream, "xtrim", ctx.keys[0]);
  ctx.reply.Integer(static_cast<int64_t>(done->removal.Entries()));
  LogRemovalOfTrim(ctx, done->removal, done->head);
}

void TrimWithReferences(CommandContext& ctx, const TrimArguments& parsed,
                        CollectionChange& change) {
  if (NeedsWindow(ctx, change.view())) return TrimWithReferencesInWindow(ctx, parsed, change);
  const memtable::StreamRemoval removal =
      FindRemovalOfTrim(change.view(), memtable::HeadOf(change.view()), parsed);
  if (removal.IsEmpty()) return ctx.reply.Integer(0);
  const auto trimmed =
      ChangeItems(ctx, change, removal.plan.blocks / kBlocksPerMicrosecond, [&](auto& trims) {
        StreamHead head = memtable::HeadOf(trims.view());
        memtable::ApplyRemoval(trims.Edit(), head, removal);
        memtable::SetHead(trims.Edit(), head);
        return static_cast<int64_t>(removal.Entries());
      });
  if (!trimmed) return;
  ctx.Notify(EventClass::kStream, "xtrim", ctx.keys[0]);
  ctx.reply.Integer(*trimmed);
  LogRemovalOfTrim(ctx, removal, memtable::HeadOf(change.view()));
}

}  // namespace

void XAdd(CommandContext& ctx) {
  const auto parsed = ParseTrimArguments(ctx, true);
  if (!parsed) return;
  const auto fields = ctx.args.subspan(std::min(parsed->id + 1, ctx.args.size()));
  if (fields.empty() || fields.size() % 2 != 0) return ReplyWrongArity(ctx);
  // Redis logs the ID of each entry that it has added. With "*", it has dropped a duplicate.
  if (parsed->idempotent && !parsed->given_id) return ctx.reply.Null();
  if (parsed->given_id && parsed->given_id->has_seq && parsed->given_id->id.IsZero())
    return ctx.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  if (entry == nullptr && parsed->only_existing) return ctx.reply.Null();
  StreamHead head = memtable::HeadOf(CollectionView(entry));
  const auto id = IdToAdd(ctx, *parsed, head, fields);
  if (!id) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream);
  if (NeedsWindow(ctx, change.view()) && parsed->trims && parsed->RegardsGroups()) [[unlikely]]
    return AddAndTrimInWindow(ctx, *parsed, change, *id, fields);
  CollectionEditor& stream = change.Edit();
  memtable::AppendEntry(stream, head, *id, fields, LimitsIn(ctx));
  ctx.Notify(EventClass::kStream, "xadd", ctx.keys[0]);
  const memtable::StreamIdText text(*id);
  if (parsed->trims) {
    TrimAfterAdd(ctx, *parsed, stream, head, text.view());
  } else {
    LogWithResult(ctx, *parsed, head, stream.view(), text.view());
  }
  memtable::SetHead(stream, head);
  ctx.reply.BulkString(text.view());
}

// These commands change only the state of idempotent producers, which a replay drops.
void XIdempotence(CommandContext& ctx) {
  if (!ctx.access.replaying()) return ctx.reply.Error(kNoIdempotence);
  ctx.reply.Ok();
}

void XTrim(CommandContext& ctx) {
  const auto parsed = ParseTrimArguments(ctx, false);
  if (!parsed) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream);
  if (parsed->RegardsGroups()) return TrimWithReferences(ctx, *parsed, change);
  const StreamHead before = memtable::HeadOf(change.view());
  const auto plan = memtable::PlanTrim(change.view(), before, parsed->trim);
  if (plan.IsEmpty()) return ctx.reply.Integer(0);
  const auto trimmed =
      ChangeItems(ctx, change, plan.blocks / kBlocksPerMicrosecond, [&](auto& trims) {
        StreamHead head = memtable::HeadOf(trims.view());
        CollectionEditor& stream = trims.Edit();
        const uint64_t gone = memtable::TrimEntries(stream, head, parsed->trim, plan);
        memtable::SetHead(stream, head);
        return static_cast<int64_t>(gone);
      });
  if (!trimmed) return;
  if (*trimmed > 0) ctx.Notify(EventClass::kStream, "xtrim", ctx.keys[0]);
  ctx.reply.Integer(*trimmed);
  LogWithResult(ctx, *parsed, memtable::HeadOf(change.view()), change.view());
}

void XDel(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(0);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  const auto ids = IdArguments(ctx, 2);
  if (!ids) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream);
  StreamHead head = memtable::HeadOf(change.view());
  int64_t deleted = 0;
  for (const StreamId& id : *ids) {
    if (!memtable::HasEntry(change.view(), id)) continue;
    memtable::EraseEntry(change.Edit(), head, id);
    head.max_deleted_id = std::max(head.max_deleted_id, id);
    ++deleted;
  }
  if (deleted > 0) {
    memtable::SetHead(change.Edit(), head);
    ctx.Notify(EventClass::kStream, "xdel", ctx.keys[0]);
  }
  ctx.reply.Integer(deleted);
}

void XLen(CommandContext& ctx) { ReplySize(ctx, ValueType::kStream); }

namespace {

struct HeadArguments {
  StreamId last_id;
  std::optional<int64_t> entries_added;
  StreamId max_deleted_id;
  int zeros = 0;  // MAXDELETEDID 0-0 was given so many times.

  // Redis ignores 0-0. Our log repeats the option where it has to take effect (LogRemovalOfTrim).
  bool ClearsMaxDeleted() const { return zeros > 1 && max_deleted_id.IsZero(); }
};

// A log is taken as it was written: by Redis 7.0, which lets a deleted entry be newer than the last
// id, or with a counter that ran over.
std::optional<HeadArguments> ParseHeadArguments(CommandContext& ctx) {
  const bool takes_all = ctx.access.replaying();
  const auto refuse = [&](std::string_view error) {
    ctx.reply.Error(error);
    return std::nullopt;
  };
  const auto last_id = IdArgument(ctx, 2);
  if (!last_id) return std::nullopt;
  HeadArguments parsed{.last_id = *last_id, .entries_added = {}, .max_deleted_id = {}};
  for (size_t i = 3; i < ctx.args.size(); i += 2) {
    const bool has_value = i + 1 < ctx.args.size();
    if (has_value && IsToken(ctx.args[i], "entriesadded")) {
      parsed.entries_added = IntegerArgument(ctx, i + 1);
      if (!parsed.entries_added) return std::nullopt;
      if (*parsed.entries_added < 0) {
        if (!takes_all) return refuse("ERR entries_added must be positive");
        parsed.entries_added = INT64_MAX;
      }
    } else if (has_value && IsToken(ctx.args[i], "maxdeletedid")) {
      const auto id = IdArgument(ctx, i + 1);
      if (!id) return std::nullopt;
      if (*last_id < *id && !takes_all) {
        return refuse(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
      parsed.max_deleted_id = *id;
      parsed.zeros += id->IsZero() ? 1 : 0;
    } else {
      return refuse(errors::kSyntax);
    }
  }
  return parsed;
}

// Why a stream cannot have these; empty: it can.
std::string_view Conflict(const CollectionView& stream, const StreamHead& head,
                          const HeadArguments& parsed) {
  if (parsed.last_id < head.max_deleted_id)
    return "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id";
  if (head.length == 0) return {};
  if (parsed.last_id < memtable::LastEntryId(stream).value_or(StreamId()))
    return "ERR The ID specified in XSETID is smaller than the target stream top item";
  if (parsed.entries_added && std::cmp_less(*parsed.entries_added, head.length))
    return "ERR The entries_added specified in XSETID is smaller than the target stream length";
  return {};
}

}  // namespace

void XSetId(CommandContext& ctx) {
  const auto parsed = ParseHeadArguments(ctx);
  if (!parsed) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Error(errors::kNoSuchKey);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  StreamHead head = memtable::HeadOf(change.view());
  // Redis 7.0 lets the last id fall behind a deleted one, and its logs are read.
  if (ctx.access.replaying()) head.max_deleted_id = std::min(head.max_deleted_id, parsed->last_id);
  const std::string_view conflict = Conflict(change.view(), head, *parsed);
  if (!conflict.empty()) return ctx.reply.Error(conflict);
  head.last_id = parsed->last_id;
  if (parsed->entries_added) head.entries_added = static_cast<uint64_t>(*parsed->entries_added);
  if (!parsed->max_deleted_id.IsZero()) head.max_deleted_id = parsed->max_deleted_id;
  if (parsed->ClearsMaxDeleted() && ctx.access.replaying()) {
    head.max_deleted_id = {};
  } else if (parsed->ClearsMaxDeleted()) {
    ctx.effects_only = true;
    ctx.LogEffect({"XSETID", ctx.args[1], ctx.args[2], "ENTRIESADDED",
                   IntegerText(static_cast<int64_t>(head.entries_added)).view()});
  }
  memtable::SetHead(change.Edit(), head);
  ctx.Notify(EventClass::kStream, "xsetid", ctx.keys[0]);
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
