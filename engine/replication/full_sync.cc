#include "engine/replication/full_sync.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "aof/read/preamble.h"
#include "engine/core/settings_keeper.h"
#include "engine/persistence/store_persistence.h"
#include "engine/replication/sync_load.h"
#include "engine/support/printable.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {
namespace {

using commands::LinkFigures;
using commands::LinkState;

std::unexpected<Error> AboutRdb(std::string_view what, const Error& error) {
  return MakeError(error.code, fmt::format("the primary's RDB file {}: {}", what,
                                           PrintableExcerpt(error.message)));
}

std::unexpected<Error> SyncCancelled() { return MakeError(ErrorCode::kUnavailable, "cancelled"); }

uint64_t BytesInLog(std::span<const std::string_view> args) {
  constexpr uint64_t kFramingBytes = 7;
  uint64_t bytes = kFramingBytes;
  for (const std::string_view arg : args) bytes += arg.size() + kFramingBytes;
  return bytes;
}

}  // namespace

bool KeepWaiting(const LinkParts& parts, std::string_view reason) {
  if (!reason.empty()) {
    parts.control.UpdateFigures([reason](LinkFigures& figures) {
      figures.error = "the store takes no writes: " + PrintableExcerpt(reason);
    });
  }
  return reason.empty() ? !parts.control.closing() : parts.control.IsCurrent(parts.job);
}

Status FullSync::Run() {
  Core& core = parts_.core;
  HF_TRY_STATUS(CheckDataSet(std::nullopt));
  const int64_t started_ms = core.clock().MonotonicMs();
  core.Report(LogLevel::kNotice, "Replication: a full synchronization has begun");
  keeps_file_ = persistence_.sync_file().IsWanted();
  Status replaced = Replace();
  if (keeps_file_) persistence_.sync_file().EndTransfer();
  if (!replaced && replaced.error().code == ErrorCode::kNoSpace && !core.in_memory())
    persistence_.disk_guard().limit().MakeRoomForOtherFiles();
  HF_TRY_STATUS(std::move(replaced));
  core.Report(LogLevel::kNotice, fmt::format("Replication: the full synchronization took {} ms",
                                             core.clock().MonotonicMs() - started_ms));
  return {};
}

Status FullSync::CheckDataSet(std::optional<DataPresence> file) {
  if (parts_.control.IsOrdered()) return {};
  objection_ = guard_.Objection(parts_.job.primary.value_or(commands::Endpoint{}), offer_.id, file);
  return objection_.empty() ? Status() : MakeError(ErrorCode::kDenied, std::string(objection_));
}

Status FullSync::Keep(File& file, SyncLabel& label) {
  incoming_.replaces_data = guard_.AtRisk().any();
  incoming_.is_same_data_set = guard_.IsOwnDataSet(offer_.id);
  incoming_.is_ordered = parts_.control.IsOrdered();
  HF_TRY_STATUS(CheckRoomForLoad(parts_.core, persistence_, file, incoming_));
  return persistence_.sync_file().Keep(file, label);
}

Status FullSync::Replace() {
  Core& core = parts_.core;
  Result<SpoolFile> file = CreateFile();
  if (!file) return AboutRdb("cannot be stored", file.error());
  const Result<uint64_t> bytes = Receive(*file);
  if (!bytes) return AboutRdb("was not received", bytes.error());
  if (const Status verified = Verify(*file, *bytes); !verified)
    return AboutRdb("was rejected, and the data is unchanged", verified.error());
  HF_TRY_STATUS(CheckDataSet(in_file_));
  if (!parts_.control.BeginChanges(parts_.job)) return SyncCancelled();
  SyncLabel label{.rdb_bytes = *bytes, .id = offer_.id, .offset = offer_.offset};
  const Status kept = keeps_file_ ? Keep(file->file(), label) : Status();
  if (!kept) return AboutRdb("cannot be kept, and the data is unchanged", kept.error());
  guard_.Inherit(parts_.job.primary.value_or(commands::Endpoint{}), offer_.id, /*replaces=*/true);
  core.Report(LogLevel::kNotice,
              fmt::format("Replication: replacing the data by an RDB file of {} bytes", *bytes));
  // The load goes on if the connection breaks or another request comes, because half of the data is
  // worth nothing.
  const auto waiting = [this](std::string_view reason) {
    KeepAlive();
    return KeepWaiting(parts_, reason);
  };
  SyncLoad load(core, persistence_, parts_.control, parts_.writer);
  if (const Status loaded = load.Run(file->file(), label, waiting); !loaded)
    return AboutRdb("was loaded only in part", loaded.error());
  return {};
}

Result<SpoolFile> FullSync::CreateFile() {
  Core& core = parts_.core;
  if (!keeps_file_) return SpoolFile::Create(core);
  return SpoolFile::Adopt(core, HF_TRY(persistence_.sync_file().BeginTransfer(offer_.rdb_bytes)),
                          core.config().Text("dir"));
}

Result<uint64_t> FullSync::Receive(SpoolFile& file) {
  // A single sync at the end could take so long that the primary closes the connection.
  constexpr uint64_t kBytesPerSync = 32 << 20;
  const ProgressMeter::Task task(progress_, "Replication: receiving the RDB file",
                                 ProgressUnit::kBytes, offer_.rdb_bytes);
  uint64_t synced_bytes = 0;
  return ReceiveRdb(offer_, file, [&](std::span<char> room) -> Result<size_t> {
    if (!parts_.writer.StillLeads()) return SyncCancelled();
    if (keeps_file_ && file.size() >= synced_bytes + kBytesPerSync) {
      HF_TRY_STATUS(file.file().Sync());
      synced_bytes = file.size();
    }
    progress_.Update(file.size());
    parts_.control.UpdateFigures([&](LinkFigures& figures) {
      figures.rdb_bytes = offer_.rdb_bytes;
      figures.rdb_received_bytes = file.size();
    });
    return parts_.connection.Read(room, commands::IoTimeout::kCheckInterval);
  });
}

// An acknowledgement of offset 0 makes the primary send its stream, and promises no data.
void FullSync::KeepAlive() {
  constexpr int64_t kIntervalMs = 1000;
  const int64_t now_ms = parts_.core.clock().MonotonicMs();
  if (now_ms >= next_ping_ms_) {
    next_ping_ms_ = now_ms + kIntervalMs;
    parts_.connection.Send({"REPLCONF", "ACK", "0"});
  }
  if (HasSpaceForStream()) parts_.connection.Drain();
}

// The spool is freed only after the load, so it must not take the space that the load needs. The
// stream then waits on the primary instead.
bool FullSync::HasSpaceForStream() const {
  if (!keeps_file_ || parts_.connection.spooled_bytes() < Spool::kMemoryBytes) return true;
  Core& core = parts_.core;
  const LinkFigures link = parts_.control.Figures();
  const uint64_t loaded_bytes = link.state == LinkState::kLoading ? link.rdb_done_bytes : 0;
  const uint64_t free_bytes =
      core.file_system().FreeBytes(core.config().Text("dir")).value_or(UINT64_MAX);
  return free_bytes > link.rdb_bytes - std::min(link.rdb_bytes, loaded_bytes);
}

Status FullSync::Verify(SpoolFile& file, uint64_t bytes) {
  const ProgressMeter::Task task(progress_, "Replication: verifying the RDB file",
                                 ProgressUnit::kBytes, bytes);
  parts_.control.UpdateFigures([bytes](LinkFigures& figures) {
    figures.state = LinkState::kVerifying;
    figures.rdb_bytes = figures.rdb_received_bytes = bytes;
  });
  const bool skips = parts_.core.config().Bool("skip-unsupported-types");
  snapshot::RdbCounts counts;
  const auto rdb = HF_TRY(snapshot::RdbPreambles(
      {.counts = &counts, .skips_unsupported_types = skips})(file.file(), bytes));
  for (aof::LogBatch batch; HF_TRY(rdb->Next(batch)); batch.Clear()) {
    if (!parts_.control.IsCurrent(parts_.job)) return SyncCancelled();
    for (const aof::LogCommand& command : batch.commands) {
      if (std::cmp_greater_equal(command.database, parts_.core.keyspace().databases())) {
        return MakeError(
            ErrorCode::kUnsupported,
            fmt::format("it has keys in database {}, so raise 'databases'", command.database));
      }
      std::string refusal = parts_.core.settings().RefusalOfLogged(batch.Args(command));
      if (refusal.empty()) refusal = HF_TRY(screen_(batch.Args(command), /*of_preamble=*/true));
      if (!refusal.empty()) return MakeError(ErrorCode::kUnsupported, refusal);
      in_file_.functions |= batch.Args(command).front() == "FUNCTION";
      incoming_.command_bytes += BytesInLog(batch.Args(command));
    }
    parts_.control.UpdateFigures(
        [&rdb](LinkFigures& figures) { figures.rdb_done_bytes = rdb->offset(); });
    progress_.Update(rdb->offset());
    KeepAlive();
  }
  if (rdb->offset() != bytes)
    return MakeError(ErrorCode::kCorruption, "other bytes follow its end");
  incoming_.rdb_bytes = bytes;
  incoming_.keys = counts.loaded;
  in_file_.keys = incoming_.keys > 0;
  if (const std::string description = rdb->Describe(); description.contains("warning: "))
    parts_.core.Report(LogLevel::kWarning, "Replication: the primary's RDB file: " + description);
  return {};
}

}  // namespace holdfast
