// Decides whether a primary's data may replace the store's own, so that a link which reconnects by
// itself never destroys the last copy of a data set. docs/replication.md has the rules.
//
// The ChangeFeed has the data set's identity. A standalone store keeps it in a DataSetFile, and a
// cluster has it in the ID of its position.
//
// StoreReplication owns it. Any thread that holds no lock and may wait for the disk can call it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/commands/network.h"
#include "engine/replication/data_set_file.h"
#include "engine/support/mutex.h"

namespace holdfast {

class Core;
class Execution;
class StorePersistence;

namespace keyspace {
class LockedShards;
}

// What a store or an RDB file has.
struct DataPresence {
  bool keys = false;
  bool functions = false;

  bool any() const { return keys || functions; }
};

// `locks` are those that the caller holds.
DataPresence PresenceIn(Execution& execution, keyspace::LockedShards& locks);
DataPresence PresenceIn(Execution& execution);

class DataSetGuard {
 public:
  DataSetGuard(Execution& execution, StorePersistence& persistence);

  // A standalone store has loaded its data. `has_whole_stream` says that the data includes all that
  // it has sent to replicas.
  void Open(bool has_primary, bool has_whole_stream) HF_EXCLUDES(mutex_);
  // Whether the data that the store has started with is a copy of a primary's.
  bool began_as_copy() const { return began_as_copy_; }
  // Makes the identity durable if it has changed. A node takes over the cluster's instead.
  void Update() HF_EXCLUDES(mutex_);

  // Returns what the store has persisted, and would lose by a full synchronization.
  DataPresence AtRisk() const;
  bool IsOwnDataSet(std::string_view stream_id) const;
  // Returns why the primary's data must not replace the store's without an operator's order, or an
  // empty text. `file` is absent until the RDB file has been read.
  std::string_view Objection(const commands::Endpoint& primary, std::string_view stream_id,
                             std::optional<DataPresence> file) HF_EXCLUDES(mutex_);
  // The link has acted on an objection.
  void NoteStopped(const commands::Endpoint& primary) HF_EXCLUDES(mutex_);
  // The store is going to replace its data by that of this stream, or else to resume it.
  void Inherit(const commands::Endpoint& primary, std::string_view stream_id, bool replaces)
      HF_EXCLUDES(mutex_);

 private:
  Execution& execution_;
  Core& core_;
  StorePersistence& persistence_;
  bool began_as_copy_ = false;
  Mutex mutex_;  // The locks of the feed and of the position are taken under it.
  DataSetFile file_ HF_GUARDED_BY(mutex_);
  // See DataSetRecord for these two. A node does not use them.
  std::string primary_ HF_GUARDED_BY(mutex_);
  bool stopped_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
