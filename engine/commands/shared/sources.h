// The collections from which a command computes a reply or the value of another key. A few items
// are read in place. Many items are shared first, and then read without locks on a thread that may
// block. So are collections that need windows (windows.h).
//
// A handler creates it on its stack, before it has changed, logged or replied anything.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "engine/commands/prepared_work.h"
#include "engine/commands/shared/reserve_memory.h"
#include "engine/commands/shared/shared_items.h"
#include "memtable/table.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

// What a key is to get.
struct NewValue {
  memtable::CollectionValue value;
  uint64_t items = 0;           // 0: the key goes
  bool exceeds_budget = false;  // It was not made, because TryReserveResult has failed.

  static NewValue OverBudget() { return {.value = {}, .exceeds_budget = true}; }
};

class Sources {
 public:
  // One for each of the keys, which are in the command's order.
  Sources(CommandContext& ctx, std::span<const keyspace::KeyHandle> keys)
      : ctx_(ctx), keys_(keys) {}
  Sources(Sources&&) = default;
  Sources& operator=(Sources&&) = delete;
  ~Sources();

  // What Read found of the next key; null: nothing.
  void Add(const memtable::Entry* entry);

  std::span<const memtable::CollectionView> views() const { return views_; }
  const memtable::CollectionView& view() const { return views_.front(); }
  memtable::ValueType type(size_t index) const { return types_[index]; }
  uint64_t AllItems() const;
  // So many, where each item of the smallest is looked for in all others.
  uint64_t LookupsOfSmallest() const;

  // Before a reply that looks at so many items and is the last thing done. False: another thread
  // will make it, and the handler returns.
  bool ReadyToAnswer(uint64_t items);

  // The same for a reply of so many random items of the one source, which may repeat them.
  bool ReadyToDraw(uint64_t items, uint64_t others_looked_at = 0);

  bool NeedWindows() const { return ctx_.in_window && HasColdParts(); }
  // The same as ReadyToAnswer, but it then calls `find()`, which may run in windows. It looks at
  // views() and sends no reply. Elements that it finds have to be kept with memtable::KeepElement.
  template <typename Find>
  bool Search(uint64_t items, const Find& find) {
    if (NeedWindows()) [[unlikely]]
      return SearchInWindows(std::cref(find));
    if (!ReadyToAnswer(items)) return false;
    find();
    return true;
  }

  // For sources that NeedWindows. Returns the result of `make(views)`, which refers to no page,
  // with the locks held and the sources unchanged. If it returns null, the handler returns at once.
  template <typename Make>
  auto MakeInWindows(const Make& make) {
    using Made = std::invoke_result_t<Make, Views>;
    return std::static_pointer_cast<Made>(
        PrepareInWindows([&make](Views views) { return std::make_shared<Made>(make(views)); }));
  }

  // `make(views)` looks at so many items and touches nothing else. Null: the handler returns at
  // once. What was found of the keys may be void afterwards.
  template <typename Make>
  std::optional<NewValue> MakeValue(uint64_t items, const Make& make) {
    std::optional<NewValue> made = TryMakeValue(items, make);
    if (!made || !made->exceeds_budget) return made;
    ReplyOverBudget(ctx_);
    return std::nullopt;
  }

 private:
  template <typename Make>
  std::optional<NewValue> TryMakeValue(uint64_t items, const Make& make) {
    if (NeedWindows()) [[unlikely]] {
      const std::shared_ptr<NewValue> made = MakeInWindows(make);
      return made != nullptr ? std::optional(std::move(*made)) : std::nullopt;
    }
    switch (StepOf(items)) {
      case WorkStep::kHere:
        return make(views());
      case WorkStep::kAside: {
        auto& prepared = static_cast<PreparedValue&>(**ctx_.prepared);
        prepared.made = make(std::span<const memtable::CollectionView>(prepared.shares.views));
        return std::nullopt;
      }
      case WorkStep::kDone:
        return std::move(static_cast<PreparedValue&>(**ctx_.prepared).made);
      case WorkStep::kReturns:
        break;
    }
    return std::nullopt;
  }

  using Views = std::span<const memtable::CollectionView>;
  using MakeOfViews = std::function<std::shared_ptr<void>(Views)>;
  struct Shares {
    std::vector<std::unique_ptr<SharedItems>> items;
    std::vector<memtable::CollectionView> views;
    std::vector<std::unique_ptr<memtable::TreeWindow>> windows;
  };
  struct PreparedValue : PreparedWork {
    Shares shares;
    NewValue made;
    std::shared_ptr<void> outcome;  // This is set instead if the value was made in windows.
  };
  Shares Share() const;
  bool HasColdParts() const;
  bool ReadInWindows(Shares& shares, const std::function<void()>& read);
  bool ShareAndUnlock();
  bool SearchInWindows(const std::function<void()>& find);
  std::shared_ptr<void> PrepareInWindows(const MakeOfViews& make);
  std::shared_ptr<void> TakeOutcome(const PreparedValue& prepared) const;
  bool AreUnchangedSince(const Shares& shares) const;
  std::shared_ptr<PreparedWork> BeginPreparing() const;
  WorkStep StepOf(uint64_t items);
  void Uncount() const;

  CommandContext& ctx_;
  const std::span<const keyspace::KeyHandle> keys_;
  std::vector<const memtable::Entry*> entries_;
  std::vector<memtable::ValueType> types_;
  std::vector<memtable::CollectionView> views_;
  Shares shares_;  // once the locks are gone
};

// Of a command that reads one key. Null: WRONGTYPE was answered.
std::optional<Sources> ReadSource(CommandContext& ctx, memtable::ValueType type);

// What time has ended of the command's keys goes, and is logged as gone before the command: replay,
// where nothing expires, would still see it.
void EndExpired(CommandContext& ctx);

// Puts it in the place of whatever a key of the command's holds, tells of it as `event`, and
// answers how many items it has.
void StoreValue(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::ValueType type,
                NewValue made, std::string_view event);

}  // namespace holdfast::commands
