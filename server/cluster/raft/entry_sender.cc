#include "server/cluster/raft/entry_sender.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::cluster {

// A range that does not continue the previous one is a new attempt, which replaces it.
void EntrySender::Add(NodeId to, const EntryRange& range) {
  HF_CHECK(range.previous_index <= range.last_index && range.last_index <= log_.last_index());
  const auto found = streams_.find(to);
  if (found != streams_.end() && found->second.unsent.last_index == range.previous_index) {
    found->second.unsent.last_index = range.last_index;
    found->second.needs_message = true;
  } else {
    streams_[to] = {.unsent = range, .start_index = range.previous_index};
  }
}

Status EntrySender::Send(const RaftCore& core, uint64_t commit_index) {
  if (core.state() != RaftState::kLeader) streams_.clear();
  // libraft tries again if a range is lost, or if its entries have been dropped from the log.
  std::erase_if(streams_, [this](const auto& entry) {
    return !network_.Connected(entry.first) ||
           entry.second.unsent.previous_index < log_.base_index();
  });
  for (auto& [to, stream] : streams_) HF_TRY_STATUS(SendTo(to, stream, core, commit_index));
  return {};
}

Status EntrySender::SendTo(NodeId to, Stream& stream, const RaftCore& core, uint64_t commit_index) {
  EntryRange& range = stream.unsent;
  const auto may_send_entries = [&] {
    if (range.previous_index == range.last_index) return false;
    const uint64_t confirmed = std::max(stream.start_index, core.MatchIndex(to));
    return confirmed >= range.previous_index ||
           log_.BytesBetween(confirmed, range.previous_index) < window_bytes_;
  };
  while (network_.QueuedBytes(to) < kFullLinkBytes) {
    const bool sends_entries = may_send_entries();
    if (!std::exchange(stream.needs_message, false) && !sends_entries) break;
    AppendEntries append{.term = core.vote().term,
                         .previous_index = range.previous_index,
                         .previous_term = range.previous_term,
                         .commit_index = commit_index};
    if (sends_entries) {
      append.entries = HF_TRY(log_.Read(range.previous_index + 1, range.last_index,
                                        std::min(kFullLinkBytes, window_bytes_)));
      range.previous_index += append.entries.size();
      HF_CHECK(!append.entries.empty() && range.previous_index <= range.last_index);
      range.previous_term = append.entries.back().term;
    }
    network_.Send(to, std::move(append));
  }
  return {};
}

}  // namespace holdfast::cluster
