#include <algorithm>
#include <optional>
#include <utility>

#include "engine/commands/shared/argument_reader.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/string/access.h"
#include "engine/commands/string/byte_ranges.h"
#include "engine/commands/string/handlers.h"

namespace holdfast::commands {

using memtable::Entry;

namespace {

void StreamString(CommandContext& ctx, const memtable::Collection& string) {
  const uint64_t length = string.pages.items();
  const auto announce = [&](memtable::PageTree&) -> Status {
    dynamic_cast<StringPartSink&>(ctx.reply).BeginString(length);
    return {};
  };
  const auto answer = [left = length](ReplySink& reply, const memtable::CollectionView& page,
                                      const memtable::RankRange& part) mutable {
    left -= part.size();
    dynamic_cast<StringPartSink&>(reply).AppendToString(
        memtable::BytesOfStringPage(page.pack()).substr(part.first, part.size()), left == 0);
    return true;
  };
  StreamAnswer(ctx, string, {.end = length}, announce, answer);
}

}  // namespace

void Get(CommandContext& ctx) {
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Null();
  if (!IsStringOrAbsent(ctx, entry)) return;
  if (entry->object() != nullptr && ctx.may_stream &&
      entry->StringLength() > eviction::RequestBudget::kReplyWindow) [[unlikely]]
    return StreamString(ctx, *entry->object());
  ReplyString(ctx, *entry);
}

void MGet(CommandContext& ctx) {
  ctx.reply.Array(ctx.keys.size());
  for (const keyspace::KeyHandle& key : ctx.keys) {
    const Entry* entry = ctx.access.Read(key);
    if (entry == nullptr || entry->type() != memtable::ValueType::kString) {
      ctx.reply.Null();
    } else {
      ReplyString(ctx, *entry);
    }
  }
}

void StrLen(CommandContext& ctx) {
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsStringOrAbsent(ctx, entry)) return;
  ctx.reply.Integer(entry == nullptr ? 0 : static_cast<int64_t>(entry->StringLength()));
}

namespace {

// The arguments of GETRANGE. Both ends are included.
struct Offsets {
  int64_t start;
  int64_t end;

  // Returns the offsets of the first byte and of the one behind the last. Negative offsets count
  // from the end, and what lies before the beginning is the beginning.
  std::pair<size_t, size_t> In(size_t string_length) const {
    const auto length = static_cast<int64_t>(string_length);
    if (start < 0 && end < 0 && start > end) return {};
    const int64_t first = start < 0 ? std::max<int64_t>(0, length + start) : start;
    const int64_t last = std::min(end < 0 ? std::max<int64_t>(0, length + end) : end, length - 1);
    if (first > last) return {};
    return {static_cast<size_t>(first), static_cast<size_t>(last + 1)};
  }
};

std::optional<Offsets> ParseOffsets(const ArgumentReader& arguments) {
  const auto start = arguments.Integer(2);
  const auto end = start ? arguments.Integer(3) : std::nullopt;
  return end ? std::optional(Offsets{*start, *end}) : std::nullopt;
}

}  // namespace

void PlanGetRange(PlanContext& plan) {
  const auto offsets = ParseOffsets(plan);
  if (!offsets) return;
  const auto [first, end] = offsets->In(plan.view.size());
  WantBytes(plan, first, end);
}

void GetRange(CommandContext& ctx) {
  const auto offsets = ParseOffsets(ctx);
  if (!offsets) return;
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsStringOrAbsent(ctx, entry)) return;
  if (entry == nullptr) return ctx.reply.BulkString({});
  const auto [first, end] = offsets->In(entry->StringLength());
  ReplyString(ctx, *entry, first, end - first);
}

}  // namespace holdfast::commands
