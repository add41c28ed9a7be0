// This class reads cold keys and pages from the kernel's page cache on a thread that must not
// block. That costs less than handing them to the tier's threads. Its time is limited in each event
// loop iteration, because the thread's other clients wait meanwhile.
//
// The KeyLoader owns it, and one thread uses it. It reports no errors: what it cannot read is left
// to the tier's threads.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "engine/execution/state/cycle_clock.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "memtable/tree/page_wants.h"

namespace holdfast {

class InlineReader {
 public:
  InlineReader(keyspace::Keyspace& keyspace, const CycleClock& cycles)
      : keyspace_(keyspace), cycles_(cycles) {}

  void BeginTurn() { turn_ticks_ = 0; }
  // Returns the time that it has spent reading in this event loop iteration.
  uint64_t turn_ticks() const { return turn_ticks_; }

  // See LoadSet::StartWithCached. No lock is held.
  bool Start(keyspace::LoadSet& loads);

  // The pages of a single command need no Load, because pieces never change and no other command
  // waits for them. They are kept here until the command ends, so that its plans find them.
  bool MayReadPages() const { return !gave_up_ && HasTime(); }
  std::span<const keyspace::PieceLoad> pages() const { return read_; }
  // Adds what a plan lacks to the next ReadPages. The lock of the key is held. It returns false if
  // that would be too much to read here, or more than `most_bytes` unless that is 0.
  bool WantPages(std::span<const memtable::MissingPart> missing, uint64_t most_bytes);
  bool WantsPages() const { return !wanted_.empty(); }
  // No lock is held. After a miss, MayReadPages is false until the command ends.
  void ReadPages();
  // The rest of the command's pages are left to the tier's threads.
  void GiveUp();
  void EndCommand() {
    if (gave_up_ || !read_.empty()) [[unlikely]]
      ForgetPages();
  }
  // Returns whether pages were read since the last call. The caller then frees memory for them.
  bool TakeHasReadPages() { return has_read_pages_ && std::exchange(has_read_pages_, false); }

 private:
  bool HasTime(uint64_t more_ticks = 0) const;
  void ForgetPages();

  keyspace::Keyspace& keyspace_;
  const CycleClock& cycles_;
  uint64_t turn_ticks_ = 0;
  std::vector<keyspace::PieceLoad> wanted_;
  uint64_t wanted_bytes_ = 0;
  std::vector<keyspace::PieceLoad> read_;
  bool gave_up_ = false;
  bool has_read_pages_ = false;
};

}  // namespace holdfast
