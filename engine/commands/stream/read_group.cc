// XREADGROUP: new entries for a consumer of a group, or those that he has pending. All is found
// before anything changes, so that what was found can be answered as it lies there. With CLAIM the
// streams are changed first, because a stream that is named twice can claim what it has just read.
#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/stream/claimable.h"
#include "engine/commands/stream/group_change.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/read_arguments.h"
#include "engine/keyspace/collection_change.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::Entry;
using memtable::PendingEntry;
using memtable::StreamEntry;
using memtable::StreamGroup;
using memtable::StreamId;
using memtable::ValueType;

namespace {

// What a consumer is given of one stream.
struct Delivery {
  size_t stream = 0;
  bool is_new = false;  // else of what he has pending
  bool claims = false;  // The reply has the idle time and the delivery count of each entry.
  std::vector<IdleEntry> claimed;
  std::vector<PendingEntry> deleted;  // CLAIM has met them, and they stop being pending.
  std::vector<StreamEntry> entries;
  // Of these entries that have gone keep their id, and nothing else.
  static bool IsThere(const StreamEntry& entry) { return entry.values != nullptr; }
};

class GroupRead {
 public:
  GroupRead(CommandContext& ctx, const ReadArguments& parsed) : ctx_(ctx), parsed_(parsed) {}

  void Run() {
    if (!CheckAll()) return;
    const bool answered = parsed_.claim_idle_ms ? DeliverAndAnswer() : AnswerAndDeliver();
    if (!answered && !Waits()) ctx_.reply.NullArray();
  }

 private:
  bool Waits() {
    return parsed_.block_ms && ctx_.Waits({.type = memtable::ValueType::kStream,
                                           .timeout_ms = *parsed_.block_ms,
                                           .keys = ctx_.keys,
                                           .until_gone = true});
  }
  // Else there was nothing in it when the client began to wait.
  bool IsAtHand(size_t stream) const { return ctx_.Has(ctx_.keys[stream]); }
  std::string_view KeyOf(size_t stream) const { return ctx_.args[parsed_.first_key + stream]; }

  // False: an error was answered.
  bool CheckAll() {
    entries_.resize(parsed_.streams);
    ids_.resize(parsed_.streams);
    for (size_t i = 0; i < parsed_.streams; ++i) {
      if (IsAtHand(i)) entries_[i] = ctx_.access.ReadForWrite(ctx_.keys[i]);
    }
    for (size_t i = 0; i < parsed_.streams; ++i) {
      if (!IsAtHand(i)) continue;
      const auto id = CheckStream(i, entries_[i]);
      if (!id) return false;
      ids_[i] = *id;
    }
    return true;
  }

  // These two return false if there is nothing to answer.
  bool AnswerAndDeliver() {
    for (size_t i = 0; i < parsed_.streams; ++i) {
      if (IsAtHand(i)) Find(i, CollectionView(entries_[i]), ids_[i], /*claims=*/false);
    }
    const bool answered = Answer();
    for (const Delivery& delivery : deliveries_) Deliver(delivery);
    return answered;
  }
  bool DeliverAndAnswer() {
    bool claims = true;
    for (size_t i = 0; i < parsed_.streams; ++i) {
      if (!IsAtHand(i)) continue;
      // Redis ignores CLAIM from the first stream on whose history is read.
      claims &= ids_[i] == memtable::kLastStreamId;
      Find(i, ViewOf(i), ids_[i], claims);
      Deliver(deliveries_.back());
      read_up_to_.clear();
    }
    for (Delivery& delivery : deliveries_) FindAgain(delivery);
    return Answer();
  }

  CollectionView ViewOf(size_t stream) const {
    return CollectionView(ctx_.access.Peek(ctx_.keys[stream]));
  }

  // The changes may have moved the entries in memory.
  void FindAgain(Delivery& delivery) const {
    if (delivery.entries.empty()) return;
    const CollectionView view = ViewOf(delivery.stream);
    if (delivery.is_new) {
      const memtable::EntryWalk walk(view, delivery.entries.front().id, memtable::kLastStreamId);
      delivery.entries = EntriesOf(walk, delivery.entries.size());
      return;
    }
    for (StreamEntry& entry : delivery.entries) {
      if (Delivery::IsThere(entry)) memtable::EntryWalk(view, entry.id, entry.id).Next(entry);
    }
  }

  // From where on it is read; the last id there is: from the group's on.
  std::optional<StreamId> CheckStream(size_t stream, const Entry* entry) {
    if (!IsTypeOrAbsent(ctx_, entry, ValueType::kStream)) return std::nullopt;
    if (!memtable::FindGroup(CollectionView(entry), parsed_.group)) {
      ctx_.reply.Error(fmt::format(
          "NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
          UntilNul(KeyOf(stream)), UntilNul(parsed_.group)));
      return std::nullopt;
    }
    const std::string_view argument = UntilNul(ctx_.args[parsed_.IdOf(stream)]);
    if (argument == ">") return memtable::kLastStreamId;
    if (argument != "$" && argument != "+") return IdArgument(ctx_, parsed_.IdOf(stream));
    ctx_.reply.Error(fmt::format(
        "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the history "
        "of "
        "this consumer by specifying a proper ID, or use the > ID to get new messages. The {0} ID "
        "would just return an empty result set.",
        argument));
    return std::nullopt;
  }

  void Find(size_t stream, const CollectionView& view, const StreamId& id, bool claims) {
    const StreamGroup group = *memtable::FindGroup(view, parsed_.group);
    Delivery delivery{.stream = stream,
                      .is_new = id == memtable::kLastStreamId,
                      .claims = claims,
                      .claimed = {},
                      .deleted = {},
                      .entries = {}};
    if (claims) FindClaims(view, group, delivery);
    if (delivery.is_new) {
      // A stream may be named twice.
      StreamId& last = read_up_to_.try_emplace(KeyOf(stream), group.last_id).first->second;
      const bool has_room = parsed_.count == 0 || delivery.claimed.size() < parsed_.count;
      if (const auto next = last.Next();
          has_room && next && last < memtable::HeadOf(view).last_id) {
        delivery.entries =
            EntriesOf(memtable::EntryWalk(view, *next, memtable::kLastStreamId),
                      parsed_.count == 0 ? 0 : parsed_.count - delivery.claimed.size());
      }
      if (!delivery.entries.empty()) last = delivery.entries.back().id;
    } else {
      delivery.entries = PendingOf(view, group, id);
      AddNewlyGiven(stream, view, group, id, delivery.entries);
    }
    deliveries_.push_back(std::move(delivery));
  }

  // The plan cannot foresee which deleted entries a second search of the same stream would meet.
  void FindClaims(const CollectionView& view, const StreamGroup& group, Delivery& delivery) {
    const bool is_first = searched_.insert(KeyOf(delivery.stream)).second;
    Claimable found =
        FindClaimable(view, group, {*parsed_.claim_idle_ms, ctx_.now_ms},
                      {.count = parsed_.count, .most_deleted = is_first ? removals_left_ : 0});
    removals_left_ -= found.deleted.size();
    delivery.claimed = std::move(found.idle);
    delivery.deleted = std::move(found.deleted);
  }

  std::vector<StreamEntry> PendingOf(const CollectionView& view, const StreamGroup& group,
                                     const StreamId& behind) const {
    std::vector<StreamEntry> entries;
    const auto consumer = memtable::FindConsumer(view, group.number, parsed_.consumer);
    const auto from = behind.Next();
    if (!consumer || !from) return entries;
    const uint64_t most =
        parsed_.count == 0 ? consumer->pending : std::min(parsed_.count, consumer->pending);
    memtable::ConsumerPendingWalk pending(view, *consumer, *from);
    for (PendingEntry waits; entries.size() < most && pending.Next(waits);) {
      StreamEntry entry;
      if (!memtable::EntryWalk(view, waits.id, waits.id).Next(entry)) entry = {.id = waits.id};
      entries.push_back(entry);
    }
    return entries;
  }

  // What the same stream, named before, gives him with this command is pending, too.
  void AddNewlyGiven(size_t stream, const CollectionView& view, const StreamGroup& group,
                     const StreamId& behind, std::vector<StreamEntry>& entries) const {
    const auto given = read_up_to_.find(KeyOf(stream));
    if (given == read_up_to_.end() || parsed_.acknowledged) return;
    const auto from = std::max(behind, group.last_id).Next();
    if (!from || given->second < *from) return;
    const std::vector<StreamEntry> more =
        EntriesOf(memtable::EntryWalk(view, *from, given->second), parsed_.count);
    entries.insert(entries.end(), more.begin(), more.end());
    std::ranges::sort(entries, {}, &StreamEntry::id);
    const auto twice = std::ranges::unique(entries, {}, &StreamEntry::id);
    entries.erase(twice.begin(), twice.end());
    if (parsed_.count != 0 && entries.size() > parsed_.count) entries.resize(parsed_.count);
  }

  // False: there is nothing to answer.
  bool Answer() const {
    const auto is_shown = [](const Delivery& each) {
      return !each.is_new || !each.entries.empty() || !each.claimed.empty();
    };
    const auto shown = static_cast<size_t>(std::ranges::count_if(deliveries_, is_shown));
    if (shown == 0) return false;
    const bool pairs = ctx_.reply.Protocol() == 2;
    pairs ? ctx_.reply.Array(shown) : ctx_.reply.Map(shown);
    for (const Delivery& delivery : deliveries_) {
      if (!is_shown(delivery)) continue;
      if (pairs) ctx_.reply.Array(2);
      ctx_.reply.BulkString(KeyOf(delivery.stream));
      ctx_.reply.Array(delivery.claimed.size() + delivery.entries.size());
      if (delivery.claims) {
        AnswerWithClaims(delivery);
        continue;
      }
      for (const StreamEntry& entry : delivery.entries) AnswerEntry(entry);
    }
    return true;
  }
  void AnswerWithClaims(const Delivery& delivery) const {
    const auto answer = [this](const StreamEntry& entry, int64_t idle_ms, uint64_t deliveries) {
      ctx_.reply.Array(4);
      ReplyId(ctx_.reply, entry.id);
      ReplyFields(ctx_.reply, entry);
      ctx_.reply.Integer(idle_ms);
      ctx_.reply.Integer(static_cast<int64_t>(deliveries));
    };
    const CollectionView view = ViewOf(delivery.stream);
    for (const IdleEntry& claimed : delivery.claimed) {
      StreamEntry entry;
      memtable::EntryWalk(view, claimed.pending.id, claimed.pending.id).Next(entry);
      answer(entry, claimed.idle_ms, claimed.pending.deliveries);
    }
    for (const StreamEntry& entry : delivery.entries) answer(entry, 0, 0);
  }
  void AnswerEntry(const StreamEntry& entry) const {
    if (Delivery::IsThere(entry)) return ReplyEntry(ctx_.reply, entry);
    ctx_.reply.Array(2);
    ReplyId(ctx_.reply, entry.id);
    ctx_.reply.NullArray();
  }

  // What was found is void from here on, but for ids.
  void Deliver(const Delivery& delivery) {
    const keyspace::KeyHandle& key = ctx_.keys[delivery.stream];
    CollectionChange change(ctx_.access, key, ctx_.access.ForWrite(key), ValueType::kStream,
                            keyspace::Change::kOfGroups);
    const StreamGroup group = *memtable::FindGroup(change.view(), parsed_.group);
    GroupChange changed(ctx_, change.Edit(), group, parsed_.group, parsed_.consumer);
    if (changed.created()) ctx_.Notify(EventClass::kStream, "xgroup-createconsumer", key);
    if (changed.created() && (delivery.entries.empty() || parsed_.acknowledged))
      LogConsumer(ctx_, key.name(), parsed_.group, parsed_.consumer);
    for (const PendingEntry& deleted : delivery.deleted) {
      changed.Forget(deleted);
      LogWithIds(ctx_, {"XACK", key.name(), parsed_.group}, {&deleted.id, 1});
    }
    for (const IdleEntry& claimed : delivery.claimed) {
      Redeliver(delivery, claimed.pending, changed);
      changed.SetActive();
    }
    if (delivery.entries.empty()) return;
    if (delivery.is_new) {
      DeliverNew(delivery, change.view(), changed);
    } else {
      DeliverAgain(delivery, change, changed);
    }
  }

  void DeliverNew(const Delivery& delivery, const CollectionView& stream, GroupChange& changed) {
    const memtable::StreamHead head = memtable::HeadOf(stream);
    const StreamId first = memtable::FirstEntryId(stream).value_or(StreamId());
    std::vector<StreamId> ids;
    ids.reserve(delivery.entries.size());
    StreamGroup& group = changed.group();
    for (const StreamEntry& entry : delivery.entries) {
      ids.push_back(entry.id);
      const bool counts = group.entries_read != memtable::kUnknownReads && group.last_id >= first &&
                          !memtable::HasGapBehind(head, group.last_id);
      group.entries_read = counts ? std::min(group.entries_read, INT64_MAX - 1) + 1
                                  : memtable::EntriesUpTo(head, first, entry.id);
      group.last_id = entry.id;
    }
    if (!parsed_.acknowledged) {
      changed.TakeAll(ids);
      changed.SetActive();
      LogPending(ctx_, KeyOf(delivery.stream), parsed_.group, parsed_.consumer, ids, ctx_.now_ms,
                 1);
    }
    LogGroup(ctx_, KeyOf(delivery.stream), group);
  }

  void DeliverAgain(const Delivery& delivery, const CollectionChange& change,
                    GroupChange& changed) {
    for (const StreamEntry& entry : delivery.entries) {
      if (!Delivery::IsThere(entry)) continue;
      const auto waits = memtable::FindPending(change.view(), changed.group().number, entry.id);
      if (waits) Redeliver(delivery, *waits, changed);
    }
  }

  void Redeliver(const Delivery& delivery, const PendingEntry& entry, GroupChange& changed) {
    changed.Take(entry.id, ctx_.now_ms, entry.NextDeliveries());
    LogPending(ctx_, KeyOf(delivery.stream), parsed_.group, parsed_.consumer, {&entry.id, 1},
               ctx_.now_ms, entry.NextDeliveries());
  }

  CommandContext& ctx_;
  const ReadArguments& parsed_;
  std::vector<const Entry*> entries_;  // They are void after the first change.
  std::vector<StreamId> ids_;
  std::vector<Delivery> deliveries_;
  std::unordered_map<std::string_view, StreamId> read_up_to_;
  std::unordered_set<std::string_view> searched_;
  uint64_t removals_left_ = ClaimLimits::ForCount(parsed_.count).most_deleted;
};

}  // namespace

void XReadGroup(CommandContext& ctx) {
  const auto parsed = ParseReadArguments(ctx, true);
  if (parsed) GroupRead(ctx, *parsed).Run();
}

}  // namespace holdfast::commands
