// BF.SCANDUMP and BF.LOADCHUNK, which move a filter in chunks. The first chunk is the header. An
// iterator is one more than the number of the layers' bytes up to the end of its chunk.
#include <algorithm>
#include <expected>
#include <optional>
#include <utility>

#include "engine/commands/bloom/handlers.h"
#include "engine/commands/bloom/room.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/shared/long_value.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/shared/tier_error.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/bloom/filter.h"

namespace holdfast::commands {
namespace {

namespace bloom = memtable::bloom;
using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::RankRange;
using memtable::ValueType;

constexpr std::string_view kBadChunk = "ERR received bad data";

// Returns the filter's bytes from where the iterator points to the end of that layer, if any.
RankRange RestOfLayer(const bloom::Header& header, int64_t iterator) {
  if (iterator < 1) return {};
  const uint64_t first = header.size() + static_cast<uint64_t>(iterator - 1);
  uint64_t end = header.size();
  for (size_t i = 0; i < header.layers(); ++i) {
    end += header.layer(i).bytes;
    if (first < end) return {.first = first, .end = end};
  }
  return {};
}

RankRange ChunkToDump(const bloom::Header& header, int64_t iterator) {
  constexpr uint64_t kMostDumpedBytes = uint64_t{16} << 20;
  RankRange range = RestOfLayer(header, iterator);
  range.end = std::min(range.end, range.first + kMostDumpedBytes);
  return range;
}

std::expected<RankRange, std::string_view> ChunkToLoad(const bloom::Header& header,
                                                       int64_t iterator, size_t size) {
  if (iterator < 1 || std::cmp_less(iterator, size)) return std::unexpected(kBadChunk);
  const RankRange rest = RestOfLayer(header, iterator - static_cast<int64_t>(size));
  if (rest.size() == 0) return std::unexpected("ERR invalid offset - no link found");
  if (size > rest.size()) return std::unexpected("ERR invalid chunk - Too big for current filter");
  return RankRange{.first = rest.first, .end = rest.first + size};
}

void ReplyFilterChunk(CommandContext& ctx, int64_t iterator, std::string_view bytes) {
  ctx.reply.Array(2);
  ctx.reply.Integer(iterator);
  ctx.reply.BulkString(bytes);
}

// A long or cold chunk is copied without the lock, and its cold pages do not stay in memory.
void DumpFilterBits(CommandContext& ctx, Sources& source, int64_t iterator,
                    const RankRange& range) {
  const bool is_cold = source.view().HasColdParts() &&
                       memtable::ColdBytesExceed(source.view().object()->pages, range, 0);
  if (!source.ReadyToAnswer(is_cold ? UINT64_MAX : range.size())) return;
  BlockRef block = BlockRef::Adopt(CountedBlock::TryCreate(range.size()));
  if (!block) return ctx.reply.Error(errors::kNoMemory);
  const Status read =
      bloom::ForEachChunk(source.view(), range.first, range.size(), [&](std::string_view bytes) {
        HF_CHECK(block->size + bytes.size() <= block->capacity);
        block->size += bytes.copy(block->data() + block->size, bytes.size());
        return Status();
      });
  if (!read) return ReplyTierError(ctx, read.error());
  const std::string_view bytes = block->view();
  ctx.reply.Array(2);
  ctx.reply.Integer(iterator + static_cast<int64_t>(bytes.size()));
  ctx.reply.BulkBlock(std::move(block), bytes);
}

void LoadFilterHeader(CommandContext& ctx, CollectionChange& change, std::string_view bytes) {
  const std::optional<bloom::Header> header = bloom::Header::Check(bytes);
  if (!header || header->size() != bytes.size()) return ctx.reply.Error(kBadChunk);
  if (const FilterLimit limit = LimitOfFilters(ctx); header->FilterBytes() > limit.bytes)
    return ctx.reply.Error(limit.error);
  bloom::Create(change.Edit(), *header);
  ctx.reply.Ok();
}

void LoadFilterBits(CommandContext& ctx, CollectionChange& change, int64_t iterator,
                    std::string_view bytes) {
  const auto range = ChunkToLoad(bloom::HeaderOf(change.view()), iterator, bytes.size());
  if (!range) return ctx.reply.Error(range.error());
  const auto load = [&](auto& filter) {
    bloom::WriteBytes(filter.Edit(), range->first, bytes);
    return true;
  };
  if (LoadsChunkInWindow(ctx, change.view(), bytes.size())) {
    if (ChangeInWindow(ctx, change, load) == nullptr) return;
  } else {
    if (!RequireMemory(ctx, bytes.size())) return;
    load(change);
  }
  ctx.reply.Ok();
}

}  // namespace

void BfScanDump(CommandContext& ctx) {
  std::optional<Sources> source = ReadSource(ctx, ValueType::kBloom);
  if (!source) return;
  if (source->view().size() == 0) return ctx.reply.Error(kFilterNotFound);
  const auto iterator = ParseInteger(ctx.args[2]);
  if (!iterator) return ctx.reply.Error("Second argument must be numeric");
  const bloom::Header header = bloom::HeaderOf(source->view());
  if (*iterator == 0) return ReplyFilterChunk(ctx, 1, header.bytes());
  const RankRange range = ChunkToDump(header, *iterator);
  if (range.size() == 0) return ReplyFilterChunk(ctx, 0, "");
  DumpFilterBits(ctx, *source, *iterator, range);
}

void BfLoadChunk(CommandContext& ctx) {
  const auto iterator = ParseInteger(ctx.args[2]);
  if (!iterator) return ctx.reply.Error("ERR Second argument must be numeric");
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kBloom)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kBloom);
  if (entry != nullptr) return LoadFilterBits(ctx, change, *iterator, ctx.args[3]);
  if (*iterator != 1) return ctx.reply.Error(kFilterNotFound);
  LoadFilterHeader(ctx, change, ctx.args[3]);
}

void PlanBfScanDump(PlanContext& plan) {
  const auto iterator = ParseInteger(plan.args[2]);
  if (iterator && bloom::WantHeader(plan.wants))
    WantRangeToAnswer(plan, ChunkToDump(bloom::HeaderOf(plan.view), *iterator));
}

void PlanBfLoadChunk(PlanContext& plan) {
  const auto iterator = ParseInteger(plan.args[2]);
  if (!iterator || !bloom::WantHeader(plan.wants)) return;
  const auto range = ChunkToLoad(bloom::HeaderOf(plan.view), *iterator, plan.args[3].size());
  if (range) WantOrUseWindow(plan, *range);
}

}  // namespace holdfast::commands
