// Makes the changes of a large collection that would hold its shard's lock for milliseconds. They
// are applied to a copy that shares the collection's pages, as prepared_work.h describes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>

#include "engine/commands/prepared_work.h"
#include "engine/commands/shared/windows.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

struct PreparedChange : PreparedWork {
  explicit PreparedChange(const memtable::Collection& of) : before(of), after(of) {}

  const memtable::Collection before;  // shares its pages: so they stay what they are
  memtable::Collection after;
  int64_t result = 0;
  // These are set instead if the change was made in a window.
  std::shared_ptr<void> outcome;
  uint64_t read_bytes = 0;
};

// What a change sees of a copy: the same as of a CollectionChange.
class CopyChange {
 public:
  CopyChange(memtable::Collection& copy, const memtable::PageOrder& order) : editor_(copy, order) {}
  memtable::CollectionView view() const { return editor_.view(); }
  const memtable::PageOrder& order() const { return editor_.order(); }
  memtable::CollectionEditor& Edit() { return editor_; }

 private:
  memtable::CollectionEditor editor_;
};

// The step of a change that takes about so long. Once it is done, it is in place.
WorkStep NextStepOf(CommandContext& ctx, keyspace::CollectionChange& change, uint64_t microseconds);

// Use ChangeInWindow, which gives the outcome its type.
std::shared_ptr<void> MakeChangeInWindow(
    CommandContext& ctx, keyspace::CollectionChange& change,
    const std::function<std::shared_ptr<void>(CopyChange&)>& make);

// The change of a collection that NeedsWindow (windows.h). `make(copy)` touches nothing but the
// copy, and its result refers to no page. Returns that result once the change is in place. If it
// returns null, the handler returns at once.
template <typename Make>
auto ChangeInWindow(CommandContext& ctx, keyspace::CollectionChange& change, const Make& make) {
  using Made = std::invoke_result_t<Make, CopyChange&>;
  return std::static_pointer_cast<Made>(MakeChangeInWindow(
      ctx, change, [&make](CopyChange& copy) { return std::make_shared<Made>(make(copy)); }));
}

// `make(change)` gets a CollectionChange or a CopyChange, and says what became of it; it touches
// nothing else. Null: the handler returns at once.
template <typename Make>
std::optional<int64_t> ChangeItems(CommandContext& ctx, keyspace::CollectionChange& change,
                                   uint64_t microseconds, const Make& make) {
  if (NeedsWindow(ctx, change.view())) [[unlikely]] {
    const auto result = ChangeInWindow(ctx, change, make);
    return result != nullptr ? std::optional<int64_t>(*result) : std::nullopt;
  }
  switch (NextStepOf(ctx, change, microseconds)) {
    case WorkStep::kHere:
      return make(change);
    case WorkStep::kAside: {
      auto& prepared = static_cast<PreparedChange&>(**ctx.prepared);
      CopyChange copy(prepared.after, change.order());
      prepared.result = make(copy);
      return std::nullopt;
    }
    case WorkStep::kDone:
      return static_cast<const PreparedChange&>(**ctx.prepared).result;
    case WorkStep::kReturns:
      break;
  }
  return std::nullopt;
}

}  // namespace holdfast::commands
