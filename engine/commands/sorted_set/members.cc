#include "engine/commands/sorted_set/members.h"

#include <algorithm>

#include "engine/commands/shared/collections.h"

namespace holdfast::commands {

using memtable::ValueType;

MembersReply::MembersReply(ReplySink& reply, bool with_scores)
    : reply_(reply), with_scores_(with_scores), pairs_(with_scores && reply.Protocol() > 2) {}

void MembersReply::Announce(uint64_t count) const {
  reply_.Array(with_scores_ && !pairs_ ? 2 * count : count);
}

void MembersReply::Add(const memtable::ScoredName& member) const {
  if (pairs_) reply_.Array(2);
  ReplyElement(reply_, member.member());
  if (with_scores_) reply_.Double(member.score);
}

uint64_t BytesOfMembers(std::span<const memtable::ScoredName> members) {
  uint64_t bytes = 0;
  for (const memtable::ScoredName& member : members)
    bytes += memtable::ElementBytes(member.name) + sizeof(member.score);
  return bytes;
}

// A large sorted set holds each member twice.
NewValue NewSortedSet(const CommandContext& ctx, std::span<const memtable::ScoredName> members) {
  if (members.empty()) return {};
  if (!TryReserveResult(ctx, BytesOfMembers(members) / 2 * 3, members.size()))
    return NewValue::OverBudget();
  const EncodingLimits limits = LimitsOf(ctx, ValueType::kSortedSet, false);
  const bool large = std::cmp_greater(members.size(), limits.items) ||
                     std::ranges::any_of(members, [&](const memtable::ScoredName& member) {
                       return limits.IsLong(memtable::ElementText(member.member()).view());
                     });
  const uint8_t shape = large ? memtable::kLargeEncoding : 0;
  return {.value = MakeSorted(members, ctx.access.keyspace().seed(), shape),
          .items = members.size()};
}

}  // namespace holdfast::commands
