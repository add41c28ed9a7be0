// The plans of the commands that add, remove, read and describe entries.
#include "engine/commands/stream/plans.h"

#include <algorithm>
#include <optional>
#include <unordered_map>

#include "engine/commands/shared/windows.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "engine/commands/stream/read_arguments.h"
#include "engine/commands/stream/stream_wants.h"
#include "engine/commands/stream/trim_arguments.h"
#include "memtable/stream/stream_parts.h"

namespace holdfast::commands {

using memtable::PendingEntry;
using memtable::ReadAhead;
using memtable::RecordKey;
using memtable::StreamGroup;
using memtable::StreamHead;
using memtable::StreamId;

// ---- changes

namespace {

// Wants what FirstEntryId reads once the blocks of `trim` have gone.
void WantFirstEntryAfter(StreamWants& wants, const memtable::TrimPlan& trim) {
  if (trim.blocks == 0) {
    wants.FirstEntry();
    return;
  }
  wants.Ranks(trim.first - 1, trim.first);
  wants.Probe([&] {
    for (uint64_t rank = trim.end(); rank < wants.view().size(); ++rank) {
      const char* block = memtable::BoundAtRank(wants.view(), rank).next;
      if (memtable::BlockHeader::Of(memtable::RecordOf(block)).entries > 0) return;
    }
  });
}

void WantPendingOfTrimmed(StreamWants& wants, const memtable::StreamRemoval& removal) {
  for (const StreamGroup& group : memtable::GroupsOf(wants.view())) {
    if (group.pending == 0) continue;
    wants.WalkPending(
        group, {.first = removal.first, .last = removal.last, .expected = removal.trimmed + 1},
        [&](const PendingEntry& entry) {
          wants.Record(RecordKey::Entries(entry.id));
          wants.Removal(group.number, entry);
          return true;
        });
  }
}

// Estimates the pages that a trim with DELREF or ACKED touches. Returns null if some are missing.
// ACKED stops at the first entry that a group has not read, but its limit does not bound the
// search.
std::optional<uint64_t> PagesOfTrimWithReferences(StreamWants& wants, const TrimArguments& parsed,
                                                  const StreamHead& head) {
  constexpr uint64_t kPendingInPage = 16;  // Each has two records, and pages are not full.
  const bool acknowledged = parsed.references == memtable::References::kAcknowledged;
  memtable::StreamTrim trim = parsed.trim;
  trim.whole_blocks = true;
  if (acknowledged) trim.limit = 0;
  memtable::TrimPlan whole;
  if (!wants.Probe([&] { whole = memtable::PlanTrim(wants.view(), head, trim); }))
    return std::nullopt;
  const memtable::PageTree& tree = wants.view().object()->pages;
  uint64_t pending = 0;
  uint64_t blocks = whole.blocks;
  for (const StreamGroup& group : memtable::GroupsOf(wants.view())) {
    pending += std::min(group.pending, whole.entries);
    if (!acknowledged) continue;
    const uint64_t read = memtable::PartAtKey(tree, RecordKey::Entries(group.last_id), true).end();
    blocks = std::min(blocks, read - std::min(read, whole.first));
  }
  if (pending == 0) return 0;
  // A block is usually as large as two pages.
  return 2 * (acknowledged ? blocks : std::min(blocks, pending)) + pending / kPendingInPage;
}

void WantTrimWithReferences(PlanContext& plan, StreamWants& wants, const TrimArguments& parsed,
                            const StreamHead& head) {
  const bool has_groups = wants.AllGroups();
  if (!wants.FirstEntry() || !has_groups) return;
  if (!AllPagesFit(plan, plan.most_searched_bytes)) {
    const auto pages = PagesOfTrimWithReferences(wants, parsed, head);
    if (!pages || !FitOrUseWindow(plan, *pages)) return;
  }
  memtable::StreamRemoval removal;
  const auto find = [&] {
    removal = memtable::FindTrimmed(wants.view(), head, parsed.trim, parsed.references);
  };
  if (!wants.Probe(find, ReadAhead::kForward)) return;
  if (parsed.references == memtable::References::kDelete && removal.trimmed > 0)
    WantPendingOfTrimmed(wants, removal);
}

// `head` has the length that the stream is going to have when it is trimmed.
void WantTrim(PlanContext& plan, StreamWants& wants, const TrimArguments& parsed,
              const StreamHead& head, ReadAhead ahead) {
  if (head.length <= parsed.trim.max_length.value_or(0)) return;
  if (parsed.RegardsGroups()) return WantTrimWithReferences(plan, wants, parsed, head);
  if (!wants.Bound(RecordKey::Entries({}), false)) return;
  memtable::TrimPlan trim;
  if (!wants.Probe([&] { trim = memtable::PlanTrim(wants.view(), head, parsed.trim); }, ahead))
    return;
  if (LogsFirstEntry(parsed)) WantFirstEntryAfter(wants, trim);
}

}  // namespace

void PlanXAdd(PlanContext& plan) {
  const auto parsed = ParseTrimArguments(plan, true);
  if (!parsed) return;
  StreamWants wants(plan);
  wants.HeadPage();
  // The last page must not be counted by its tally, which lacks the new entry.
  if (!wants.LastPage() || !parsed->trims) return;
  StreamHead head = memtable::HeadOf(plan.view);
  ++head.length;
  // A capped stream loses one block after another from its front.
  WantTrim(plan, wants, *parsed, head, ReadAhead::kForward);
}

void PlanXTrim(PlanContext& plan) {
  const auto parsed = ParseTrimArguments(plan, false);
  if (!parsed) return;
  const StreamHead head = memtable::HeadOf(plan.view);
  if (head.length <= parsed->trim.max_length.value_or(0)) return;
  StreamWants wants(plan);
  wants.HeadPage();
  WantTrim(plan, wants, *parsed, head, ReadAhead::kNone);
}

void PlanXDel(PlanContext& plan) {
  const auto ids = IdArguments(plan, 2);
  if (!ids) return;
  StreamWants wants(plan);
  wants.HeadPage();
  bool complete = true;
  for (const StreamId& id : *ids) complete &= wants.Record(RecordKey::Entries(id));
  if (!complete || ids->size() == 1) return;
  const auto exists = [&](const StreamId& id) { return memtable::HasEntry(plan.view, id); };
  if (std::ranges::all_of(*ids, exists) && !HasRepeatedId(*ids)) return;
  for (const StreamId& id : *ids) {
    if (exists(id)) wants.PageBefore(RecordKey::Entries(id));
  }
}

namespace {

void WantDeletion(StreamWants& wants, const PlanContext& plan, size_t first_option,
                  const std::optional<StreamGroup>& acknowledging) {
  const auto options = ParseDelete(plan, first_option);
  const auto ids = options ? IdArguments(plan, options->first_id, options->ids) : std::nullopt;
  if (!ids) return;
  wants.HeadPage();
  for (const StreamId& id : *ids) {
    wants.Record(RecordKey::Entries(id));
    if (acknowledging) wants.Acknowledgement(acknowledging->number, id);
  }
  if (options->references == memtable::References::kKeep || !wants.AllGroups()) return;
  for (const StreamGroup& group : memtable::GroupsOf(wants.view())) {
    if (group.pending == 0) continue;
    for (const StreamId& id : *ids) {
      if (options->references == memtable::References::kDelete) {
        wants.Acknowledgement(group.number, id);
      } else {
        wants.Record(RecordKey::Pending(group.number, id));
      }
    }
  }
}

}  // namespace

void PlanXDelEx(PlanContext& plan) {
  StreamWants wants(plan);
  WantDeletion(wants, plan, 2, std::nullopt);
}

void PlanXAckDel(PlanContext& plan) {
  StreamWants wants(plan);
  if (const auto group = wants.Group(plan.args[2])) WantDeletion(wants, plan, 3, group);
}

void PlanXSetId(PlanContext& plan) {
  StreamWants wants(plan);
  wants.HeadPage();
  wants.LastEntry();
}

// ---- reads

namespace {

void PlanEntryRange(PlanContext& plan, bool backwards) {
  const auto parsed = ParseRange(plan, backwards);
  if (parsed && !parsed->none)
    StreamWants(plan).Entries(parsed->range, ReadAhead::kNone, plan.most_loaded_bytes);
}

}  // namespace

void PlanXRange(PlanContext& plan) { PlanEntryRange(plan, false); }
void PlanXRevRange(PlanContext& plan) { PlanEntryRange(plan, true); }

void PlanXRead(PlanContext& plan) {
  const auto parsed = ParseReadArguments(plan, false);
  if (!parsed) return;
  StreamWants wants(plan);
  const bool has_last = wants.LastEntry();
  const std::string_view argument = plan.args[plan.key_argument + parsed->streams];
  if (AsksForLastEntry(argument)) {
    const auto last = has_last ? memtable::LastEntryId(plan.view) : std::nullopt;
    if (last) wants.Entries({.first = *last, .count = parsed->count});
    return;
  }
  const auto id = ParseId(argument, IdForm::kPlain);
  if (!id || id->id >= memtable::HeadOf(plan.view).last_id) return;
  wants.Entries({.first = *id->id.Next(), .count = parsed->count}, ReadAhead::kForward);
}

// ---- XINFO

namespace {

// XINFO STREAM FULL lists up to `most` pending entries of the group and of each consumer.
void WantFullGroup(StreamWants& wants, const StreamGroup& group, uint64_t most) {
  if (!wants.AllConsumers(group.number)) return;
  std::unordered_map<uint32_t, uint64_t> left_of_consumer;
  const auto listed = [most](uint64_t pending) {
    return most == 0 ? pending : std::min(pending, most);
  };
  uint64_t left = 0;  // Of the consumers that are not indexed.
  for (const auto& consumer : memtable::ConsumersOf(wants.view(), group.number)) {
    if (consumer.pending == 0 || !wants.IndexEnds(consumer)) continue;
    uint64_t own = listed(consumer.pending);
    if (memtable::IsIndexed(wants.view(), consumer)) {
      wants.WalkPending(group, consumer, {.expected = own},
                        [&](const PendingEntry&) { return --own > 0; });
    } else {
      left_of_consumer[consumer.number] = own;
      left += own;
    }
  }
  uint64_t left_of_group = listed(group.pending);
  wants.WalkPending(group, {.expected = std::max(left, left_of_group)},
                    [&](const PendingEntry& entry) {
                      if (left_of_group > 0) --left_of_group;
                      if (uint64_t& own = left_of_consumer[entry.consumer]; own > 0) {
                        --own;
                        --left;
                      }
                      return left > 0 || left_of_group > 0;
                    });
}

}  // namespace

void PlanXInfoStream(PlanContext& plan) {
  constexpr size_t kNoOptions = 3;
  StreamWants wants(plan);
  if (plan.args.size() == kNoOptions) {
    wants.FirstEntry();
    wants.Entries({.count = 1});
    wants.Entries({.count = 1, .backwards = true});
    return;
  }
  const auto most = ParseFull(plan);
  if (!most) return;
  wants.FirstEntry();
  wants.Entries({.count = *most});
  if (!wants.AllGroups()) return;
  for (const StreamGroup& group : memtable::GroupsOf(plan.view)) WantFullGroup(wants, group, *most);
}

void PlanXInfoGroups(PlanContext& plan) {
  StreamWants wants(plan);
  wants.FirstEntry();
  if (!wants.AllGroups()) return;
  for (const StreamGroup& group : memtable::GroupsOf(plan.view)) wants.ReleasedOwner(group.number);
}

void PlanXInfoConsumers(PlanContext& plan) {
  StreamWants wants(plan);
  const auto group = wants.Group(plan.args[3]);
  if (!group) return;
  wants.FirstEntry();
  wants.AllConsumers(group->number);
}

}  // namespace holdfast::commands
