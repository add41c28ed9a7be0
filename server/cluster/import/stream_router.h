// Sends the commands of replication streams to the owners of their keys. It splits a command whose
// keys have several owners, if that gives the same result.
//
// One thread uses it, and its arguments outlive it. Errors are those of import_output.h.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/spec/command_table.h"
#include "holdfast/result.h"
#include "server/cluster/import/import_output.h"
#include "server/cluster/import/source_libraries.h"

namespace holdfast::cluster {

class StreamRouter {
 public:
  StreamRouter(const ImportOutput& output, SourceLibraries& libraries)
      : output_(output), libraries_(libraries) {}

  Status Route(const ImportOrigin& origin, uint32_t database,
               std::span<const std::string_view> args);
  // Deletions are counted apart, because expiry and eviction cause them without a client.
  uint64_t client_writes() const { return client_writes_; }
  uint64_t deletions() const { return deletions_; }

 private:
  Status RouteByKeys(const ImportOrigin& origin, const commands::CommandEntry& entry,
                     const MovedCommand& command);
  // Returns false if the command cannot be split.
  Result<bool> Split(std::string_view name, const MovedCommand& command);

  const ImportOutput& output_;
  SourceLibraries& libraries_;
  const commands::CommandTable table_;
  std::vector<commands::KeyPosition> keys_;
  uint64_t client_writes_ = 0;
  uint64_t deletions_ = 0;
};

}  // namespace holdfast::cluster
