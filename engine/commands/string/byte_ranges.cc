#include "engine/commands/string/byte_ranges.h"

#include <algorithm>

#include "engine/keyspace/collection_change.h"

namespace holdfast::commands {

using memtable::Entry;

void ForEachStretch(const Entry& entry, uint64_t first, uint64_t end,
                    const memtable::TakeStretch& take) {
  if (const memtable::Collection* paged = entry.object())
    return memtable::ForEachStretch(paged->pages, first, end, take);
  Entry::Scratch scratch;
  take(first, entry.StringBytes(scratch).substr(first, end - first));
}

Entry* WriteRange(CommandContext& ctx, Entry* entry, uint64_t offset, std::string_view bytes) {
  const uint64_t end = offset + bytes.size();
  if (entry == nullptr || entry->object() == nullptr) [[likely]] {
    const size_t length = entry == nullptr ? 0 : entry->StringLength();
    const auto writable = ctx.access.ResizeString(ctx.keys[0], entry, std::max(length, end));
    bytes.copy(writable.bytes + offset, bytes.size());
    return writable.entry;
  }
  keyspace::CollectionChange change(ctx.access, ctx.keys[0], entry, memtable::ValueType::kString);
  memtable::PageTree& pages = change.Edit().object()->pages;
  memtable::GrowPages(pages, end);
  memtable::WriteToPages(pages, offset, bytes);
  return change.Finish();
}

bool WantBytes(PlanContext& plan, uint64_t first, uint64_t end) {
  return plan.wants.Ranks(memtable::WhichTree::kFirst, first, end);
}

bool WantBytesToWrite(PlanContext& plan, uint64_t first, uint64_t end) {
  const uint64_t length = plan.view.size();
  return WantBytes(plan, end > length ? std::min(first, length - 1) : first, end);
}

}  // namespace holdfast::commands
