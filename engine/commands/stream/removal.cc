// XDELEX, XACKDEL, and the trims that regard the consumer groups.
#include "engine/commands/stream/removal.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/commands/shared/collections.h"
#include "engine/commands/stream/group_change.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/options.h"
#include "engine/keyspace/collection_change.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::References;
using memtable::StreamGroup;
using memtable::StreamHead;
using memtable::StreamId;
using memtable::StreamRemoval;

namespace {

void LogEntriesAndPending(const CommandContext& ctx, const StreamRemoval& removal) {
  LogWithIds(ctx, {"XDEL", ctx.args[1]}, removal.entries);
  for (const StreamRemoval::OfGroup& group : removal.pending)
    LogWithIds(ctx, {"XACK", ctx.args[1], group.name}, group.ids);
}

// XDELEX and XACKDEL reply with one of these numbers for each ID.
enum class DeleteResult : int8_t { kNotFound = -1, kDeleted = 1, kStillReferenced = 2 };

// Decides about one ID after another without changing the stream.
class DeletionFinder {
 public:
  // `acknowledging` is the group of XACKDEL.
  DeletionFinder(const CollectionView& stream, References references,
                 const std::optional<StreamGroup>& acknowledging)
      : stream_(stream),
        references_(references),
        groups_(stream, GroupsInvolved(stream, references, acknowledging)) {
    if (acknowledging) acknowledging_ = acknowledging->number;
    for (const StreamGroup& group : groups_.groups())
      found_.pending.push_back({std::string(group.name), {}});
  }

  DeleteResult Decide(const StreamId& id) {
    const bool is_repeated = !seen_.insert(id).second;
    const bool acknowledges = acknowledging_ != memtable::kNoNumber;
    if (acknowledges && (is_repeated || !memtable::FindPending(stream_, acknowledging_, id)))
      return DeleteResult::kNotFound;
    if (!is_repeated) NotePending(id);
    if (references_ == References::kAcknowledged && memtable::HasEntry(stream_, id) &&
        (groups_.IsUnread(id) || groups_.IsPending(id, acknowledging_))) {
      return DeleteResult::kStillReferenced;
    }
    const bool exists = !is_repeated && memtable::HasEntry(stream_, id);
    if (exists) found_.entries.push_back(id);
    return exists || acknowledges ? DeleteResult::kDeleted : DeleteResult::kNotFound;
  }

  StreamRemoval Finish() {
    std::erase_if(found_.pending, [](const auto& group) { return group.ids.empty(); });
    return std::move(found_);
  }

 private:
  static std::vector<StreamGroup> GroupsInvolved(const CollectionView& stream,
                                                 References references,
                                                 const std::optional<StreamGroup>& acknowledging) {
    if (references != References::kKeep) return memtable::GroupsOf(stream);
    if (acknowledging) return {*acknowledging};
    return {};
  }

  void NotePending(const StreamId& id) {
    for (size_t i = 0; i < found_.pending.size(); ++i) {
      const StreamGroup& group = groups_.groups()[i];
      const bool ends = group.number == acknowledging_ ||
                        (references_ == References::kDelete && group.pending > 0 &&
                         memtable::FindPending(stream_, group.number, id));
      if (ends) found_.pending[i].ids.push_back(id);
    }
  }

  const CollectionView stream_;
  const References references_;
  const memtable::GroupReferences groups_;
  uint32_t acknowledging_ = memtable::kNoNumber;
  std::set<StreamId> seen_;
  StreamRemoval found_;  // Until the end, `pending` has one element for each of the groups.
};

void ApplyDeletion(CommandContext& ctx, memtable::Entry* entry, const StreamRemoval& removal) {
  if (removal.IsEmpty()) return;
  const bool deletes = !removal.entries.empty();
  keyspace::CollectionChange change(
      ctx.access, ctx.keys[0], entry, memtable::ValueType::kStream,
      deletes ? keyspace::Change::kOfCommand : keyspace::Change::kOfGroups);
  StreamHead head = memtable::HeadOf(change.view());
  memtable::ApplyRemoval(change.Edit(), head, removal);
  if (deletes) {
    head.max_deleted_id = std::max(head.max_deleted_id, std::ranges::max(removal.entries));
    memtable::SetHead(change.Edit(), head);
    ctx.Notify(EventClass::kStream, "xdel", ctx.keys[0]);
  }
  LogEntriesAndPending(ctx, removal);
}

void DeleteEntries(CommandContext& ctx, memtable::Entry* entry, bool acknowledges) {
  if (!IsTypeOrAbsent(ctx, entry, memtable::ValueType::kStream)) return;
  const auto options = ParseDelete(ctx, acknowledges ? 3 : 2);
  if (!options) return;
  const CollectionView stream(entry);
  const auto group = acknowledges ? memtable::FindGroup(stream, ctx.args[2]) : std::nullopt;
  std::vector<DeleteResult> results(options->ids, DeleteResult::kNotFound);
  if (entry != nullptr && (group || !acknowledges)) {
    const auto ids = IdArguments(ctx, options->first_id, options->ids);
    if (!ids) return;
    DeletionFinder finder(stream, options->references, group);
    for (size_t i = 0; i < ids->size(); ++i) results[i] = finder.Decide((*ids)[i]);
    ApplyDeletion(ctx, entry, finder.Finish());
  }
  ctx.reply.Array(results.size());
  for (const DeleteResult result : results) ctx.reply.Integer(std::to_underlying(result));
}

}  // namespace

void XDelEx(CommandContext& ctx) {
  DeleteEntries(ctx, ctx.access.ForWrite(ctx.keys[0]), /*acknowledges=*/false);
}

void XAckDel(CommandContext& ctx) {
  DeleteEntries(ctx, ctx.access.ReadForWrite(ctx.keys[0]), /*acknowledges=*/true);
}

StreamRemoval FindRemovalOfTrim(const CollectionView& stream, const StreamHead& head,
                                const TrimArguments& parsed) {
  StreamRemoval removal = memtable::FindTrimmed(stream, head, parsed.trim, parsed.references);
  if (parsed.references == References::kDelete) memtable::FindPendingOfTrimmed(stream, removal);
  return removal;
}

void LogRemovalOfTrim(const CommandContext& ctx, const StreamRemoval& removal,
                      const StreamHead& head) {
  if (ctx.access.log() == nullptr) return;
  if (removal.trimmed > 0) {
    const IntegerText length(static_cast<int64_t>(head.length + removal.entries.size()));
    ctx.LogEffect({"XTRIM", ctx.args[1], "MAXLEN", length.view()});
  }
  LogEntriesAndPending(ctx, removal);
  if (removal.entries.empty() || removal.entries.back() <= head.max_deleted_id) return;
  // Unlike a trim, XDEL raises the highest deleted ID, so XSETID takes that back. It ignores 0-0
  // unless the option is repeated.
  const memtable::StreamIdText last(head.last_id);
  const memtable::StreamIdText deleted(head.max_deleted_id);
  std::vector<std::string_view> command = {"XSETID", ctx.args[1], last.view(), "MAXDELETEDID",
                                           deleted.view()};
  if (head.max_deleted_id.IsZero()) command.insert(command.end(), {"MAXDELETEDID", "0-0"});
  ctx.LogEffect(command);
}

}  // namespace holdfast::commands
