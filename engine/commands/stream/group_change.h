// Tracks the pending entries that one consumer of a group takes, and those that other consumers
// lose or that are dropped, in one change of a stream. It writes the counts back when it ends.
//
//   GroupChange changed(ctx, change.Edit(), group, "consumer");
//   changed.Take(id, ctx.now_ms, 1);
//
// It lives on the stack of one handler, inside that handler's CollectionChange.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::commands {

class GroupChange {
 public:
  // The caller keeps the names alive. The consumer is created if it is new, and counts as seen now
  // unless it holds the released entries (memtable::kReleasedName).
  GroupChange(const CommandContext& ctx, memtable::CollectionEditor& stream,
              const memtable::StreamGroup& group, std::string_view group_name,
              std::string_view consumer);
  ~GroupChange();
  GroupChange(const GroupChange&) = delete;
  GroupChange& operator=(const GroupChange&) = delete;

  memtable::StreamGroup& group() { return group_; }
  const memtable::StreamConsumer& consumer() const { return consumer_; }
  bool created() const { return created_; }
  // The consumer has been given something.
  void SetActive() { consumer_.active_ms = now_ms_; }
  bool IsHis(const memtable::PendingEntry& entry) const {
    return entry.consumer == consumer_.number;
  }
  // The entry is pending at this consumer's from now on, whoever had it.
  void Take(const memtable::StreamId& id, int64_t delivered_ms, uint64_t deliveries);
  // Takes entries with ascending IDs as delivered now, for the first time.
  void TakeAll(std::span<const memtable::StreamId> ids);
  // Puts the counts back. The destructor does that, except in a window, where it may throw.
  void Finish();
  // It is pending no longer.
  void Forget(const memtable::PendingEntry& entry);

 private:
  void CountOff(const memtable::PendingEntry& entry);

  memtable::CollectionEditor& stream_;
  const UnixMs now_ms_;
  memtable::StreamGroup group_;
  memtable::StreamConsumer consumer_;
  bool created_ = false;
};

// Logs that a consumer has entries pending. They were all delivered at that time, so often.
void LogPending(const CommandContext& ctx, std::string_view key, std::string_view group,
                std::string_view consumer, std::span<const memtable::StreamId> ids,
                int64_t delivered_ms, uint64_t deliveries);
// Logs a command that begins with `words` and ends with the IDs. Many IDs take several commands.
void LogWithIds(const CommandContext& ctx, std::initializer_list<std::string_view> words,
                std::span<const memtable::StreamId> ids);
// Logs how far a group has read.
void LogGroup(const CommandContext& ctx, std::string_view key, const memtable::StreamGroup& group);
void LogConsumer(const CommandContext& ctx, std::string_view key, std::string_view group,
                 std::string_view consumer);

}  // namespace holdfast::commands
