// A PrimaryPosition is the position of a store's data in the replication stream of its primary. The
// position is part of the data set: the log has a note of it at the end of each group that came
// from the primary, and snapshots keep it (formats.md). A restart, or the next leader of a cluster,
// can therefore resume the stream exactly.
//
// Core owns the PositionKeeper, and any thread may call it. While the store is serving, the
// position changes with the data under the script lock, so a snapshot sees both at the same
// instant.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/network.h"
#include "engine/support/mutex.h"

namespace holdfast {

struct PrimaryPosition {
  // Only a cluster records its primary here. A standalone store has it in its configuration.
  std::optional<commands::Endpoint> primary = {};
  bool incomplete = false;  // A full synchronization has begun to replace the data.
  std::string id = {};      // It is empty if the stream cannot be resumed.
  uint64_t offset = 0;      // The data includes the stream up to and including this byte.
  uint32_t database = 0;    // The stream has selected it at that offset.

  friend bool operator==(const PrimaryPosition&, const PrimaryPosition&) = default;
};

// A replication ID has 40 letters or digits.
bool IsReplicationId(std::string_view text);

// A note is logged as the argument of this command, which every server can replay.
inline constexpr std::string_view kNoteCommand = "PING";
std::string FormatNote(const PrimaryPosition& position);
std::optional<PrimaryPosition> ParseNote(std::string_view note);

class PositionKeeper {
 public:
  struct Versioned {
    PrimaryPosition position;
    uint64_t version = 0;  // It grows with each change.
  };

  Versioned Get() const HF_EXCLUDES(mutex_);
  // Returns the new version.
  uint64_t Set(const PrimaryPosition& position) HF_EXCLUDES(mutex_);
  // The data may differ from the primary's from now on.
  void ForgetOffset() HF_EXCLUDES(mutex_);
  // A replay calls this for each logged command, in order. A note sets the position, and any other
  // command makes the offset void until the next note.
  void Observe(std::span<const std::string_view> args) HF_EXCLUDES(mutex_);
  // Returns the note for a snapshot, or an empty text if there is nothing to keep.
  std::string Note() const HF_EXCLUDES(mutex_);

  // `listener` is called without the lock after `primary` or `incomplete` has changed. It is set
  // before the store serves.
  void set_listener(std::function<void()> listener) { listener_ = std::move(listener); }
  // `source` returns the position in the stream that the store sends as a primary, which may be
  // void. A snapshot keeps that one. It is set before the store serves.
  void set_own_position(std::function<PrimaryPosition()> source) HF_EXCLUDES(mutex_);

 private:
  mutable Mutex mutex_;
  Versioned current_ HF_GUARDED_BY(mutex_);
  std::function<PrimaryPosition()> own_position_ HF_GUARDED_BY(mutex_);
  std::atomic<bool> has_offset_{false};
  std::function<void()> listener_;
};

}  // namespace holdfast
