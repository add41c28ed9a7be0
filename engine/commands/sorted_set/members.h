// Writes members to a reply, with or without their scores, or stores them as a new sorted set.
//
// These plain functions and values are used under the locks of the command's keys. The members
// point into their source sets, which must not change meanwhile.
#pragma once

#include <cstdint>
#include <span>

#include "engine/commands/context.h"
#include "engine/commands/shared/sources.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

// Writes members to a reply. In RESP3 a member with its score is a pair.
class MembersReply {
 public:
  MembersReply(ReplySink& reply, bool with_scores);
  // Writes the length of the array that has `count` members.
  void Announce(uint64_t count) const;
  void Add(const memtable::ScoredName& member) const;

 private:
  ReplySink& reply_;
  const bool with_scores_;
  const bool pairs_;
};

// The value of a key that gets these members, which stand in their order.
NewValue NewSortedSet(const CommandContext& ctx, std::span<const memtable::ScoredName> members);

// The size of their names and scores.
uint64_t BytesOfMembers(std::span<const memtable::ScoredName> members);

}  // namespace holdfast::commands
