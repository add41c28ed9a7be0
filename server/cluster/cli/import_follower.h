// One attempt to import a live Redis. It loads the RDB file of each master, follows their streams,
// and finishes the import when the operator asks for that and no write is missing.
//
// One thread uses it, and its parts outlive it. Errors are those of import_output.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/replication/primary_stream.h"
#include "holdfast/result.h"
#include "server/cluster/cli/import_heartbeat.h"
#include "server/cluster/cli/import_target.h"
#include "server/cluster/import/master_feed.h"
#include "server/cluster/import/redis_survey.h"
#include "server/cluster/import/stream_router.h"

namespace holdfast::cluster {

struct ImportFollowerParts {
  ImportTarget& target;
  ImportProgress& progress;
  const ImportHeartbeat& heartbeat;
  RedisSurvey& survey;
  const RedisAccess& access;
  const ScratchSpace& scratch;
  uint64_t spool_limit =
      0;  // It applies to each master. With 0, they share half of the free space.
};

class ImportFollower {
 public:
  ImportFollower(const ImportFollowerParts& parts, std::vector<RedisMaster> layout);

  // Succeeds once the import is finished.
  Status Run();

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Source {
    ImportOrigin origin;
    std::unique_ptr<MasterFeed> feed;
    std::optional<PrimaryStream> stream = {};
  };

  struct WriteCounts {
    uint64_t writes = 0;
    uint64_t deletions = 0;
    uint64_t own_deletions = 0;
  };

  Status Load();
  Result<MasterSnapshot> AwaitSnapshot(const Source& source);
  Status CheckFeeds() const;
  // Returns false if there was nothing to deal.
  Result<bool> RouteRound();
  Result<bool> RouteSome(Source& source);
  // Returns false if the masters cannot be asked now.
  Result<bool> Survey();
  // Whether the target has committed all that the masters had at the last survey.
  bool HasCaughtUp() const;
  void ShowLag() const;
  // Returns true if the import is finished.
  Result<bool> TryToFinish();

  const ImportFollowerParts parts_;
  std::vector<RedisMaster> layout_;  // It has the offsets of the last successful survey.
  ImportOutput output_;
  SourceLibraries libraries_;
  std::string library_conflict_;  // It is empty while the masters have the same functions.
  StreamRouter router_{output_, libraries_};
  std::vector<Source> sources_;
  aof::LogBatch batch_;
  // While `--finish` waits, these are the counts when the target last caught up.
  std::optional<WriteCounts> writes_before_;
};

}  // namespace holdfast::cluster
