#include "engine/commands/json/query.h"

#include <algorithm>
#include <new>
#include <utility>
#include <vector>

#include "engine/commands/json/document.h"
#include "engine/commands/json/value_reply.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/shared/windows.h"
#include "engine/config/config.h"

namespace holdfast::commands::documents {
namespace {

using Reading = std::function<Status(Query&)>;
struct FoundDocuments {
  InlineVector<const memtable::Entry*, 4> entries;  // An absent document has a null entry.
  InlineVector<memtable::CollectionView, 4> views;
};

Status RunWithinMemory(const Reading& reading, Query& query) {
  try {
    return reading(query);
  } catch (const std::bad_alloc&) {
    return Refuse(errors::kNoMemory);
  }
}

// The text doubles when it grows, and is then copied into the reply.
uint64_t LongestReplyInBudget(const CommandContext& ctx) {
  return ctx.access.keyspace().requests().limit() / 3;
}

bool ExceedsRequestBudget(const CommandContext& ctx, const Error& error) {
  return error.message == ReplyTooLong().error().message &&
         std::cmp_less(LongestReplyInBudget(ctx),
                       ctx.services.config->Integer("proto-max-bulk-len"));
}

void SendOutcome(CommandContext& ctx, const Status& outcome, ReplyRecording* recording) {
  if (!outcome && ExceedsRequestBudget(ctx, outcome.error())) {
    ctx.reply.Error(
        "OOM the reply would exceed the request budget. Select fewer values, or give the process "
        "more memory.");
  } else if (!outcome) {
    ctx.reply.Error(outcome.error().message);
  } else if (recording != nullptr) {
    recording->ReplayTo(ctx.reply);
  }
}

// Returns false if the reading takes too long. It has not replied then.
bool ReadUnderLocks(CommandContext& ctx, const QueryOptions& options, const Limits& limits,
                    const FoundDocuments& found, const Reading& reading) {
  const auto recording = options.replies_last ? nullptr : RecordingFor(ctx.reply);
  Query query({found.views.data(), found.views.size()}, recording ? recording->sink() : ctx.reply,
              limits, /*must_be_brief=*/true);
  const Status outcome = RunWithinMemory(reading, query);
  if (query.takes_long()) return false;
  SendOutcome(ctx, outcome, recording.get());
  return true;
}

void ReadShares(CommandContext& ctx, const QueryOptions& options, const Limits& limits,
                FoundDocuments& found, const Reading& reading) {
  std::vector<keyspace::KeyHandle> keys;
  std::vector<size_t> indexes;
  for (size_t i = 0; i < found.entries.size(); ++i) {
    if (found.entries[i] == nullptr) continue;
    keys.push_back(ctx.keys[i]);
    indexes.push_back(i);
  }
  Sources sources(ctx, keys);
  for (const size_t index : indexes) sources.Add(found.entries[index]);
  const auto recording = options.replies_last ? nullptr : RecordingFor(ctx.reply);
  Status outcome;
  const bool ran = sources.Search(UINT64_MAX, [&] {
    for (size_t i = 0; i < indexes.size(); ++i) found.views[indexes[i]] = sources.views()[i];
    Query query({found.views.data(), found.views.size()}, recording ? recording->sink() : ctx.reply,
                limits, /*must_be_brief=*/false);
    outcome = RunWithinMemory(reading, query);
  });
  if (ran) SendOutcome(ctx, outcome, recording.get());
}

}  // namespace

Status Query::Find(Reader& reader, const PathArgument& path, Reads reads, bool first_only,
                   Matches& matches) {
  const bool counts_records = must_be_brief_ && reader.IsPaged();
  if (counts_records && path.MayMatchSeveral()) records_ += reader.size();
  if (records_ <= kManyItems) {
    Status found = path.Find(reader, allowance_, matches, first_only);
    takes_long_ = must_be_brief_ && !found && allowance_.spare_steps == 0;
    if (!found || !counts_records) return found;
  }
  if (reads == Reads::kWholeValue && !path.MayMatchSeveral() && records_ <= kManyItems &&
      !matches.empty()) {
    Record record;
    if (!reader.Read(matches[0].position, record)) return json::DamagedDocument();
    records_ += record.descendants;
  }
  takes_long_ = records_ > kManyItems;
  if (takes_long_) return MakeError(ErrorCode::kUnavailable, {});
  return {};
}

Status Query::ReplyNull() const {
  reply_.Null();
  return {};
}

Status Query::ReplyInteger(uint64_t value) const {
  reply_.Integer(static_cast<int64_t>(value));
  return {};
}

void RunReading(CommandContext& ctx, const QueryOptions& options, const Reading& reading) {
  FoundDocuments found;
  bool needs_windows = false;
  for (const keyspace::KeyHandle& key : ctx.keys) {
    const memtable::Entry* entry = ctx.access.Read(key);
    if (StateOf(entry) == KeyState::kOtherType) {
      if (!options.skips_other_types) return ctx.reply.Error(kNotDocument);
      entry = nullptr;
    }
    found.entries.push_back(entry);
    found.views.push_back(memtable::CollectionView(entry));
    needs_windows |= NeedsWindow(ctx, found.views.back());
  }
  Limits limits = Limits::Of(ctx);
  limits.most_bytes = std::min(limits.most_bytes, LongestReplyInBudget(ctx));
  if (needs_windows || !ReadUnderLocks(ctx, options, limits, found, reading))
    ReadShares(ctx, options, limits, found, reading);
}

}  // namespace holdfast::commands::documents
