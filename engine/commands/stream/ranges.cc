// Entries by their ids, of one stream or of several.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "engine/commands/stream/read_arguments.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::Entry;
using memtable::EntryRange;
using memtable::EntryWalk;
using memtable::RecordKey;
using memtable::StreamId;
using memtable::ValueType;

namespace {

// About how many entries a range has, by how many blocks it spans. No cold page is read for this.
uint64_t GuessEntries(const CollectionView& stream, const EntryRange& range) {
  constexpr uint64_t kFew = 1000;
  const uint64_t length = memtable::HeadOf(stream).length;
  const uint64_t most = range.count == 0 ? length : std::min(range.count, length);
  if (most <= kFew || range.last < range.first) return most;
  if (stream.HasColdParts())
    return std::min(most, memtable::SpanOfEntries(stream.object()->pages, range).entries);
  const uint64_t blocks = memtable::BlocksOf(stream);
  const uint64_t from = memtable::RecordsBefore(stream, RecordKey::Entries(range.first));
  const uint64_t to = memtable::RecordsBefore(stream, RecordKey::Entries(range.last));
  return std::min(most, (to - from + 1) * (length / blocks + 1));
}

bool HasColdEntries(const CollectionView& stream, const EntryRange& range) {
  return stream.HasColdParts() && range.first <= range.last &&
         !memtable::SpanOfEntries(stream.object()->pages, range).exact;
}

// The ranks may reach far beyond the last entry that is wanted, so a walk ends itself.
memtable::RankRange RanksOf(const memtable::PageTree& pages, const EntryRange& range) {
  return {.first = memtable::PartAtKey(pages, RecordKey::Entries(range.first), true).first,
          .end = memtable::PartAtKey(pages, RecordKey::Entries(range.last), true).end(),
          .backwards = range.backwards};
}

// Adds the page's entries of the range, and counts them. Returns false at the end of the range.
bool ReplyEntriesOfPage(ReplySink& reply, const CollectionView& page, const EntryRange& range,
                        uint64_t& count) {
  EntryWalk walk(page, range.backwards ? StreamId() : range.first,
                 range.backwards ? range.last : memtable::kLastStreamId, range.backwards);
  for (memtable::StreamEntry entry; walk.Next(entry);) {
    if (entry.id < range.first || entry.id > range.last) return false;
    ReplyEntry(reply, entry);
    if (++count == range.count) return false;
  }
  return true;
}

void WalkEntries(CommandContext& ctx, const memtable::Collection& stream, const EntryRange& range) {
  uint64_t count = 0;
  const auto announce = [&] { ctx.reply.Array(count); };
  const auto answer = [&](ReplySink& reply, const CollectionView& page, const auto&) {
    return ReplyEntriesOfPage(reply, page, range, count);
  };
  WalkAndAnswer(ctx, stream, RanksOf(stream.pages, range), announce, answer);
}

// Blocks store the names of their fields once, so many entries make a long reply of few bytes.
bool AreEntriesStreamed(const CommandContext& ctx, const CollectionView& stream,
                        const EntryRange& range, uint64_t entries) {
  if (!ctx.may_stream || stream.object() == nullptr || range.last < range.first) return false;
  if (entries > kManyItems) return true;
  const memtable::PageTree& pages = stream.object()->pages;
  if (IsSurelyShort(pages, entries, memtable::HeadOf(stream).length)) return false;
  const memtable::EntrySpan span = memtable::SpanOfEntries(pages, range);
  return IsStreamed(ctx, pages, {.first = span.first, .end = span.end});
}

void StreamEntries(CommandContext& ctx, const memtable::Collection& stream,
                   const EntryRange& range) {
  const auto announce = [&](memtable::PageTree& share) -> Status {
    const uint64_t count = HF_TRY(memtable::CountEntries(share, range));
    ctx.reply.Array(count);
    return {};
  };
  auto answer = [range, count = uint64_t{0}](ReplySink& reply, const CollectionView& page,
                                             const auto&) mutable {
    return ReplyEntriesOfPage(reply, page, range, count);
  };
  StreamAnswer(ctx, stream, RanksOf(stream.pages, range), announce, answer);
}

void ReplyEntryRange(CommandContext& ctx, bool backwards) {
  const auto parsed = ParseRange(ctx, backwards);
  if (!parsed) return;
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Array(0);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  if (parsed->none) return ctx.reply.NullArray();
  const CollectionView stream(entry);
  const EntryRange& range = parsed->range;
  const uint64_t entries = GuessEntries(stream, range);
  if (AreEntriesStreamed(ctx, stream, range, entries)) [[unlikely]]
    return StreamEntries(ctx, *stream.object(), range);
  if (MayWalk(ctx) && HasColdEntries(stream, range))
    return WalkEntries(ctx, *stream.object(), range);
  AnswerItems(ctx, stream, entries, [&](const CollectionView& shared) {
    const EntryWalk walk(shared, range.first, range.last, backwards);
    ReplyEntries(ctx.reply, EntriesOf(walk, range.count));
  });
}

}  // namespace

void XRange(CommandContext& ctx) { ReplyEntryRange(ctx, false); }
void XRevRange(CommandContext& ctx) { ReplyEntryRange(ctx, true); }

// ---- XREAD

namespace {

// Behind which entry each stream is read. Null: an error was answered.
std::optional<std::vector<StreamId>> IdsToRead(CommandContext& ctx, const ReadArguments& parsed,
                                               std::span<const Entry* const> entries) {
  std::vector<StreamId> ids;
  for (size_t i = 0; i < parsed.streams; ++i) {
    if (!IsTypeOrAbsent(ctx, entries[i], ValueType::kStream)) return std::nullopt;
    const std::string_view argument = UntilNul(ctx.args[parsed.IdOf(i)]);
    if (argument == "$") {
      ids.push_back(memtable::HeadOf(CollectionView(entries[i])).last_id);
      continue;
    }
    if (AsksForLastEntry(argument)) {
      const StreamId last = memtable::LastEntryId(CollectionView(entries[i])).value_or(StreamId());
      ids.push_back(last.Previous().value_or(StreamId()));
      continue;
    }
    if (argument == ">") {
      ctx.reply.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
      return std::nullopt;
    }
    const auto id = IdArgument(ctx, parsed.IdOf(i));
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

// "$" is what it was when the client began to wait, but "+" is the last entry when it is served.
std::vector<std::string> ArgumentsWith(const CommandContext& ctx, const ReadArguments& parsed,
                                       const std::vector<StreamId>& ids) {
  std::vector<std::string> args(ctx.args.begin(), ctx.args.end());
  for (size_t i = 0; i < ids.size(); ++i) {
    std::string& id = args[parsed.IdOf(i)];
    if (!AsksForLastEntry(id)) id = memtable::StreamIdText(ids[i]).view();
  }
  return args;
}

}  // namespace

void XRead(CommandContext& ctx) {
  const auto parsed = ParseReadArguments(ctx, false);
  if (!parsed) return;
  std::vector<const Entry*> entries;
  for (const keyspace::KeyHandle& key : ctx.keys)
    entries.push_back(ctx.Has(key) ? ctx.access.Read(key) : nullptr);
  const auto ids = IdsToRead(ctx, *parsed, entries);
  if (!ids) return;
  std::vector<size_t> found;  // streams that have something new
  uint64_t items = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    const CollectionView stream(entries[i]);
    const auto last = memtable::LastEntryId(stream);
    if (!last || *last <= (*ids)[i]) continue;
    found.push_back(i);
    items += GuessEntries(stream, {.first = *(*ids)[i].Next(), .count = parsed->count});
  }
  if (found.empty()) {
    const bool waits =
        parsed->block_ms && ctx.Waits({memtable::ValueType::kStream, *parsed->block_ms, ctx.keys,
                                       ArgumentsWith(ctx, *parsed, *ids)});
    return waits ? void() : ctx.reply.NullArray();
  }
  Sources sources(ctx, ctx.keys);
  for (const Entry* entry : entries) sources.Add(entry);
  if (!sources.ReadyToAnswer(items)) return;
  const bool pairs = ctx.reply.Protocol() == 2;
  pairs ? ctx.reply.Array(found.size()) : ctx.reply.Map(found.size());
  for (const size_t i : found) {
    if (pairs) ctx.reply.Array(2);
    ctx.reply.BulkString(ctx.args[parsed->first_key + i]);
    const EntryWalk walk(sources.views()[i], *(*ids)[i].Next(), memtable::kLastStreamId);
    ReplyEntries(ctx.reply, EntriesOf(walk, parsed->count));
  }
}

}  // namespace holdfast::commands
