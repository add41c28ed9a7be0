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
}  // namespace

size_t ColdExpiry::Round(BackgroundWriter& writer, int64_t budget_ns) {
  keyspace::ColdStore* tier = core_.keyspace().cold_store();
  if (tier == nullptr) return 0;
  ColdTier* cold = writer.thread.execution.cold_tier();
  const int64_t started_ns = core_.clock().MonotonicNs();
  deleted_ = 0;
  int fruitless_looks = 0;
  for (bool more = !core_.keyspace().write_back().HoldsNewWrites(); more;) {
    const auto hints = tier->DueHints(writer.thread.batch.now_ms(), kHintsPerLook);
    if (!hints || hints->empty()) break;
    HF_CHECK(hints->size() <= kHintsPerLook);
    auto headers = std::make_shared<keyspace::LoadSet>(nullptr);
    WantHeaders(*hints, *headers);
    cold != nullptr ? cold->ReadInBackground(*headers) : headers->ReadInPlace(core_.keyspace());
    const size_t deleted_before = deleted_;
    more = Delete(writer, *hints);
    headers->Release(core_.keyspace());
    writer.thread.EndTurn();
    // A checkpoint that is being made has the rows of what was deleted just now (R8): it needs the
    // hints as well.
    if (core_.keyspace().write_back().HoldsNewWrites()) break;
    const bool forgotten = !dealt_with_.empty() && tier->ForgetHints(dealt_with_).has_value();
    // On a full disk the hints cannot be removed, but deleting keys is what makes room. The keys
    // that are due may lie behind many such hints.
    if (!forgotten && deleted_ == deleted_before)
      more = more && hints->size() == kHintsPerLook && ++fruitless_looks < kMostFruitlessLooks;
    if (core_.clock().MonotonicNs() - started_ns > budget_ns) break;
  }
  if (cold != nullptr) cold->NoteExpired(deleted_);
  return deleted_;
}

// In one go: the keys are then looked at one by one without a read.
void ColdExpiry::WantHeaders(std::span<const keyspace::ColdHint> hints,
                             keyspace::LoadSet& headers) {
  keyspace::Keyspace& keyspace = core_.keyspace();
  for (const keyspace::ColdHint& hint : hints) {
    keyspace::KeyHandle key = keyspace.Handle(0, hint.name);
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(*key.shard);
    key.database = keyspace.DatabaseOf(hint.space);
    if (key.database >= 0) headers.Want(keyspace, key, keyspace::Need::kHeader);
  }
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
    if (expiry != ExpiryResult::kNotDue) ++deleted_;
  }
  return true;
}

}  // namespace holdfast
