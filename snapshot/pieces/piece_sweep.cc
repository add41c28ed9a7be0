#include "snapshot/pieces/piece_sweep.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/piece_format.h"
#include "snapshot/pieces/chunk_tree.h"

namespace holdfast::snapshot {

using memtable::HeldPieces;
using memtable::PieceRef;

PieceSweep::PieceSweep(PieceStore& store, uint64_t value_id, SweepRoots roots, Options options)
    : store_(store),
      value_id_(value_id),
      roots_(std::move(roots)),
      options_(std::move(options)),
      lowest_floor_(roots_.next_number) {
  HF_CHECK(options_.most_numbers > 0 && roots_.next_number > 0);
  for (const HeldPieces& hold : roots_.holds) lowest_floor_ = std::min(lowest_floor_, hold.floor);
}

Result<SweepResult> PieceSweep::Run(Cursor& cursor, const TakeGarbage& take) {
  SweepResult result;
  for (from_ = 1; from_ < roots_.next_number; from_ = end_) {
    HF_TRY_STATUS(Mark());
    HF_CHECK(end_ > from_);
    HF_TRY_STATUS(Collect(cursor, take, result));
  }
  return result;
}

Status PieceSweep::CheckCancelled() const {
  if (!options_.cancelled || !options_.cancelled()) return {};
  return MakeError(ErrorCode::kUnavailable, "the store is closing");
}

// Rows come first, so a node that both reach counts as a row's.
Status PieceSweep::Mark() {
  end_ = roots_.next_number;
  reached_.clear();
  visited_nodes_.clear();
  for (const bool by_row : {true, false}) {
    for (const HeldPieces& root : by_row ? roots_.rows : roots_.holds) {
      if (root.base.number != 0 && Reach(root.base, by_row))
        HF_TRY_STATUS(MarkBelow(root.kind, {&root.base, 1}, by_row));
    }
  }
  SortReached();
  return {};
}

// Returns whether the piece is a node whose children have to be looked at.
bool PieceSweep::Reach(const PieceRef& piece, bool by_row) {
  if (IsImplied(piece)) return false;  // No stored piece lies below it.
  if (piece.height > 0 && !visited_nodes_.insert(piece.number).second) return false;
  if (piece.number >= from_ && piece.number < end_) reached_.emplace_back(piece.number, by_row);
  if (reached_.size() >= 2 * options_.most_numbers) SortReached();
  return piece.height > 0;
}

Status PieceSweep::MarkBelow(memtable::TreeKind kind, std::span<const PieceRef> nodes,
                             bool by_row) {
  HF_TRY_STATUS(CheckCancelled());
  return store_.Get(value_id_, nodes, [&](const PieceRef& node, std::string_view bytes) -> Status {
    const std::vector<StoredChild> children = HF_TRY(DecodeNode(bytes, node, kind));
    std::vector<PieceRef> below;
    for (const StoredChild& child : children) {
      if (Reach(child.piece, by_row)) below.push_back(child.piece);
    }
    return below.empty() ? Status() : MarkBelow(kind, below, by_row);
  });
}

// If there are too many numbers, the pass ends earlier and leaves the highest to the next one.
void PieceSweep::SortReached() {
  std::ranges::sort(reached_, {}, &Reached::bits);
  reached_.erase(std::ranges::unique(reached_, {}, &Reached::number).begin(), reached_.end());
  if (reached_.size() <= options_.most_numbers) return;
  const auto first_left = reached_.begin() + static_cast<std::ptrdiff_t>(options_.most_numbers);
  HF_CHECK(first_left->number() < end_);
  end_ = first_left->number();
  reached_.erase(first_left, reached_.end());
}

// Pieces that a row reaches are skipped without being read.
Status PieceSweep::Collect(Cursor& cursor, const TakeGarbage& take, SweepResult& result) const {
  auto reached = reached_.begin();
  const auto find = [&](uint64_t number) {
    while (reached != reached_.end() && reached->number() < number) ++reached;
    return reached != reached_.end() && reached->number() == number;
  };
  for (uint64_t number = from_; number < end_; ++number) {
    if (find(number) && reached->by_row()) continue;
    HF_TRY_STATUS(CheckCancelled());
    const Cursor::Piece piece = HF_TRY(cursor.From(number));
    if (piece.number == 0 || piece.number >= end_) break;
    HF_CHECK(piece.number >= number);
    number = piece.number;
    if (find(number) || number >= lowest_floor_) {
      if (!find(number) || !reached->by_row()) result.held_bytes += piece.bytes;
      continue;
    }
    result.garbage_bytes += piece.bytes;
    HF_TRY_STATUS(take(number));
  }
  return {};
}

// ---- the ledger

GarbageLedger::Account& GarbageLedger::AccountOf(uint64_t value_id) {
  const auto [account, added] = accounts_.try_emplace(value_id);
  if (added) account->second.unknown = value_id < first_new_id_ ? 1 : 0;
  return account->second;
}

void GarbageLedger::NotePieces(uint64_t value_id, uint64_t bytes) {
  const MutexLock lock(mutex_);
  AccountOf(value_id).unnamed_bytes += bytes;
}

void GarbageLedger::NoteRow(uint64_t value_id, uint64_t base_bytes, uint64_t bytes) {
  HF_CHECK(bytes > 0);
  const MutexLock lock(mutex_);
  Account& account = AccountOf(value_id);
  const uint64_t before = account.live_bytes != 0 ? account.live_bytes : base_bytes;
  account.garbage_bytes +=
      static_cast<int64_t>(before + std::exchange(account.unnamed_bytes, 0) - bytes);
  account.live_bytes = bytes;
}

void GarbageLedger::NoteUnknownGarbage(uint64_t value_id) {
  const MutexLock lock(mutex_);
  ++AccountOf(value_id).unknown;
}

void GarbageLedger::Forget(uint64_t first_id, uint64_t end_id) {
  HF_CHECK(first_id < end_id);
  const MutexLock lock(mutex_);
  accounts_.erase(accounts_.lower_bound(first_id), accounts_.lower_bound(end_id));
}

bool GarbageLedger::IsWorthSweeping(const Account& account, int64_t garbage_bytes) {
  constexpr uint64_t kLeastBytes = uint64_t{32} << 10;
  return std::cmp_greater_equal(garbage_bytes, std::max(kLeastBytes, account.live_bytes / 2));
}

// Garbage that a tree holds does not count, or an idle store would sweep it again and again.
bool GarbageLedger::IsWorthSweepingWhenIdle(const Account& account) {
  constexpr uint64_t kLeastBytes = uint64_t{8} << 10;
  return std::cmp_greater_equal(account.garbage_bytes - account.held_bytes,
                                std::max(kLeastBytes, account.live_bytes / 8));
}

std::vector<GarbageLedger::Due> GarbageLedger::DueValues(Clock::time_point now, bool short_of_room,
                                                         bool idle) const {
  std::vector<Due> due;
  const MutexLock lock(mutex_);
  for (const auto& [value_id, account] : accounts_) {
    const bool worth = account.unknown > 0 || IsWorthSweeping(account, account.garbage_bytes) ||
                       (idle && IsWorthSweepingWhenIdle(account));
    if (short_of_room ? worth || account.garbage_bytes > 0 : worth && now >= account.not_before)
      due.push_back({value_id, account.garbage_bytes, account.unknown});
  }
  return due;
}

void GarbageLedger::NoteSwept(const Due& due, const Result<SweepResult>& result,
                              Clock::time_point now) {
  constexpr std::chrono::seconds kLongestPause{60};
  const MutexLock lock(mutex_);
  const auto found = accounts_.find(due.value_id);
  if (found == accounts_.end()) return;
  Account& account = found->second;
  if (result) {
    // What has become garbage during the sweep stays in the account.
    account.held_bytes = static_cast<int64_t>(result->held_bytes);
    account.garbage_bytes += account.held_bytes - due.garbage_bytes;
    account.unknown -= std::min(account.unknown, due.unknown);
  }
  if (result && !IsWorthSweeping(account, static_cast<int64_t>(result->held_bytes))) {
    account.pause = {};
    return;
  }
  account.pause = std::min(2 * account.pause + std::chrono::seconds(1), kLongestPause);
  account.not_before = now + account.pause;
}

uint64_t GarbageLedger::MemoryBytes() const {
  constexpr uint64_t kBytesOfMapNode = 48;
  const MutexLock lock(mutex_);
  return accounts_.size() * (sizeof(Account) + kBytesOfMapNode);
}

}  // namespace holdfast::snapshot
