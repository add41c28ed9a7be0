// The plans of the commands that work with consumer groups.
#include <algorithm>
#include <optional>

#include "engine/commands/shared/windows.h"
#include "engine/commands/stream/claimable.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "engine/commands/stream/plans.h"
#include "engine/commands/stream/read_arguments.h"
#include "engine/commands/stream/stream_wants.h"

namespace holdfast::commands {

using memtable::PendingEntry;
using memtable::ReadAhead;
using memtable::RecordKey;
using memtable::StreamConsumer;
using memtable::StreamGroup;
using memtable::StreamId;

// ---- XGROUP subcommand key group [consumer]

void PlanXGroupCreate(PlanContext& plan) {
  StreamWants wants(plan);
  wants.HeadPage();
  wants.Group(plan.args[3]);
  // After the highest number has been assigned, a free one is searched among all groups.
  if (memtable::HeadOf(plan.view).next_group == UINT32_MAX) wants.AllGroups();
}

void PlanXGroupSetId(PlanContext& plan) { StreamWants(plan).Group(plan.args[3]); }

void PlanXGroupDestroy(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[3]);
  if (!group) return;
  wants.HeadPage();
  for (const auto& [from, to] : memtable::RecordsOfGroup(group->number)) {
    wants.Bound(from, false);
    wants.Bound(to, false);
  }
}

void PlanXGroupCreateConsumer(PlanContext& plan) {
  StreamWants wants(plan);
  if (const auto group = wants.Group(plan.args[3]))
    wants.ConsumerOrRoom(group->number, plan.args[4]);
}

void PlanXGroupDelConsumer(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[3]);
  if (!group) return;
  const auto consumer = wants.Consumer(group->number, plan.args[4]);
  if (!consumer || !FitOrUseWindow(plan, consumer->pending)) return;
  wants.AllowWindow(plan);
  wants.WalkPending(*group, *consumer, {.expected = consumer->pending},
                    [&](const PendingEntry& entry) {
                      wants.Record(RecordKey::Pending(group->number, entry.id));
                      return true;
                    });
}

// ---- XREADGROUP

namespace {

// Wants the pages in which the entries of the range become pending. If the group was set back, some
// of them are pending already, and are taken from their consumers.
void WantRoomForPending(StreamWants& wants, const StreamGroup& group, const StreamConsumer& taker,
                        const memtable::EntryRange& range) {
  uint64_t count = 0;
  StreamId last;
  memtable::EntryWalk walk(wants.view(), range.first, range.last);
  for (memtable::StreamEntry entry;
       (range.count == 0 || count < range.count) && walk.Next(entry);) {
    last = entry.id;
    ++count;
  }
  if (count == 0) return;
  wants.Indexed(group.number, taker.number, range.first);
  wants.Indexed(group.number, taker.number, last);
  const RecordKey from = RecordKey::Pending(group.number, range.first);
  const RecordKey to = RecordKey::Pending(group.number, last);
  const bool has_first = wants.Bound(from, false);
  if (!wants.Record(to) || !has_first) return;
  const uint64_t pending =
      memtable::RankOf(wants.view(), memtable::BoundAt(wants.view(), to, true)) -
      memtable::RecordsBefore(wants.view(), from);
  if (pending == 0) return;
  wants.WalkPending(group, {.first = range.first, .last = last, .expected = pending},
                    [&](const PendingEntry& entry) {
                      wants.Transfer(entry, taker);
                      return entry.id < last;
                    });
}

void WantNewEntries(StreamWants& wants, const StreamGroup& group,
                    const std::optional<StreamConsumer>& taker, uint64_t count, bool acknowledged) {
  if (group.last_id >= memtable::HeadOf(wants.view()).last_id) return;
  const memtable::EntryRange range{.first = *group.last_id.Next(), .count = count};
  const bool has_entries = wants.Entries(range, ReadAhead::kForward);
  wants.FirstEntry();
  if (acknowledged) return;
  if (has_entries && taker) return WantRoomForPending(wants, group, *taker, range);
  wants.Bound(RecordKey::Pending(group.number, range.first), false);
  if (taker) wants.Indexed(group.number, taker->number, range.first);
}

void WantHistory(StreamWants& wants, const StreamGroup& group, const StreamConsumer& consumer,
                 const StreamId& first, uint64_t count) {
  uint64_t left = count == 0 ? consumer.pending : std::min(count, consumer.pending);
  const PendingSearch search{.first = first, .expected = left};
  wants.WalkPending(group, consumer, search, [&](const PendingEntry& pending) {
    wants.Record(RecordKey::Pending(group.number, pending.id));
    wants.Indexed(group.number, consumer.number, pending.id);
    // The search for a deleted entry goes on to the next one that exists.
    if (wants.Record(RecordKey::Entries(pending.id))) {
      wants.Probe([&] {
        memtable::StreamEntry entry;
        memtable::EntryWalk(wants.view(), pending.id, pending.id).Next(entry);
      });
    }
    return --left > 0;
  });
}

void WantClaimable(StreamWants& wants, const StreamGroup& group,
                   const std::optional<StreamConsumer>& taker, const ClaimRule& rule,
                   uint64_t count) {
  if (group.pending == 0) return;
  const bool has_name =
      wants.Record(RecordKey::ConsumerName(group.number, memtable::kReleasedName));
  const bool has_pending = wants.Records(
      {RecordKey::Pending(group.number, {}), RecordKey::Pending(group.number + 1, {})});
  if (!has_name || !has_pending) return;
  // Until its page has arrived, an entry is assumed to exist.
  const Claimable found = FindClaimable(
      wants.view(), group, rule, ClaimLimits::ForCount(count), [&](const StreamId& id) {
        return !wants.Record(RecordKey::Entries(id)) || memtable::HasEntry(wants.view(), id);
      });
  for (const PendingEntry& deleted : found.deleted) wants.Removal(group.number, deleted);
  if (!taker) return;
  for (const IdleEntry& idle : found.idle) wants.Transfer(idle.pending, *taker);
}

}  // namespace

namespace {

// Pending entries may lie anywhere, so as many of the first entries stand for them.
void MeasureEntries(PlanContext& plan, uint64_t pending, uint64_t count) {
  const uint64_t entries = count == 0 ? pending : std::min(pending, count);
  if (entries != 0) StreamWants(plan).Entries({.count = entries});
}

}  // namespace

void PlanXReadGroup(PlanContext& plan) {
  const auto parsed = ParseReadArguments(plan, true);
  if (!parsed) return;
  StreamWants wants(plan);
  if (parsed->block_ms) wants.LastEntry();  // HasForGroup reads it.
  const auto group = wants.Group(parsed->group);
  if (!group) return;
  const auto consumer = wants.ConsumerOrRoom(group->number, parsed->consumer);
  const std::string_view argument = plan.args[plan.key_argument + parsed->streams];
  const auto id = UntilNul(argument) == ">" ? ParsedId{memtable::kLastStreamId}
                                            : ParseId(argument, IdForm::kPlain);
  if (!id) return;
  if (plan.wants.is_measuring()) {
    if (id->id.Next()) return MeasureEntries(plan, consumer ? consumer->pending : 0, parsed->count);
    if (parsed->claim_idle_ms) MeasureEntries(plan, group->pending, parsed->count);
    return WantNewEntries(wants, *group, consumer, parsed->count, /*acknowledged=*/true);
  }
  if (const auto first = id->id.Next()) {
    if (consumer) WantHistory(wants, *group, *consumer, *first, parsed->count);
    return;
  }
  // A stream that is named several times is read further each time.
  const auto times = static_cast<uint64_t>(std::ranges::count(
      plan.args.subspan(parsed->first_key, parsed->streams), plan.args[plan.key_argument]));
  const uint64_t count = parsed->count > UINT64_MAX / times ? 0 : parsed->count * times;
  if (parsed->claim_idle_ms)
    WantClaimable(wants, *group, consumer, {*parsed->claim_idle_ms, plan.now_ms}, count);
  WantNewEntries(wants, *group, consumer, count, parsed->acknowledged);
}

// ---- XACK, XPENDING, XCLAIM, XNACK and XAUTOCLAIM, which begin with key and group

void PlanXAck(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[2]);
  const auto ids = group ? IdArguments(plan, 3) : std::nullopt;
  if (!ids) return;
  for (const StreamId& id : *ids) wants.Acknowledgement(group->number, id);
}

namespace {

void WantPendingSummary(StreamWants& wants, const StreamGroup& group) {
  wants.WalkPending(group, {.expected = 1}, [](const PendingEntry&) { return false; });
  if (group.pending == 0) return;
  wants.Probe([&] { memtable::LastPending(wants.view(), group.number); });
  wants.AllConsumers(group.number);
}

void WantPendingRange(StreamWants& wants, const StreamGroup& group, const PendingRange& range,
                      UnixMs now_ms) {
  std::optional<StreamConsumer> consumer;
  if (range.consumer) {
    consumer = wants.Consumer(group.number, *range.consumer);
    if (!consumer) return;
  }
  const uint32_t released =
      range.least_idle_ms != 0 ? wants.ReleasedOwner(group.number) : memtable::kNoNumber;
  uint64_t unseen = consumer ? consumer->pending : group.pending;
  uint64_t left = std::min(range.count, unseen);
  const PendingSearch search{.first = range.first, .last = range.last, .expected = left};
  const auto visit = [&](const PendingEntry& entry) {
    if (left == 0) return false;
    if (entry.consumer == released || range.IsIdle(entry, now_ms)) {
      wants.Owner(group.number, entry);
      --left;
    }
    return --unseen > 0 && left > 0;
  };
  if (consumer) {
    wants.WalkPending(group, *consumer, search, visit);
  } else {
    wants.WalkPending(group, search, visit);
  }
}

}  // namespace

void PlanXPending(PlanContext& plan) {
  const bool summary = plan.args.size() == 3;
  const auto range = summary ? std::nullopt : ParsePendingRange(plan);
  if (!summary && !range) return;
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[2]);
  if (!group) return;
  if (summary) return WantPendingSummary(wants, *group);
  wants.AllowWindow(plan);
  WantPendingRange(wants, *group, *range, plan.now_ms);
}

void PlanXClaim(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[2]);
  const auto options = group ? ParseClaim(plan) : std::nullopt;
  if (!options) return;
  const auto taker = wants.ConsumerOrRoom(group->number, plan.args[3]);
  if (options->least_idle_ms != 0) wants.ReleasedOwner(group->number);
  for (const StreamId& id : options->ids) {
    const bool has_block = wants.Record(RecordKey::Entries(id));
    if (taker) wants.Indexed(group->number, taker->number, id);
    if (!wants.Record(RecordKey::Pending(group->number, id))) continue;
    const auto entry = memtable::FindPending(plan.view, group->number, id);
    if (!entry) continue;
    // A pending entry is erased if the stream no longer has it.
    if (has_block && !memtable::HasEntry(plan.view, id)) {
      wants.Removal(group->number, *entry);
    } else if (taker) {
      wants.Transfer(*entry, *taker);
    }
  }
}

void PlanXNack(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[2]);
  const auto options = group ? ParseNack(plan) : std::nullopt;
  if (!options) return;
  const auto holder = wants.ConsumerOrRoom(group->number, memtable::kReleasedName);
  for (const StreamId& id : options->ids) {
    if (options->force) wants.Record(RecordKey::Entries(id));
    if (holder) wants.Indexed(group->number, holder->number, id);
    if (!wants.Record(RecordKey::Pending(group->number, id)) || !holder) continue;
    if (const auto entry = memtable::FindPending(plan.view, group->number, id))
      wants.Transfer(*entry, *holder);
  }
}

void PlanXAutoClaim(PlanContext& plan) {
  constexpr uint64_t kUsualLooks = 1000;  // The command takes so many without COUNT.
  const auto options = ParseAutoClaim(plan);
  if (!options) return;
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[2]);
  if (!group) return;
  const auto taker = wants.ConsumerOrRoom(group->number, plan.args[3]);
  const uint32_t released =
      options->least_idle_ms != 0 ? wants.ReleasedOwner(group->number) : memtable::kNoNumber;
  uint64_t left = options->count;
  uint64_t looks = options->MostLooks();
  if (left > kUsualLooks && !FitOrUseWindow(plan, std::min(looks, group->pending))) return;
  // The command also reads the entry behind the last one that it looks at, which is its cursor.
  const PendingSearch search{.first = options->first, .expected = left + 1};
  uint64_t looked = 0;
  wants.WalkPending(*group, search, [&](const PendingEntry& entry) {
    if (left == 0 || looks == 0) return false;
    // Each entry may lie in another page.
    if (++looked == kUsualLooks + 1 && !FitOrUseWindow(plan, std::min(looks, group->pending)))
      return false;
    --looks;
    const bool gone =
        wants.Record(RecordKey::Entries(entry.id)) && !memtable::HasEntry(plan.view, entry.id);
    if (gone) {
      wants.Removal(group->number, entry);
      --left;
    } else if (entry.consumer == released || options->IsIdle(entry, plan.now_ms)) {
      if (taker) wants.Transfer(entry, *taker);
      --left;
    }
    return true;
  });
}

}  // namespace holdfast::commands
