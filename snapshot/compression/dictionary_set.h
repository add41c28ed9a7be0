// The zstd dictionaries of a live tier. They are kept only in memory, and each checkpoint gets a
// copy. A dictionary of rows holds user data, so it belongs to one space and goes with it.
//
// While its space exists, a dictionary is never removed from a running tier, because a table that
// is being written or read may use it. The number of dictionaries is limited instead, and a start
// leaves out those that no table uses.
//
// RowCodec owns the set. Any thread may call it, and no call uses the disk. It is private to
// snapshot/.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "snapshot/format/block_compressor.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/dictionary_file.h"

namespace holdfast::snapshot {

class Dictionary {
 public:
  explicit Dictionary(StoredDictionary stored) : stored_(std::move(stored)) {}
  ~Dictionary();
  Dictionary(const Dictionary&) = delete;
  Dictionary& operator=(const Dictionary&) = delete;

  const StoredDictionary& stored() const { return stored_; }
  // The first call builds the tables. Returns null if the bytes are no valid dictionary.
  const ZSTD_DDict_s* ForDecompression() const;
  uint64_t MemoryBytes() const;

 private:
  const StoredDictionary stored_;
  mutable std::atomic<ZSTD_DDict_s*> digested_{nullptr};
};

class DictionarySet {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr size_t kMostOfSpace = 8;
  static constexpr size_t kMostOfPieceGroup = 3;
  // A read that began before its space was dropped has this long to finish.
  static constexpr std::chrono::seconds kKeptAfterDrop{60};

  // Sets how many dictionaries all spaces may have together. `memory_limit` is that of the store,
  // or 0. No dictionary can be added before this call.
  void SetMemoryLimit(uint64_t memory_limit);
  // Takes those of a checkpoint, however many they are. The set is empty before.
  void Load(std::vector<StoredDictionary> dictionaries);
  // Removes the dictionaries of rows that are not in `used`. Nothing has been compressed yet.
  void KeepOnly(const std::set<uint32_t>& used);
  // Returns those that a checkpoint needs, by ascending id.
  std::vector<StoredDictionary> Stored() const;

  // Returns null if there is none with that id.
  std::shared_ptr<const Dictionary> Find(uint64_t id) const;
  // The one that was chosen or added last comes first.
  std::vector<std::shared_ptr<const Dictionary>> Of(DictionaryOwner owner) const;
  bool HasRoom(DictionaryOwner owner) const;
  // Returns the new id, or 0 if there is no room.
  uint32_t Add(DictionaryOwner owner, std::string bytes);
  // Makes it the first of its owner, and forgets how well it has compressed.
  void Choose(uint32_t id);
  // Notes how well a dictionary has compressed some records. Returns true if it is time to try
  // another, because the ratio has fallen or has not been questioned for long.
  bool NoteUse(uint32_t id, uint64_t plain_bytes, uint64_t stored_bytes);

  // The space gets no dictionary again, and no later checkpoint has those that it had.
  void DropSpace(SpaceId space, Time now);
  // Frees those that were dropped at least kKeptAfterDrop ago.
  void FreeDropped(Time now);
  uint64_t MemoryBytes() const;

 private:
  struct Entry {
    std::shared_ptr<const Dictionary> dictionary;
    uint64_t choice = 0;  // The highest of an owner is in use.
    double ratio = 0;     // It is stored bytes by plain bytes when it was chosen, or 0.
    uint64_t bytes_until_trial = 0;
  };
  struct Dropped {
    std::shared_ptr<const Dictionary> dictionary;
    Time time;
  };

  bool HasRoomLocked(DictionaryOwner owner) const HF_REQUIRES(mutex_);
  bool IsDropped(SpaceId space) const HF_REQUIRES(mutex_);

  mutable Mutex mutex_;
  size_t most_of_rows_ HF_GUARDED_BY(mutex_) = 0;
  uint32_t last_id_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t choices_ HF_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Entry> entries_ HF_GUARDED_BY(mutex_);
  std::deque<Dropped> dropped_ HF_GUARDED_BY(mutex_);
  // It maps the first space of each range of dropped spaces to the last.
  std::map<uint64_t, uint64_t> dropped_spaces_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
