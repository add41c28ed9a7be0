#include "engine/persistence/save/rdb_walk_sink.h"

#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast {

void RdbWalkSink::Image(const keyspace::CutImage& image) {
  const memtable::Entry& entry = image.entry;
  if (entry.Has(memtable::kTombstone)) return;
  HF_DCHECK(!entry.IsPartial());
  QueuedKey queued{.database = static_cast<uint32_t>(image.database_at_cut),
                   .name = std::string(entry.key()),
                   .type = entry.type(),
                   .expiry_ms = entry.expiry_ms()};
  if (!IsPlainBytes(entry.type())) {
    queued.small = entry.Packed();
    if (const memtable::Collection* object = entry.object())
      queued.large = std::make_unique<memtable::Collection>(object->shape, object->pages);
  } else if (entry.block() != nullptr) {
    queued.long_string = BlockRef::Share(entry.block());
  } else {
    memtable::Entry::Scratch scratch;
    queued.small = entry.StringBytes(scratch);
  }
  const MutexLock lock(mutex_);
  queue_.push_back(std::move(queued));
}

Status RdbWalkSink::Drain(snapshot::RdbWriter& writer) {
  std::vector<QueuedKey> taken;
  {
    const MutexLock lock(mutex_);
    taken.swap(queue_);
  }
  // Each value is released at once, because a writer that changes a shared value has to copy it.
  for (QueuedKey& queued : taken) HF_TRY_STATUS(Write(std::exchange(queued, {}), writer));
  return {};
}

Status RdbWalkSink::Write(const QueuedKey& queued, snapshot::RdbWriter& writer) {
  const snapshot::RdbKey key{.database = queued.database,
                             .name = queued.name,
                             .type = queued.type,
                             .expiry_ms = queued.expiry_ms};
  if (queued.long_string) return writer.AddValue(key, queued.long_string->view());
  if (queued.large == nullptr) return writer.AddValue(key, queued.small);
  if (IsModuleType(key.type))
    return writer.AddModuleValue(key, memtable::CollectionView(*queued.large));
  const memtable::PageTree& pages = queued.large->pages;
  HF_CHECK(!pages.HasColdParts());
  return writer.AddPages(
      key, queued.large->shape, pages.items(),
      [&pages](const snapshot::TakePart& take) { return memtable::ForEachPage(pages, take); });
}

}  // namespace holdfast
