#include "server/cluster/raft/entry_sender.h"

#include <iterator>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::cluster {

// A range that does not continue the pending one is a new attempt, which replaces it.
void EntrySender::Add(NodeId to, const EntryRange& range) {
  HF_CHECK(range.previous_index <= range.last_index && range.last_index <= log_.last_index());
  const auto pending = ranges_.find(to);
  if (pending != ranges_.end() && pending->second.last_index == range.previous_index) {
    pending->second.last_index = range.last_index;
  } else {
    ranges_[to] = range;
  }
}

Status EntrySender::Send(const RaftCore& core, uint64_t commit_index) {
  if (core.state() != RaftState::kLeader) ranges_.clear();
  for (auto at = ranges_.begin(); at != ranges_.end();) {
    const bool done = HF_TRY(SendTo(at->first, at->second, core.vote().term, commit_index));
    at = done ? ranges_.erase(at) : std::next(at);
  }
  return {};
}

Result<bool> EntrySender::SendTo(NodeId to, EntryRange& range, uint64_t term,
                                 uint64_t commit_index) {
  // libraft tries again if a range is lost, or if its entries have been dropped from the log.
  if (!network_.Connected(to) || range.previous_index < log_.base_index()) return true;
  while (network_.QueuedBytes(to) < kFullLinkBytes) {
    AppendEntries append{.term = term,
                         .previous_index = range.previous_index,
                         .previous_term = range.previous_term,
                         .commit_index = commit_index};
    if (range.previous_index < range.last_index) {
      append.entries =
          HF_TRY(log_.Read(range.previous_index + 1, range.last_index, kFullLinkBytes));
      range.previous_index += append.entries.size();
      range.previous_term = append.entries.back().term;
    }
    network_.Send(to, std::move(append));
    if (range.previous_index == range.last_index) return true;
  }
  return false;
}

}  // namespace holdfast::cluster
