#include "engine/persistence/replay/bulk_load.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/core/core.h"
#include "engine/core/nameless_file.h"
#include "engine/core/primary_position.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/collection_change.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/replay/collection_builder.h"
#include "engine/persistence/replay/element_commands.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast {
namespace {

constexpr uint64_t kBulkStepPartOfLimit = 16;
constexpr uint64_t kLeastBulkStepBytes = uint64_t{256} << 10;
constexpr uint64_t kMostBulkStepBytes = uint64_t{16} << 20;
// The two sorts take a step each, and a landing takes two.
constexpr uint64_t kBulkStepsInMemory = 4;

}  // namespace

BulkLoad::BulkLoad(Execution& execution, BulkLoadTarget target)
    : core_(execution.core()),
      tier_(execution.cold_tier()),
      target_(std::move(target)),
      step_bytes_(std::clamp(core_.keyspace().budget().limit() / kBulkStepPartOfLimit,
                             kLeastBulkStepBytes, kMostBulkStepBytes)),
      builds_(core_.role() == nullptr),
      enabled_(tier_ != nullptr && core_.keyspace().budget().limited() &&
               core_.eviction_rules().Get().spills) {}

BulkLoad::~BulkLoad() { Release(); }

ExternalSort BulkLoad::NewSort() const {
  return {[&core = core_] { return CreateNamelessFile(core, core.config().Text("dir")); },
          step_bytes_};
}

Result<bool> BulkLoad::Take(uint32_t database, std::span<const std::string_view> args) {
  // A replica's log has a note of its position after every few commands.
  if (!enabled_ || args[0] == kNoteCommand) return false;
  const auto type = args.size() > 2 ? SortedElements::TypeFilledBy(args[0]) : std::nullopt;
  if (type != series_.type || !type || database != series_.database || args[1] != series_.key) {
    HF_TRY_STATUS(Finish());
    if (!type) return false;
    series_.type = type;
    series_.database = database;
    series_.key = args[1];
  }
  if (elements_ == nullptr && series_.unchecked_bytes >= step_bytes_) HF_TRY_STATUS(Check());
  uint64_t bytes = 0;
  for (const std::string_view arg : args.subspan(2)) bytes += arg.size() + 1;
  if (elements_ == nullptr) {
    series_.arguments += args.size() - 2;
    series_.unchecked_bytes += bytes;
    return false;
  }
  const Status room = CheckRoom(bytes);
  const Result<bool> added = room ? elements_->AddCommand(args) : std::unexpected(room.error());
  if (added.value_or(false)) return true;
  if (!added) GiveUp(added.error());
  HF_TRY_STATUS(Finish());
  return false;
}

// Begins to take the commands of the series if that pays.
Status BulkLoad::Check() {
  HF_CHECK(series_.type && elements_ == nullptr);
  series_.unchecked_bytes = 0;
  // In the order of its members, a sorted set would still be filled at random scores.
  if (!builds_ && series_.type == memtable::ValueType::kSortedSet) return {};
  HF_TRY_STATUS(target_.drain());
  const std::optional<memtable::PageTree> pages = PagesToRebuild();
  if (!pages) return {};
  elements_ = std::make_unique<SortedElements>(*series_.type, core_.keyspace().seed(), NewSort());
  core_.keyspace().budget().Add(static_cast<int64_t>(kBulkStepsInMemory * step_bytes_));
  if (!builds_) return {};
  const Status added = memtable::ForEachPage(
      *pages, [this](std::string_view run) { return elements_->AddPage(run); });
  if (added) return {};
  GiveUp(added.error());
  Release();
  return {};
}

// The sort's file stays until its elements are in the tier and in the log. It must leave them room,
// because nothing else would ever free its space.
Status BulkLoad::CheckRoom(uint64_t added_bytes) {
  constexpr uint64_t kCopies = 3;  // The third is for a second sort, and for the reserve.
  const uint64_t before = std::exchange(series_.sorted_bytes, series_.sorted_bytes + added_bytes);
  if (before / step_bytes_ == series_.sorted_bytes / step_bytes_) return {};
  const uint64_t free_bytes =
      core_.file_system().FreeBytes(core_.config().Text("dir")).value_or(UINT64_MAX);
  if (free_bytes >= kCopies * (series_.sorted_bytes + step_bytes_)) return {};
  return MakeError(ErrorCode::kNoSpace, fmt::format("the disk has only {} bytes free", free_bytes));
}

// A rebuild copies the elements that the collection has already, so the series must have brought a
// good part of them. A collection in a compact encoding is left to the handlers, which change that.
std::optional<memtable::PageTree> BulkLoad::PagesToRebuild() {
  keyspace::Keyspace& keyspace = core_.keyspace();
  HF_CHECK(std::cmp_less(series_.database, keyspace.databases()));
  const keyspace::KeyHandle key = keyspace.Handle(static_cast<int>(series_.database), series_.key);
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(*key.shard);
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  const memtable::Collection* object = entry != nullptr ? entry->object() : nullptr;
  if (object == nullptr || entry->type() != series_.type || !object->HasColdParts() ||
      (object->shape & memtable::kLargeEncoding) == 0 ||
      object->pages.items() > 2 * series_.arguments)
    return std::nullopt;
  series_.expiry_ms = entry->expiry_ms();
  return object->pages;
}

Status BulkLoad::Finish() {
  const std::optional<memtable::ValueType> type = series_.type;
  Status finished;
  if (type && elements_ != nullptr) {
    if (const Status built = builds_ && enabled_ ? Rebuild() : Status(); !built) {
      HF_TRY_STATUS(target_.proceed());
      GiveUp(built.error());
    }
    const auto& take = builds_ && enabled_ ? target_.log : target_.apply;
    if (take)
      finished = ForEachElementBatch({series_.database, series_.key, *type}, *elements_, take);
    Release();
  }
  series_.type.reset();
  series_.arguments = 0;
  series_.sorted_bytes = 0;
  series_.unchecked_bytes = 0;
  return finished;
}

// The key is replaced before its commands are logged. A snapshot in between then has the whole
// collection, and the replay of those commands changes nothing.
Status BulkLoad::Rebuild() {
  HF_CHECK(series_.type && elements_ != nullptr);
  const memtable::ValueType type = *series_.type;
  keyspace::Keyspace& keyspace = core_.keyspace();
  ExternalSort by_number = NewSort();
  const CollectionBuild build{.type = type,
                              .seed = keyspace.seed(),
                              .landing_bytes = 2 * step_bytes_,
                              .proceed = target_.proceed};
  auto collection = HF_TRY(BuildCollection(*tier_, build, *elements_, by_number));
  const keyspace::KeyHandle key = keyspace.Handle(static_cast<int>(series_.database), series_.key);
  const EvictionRules rules = core_.eviction_rules().Get();
  const UnixMs now_ms = core_.clock().NowMs();
  const auto rule = eviction::AccessRule::At(now_ms, rules.use, rules.tuning);
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(*key.shard);
  keyspace::KeyAccess access(keyspace, {.now_ms = now_ms, .replaying = true, .rule = &rule});
  keyspace::CollectionChange::Replace(access, key, access.ForOverwrite(key), type,
                                      memtable::CollectionValue(std::move(collection)),
                                      series_.expiry_ms);
  return {};
}

void BulkLoad::GiveUp(const Error& error) {
  enabled_ = false;
  core_.Report(LogLevel::kWarning,
               fmt::format("Large collections cannot be sorted on disk, so they load slowly: {}",
                           error.message));
}

void BulkLoad::Release() {
  if (elements_ == nullptr) return;
  elements_.reset();
  core_.keyspace().budget().Add(-static_cast<int64_t>(kBulkStepsInMemory * step_bytes_));
}

}  // namespace holdfast
