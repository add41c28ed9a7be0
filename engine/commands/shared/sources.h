// The collections that a command makes something of: an answer, or a value that another key gets.
// Few items are looked at where they lie. Many are shared first, and looked at with no lock held,
// on a thread that nobody else waits for.
//
// Made by a handler that has changed, logged and replied nothing yet; lives on its stack.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "engine/commands/prepared_work.h"
#include "engine/commands/shared/shared_items.h"
#include "memtable/collection.h"
#include "memtable/table.h"

namespace holdfast::commands {

// What a key is to get.
struct NewValue {
  memtable::CollectionValue value;
  uint64_t items = 0;  // 0: the key goes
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

  // `make(views)` looks at so many items and touches nothing else. Null: the handler returns at
  // once. What was found of the keys may be void afterwards.
  template <typename Make>
  std::optional<NewValue> MakeValue(uint64_t items, const Make& make) {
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

 private:
  struct Shares {
    std::vector<std::unique_ptr<SharedItems>> items;
    std::vector<memtable::CollectionView> views;
  };
  struct PreparedValue : PreparedWork {
    Shares shares;
    NewValue made;
  };
  Shares Share() const;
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
