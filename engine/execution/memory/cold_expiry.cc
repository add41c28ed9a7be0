#include "engine/execution/memory/cold_expiry.h"

#include <memory>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {
constexpr size_t kHintsPerLook = 128;
constexpr int kMostFruitlessLooks = 64;
// A scan costs more CPU time than the index, so it is used only if a key waits so long for the
// disk.
constexpr double kSlowReadNs = 20'000;
}  // namespace

ColdExpiry::ColdExpiry(Core& core) : core_(core), scan_(core.keyspace()) {}

size_t ColdExpiry::Round(BackgroundWriter& writer, int64_t budget_ns) {
  if (core_.keyspace().cold_store() == nullptr) return 0;
  const int64_t started_ns = core_.clock().MonotonicNs();
  deleted_ = 0;
  int fruitless_looks = 0;
  for (bool more = true; more && !core_.keyspace().write_back().HoldsNewWrites();) {
    more = scan_.running() ? FollowScan(writer) : FollowIndex(writer, fruitless_looks);
    if (core_.clock().MonotonicNs() - started_ns > budget_ns) break;
  }
  if (ColdTier* cold = writer.thread.execution.cold_tier()) cold->NoteExpired(deleted_);
  return deleted_;
}

bool ColdExpiry::FollowIndex(BackgroundWriter& writer, int& fruitless_looks) {
  keyspace::ColdStore& tier = *core_.keyspace().cold_store();
  const auto hints = tier.DueHints(writer.thread.batch.now_ms(), kHintsPerLook);
  if (!hints || hints->empty()) return false;
  HF_CHECK(hints->size() <= kHintsPerLook);
  const bool has_backlog = hints->size() == kHintsPerLook;
  const size_t deleted_before = deleted_;
  const bool more = ReadAndDelete(writer, *hints);
  const ColdTier* cold = writer.thread.execution.cold_tier();
  if (has_backlog && cold != nullptr && cold->DiskWaitNsPerKey() >= kSlowReadNs)
    scan_.NoteDeletedByIndex(deleted_ - deleted_before, last_deleted_);
  // A checkpoint that is being made has the rows of what was deleted just now (R8): it needs the
  // hints as well.
  if (core_.keyspace().write_back().HoldsNewWrites()) return false;
  const bool forgotten = !dealt_with_.empty() && tier.ForgetHints(dealt_with_).has_value();
  if (forgotten || deleted_ != deleted_before) return more;
  // On a full disk the hints cannot be removed, but deleting keys is what makes room. The keys
  // that are due may lie behind many such hints.
  return more && has_backlog && ++fruitless_looks < kMostFruitlessLooks;
}

bool ColdExpiry::FollowScan(BackgroundWriter& writer) {
  const size_t deleted_before = deleted_;
  const bool more = ReadAndDelete(writer, scan_.Next(writer.thread.batch.now_ms()));
  scan_.NoteDeletedByScan(deleted_ - deleted_before);
  return more;
}

bool ColdExpiry::ReadAndDelete(BackgroundWriter& writer,
                               std::span<const keyspace::ColdHint> hints) {
  auto headers = std::make_shared<keyspace::LoadSet>(nullptr);
  for (const keyspace::ColdHint& hint : hints)
    headers->WantHeaderIn(core_.keyspace(), hint.space, hint.name);
  ColdTier* cold = writer.thread.execution.cold_tier();
  cold != nullptr ? cold->ReadInBackground(*headers) : headers->ReadInPlace(core_.keyspace());
  const bool more = Delete(writer, hints);
  headers->Release(core_.keyspace());
  writer.thread.EndTurn();
  return more;
}

bool ColdExpiry::Delete(BackgroundWriter& writer, std::span<const keyspace::ColdHint> hints) {
  dealt_with_.clear();
  for (const keyspace::ColdHint& hint : hints) {
    if (!writer.remover.MayExpire()) return false;
    const ExpiryResult expiry = writer.remover.DeleteExpiredIn(hint.space, hint.name);
    if (expiry == ExpiryResult::kUnreadable) continue;
    // A hash with more due fields keeps its hint, because it may return to the tier with the same
    // one. While it is in memory, the expire cycle goes on with it.
    if (expiry != ExpiryResult::kMoreDue) dealt_with_.push_back(hint);
    if (expiry == ExpiryResult::kNotDue) continue;
    ++deleted_;
    last_deleted_ = {.space = hint.space, .order = hint.order, .name = {}};
  }
  return true;
}

}  // namespace holdfast
