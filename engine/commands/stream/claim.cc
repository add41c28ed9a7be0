// Pending entries that go to another consumer or are released. Entries that have gone from the
// stream are pending no longer: they are forgotten when somebody would claim them.
#include <memory>
#include <utility>
#include <vector>

#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/stream/group_change.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::Entry;
using memtable::PendingEntry;
using memtable::StreamGroup;
using memtable::StreamId;
using memtable::ValueType;

namespace {

constexpr size_t kGroup = 2;
constexpr size_t kConsumer = 3;

// The key's group; null: an error was answered.
std::optional<StreamGroup> ClaimedGroup(CommandContext& ctx, const Entry* entry) {
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return std::nullopt;
  const auto group = memtable::FindGroup(CollectionView(entry), ctx.args[kGroup]);
  if (!group) ReplyNoGroup(ctx, ctx.args[1], ctx.args[kGroup]);
  return group;
}

// One by one, as each is logged with what became of it.
void LogClaimed(const CommandContext& ctx, const StreamId& id, int64_t delivered_ms,
                uint64_t deliveries) {
  LogPending(ctx, ctx.args[1], ctx.args[kGroup], ctx.args[kConsumer], {&id, 1}, delivered_ms,
             deliveries);
}

// An XCLAIM of a deleted entry makes the replay forget it, unless it releases the entry.
void LogForgotten(const CommandContext& ctx, const PendingEntry& entry) {
  if (ctx.args[kConsumer] == memtable::kReleasedName)
    return LogWithIds(ctx, {"XACK", ctx.args[1], ctx.args[kGroup]}, {&entry.id, 1});
  LogClaimed(ctx, entry.id, entry.delivered_ms, entry.deliveries);
}

void ReplyClaimed(ReplySink& reply, const CollectionView& stream,
                  const std::vector<StreamId>& claimed, bool only_ids) {
  reply.Array(claimed.size());
  for (const StreamId& id : claimed) {
    if (only_ids) {
      ReplyId(reply, id);
      continue;
    }
    memtable::SlideWindow(stream);
    memtable::StreamEntry entry;
    memtable::EntryWalk(stream, id, id).Next(entry);
    ReplyEntry(reply, entry);
  }
}

// ---- XCLAIM

// True: the consumer has it now.
bool Claim(CommandContext& ctx, const ClaimOptions& options, int64_t delivered_ms,
           const CollectionChange& change, GroupChange& changed, const StreamId& id) {
  const auto waits = memtable::FindPending(change.view(), changed.group().number, id);
  // XNACK is logged as an XCLAIM, and it releases a pending entry even if that has been deleted.
  const bool replays_release =
      waits && changed.consumer().HoldsReleased() && ctx.access.replaying();
  if (!replays_release && !memtable::HasEntry(change.view(), id)) {
    if (waits) {
      changed.Forget(*waits);
      LogForgotten(ctx, *waits);
    }
    return false;
  }
  if (!waits && !options.force) return false;
  const bool too_early =
      options.least_idle_ms != 0 && waits &&
      ctx.now_ms - waits->delivered_ms < options.least_idle_ms &&
      waits->consumer != memtable::ReleasedOwner(change.view(), changed.group().number);
  if (too_early) return false;
  uint64_t deliveries = waits ? waits->deliveries : 1;
  if (options.deliveries >= 0) {
    deliveries = static_cast<uint64_t>(options.deliveries);
  } else if (!options.only_ids) {
    deliveries = waits ? waits->NextDeliveries() : 2;
  }
  changed.Take(id, delivered_ms, deliveries);
  changed.SetActive();
  LogClaimed(ctx, id, delivered_ms, deliveries);
  return true;
}

}  // namespace

void XClaim(CommandContext& ctx) {
  Entry* entry = ctx.access.ReadForWrite(ctx.keys[0]);
  const auto group = ClaimedGroup(ctx, entry);
  if (!group) return;
  const auto options = ParseClaim(ctx);
  if (!options) return;
  const int64_t given_ms = options->delivered_ms.value_or(ctx.now_ms);
  // The time of a replay may lie before the delivery, because Redis logs it in whole seconds.
  const bool is_future = given_ms > ctx.now_ms && !ctx.access.replaying();
  const int64_t delivered_ms = given_ms < 0 || is_future ? ctx.now_ms : given_ms;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  std::vector<StreamId> claimed;
  {
    GroupChange changed(ctx, change.Edit(), *group, ctx.args[kGroup], ctx.args[kConsumer]);
    if (changed.created()) {
      LogConsumer(ctx, ctx.args[1], ctx.args[kGroup], ctx.args[kConsumer]);
      ctx.Notify(EventClass::kStream, "xgroup-createconsumer", ctx.keys[0]);
    }
    if (options->last_id > changed.group().last_id) {
      changed.group().last_id = options->last_id;
      LogGroup(ctx, ctx.args[1], changed.group());
    }
    for (const StreamId& id : options->ids) {
      if (Claim(ctx, *options, delivered_ms, change, changed, id)) claimed.push_back(id);
    }
  }
  // A replay discards the reply, and what it has released may have no entry.
  ReplyClaimed(ctx.reply, change.view(), claimed, options->only_ids || ctx.access.replaying());
}

// ---- XNACK

// Each entry is logged as claimed by the consumer that holds the released ones.
void XNack(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  const auto group = ClaimedGroup(ctx, entry);
  if (!group) return;
  const auto options = ParseNack(ctx);
  if (!options) return;
  // A client that waits in XREADGROUP with CLAIM can have the entries at once.
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kForWaiters);
  std::optional<GroupChange> changed;
  int64_t released = 0;
  for (const StreamId& id : options->ids) {
    const auto waits = memtable::FindPending(change.view(), group->number, id);
    if (!waits && !(options->force && memtable::HasEntry(change.view(), id))) continue;
    if (!changed)
      changed.emplace(ctx, change.Edit(), *group, ctx.args[kGroup], memtable::kReleasedName);
    const int64_t number = changed->consumer().NextReleaseNumber();
    const uint64_t deliveries = options->DeliveriesAfter(waits ? waits->deliveries : 0);
    changed->Take(id, number, deliveries);
    LogPending(ctx, ctx.args[1], ctx.args[kGroup], memtable::kReleasedName, {&id, 1}, number,
               deliveries);
    ++released;
  }
  ctx.reply.Integer(released);
}

// ---- XAUTOCLAIM

namespace {

// What XAUTOCLAIM looks at, and where it goes on.
struct Candidates {
  std::vector<PendingEntry> gone;  // from the stream
  std::vector<PendingEntry> claimed;
  StreamId next;  // 0: all were looked at
  // These are known once the entries have been claimed.
  bool created_consumer = false;
  UnixMs claimed_ms = 0;
};

Candidates FindCandidates(const CommandContext& ctx, const CollectionView& stream, uint32_t group,
                          const AutoClaimOptions& options) {
  Candidates found;
  memtable::PendingWalk pending(stream, group, options.first);
  const uint32_t released =
      options.least_idle_ms != 0 ? memtable::ReleasedOwner(stream, group) : memtable::kNoNumber;
  uint64_t looks = options.MostLooks();
  PendingEntry entry;
  for (uint64_t left = options.count; pending.Next(entry); --looks) {
    if (looks == 0 || left == 0) {
      found.next = entry.id;
      break;
    }
    if (!memtable::HasEntry(stream, entry.id)) {
      found.gone.push_back(entry);
      --left;
    } else if (entry.consumer == released || options.IsIdle(entry, ctx.now_ms)) {
      found.claimed.push_back(entry);
      --left;
    }
  }
  return found;
}

// Gives the claimed entries their new delivery counts, too.
void ClaimCandidates(const CommandContext& ctx, memtable::CollectionEditor& stream,
                     const StreamGroup& group, bool only_ids, Candidates& found) {
  GroupChange changed(ctx, stream, group, ctx.args[kGroup], ctx.args[kConsumer]);
  found.created_consumer = changed.created();
  found.claimed_ms = ctx.now_ms;
  for (const PendingEntry& gone : found.gone) {
    changed.Forget(gone);
    memtable::SlideWindow(stream.view());
  }
  for (PendingEntry& waits : found.claimed) {
    if (!only_ids) waits.deliveries = waits.NextDeliveries();
    changed.Take(waits.id, ctx.now_ms, waits.deliveries);
    changed.SetActive();
    memtable::SlideWindow(stream.view());
  }
  if (memtable::WindowOf(stream.view()) != nullptr) changed.Finish();
}

void LogCandidates(const CommandContext& ctx, const Candidates& found) {
  if (found.created_consumer) {
    LogConsumer(ctx, ctx.args[1], ctx.args[kGroup], ctx.args[kConsumer]);
    ctx.Notify(EventClass::kStream, "xgroup-createconsumer", ctx.keys[0]);
  }
  for (const PendingEntry& gone : found.gone) LogForgotten(ctx, gone);
  for (const PendingEntry& waits : found.claimed)
    LogClaimed(ctx, waits.id, found.claimed_ms, waits.deliveries);
}

void ReplyCandidates(ReplySink& reply, const CollectionView& stream, const Candidates& found,
                     bool only_ids) {
  std::vector<StreamId> claimed;
  claimed.reserve(found.claimed.size());
  for (const PendingEntry& waits : found.claimed) claimed.push_back(waits.id);
  reply.Array(3);
  ReplyId(reply, found.next);
  ReplyClaimed(reply, stream, claimed, only_ids);
  reply.Array(found.gone.size());
  for (const PendingEntry& gone : found.gone) ReplyId(reply, gone.id);
}

void AutoClaimInWindow(CommandContext& ctx, CollectionChange& change, const StreamGroup& group,
                       const AutoClaimOptions& options) {
  const auto done = ChangeInWindow(ctx, change, [&](CopyChange& copy) {
    Candidates found = FindCandidates(ctx, copy.view(), group.number, options);
    ClaimCandidates(ctx, copy.Edit(), group, options.only_ids, found);
    std::unique_ptr<ReplyRecording> reply = RecordingFor(ctx.reply);
    ReplyCandidates(reply->sink(), copy.view(), found, options.only_ids);
    return std::pair(std::move(found), std::move(reply));
  });
  if (done == nullptr) return;
  LogCandidates(ctx, done->first);
  done->second->ReplayTo(ctx.reply);
}

}  // namespace

void XAutoClaim(CommandContext& ctx) {
  const auto options = ParseAutoClaim(ctx);
  if (!options) return;
  Entry* entry = ctx.access.ReadForWrite(ctx.keys[0]);
  const auto group = ClaimedGroup(ctx, entry);
  if (!group) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  if (NeedsWindow(ctx, change.view())) return AutoClaimInWindow(ctx, change, *group, *options);
  Candidates found = FindCandidates(ctx, change.view(), group->number, *options);
  ClaimCandidates(ctx, change.Edit(), *group, options->only_ids, found);
  LogCandidates(ctx, found);
  ReplyCandidates(ctx.reply, change.view(), found, options->only_ids);
}

}  // namespace holdfast::commands
