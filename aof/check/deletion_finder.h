// Finds the flushes and the mass deletions in a log, in bounded memory.
//
// The server logs an expired or evicted key as a DEL of that one key, which a client may send too.
// Such a DEL counts as an expiry if the log has given the key an expiration time that has passed.
// Otherwise its cause is unknown. Every other form of a deletion comes from a command.
//
// One thread owns and uses a finder. It does no I/O, and nothing here fails.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "aof/check/timeline.h"
#include "aof/read/log_batch.h"

namespace holdfast::aof {

struct LoggedDeletion {
  uint64_t order = 0;  // It counts the groups of the log, because the times may go back.
  UnixMs unix_ms = 0;
  HistoryPosition before;
};

struct DeletionEvent {
  enum class Kind : uint8_t { kFlushAll, kFlushDatabase, kCommands, kUnknownCause };
  // A sudden rise shows a mistake among the deletions that an application makes all the time.
  struct Burst {
    LoggedDeletion first;
    uint64_t keys = 0;  // So many were deleted within a second.
  };

  Kind kind = Kind::kFlushAll;
  uint32_t database = 0;
  LoggedDeletion first;
  UnixMs last_ms = 0;
  uint64_t keys = 0;        // The log does not say how many keys a flush has deleted.
  std::string prefix = {};  // All keys begin with it.
  UnixMs peak_ms = 0;
  uint64_t peak_keys = 0;
  std::vector<Burst> bursts = {};

  // Says what has happened, without its time.
  std::string Text() const;
};

struct DeletionList {
  std::vector<DeletionEvent> events;  // The oldest comes first.
  uint64_t omitted_events = 0;
  uint64_t expired_keys = 0;
};

class DeletionFinder {
 public:
  // It is given all groups of the log in order, each with the state before its frame.
  void Add(const LogBatch& batch, const LogGroup& group, const HistoryPosition& before);
  DeletionList Finish();

 private:
  // These are deletions of similar keys without a long pause between them.
  struct Series {
    DeletionEvent event;
    DeletionEvent::Burst second;  // This second is being counted.
    DeletionEvent::Burst previous_second;
    double usual_keys = 0;  // This is a moving average of the seconds before those two.
    bool is_in_burst = false;

    void EndSecond();
  };
  using SeriesKey = std::tuple<DeletionEvent::Kind, uint32_t, std::string>;

  void AddCommand(uint32_t database, std::span<const std::string_view> args);
  void SetDeadline(uint32_t database, std::string_view key, std::string_view deadline);
  void AddKey(DeletionEvent::Kind kind, uint32_t database, std::string_view key);
  void EndSeriesBefore(UnixMs unix_ms);
  void Keep(DeletionEvent event);

  LoggedDeletion group_;
  bool follows_note_ = false;  // The previous group has begun a full synchronization.
  std::unordered_map<uint64_t, UnixMs> deadlines_;  // Its keys are the hashes of the store's keys.
  std::map<SeriesKey, Series> series_;
  // Each kind has its own limit, so that evictions cannot displace a flush.
  std::array<std::deque<DeletionEvent>, 4> events_;
  DeletionList list_;
};

}  // namespace holdfast::aof
