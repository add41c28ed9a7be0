// Loads hashes, sets and sorted sets that do not fit in memory in linear time.
//
// An RDB file or a rewritten log fills such a collection with a long series of commands, and each
// element belongs to a random page. Once the collection is partly cold, each would cost the read
// and the write of a page. So this class takes the rest of the series away from its caller, sorts
// the elements on disk, and builds the collection anew. If the disk has no room for that, the
// caller gets the elements back as commands.
//
// One thread owns it, and holds no lock when it calls it. Nobody else may change keys meanwhile.
// After an error the collection may be incomplete.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "aof/read/log_batch.h"
#include "engine/persistence/replay/sorted_elements.h"
#include "holdfast/result.h"
#include "memtable/tree/page_tree.h"

namespace holdfast {

class ColdTier;
class Core;
class Execution;

struct BulkLoadTarget {
  // Returns when all commands that were not taken have been applied.
  std::function<Status()> drain;
  // Applies these commands after the earlier ones.
  std::function<Status(aof::LogBatch)> apply;
  // If it is set, it gets the commands that stand for a collection after that was built.
  std::function<Status(aof::LogBatch)> log;
  // It is called from time to time during a build, and may cancel the load.
  std::function<Status()> proceed;
};

class BulkLoad {
 public:
  BulkLoad(Execution& execution, BulkLoadTarget target);
  ~BulkLoad();
  BulkLoad(const BulkLoad&) = delete;
  BulkLoad& operator=(const BulkLoad&) = delete;

  // Call it for each command in order. Unless it returns true, the caller applies the command.
  Result<bool> Take(uint32_t database, std::span<const std::string_view> args);
  // Applies what was taken. Call it after the last command.
  Status Finish();

 private:
  struct Series {
    std::optional<memtable::ValueType> type;  // It is empty if the last command filled nothing.
    uint32_t database = 0;
    std::string key;
    uint64_t arguments = 0;
    uint64_t unchecked_bytes = 0;
    uint64_t sorted_bytes = 0;
    UnixMs expiry_ms = memtable::kNoExpiry;
  };

  Status Check();
  Status CheckRoom(uint64_t added_bytes);
  std::optional<memtable::PageTree> PagesToRebuild();
  Status Rebuild();
  void GiveUp(const Error& error);
  void Release();
  ExternalSort NewSort() const;

  Core& core_;
  ColdTier* const tier_;
  const BulkLoadTarget target_;
  const uint64_t step_bytes_;  // It is the size of the sort's runs, and of the landings.
  // The other nodes of a cluster must get the same commands as this one, so a node only sorts them.
  const bool builds_;
  bool enabled_;
  Series series_;
  std::unique_ptr<SortedElements> elements_;  // It is set while commands are taken.
};

}  // namespace holdfast
