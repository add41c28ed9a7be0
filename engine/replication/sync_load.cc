#include "engine/replication/sync_load.h"

#include <string_view>

#include "engine/core/change_feed.h"
#include "engine/replication/sync_applier.h"
#include "engine/support/printable.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {

// Deleting the data is what makes room, so `max-disk` must not hold it up.
Status SyncLoad::Clear(const PrimaryPosition& incomplete, const PrimaryWriter::Waiting& waiting) {
  const DiskLimit::Suspension unlimited(persistence_.disk_guard().limit());
  HF_TRY_STATUS(writer_.Record(incomplete, waiting));
  control_.NoteSynchronized();
  core_.feed().Reset("this store is being synchronized with its own primary");
  HF_TRY_STATUS(writer_.Clear(incomplete, waiting));
  persistence_.sync_file().NoteCleared();
  return {};
}

// Keys that have expired are loaded too, because only the primary may delete them. Keys of
// unsupported types were listed or refused when the file was verified, and must not stop it now.
Status SyncLoad::Run(File& file, const SyncLabel& label, const PrimaryWriter::Waiting& waiting) {
  const ProgressMeter::Task task(progress_, "Replication: loading the RDB file",
                                 ProgressUnit::kBytes, label.rdb_bytes);
  snapshot::RdbCounts counts;
  const auto rdb = HF_TRY(snapshot::RdbPreambles(
      {.counts = &counts, .skips_unsupported_types = true})(file, label.rdb_bytes));
  const UnixMs now_ms = core_.clock().NowMs();
  control_.UpdateFigures([&](commands::LinkFigures& figures) {
    figures.state = commands::LinkState::kLoading;
    figures.rdb_bytes = figures.rdb_received_bytes = label.rdb_bytes;
    figures.rdb_done_bytes = 0;
    figures.load_started_ms = now_ms;
  });
  const PrimaryWriter::Waiting reporting = [&](std::string_view reason) {
    progress_.Tick();
    if (!reason.empty()) {
      control_.UpdateFigures([reason](commands::LinkFigures& figures) {
        figures.error = "the store takes no writes: " + PrintableExcerpt(reason);
      });
    }
    return waiting(reason);
  };
  const PrimaryPosition incomplete{
      .primary = writer_.position().primary, .incomplete = true, .database = label.tag};
  HF_TRY_STATUS(Clear(incomplete, reporting));
  SyncApplier applier(writer_, incomplete, reporting);
  for (aof::LogBatch batch; HF_TRY(rdb->Next(batch)); batch.Clear()) {
    if (!waiting({})) return MakeError(ErrorCode::kUnavailable, "cancelled");
    HF_TRY_STATUS(applier.Apply(batch));
    control_.UpdateFigures([&rdb](commands::LinkFigures& figures) {
      figures.rdb_done_bytes = rdb->offset();
      figures.error.clear();
    });
    progress_.Update(rdb->offset());
  }
  HF_TRY_STATUS(applier.Finish());
  const PrimaryPosition whole{.primary = incomplete.primary,
                              .id = label.id,
                              .offset = label.offset,
                              .database = counts.stream_database};
  HF_TRY_STATUS(writer_.Record(whole, reporting));
  persistence_.sync_file().NoteLoaded();
  if (core_.role() != nullptr) return {};
  core_.feed().Reset("this store has been synchronized with its own primary");
  core_.feed().Follow(whole);
  return {};
}

}  // namespace holdfast
