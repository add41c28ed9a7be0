// Tracks whether OBJECT ENCODING calls a set intset, listpack or hashtable, by the rules of Redis
// 7.2. Redis checks the number of arguments before it adds the first member, and then each member
// that it adds. A set never returns to a smaller encoding unless it is rebuilt.
//
// The caller holds the lock of the key's shard.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/shared/collections.h"
#include "memtable/types/member_list.h"

namespace holdfast::commands {

// Of members that are added to a set: made before, noted after.
class EncodingOfAddition {
 public:
  EncodingOfAddition(const CommandContext& ctx, const memtable::CollectionView& before,
                     std::span<const std::string_view> members);
  void Note(memtable::CollectionEditor& editor) const;

 private:
  bool HasLong(const memtable::CollectionView& set, const memtable::PageOrder& order) const;

  const EncodingLimits integers_;
  const EncodingLimits others_;
  const std::span<const std::string_view> members_;
  bool from_integers_;  // the first went into an intset
  bool too_many_;       // arguments
};

// Like Redis, SPOP makes a new set of the remaining members if it takes nearly all of them.
constexpr bool PopLeavesSetInPlace(uint64_t size, uint64_t taken) {
  constexpr uint64_t kManyTimes = 5;
  return (size - taken) * kManyTimes > taken;
}

// The shape of a set that got these members one by one. `integers`: it began as an intset.
uint8_t ShapeOfNewSet(const CommandContext& ctx, const memtable::MemberList& members,
                      bool integers);

// The shape of a new set that gets all members of this one. It may slide the set's window.
uint8_t ShapeOfCopiedSet(const CommandContext& ctx, const memtable::CollectionView& set);

}  // namespace holdfast::commands
