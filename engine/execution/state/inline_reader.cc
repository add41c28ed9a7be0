#include "engine/execution/state/inline_reader.h"

#include <algorithm>
#include <functional>

#include "engine/keyspace/cold_store.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// This covers several hundred reads. With less, ordinary pipelines overflow to the tier's threads.
constexpr uint64_t kInlineNsPerTurn = 4'000'000;
// Plans search these pieces one by one.
constexpr size_t kMostInlinePieces = 32;
constexpr size_t kMostInlineLoads = 16;

}  // namespace

bool InlineReader::HasTime(uint64_t more_ticks) const {
  return cycles_.Nanoseconds(turn_ticks_ + more_ticks) < kInlineNsPerTurn;
}

bool InlineReader::Start(keyspace::LoadSet& loads) {
  const uint64_t started = cycles_.Ticks();
  bool has_begun = false;
  const auto has_time = [&] {
    return HasTime(std::exchange(has_begun, true) ? cycles_.Ticks() - started : 0);
  };
  const bool ready = loads.StartWithCached(keyspace_, std::cref(has_time));
  turn_ticks_ += cycles_.Ticks() - started;
  return ready;
}

bool InlineReader::WantPages(std::span<const memtable::MissingPart> missing, uint64_t most_bytes) {
  if (missing.size() > kMostInlinePieces) return false;
  for (const memtable::MissingPart& part : missing) {
    if (part.extent != memtable::ReadExtent::kPiece) return false;
    if (part.piece.height == 0) wanted_bytes_ += part.piece.bytes;
    if (wanted_.empty() || wanted_.back().hold != *part.hold) wanted_.emplace_back(*part.hold);
    // A plan may ask for one piece several times.
    std::vector<memtable::PieceRef>& pieces = wanted_.back().pieces;
    if (std::ranges::find(pieces, part.piece.number, &memtable::PieceRef::number) == pieces.end())
      pieces.push_back(part.piece);
  }
  return wanted_bytes_ <= keyspace::kMostCachedPieceBytes &&
         (most_bytes == 0 || wanted_bytes_ <= most_bytes) &&
         read_.size() + wanted_.size() <= kMostInlineLoads;
}

void InlineReader::ReadPages() {
  HF_CHECK(WantsPages() && !gave_up_);
  const uint64_t started = cycles_.Ticks();
  for (keyspace::PieceLoad& load : wanted_) {
    gave_up_ = !keyspace_.cold_store()->ReadCachedPieces(load);
    if (gave_up_) break;
    HF_CHECK(load.parts.size() == load.pieces.size());
    read_.push_back(std::move(load));
    has_read_pages_ = true;
  }
  wanted_.clear();
  wanted_bytes_ = 0;
  turn_ticks_ += cycles_.Ticks() - started;
}

void InlineReader::GiveUp() {
  gave_up_ = true;
  wanted_.clear();
  wanted_bytes_ = 0;
}

void InlineReader::ForgetPages() {
  HF_CHECK(!WantsPages());
  read_.clear();
  gave_up_ = false;
}

}  // namespace holdfast
