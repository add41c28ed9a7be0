// Reads RDB files and backups, and sends the commands that create their keys to the owners.
//
// Long strings travel in pieces. A large hash or set is first sorted on disk into the order of the
// target's pages, because the target would otherwise read and write a page for each element. One
// thread uses this class, and its arguments outlive it. Errors are those of import_output.h.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "engine/persistence/replay/element_commands.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/import/file_sources.h"
#include "server/cluster/import/import_output.h"
#include "server/cluster/import/import_progress.h"
#include "server/cluster/import/scratch_space.h"
#include "server/cluster/import/source_libraries.h"

namespace holdfast::cluster {

class SnapshotRouter {
 public:
  // With `may_overlap`, the target checks that each key is new.
  SnapshotRouter(const ImportOutput& output, const ScratchSpace& scratch, ImportProgress& progress,
                 SourceLibraries& libraries, bool may_overlap)
      : output_(output),
        scratch_(scratch),
        progress_(progress),
        libraries_(libraries),
        may_overlap_(may_overlap) {}

  Status ReadFile(const FileSource& source);
  // Returns the database in which the replication stream after this file begins.
  Result<uint32_t> ReadRdb(const ImportOrigin& origin, File& file, uint64_t bytes);
  uint64_t keys() const { return keys_; }
  const SlotSet& slots() const { return slots_; }

 private:
  Status ReadBackup(const ImportOrigin& origin, const FileSource& source);
  Status Add(const ImportOrigin& origin, const MovedCommand& command);
  Status BeginKey(const ImportOrigin& origin, uint32_t database, std::string_view key);
  Status EndKey();
  // Returns false if the caller has to send the command.
  Result<bool> Sort(const MovedCommand& command);
  Status SendSorted();
  Status SendString(const MovedCommand& command);
  Status Report(const ImportOrigin& origin, uint64_t done, uint64_t all);

  const ImportOutput& output_;
  const ScratchSpace& scratch_;
  ImportProgress& progress_;
  SourceLibraries& libraries_;
  const bool may_overlap_;
  uint64_t keys_ = 0;
  SlotSet slots_;  // These slots have had keys.
  // The remaining members describe the present key.
  bool has_key_ = false;
  uint32_t database_ = 0;
  std::string key_;
  size_t group_ = 0;
  uint64_t key_bytes_ = 0;
  memtable::ValueType sorted_type_ = memtable::ValueType::kHash;
  std::unique_ptr<SortedElements> sorted_;
};

}  // namespace holdfast::cluster
