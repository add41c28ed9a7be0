#include "engine/replication/data_set_guard.h"

#include "engine/config/storage_rules.h"
#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/core/data_set_id.h"
#include "engine/core/primary_position.h"
#include "engine/execution/execution.h"
#include "engine/execution/library_keeper.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/store_persistence.h"
#include "holdfast/check.h"

namespace holdfast {

DataPresence PresenceIn(Execution& execution, keyspace::LockedShards& locks) {
  keyspace::Keyspace& keyspace = execution.core().keyspace();
  DataPresence present{.functions = execution.libraries().Counts().libraries > 0};
  for (int i = 0; i < keyspace.databases() && !present.keys; ++i)
    present.keys = keyspace.SizeOf(locks, i).keys > 0;
  return present;
}

DataPresence PresenceIn(Execution& execution) {
  keyspace::LockedShards locks(execution.core().keyspace());
  return PresenceIn(execution, locks);
}

DataSetGuard::DataSetGuard(Execution& execution, StorePersistence& persistence)
    : execution_(execution),
      core_(execution.core()),
      persistence_(persistence),
      file_(core_, persistence.directory()) {}

// A primary does not take the identity from its position, because a restored backup has that too.
// Without a log, a primary that comes back empty may have lost all that it has sent.
void DataSetGuard::Open(bool has_primary, bool has_whole_stream) {
  HF_CHECK(core_.loading() && core_.role() == nullptr);
  const PrimaryPosition position = core_.position().Get().position;
  const bool is_empty = !position.incomplete && !PresenceIn(execution_).any();
  const DataDirectory& directory = persistence_.directory();
  const bool has_files = directory.catalog() != nullptr && !directory.is_private();
  const MutexLock lock(mutex_);
  const std::optional<DataSetRecord> stored = has_files ? file_.Read() : std::nullopt;
  DataSetRecord record = stored.value_or(DataSetRecord{});
  began_as_copy_ = has_primary && !position.id.empty() && (!stored || !record.primary.empty());
  if (has_primary) {
    if (const std::string named = DataSetOf(position.id); !named.empty()) record.data_set = named;
  } else if (is_empty && !(stored && (has_whole_stream || core_.config().Bool("appendonly")))) {
    record = {.data_set = NewDataSet(DataSetOrigin::kEmptyStore, core_.random())};
  } else if (!has_files) {
    record.data_set = kAnonymousDataSet;  // Its data is in `dbfilename`, as that of Redis is.
  }
  core_.feed().set_data_set(record.data_set);
  primary_ = record.primary;
  stopped_ = record.stopped;
}

// A node remembers the identity while the position has no ID, as during a load.
void DataSetGuard::Update() {
  const MutexLock lock(mutex_);
  ChangeFeed& feed = core_.feed();
  if (core_.role() != nullptr) {
    const PrimaryPosition position = core_.position().Get().position;
    if (!position.primary || !position.id.empty()) feed.set_data_set(DataSetOf(position.id));
    return;
  }
  const bool replicates = file_.has_record() || !primary_.empty() || feed.Figures().active;
  if (replicates && persistence_.sync_file().IsWanted())
    file_.Write({.data_set = feed.data_set(), .primary = primary_, .stopped = stopped_});
}

// Incomplete data stands for the kept RDB file, which in a cluster may lie on another node.
DataPresence DataSetGuard::AtRisk() const {
  const bool is_node = core_.role() != nullptr;
  if (!is_node && !config::PersistsByItself(core_.config())) return {};
  const PrimaryPosition position = core_.position().Get().position;
  if (!position.incomplete) return PresenceIn(execution_);
  return {.keys = is_node || persistence_.sync_file().MayComplete(position)};
}

bool DataSetGuard::IsOwnDataSet(std::string_view stream_id) const {
  const std::string offered = DataSetOf(stream_id);
  return !offered.empty() && offered == core_.feed().data_set();
}

// A primary that was once refused stays so, because it may have taken a few writes since.
std::string_view DataSetGuard::Objection(const commands::Endpoint& primary,
                                         std::string_view stream_id,
                                         std::optional<DataPresence> file) {
  Update();
  const DataPresence own = AtRisk();
  if (!own.any() || IsOwnDataSet(stream_id)) return {};
  if (file && (own.keys ? !file->keys : !file->any())) return "the primary is empty";
  const std::string offered = DataSetOf(stream_id);
  const std::string data_set = core_.feed().data_set();
  const MutexLock lock(mutex_);
  if (core_.role() == nullptr && primary_ != primary.Text()) return {};
  if (HasOrigin(offered, DataSetOrigin::kEmptyStore))
    return "the primary has begun another data set, as it does when it has lost its files";
  if (!offered.empty() && !data_set.empty()) return "the primary has another data set";
  if (stopped_ || HasOrigin(data_set, DataSetOrigin::kStoppedLink))
    return "the primary was empty or had another data set, and its present data is not known";
  return {};
}

void DataSetGuard::NoteStopped(const commands::Endpoint& primary) {
  if (core_.role() != nullptr) return;
  {
    const MutexLock lock(mutex_);
    primary_ = primary.Text();
    stopped_ = true;
  }
  Update();
}

// A stream that is resumed has the same data set, even if its new ID names none.
void DataSetGuard::Inherit(const commands::Endpoint& primary, std::string_view stream_id,
                           bool replaces) {
  HF_CHECK(IsReplicationId(stream_id));
  {
    const MutexLock lock(mutex_);
    if (const std::string offered = DataSetOf(stream_id); replaces || !offered.empty())
      core_.feed().set_data_set(offered);
    primary_ = primary.Text();
    stopped_ = false;
  }
  Update();
}

}  // namespace holdfast
