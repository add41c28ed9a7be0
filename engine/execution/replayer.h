// Applies logged commands to the keyspace, at startup and on the followers of a cluster. The
// commands are not admitted or logged again, no key expires, and their replies are discarded.
//
// Each replay thread owns one. A command that fails returns its error.
#pragma once

#include <span>

#include "aof/read/log_batch.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/execution/stages/cold_prefetcher.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/session/session.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast {

class Replayer {
 public:
  explicit Replayer(Execution& execution) : writer_(execution) {}

  void Prefetch(std::span<const PreparedCommand> batch) {
    if (batch.size() > 1) writer_.thread.locker.Prefetch(batch);
  }
  ColdPrefetcher& cold_prefetcher() { return cold_prefetcher_; }
  // The command sees `logged_ms` as the current time, unless that is 0. If it fails, because the
  // log is damaged or comes from a newer version, the result has its error text. If it needs a
  // damaged key, it makes the keys that it would have changed damaged too, and succeeds.
  Status Replay(int database, const PreparedCommand& command, UnixMs logged_ms);
  // The same for a caller that holds the locks of all shards.
  Status ReplayUnderGate(int database, const PreparedCommand& command, UnixMs logged_ms);

  // The next three functions apply a leader's log to a store that is serving. Follow applies one
  // group atomically, and invalidates the caches of clients. It may be called any number of times
  // between the other two, which take and release the script lock.
  void BeginFollowing();
  Status Follow(std::span<const aof::LogCommand> logged, std::span<const PreparedCommand> commands,
                UnixMs logged_ms);
  void EndFollowing();

 private:
  Status ReplayBesideDamage(int database, const PreparedCommand& command, UnixMs logged_ms,
                            Status replayed);
  Status LockAndReplay(int database, const PreparedCommand& command, UnixMs logged_ms);
  Status ReplayLibraryCommand(int database, const PreparedCommand& command, UnixMs logged_ms);
  Status ReplayLocked(int database, const PreparedCommand& command, UnixMs logged_ms,
                      std::span<const keyspace::KeyHandle> keys, keyspace::LockedShards& locks);

  BackgroundWriter writer_;
  ColdPrefetcher cold_prefetcher_{writer_.thread};
  commands::Session session_;
  bool following_ = false;
};

}  // namespace holdfast
