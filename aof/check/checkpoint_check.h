// The part of aof-check that deals with checkpoints: which one the log goes on from, whether each
// of them is sound and the log leads from one to the next, what is in the one that counts. Owned by
// the checker, one thread. Errors: kCorruption with directory and reason, kUnsupported, kIoError.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "aof/check/checkpoint_source.h"
#include "aof/read/log_recovery.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

// The ten that take most, in bounded memory.
class BiggestKeys {
 public:
  struct Key {
    uint64_t bytes = 0;  // key and value
    uint32_t database = 0;
    std::string key;
    std::string type;
  };

  void Add(uint64_t bytes, uint32_t database, std::string_view key, std::string_view type);
  std::vector<Key> Sorted() const;  // the biggest first

 private:
  static bool IsBigger(const Key& a, const Key& b);
  std::vector<Key> heap_;  // the smallest on top
};

// What is in a data set as of a cut, by type, and its biggest keys.
class RowStatistics final : public CheckpointVisitor {
 public:
  struct OfType {
    uint64_t keys = 0;
    uint64_t expiring = 0;  // of these, with a time to live
    uint64_t key_bytes = 0;
    uint64_t value_bytes = 0;
  };

  Status Row(const CheckpointRow& row) override;
  Status Piece(std::string_view piece) override;

  const std::map<std::string, OfType, std::less<>>& types() const { return types_; }
  const std::map<uint32_t, uint64_t>& keys_by_database() const { return keys_by_database_; }
  std::vector<BiggestKeys::Key> Biggest() const { return biggest_.Sorted(); }

 private:
  std::map<std::string, OfType, std::less<>> types_;
  std::map<uint32_t, uint64_t> keys_by_database_;
  BiggestKeys biggest_;
};

struct CheckedCheckpoint {
  std::string path;
  uint64_t id = 0;
  uint64_t cut_frame = 0;
  UnixMs cut_ms = 0;
  uint64_t keys = 0;
  std::optional<uint64_t> hot_keys;  // null: it has no hot list
  std::string damaged_hint;          // what is wrong with that; empty: nothing
  std::string damaged_copy;          // This says what is wrong with one copy of its dictionaries.
  // What is wrong with the checkpoint; empty: nothing. Else path and id are all that is known.
  std::string damage;
  std::string damaged_log;        // what is wrong with the log from it to the next sound one
  bool has_damaged_keys = false;  // Its files are sound all the same.
  bool restorable = false;        // The damaged files have a sound second copy.
  bool older = false;             // than the one that the data set begins at
  bool blocks_skipped = false;    // A restore verifies only the blocks that it needs.
  uint32_t highest_database = 0;

  bool sound() const {
    return damaged_hint.empty() && damaged_copy.empty() && damage.empty() && damaged_log.empty();
  }
};

// First GoBackTo, if a time is wanted, then Read until it succeeds or GoBack finds none, ReadOlder,
// and RemoveDamaged if somebody decides so.
class CheckpointCheck {
 public:
  // Without an opener a checkpoint is kUnsupported.
  CheckpointCheck(FileSystem& files, const CheckpointOpener& opener,
                  CheckpointSource::Progress progress);

  // Makes `location` begin at one of its checkpoints, and notes damaged metadata of the newer ones.
  Status GoBackTo(const CheckpointEntry& chosen, LogLocation& location);
  // The same with the one before the location's, whose damage then loses nothing. False: there is
  // none that the log leads on from.
  Result<bool> GoBack(LogLocation& location);

  // From now on, Read and ReadAlone verify only the metadata and the ends of the tables, and give
  // no rows. A checkpoint that records damaged keys is still read whole.
  void SkipBlocks() { skips_blocks_ = true; }

  // Verifies only the metadata of a checkpoint, and that it is the one that the manifest lists.
  Result<std::unique_ptr<CheckpointSource>> OpenListed(const LogLocation& location,
                                                       const CheckpointEntry& entry);
  // Reads the location's checkpoint; its rows go to `visitor`.
  Status Read(const LogLocation& location, CheckpointVisitor& visitor);
  // One by itself.
  Status ReadAlone(const std::string& path, CheckpointVisitor& visitor);
  // Those before it, and the log from each to the next. The data set needs none of it: damage is
  // noted, and no error.
  Status ReadOlder(const LogLocation& location);

  // Reads all of a checkpoint, and notes nothing.
  Result<bool> IsSound(const LogLocation& location, const CheckpointEntry& entry);
  // Returns whether the log is whole from the location's checkpoint, which Read has just succeeded
  // with, to a newer one that was taken after `cut_frame`.
  Result<bool> LogLeadsTo(const LogLocation& location, const CheckpointEntry& newer,
                          uint64_t cut_frame);

  // What ReadOlder found damaged, in words; empty: nothing.
  std::string DamagedOlder() const;
  // Takes that out of the manifest: a damaged checkpoint, which is removed; or the log that leads
  // on from a sound one, which stays, and with it the log that leads there: they are kept in
  // side_files.
  Status RemoveDamagedOlder(LogLocation& location);
  const std::vector<std::string>& side_files() const { return side_files_; }
  // The manifest is changed: what it does not name any more is forgotten.
  void KeepListed(const Manifest& manifest);

  // Returns whether the latest attempt to open or read a checkpoint has failed only because of
  // files that have a sound second copy.
  bool last_damage_is_restorable() const { return last_damage_is_restorable_; }
  // Returns what was noted about a checkpoint, which must have been read.
  const CheckedCheckpoint& Of(const std::string& path) const;
  // All that were read, or could not be, oldest first.
  const std::vector<CheckedCheckpoint>& checked() const { return checked_; }
  // Of the frame behind the cut of the one that Read succeeded with.
  uint64_t first_frame() const { return first_frame_; }

 private:
  Status KeepAside(const std::string& directory, std::span<const LogFileEntry> files);
  Result<std::unique_ptr<CheckpointSource>> Open(const std::string& path);
  Status ReadSource(CheckpointSource& source, CheckpointVisitor& visitor);
  Result<CheckedCheckpoint> ReadListed(const LogLocation& location, const CheckpointEntry& entry,
                                       CheckpointVisitor& visitor);
  void NoteDamage(const LogLocation& location, const CheckpointEntry& entry, const Error& error);
  Status ReadLogBetween(const LogLocation& location, const CheckpointEntry& older,
                        const CheckpointEntry& newer, uint64_t first_frame, uint64_t last_frame);
  bool SkipsBlocksOf(const CheckpointSource& source) const;
  Result<CheckedCheckpoint> Describe(const std::string& path, const CheckpointSource& source) const;

  FileSystem& files_;
  const CheckpointOpener& opener_;
  const CheckpointSource::Progress progress_;
  std::vector<CheckedCheckpoint> checked_;
  std::vector<std::string> side_files_;
  uint64_t first_frame_ = 1;
  bool last_damage_is_restorable_ = false;
  bool skips_blocks_ = false;
};

}  // namespace holdfast::aof
